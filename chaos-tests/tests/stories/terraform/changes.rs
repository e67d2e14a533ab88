//! What a plan says after an apply, after an import, and after others have changed the site.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::site::TerraformSite;

const INSTANCES: &str = include_str!("../../../fixtures/terraform/instances.tf");
const OBJECTS: &str = include_str!("../../../fixtures/terraform/objects.tf");
const RENAMED: &str = include_str!("../../../fixtures/terraform/renamed.tf");
const SOURCES: &str = include_str!("../../../fixtures/terraform/sources.tf");

/// A part of the user data in `instances.tf`.
const SECRET: &str = "six-quiet-otters";

/// The resources of `objects.tf`, each with the word of its kind and its key.
const RESOURCES: [(&str, &str, &str); 4] = [
    ("muster_machine.db", "machines", "db1"),
    ("muster_profile.db", "profiles", "db"),
    ("muster_reservation.db", "reservations", "192.0.2.20"),
    ("muster_subnet.edge", "subnets", "edge"),
];

/// Lets OpenTofu forget a resource, and find it again.
fn import_again(site: &TerraformSite, resource: &str, id: &str) -> Result<()> {
    let script = format!("tofu state rm '{resource}'; tofu import '{resource}' {id}");
    site.desk.run(&script).map(drop)
}

/// Applies one instance, in a pool of all machines. Returns the name of its machine.
fn create_instance(site: &TerraformSite, apply: &str) -> Result<String> {
    site.offer_all()?;
    site.desk.init(INSTANCES)?;
    site.desk.run(apply)?;
    site.held()?.remove("web-0").context("web-0 holds nothing")
}

#[test]
#[ignore = "needs the lab"]
fn objects_are_imported_and_changes_by_others_show() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        desk.init(OBJECTS)?;
        desk.run("tofu apply")?;
        desk.plans(&[])?;
        for (resource, _, key) in RESOURCES {
            import_again(site, resource, key)?;
        }
        desk.plans(&[])?;

        desk.run(
            "muster subnets patch edge --yes -p 'lease_secs: 9000'
             muster machines label db1 rack=r8
             muster params set timezone UTC --profile db
             muster reservations delete 192.0.2.20 --yes",
        )?;
        desk.plans(&[
            "update muster_machine.db",
            "update muster_profile.db",
            "create muster_reservation.db",
            "update muster_subnet.edge",
        ])?;
        desk.run("tofu apply")?;
        desk.plans(&[])?;
        let subnet = site.muster("subnets get edge")?;
        ensure!(subnet["lease_secs"] == 7200, "{subnet}");

        desk.write("sources.tf", SOURCES)?;
        desk.run("tofu apply")?;
        let read = desk.output("read")?;
        let expected = json!(["10.77.0.0/24", "r0", "Databases", "52:54:00:ab:cd:01"]);
        ensure!(read == expected, "the data sources say {read}");

        desk.run("tofu destroy")?;
        for (_, kind, key) in RESOURCES {
            let answer = site.cluster.cli(&[kind, "get", key])?;
            ensure!(answer.code == 3, "{key} is still there: {answer:?}");
        }
        // What was only read stays.
        desk.run("muster machines get p0; muster subnets get lab")
            .map(drop)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_machine_with_a_reservation_gets_another_name() -> Result<()> {
    TerraformSite::run(1, |site| {
        site.desk.init(RENAMED)?;
        site.desk.run("tofu apply -var name=one")?;
        let before = site.muster("machines get one")?;
        site.desk.write("terraform.tfvars", "name = \"other\"\n")?;
        site.desk.run("tofu apply")?;
        site.desk.plans(&[])?;
        let after = site.muster("machines get other")?;
        ensure!(before["uuid"] == after["uuid"], "it was replaced: {after}");
        let reservation = site.muster("reservations get 10.77.0.50")?;
        ensure!(reservation["machine"] == "other", "{reservation}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_destroy_spares_a_protected_machine_and_one_that_has_taken_the_name() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        desk.init(RENAMED)?;
        desk.write("terraform.tfvars", "name = \"db1\"\n")?;
        desk.write(
            "new.yaml",
            "{kind: machine, name: db1, macs: ['52:54:00:ab:cd:02']}",
        )?;
        desk.write(
            "purpose.yaml",
            "{kind: param, name: member, purpose: {text: a member of}}",
        )?;
        desk.run(
            "tofu apply; muster machines rename db1 db1-old; muster apply -f new.yaml
             muster apply -f purpose.yaml; muster params set member prod --machine db1-old",
        )?;
        desk.run_in_vain("tofu destroy", "end that use first")?;
        ensure!(!desk.read("output")?.contains("override_in_use"));
        desk.run(
            "muster params unset member --machine db1-old --override-in-use db1-old
             tofu destroy; muster machines get db1",
        )?;
        desk.run_in_vain("muster machines get db1-old", "db1-old")
    })
}

#[test]
#[ignore = "needs the lab"]
fn an_instance_is_installed_again_only_if_the_plan_says_so() -> Result<()> {
    TerraformSite::run(2, |site| {
        let desk = &site.desk;
        create_instance(site, "tofu apply")?;
        desk.run_in_vain("tofu apply -var bootenv=imgae", "imgae")?;
        site.check_totals(1, 0)?;

        desk.write("terraform.tfvars", "greeting = \"another\"\n")?;
        desk.plans(&["delete+create muster_instance.web[0]"])?;
        desk.run("tofu apply")?;
        site.check_totals(2, 1)?;
        for name in site.check_instances(1)? {
            let seed = site.history(&name)?.seed.unwrap_or_default();
            ensure!(
                seed.contains("another") && !seed.contains(SECRET),
                "{name} has: {seed}"
            );
        }

        import_again(site, "muster_instance.web[0]", "web-0")?;
        desk.plans(&[])?;
        desk.run("tofu apply")?;
        site.check_totals(2, 1)?;

        desk.run("muster machines release --holder web-0 --wait")?;
        site.check_all_free()?;
        desk.plans(&["create muster_instance.web[0]"])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_locked_instance_is_not_destroyed() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        let name = create_instance(site, "tofu apply")?;
        site.muster(&format!("machines lock {name} --reason database"))?;
        desk.run_in_vain("tofu destroy", "locked")?;
        desk.plans(&[])?;
        site.check_totals(1, 0)?;
        site.muster(&format!("machines unlock {name}"))?;
        desk.run("tofu destroy")?;
        site.check_all_free()
    })
}

#[test]
#[ignore = "needs the lab"]
fn no_log_has_the_user_data_or_the_token() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        let name = create_instance(site, "TF_LOG=trace tofu apply")?;
        let seed = site.history(&name)?.seed.unwrap_or_default();
        ensure!(seed.contains(SECRET), "{name} has: {seed}");

        let mut texts = vec![
            ("the output of OpenTofu", desk.read("output")?),
            ("the log of OpenTofu", desk.read("tofu.log")?),
            ("the audit record", desk.run("muster audit list -o json")?),
        ];
        let nodes = site.cluster.nodes().iter();
        texts.extend(nodes.map(|node| (node.name(), node.log())));
        for (what, text) in texts {
            ensure!(!text.is_empty(), "{what} is empty");
            ensure!(!text.contains(SECRET), "{what} has the user data");
            ensure!(!text.contains(&desk.token()), "{what} has the token");
        }
        Ok(())
    })
}
