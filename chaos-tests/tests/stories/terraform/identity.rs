//! OpenTofu erases only the machine of its own claim, and only when its plan has said so.

use anyhow::{Context, Result, ensure};

use super::site::TerraformSite;

const GUARDED: &str = include_str!("../../../fixtures/terraform/guarded.tf");
const OBJECTS: &str = include_str!("../../../fixtures/terraform/objects.tf");

const TAKEN: &str = "already has a claim";

/// Applies the instance in a pool of all machines. Returns the name of its machine.
fn create(site: &TerraformSite) -> Result<String> {
    site.offer_all()?;
    site.desk.init(GUARDED)?;
    site.desk.run("tofu apply")?;
    site.held()?.remove("web").context("web holds nothing")
}

#[test]
#[ignore = "needs the lab"]
fn a_test_another_workspace_and_create_before_destroy_leave_the_machine_alone() -> Result<()> {
    TerraformSite::run(2, |site| {
        let desk = &site.desk;
        let name = create(site)?;
        desk.write("main.tftest.hcl", "run \"creates\" {}\n")?;
        desk.run_in_vain("tofu test", TAKEN)?;
        desk.run_in_vain("tofu workspace new other; tofu apply", TAKEN)?;
        desk.run("tofu destroy; tofu workspace select default")?;

        let lifecycle = "resource \"muster_instance\" \"web\" {\n  lifecycle {\n    create_before_destroy = true\n  }\n}\n";
        desk.write("override.tf", lifecycle)?;
        desk.run_in_vain("tofu apply -replace=muster_instance.web", TAKEN)?;
        desk.run("tofu apply")?;
        desk.plans(&[])?;
        ensure!(
            site.held()?.get("web") == Some(&name),
            "{name} was released"
        );
        site.check_totals(1, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn only_its_own_workspace_goes_on_with_the_claim_of_a_create_that_has_failed() -> Result<()> {
    TerraformSite::run(2, |site| {
        let desk = &site.desk;
        site.offer_all()?;
        desk.init(GUARDED)?;
        desk.run("muster tokens create ops --name short >short.token")?;
        site.hall.hold_installers(true);
        let mut failing = desk.start("! MUSTER_TOKEN=$(cat short.token) tofu apply")?;
        failing.wait_for("the machine is claimed", || {
            site.held().is_ok_and(|held| !held.is_empty())
        })?;
        site.muster("tokens revoke short --user ops")?;
        failing.succeed()?;
        let held = site.held()?;
        desk.plans(&["create muster_instance.web"])?;

        site.hall.hold_installers(false);
        desk.run_in_vain("tofu workspace new other; tofu apply", TAKEN)?;
        desk.run("tofu destroy; tofu workspace select default; tofu apply")?;
        desk.plans(&[])?;
        ensure!(site.held()? == held, "the claim has another machine");
        site.check_totals(1, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn an_old_state_does_not_release_a_later_claim_of_its_holder() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        create(site)?;
        desk.run("cp terraform.tfstate old.tfstate; tofu destroy")?;
        site.muster("users add ben --robot --roles admin")?;
        desk.run("MUSTER_TOKEN=$(muster tokens create ben --name own) muster machines claim --pool lab --holder web")?;
        desk.run("cp old.tfstate terraform.tfstate; tofu destroy -refresh=false; cp old.tfstate terraform.tfstate")?;
        site.forget_attribute("claim_id")?;
        desk.run_in_vain("tofu destroy", "has made the present claim")?;
        ensure!(
            site.held()?.contains_key("web"),
            "the later claim was released"
        );
        site.check_totals(1, 1)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_state_without_the_id_of_its_claim_has_an_empty_plan_and_can_be_destroyed() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        site.offer_all()?;
        desk.init(GUARDED)?;
        // Such a claim has no creation.
        desk.run("muster machines claim --pool lab --holder web --bootenv image --power --wait")?;
        desk.run_in_vain("tofu apply", TAKEN)?;
        desk.write(
            "main.tf",
            &desk
                .read("main.tf")?
                .replace("ssh_keys ", "# ")
                .replace("user_data ", "# "),
        )?;
        desk.run("tofu import muster_instance.web web")?;
        site.forget_attribute("claim_id")?;
        desk.plans(&[])?;
        desk.run("tofu destroy")?;
        site.check_all_free()
    })
}

#[test]
#[ignore = "needs the lab"]
fn harmless_changes_replace_nothing_and_typos_erase_nothing() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        let name = create(site)?;
        site.muster(&format!("machines label {name} tier=gold"))?;
        desk.write("terraform.tfvars", "keys_are_reversed = true\n")?;
        desk.plans(&[])?;
        desk.write("terraform.tfvars", "labels = { tier = \"gold\" }\n")?;
        desk.plans(&["update muster_instance.web"])?;
        desk.run("tofu apply")?;

        desk.run_in_vain("tofu apply -var pool=lba", "lba")?;
        desk.run_in_vain(
            "tofu apply -var 'labels={tier=\"glod\"}'",
            "too few machines",
        )?;
        desk.write("role.yaml", "{kind: role, name: tenant, rules: [{verbs: [claim], kinds: [pools], names: [lab]}, {verbs: [read, use], kinds: ['*']}]}")?;
        desk.run("muster apply -f role.yaml; muster users add ci --robot --roles tenant; muster tokens create ci --name own >ci.token")?;
        desk.run_in_vain(
            "MUSTER_TOKEN=$(cat ci.token) tofu apply -var pool=lba",
            "lba",
        )?;
        desk.write(
            "purpose.yaml",
            "{kind: param, name: member, purpose: {text: a member of}}",
        )?;
        desk.run(&format!(
            "muster apply -f purpose.yaml; muster params set member prod --machine {name}"
        ))?;
        desk.run("tofu plan -destroy -no-color >destroy.txt")?;
        let plan = desk.read("destroy.txt")?;
        ensure!(plan.contains("a member of `prod`"), "{plan}");
        site.check_totals(1, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_machine_keeps_the_params_of_others_and_the_bootenv_of_its_release() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        desk.init(&OBJECTS.replace(
            "labels   =",
            "params   = { locale = \"en_GB.UTF-8\", keyboard = \"gb\" }\n  labels   =",
        ))?;
        desk.run("tofu apply; muster params set kubernetes-member prod --machine db1")?;
        desk.plans(&[])?;
        desk.write(
            "main.tf",
            &desk.read("main.tf")?.replace(", keyboard = \"gb\"", ""),
        )?;
        desk.run("tofu apply")?;
        let params = site.muster("machines get db1")?["params"].to_string();
        ensure!(
            params == r#"{"kubernetes-member":"prod","locale":"en_GB.UTF-8"}"#,
            "{params}"
        );

        let mac = site.muster("machines get p0")?["macs"].to_string();
        let machine = format!(
            "resource \"muster_machine\" \"p0\" {{\n  name = \"p0\"\n  macs = {mac}\n  bootenv = \"local\"\n}}\n"
        );
        desk.write("pooled.tf", &machine)?;
        site.offer_all()?;
        desk.run(
            "tofu import muster_machine.p0 p0; muster machines claim --pool lab --holder web",
        )?;
        desk.run("muster machines release --holder web --wait")?;
        ensure!(site.muster("machines get p0")?["bootenv"] == "rescue");
        desk.plans(&[])?;
        ensure!(
            !desk.run("muster export")?.contains("bootenv: rescue"),
            "the export has the bootenv of the release"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_destroy_of_a_colleague_fails_and_keeps_the_instance() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        create(site)?;
        desk.write(
            "role.yaml",
            "{kind: role, name: tenant, rules: [{verbs: [claim], kinds: [pools], names: [lab]}]}",
        )?;
        desk.run("muster apply -f role.yaml; muster users add ben --robot --roles tenant; muster tokens create ben --name own >ben.token")?;
        desk.run_in_vain(
            "MUSTER_TOKEN=$(cat ben.token) tofu destroy",
            "you may not release",
        )?;
        desk.plans(&[])?;
        desk.run("tofu destroy")?;
        site.check_all_free()
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_ttl_changes_in_place_and_a_transferred_claim_survives_the_old_state() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        create(site)?;
        desk.write(
            "override.tf",
            "resource \"muster_instance\" \"web\" {\n  ttl = \"8h\"\n}\n",
        )?;
        desk.plans(&["update muster_instance.web"])?;
        desk.run("tofu apply; muster machines claims -o json >claims.json")?;
        ensure!(
            desk.read("claims.json")?.contains("expires_at"),
            "the claim does not expire"
        );
        desk.plans(&[])?;
        site.muster("users add ben --robot --roles admin")?;
        desk.run("muster machines transfer --holder web --to ben --yes")?;
        desk.run("tofu destroy -refresh=false")?;
        ensure!(site.held()?.contains_key("web"), "the claim was released");
        site.check_totals(1, 0)
    })
}
