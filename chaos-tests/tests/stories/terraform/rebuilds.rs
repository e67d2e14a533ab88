//! A rebuild never releases its machine, and a mistake in a rebuild or a replacement fails the plan.

use anyhow::{Result, ensure};

use super::site::TerraformSite;

const REBUILT: &str = include_str!("../../../fixtures/terraform/rebuilt.tf");

const UPDATE: [&str; 1] = ["update muster_instance.web"];
const SECOND_INPUTS: &str = "in_place = true\nuser_data = \"#!/bin/second\"\n";

/// Variables with a mistake, and what the plan says about it.
const MISTAKES: [(&str, &str); 4] = [
    ("holder=web[0]", "is not valid"),
    ("bootenv=imgae", "imgae"),
    ("bootenv=rescue", "`rescue`"),
    ("user_data=packages: [nginx]", "must begin with"),
];

/// Runs a story with one instance, which fills its pool.
fn with_instance(story: impl FnOnce(&TerraformSite) -> Result<()>) -> Result<()> {
    TerraformSite::run(1, |site| {
        site.offer_all()?;
        site.desk.init(REBUILT)?;
        site.desk.run("tofu apply")?;
        story(site)
    })
}

fn check_seed(site: &TerraformSite, words: &str) -> Result<()> {
    let seed = site.history("p0")?.seed.unwrap_or_default();
    ensure!(seed.contains(words), "p0 has: {seed}");
    Ok(())
}

fn check_mistakes_fail(site: &TerraformSite, plan: &str) -> Result<()> {
    for (variable, words) in MISTAKES {
        site.desk
            .run_in_vain(&format!("{plan} -var '{variable}'"), words)?;
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn new_inputs_rebuild_the_machine_in_place() -> Result<()> {
    with_instance(|site| {
        let desk = &site.desk;
        desk.run("tofu apply -var in_place=true")?;
        desk.write("terraform.tfvars", SECOND_INPUTS)?;
        desk.plans(&UPDATE)?;
        desk.run_in_vain("tofu plan -detailed-exitcode", "its OS disk is erased")?;
        desk.run("muster machines maintenance start p0")?;
        desk.run_in_vain("tofu apply", "in maintenance")?;
        site.check_totals(1, 0)?;

        desk.run("muster machines maintenance end p0; tofu apply")?;
        check_seed(site, "/bin/second")?;
        desk.plans(&[])?;

        desk.write("third", "#!/bin/third")?;
        desk.run(
            "muster machines rebuild --holder web --user-data-file third --power --wait --yes",
        )?;
        desk.plans(&[])?;
        site.check_totals(3, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_next_apply_repeats_a_rebuild_that_has_failed() -> Result<()> {
    with_instance(|site| {
        let desk = &site.desk;
        desk.write("terraform.tfvars", SECOND_INPUTS)?;
        desk.run("muster machines power off p0")?;
        let mut failing = desk.start("! tofu apply -var power=false")?;
        failing.wait_for("the install is requested", || {
            site.muster("machines get p0")
                .is_ok_and(|machine| machine["install"]["phase"] == "armed")
        })?;
        site.muster("machines cancel p0")?;
        failing.succeed()?;
        desk.plans(&UPDATE)?;
        desk.run("tofu apply")?;
        check_seed(site, "/bin/second")?;
        desk.plans(&[])?;
        site.check_totals(2, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_holder_that_has_a_claim_fails_the_plan() -> Result<()> {
    TerraformSite::run(2, |site| {
        site.offer_all()?;
        site.desk.init(REBUILT)?;
        site.desk
            .run("tofu apply; muster machines claim --pool lab --holder db")?;
        site.desk
            .run_in_vain("tofu plan -var holder=db", "has another claim")
    })
}

#[test]
#[ignore = "needs the lab"]
fn mistakes_fail_the_plan_although_the_pool_is_full() -> Result<()> {
    with_instance(|site| {
        let desk = &site.desk;
        check_mistakes_fail(site, "tofu plan")?;
        check_mistakes_fail(site, "tofu plan -var in_place=true")?;
        desk.run("tofu taint muster_instance.web")?;
        check_mistakes_fail(site, "tofu plan")?;
        desk.plans(&["delete+create muster_instance.web"])?;
        desk.run("muster machines maintenance start p0")?;
        desk.run_in_vain("tofu plan", "even after the release")?;
        site.check_totals(1, 0)
    })
}
