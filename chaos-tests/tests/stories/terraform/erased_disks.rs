//! A rebuild erases the disks that its plan has shown, or none.

use anyhow::{Result, ensure};

use super::site::TerraformSite;

const DISKS: &str = include_str!("../../../fixtures/terraform/disks.tf");

const CHANGED: &str = "nothing was erased; plan again";

/// Runs a story with one instance. A profile chooses its disk, and may choose its USB stick.
fn with_instance(story: impl FnOnce(&TerraformSite) -> Result<()>) -> Result<()> {
    TerraformSite::run(1, |site| {
        site.offer_all()?;
        site.desk.init(DISKS)?;
        site.desk.run(
            "muster pools patch lab -p 'allow_unerased_disks: true'
             tofu apply
             muster machines patch p0 -p 'profiles: [disks]'",
        )?;
        story(site)
    })
}

fn check_saved_plan(site: &TerraformSite, variable: &str, serial: &str) -> Result<()> {
    let plan = format!("tofu plan -out=saved -var '{variable}'");
    let shown = site.desk.run(&plan)?;
    ensure!(shown.contains(&format!("`{serial}`")), "{shown}");
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn a_saved_plan_erases_nothing_after_the_disks_have_changed() -> Result<()> {
    with_instance(|site| {
        let desk = &site.desk;
        // The plan knows the first of these inputs, but not the second.
        for (variable, shown, then) in [
            ("timezone=Europe/Oslo", "DISK000", "STICK000"),
            ("user_data=#!/bin/second", "STICK000", "DISK000"),
        ] {
            check_saved_plan(site, variable, shown)?;
            desk.run(&format!(
                "muster params set install-disk '{{serial: {then}}}' --machine p0"
            ))?;
            desk.run_in_vain("tofu apply saved", CHANGED)?;
            site.check_totals(1, 0)?;
        }
        check_saved_plan(site, "user_data=#!/bin/third", "DISK000")?;
        desk.run("tofu apply saved")?;
        site.check_totals(2, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_profile_that_the_same_apply_changes_fails_only_that_apply() -> Result<()> {
    with_instance(|site| {
        let desk = &site.desk;
        let apply = "tofu apply -var disk=STICK000 -var timezone=Europe/Oslo";
        desk.run_in_vain(apply, CHANGED)?;
        site.check_totals(1, 0)?;
        desk.run(apply)?;

        // The configuration mends a profile with which no install could be rendered.
        desk.run("muster params set install-disk '{serial: GONE}' --profile disks")?;
        desk.run_in_vain("tofu apply", CHANGED)?;
        desk.run("tofu apply")?;
        desk.plans(&[])?;
        site.check_totals(3, 0)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_state_without_the_disks_and_an_unknown_input_that_stays_rebuild_nothing() -> Result<()> {
    with_instance(|site| {
        site.forget_attribute("rebuild_plan")?;
        site.desk.plans(&[])?;
        site.desk.run("tofu apply -var round=2")?;
        site.check_totals(1, 0)
    })
}
