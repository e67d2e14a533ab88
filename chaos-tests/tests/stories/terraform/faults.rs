//! A node dies during an apply, or OpenTofu itself. Installers are held meanwhile, so the apply cannot have ended.

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;

use super::PATIENCE;
use super::site::TerraformSite;

/// As many instances as the variable `instances` says.
const INSTANCES: &str = include_str!("../../../fixtures/terraform/instances.tf");

fn prepare(site: &TerraformSite, instances: usize) -> Result<()> {
    site.offer_all()?;
    site.desk
        .write("terraform.tfvars", &format!("instances = {instances}\n"))?;
    site.desk.init(INSTANCES)?;
    site.hall.hold_installers(true);
    Ok(())
}

/// How many machines are held, or 0 if no node says it.
fn claimed(site: &TerraformSite) -> usize {
    site.held().map_or(0, |held| held.len())
}

#[test]
#[ignore = "needs the lab"]
fn fifty_instances_come_at_once_while_the_leader_is_killed() -> Result<()> {
    const COUNT: usize = 50;
    // A claim that is made twice would find a machine.
    TerraformSite::run(COUNT + 2, |site| {
        let (cluster, desk) = (&site.cluster, &site.desk);
        prepare(site, COUNT)?;
        // The provider uses this node too, because it is the first endpoint.
        cluster.transfer(0)?;
        let mut apply = desk.start("tofu apply -parallelism=50")?;
        apply.wait_for("a machine is claimed", || claimed(site) > 0)?;
        cluster.node(0).kill()?;
        apply.wait_for("all are claimed", || claimed(site) >= COUNT)?;
        site.hall.hold_installers(false);
        apply.wait_for("all are installed", || {
            site.total(|it| it.installs) >= COUNT
        })?;
        apply.succeed()?;
        site.check_instances(COUNT)?;
        desk.plans(&[])?;

        cluster.node(0).start()?;
        cluster.wait_settled(PATIENCE)?;
        let mut destroy = desk.start("tofu destroy -parallelism=50")?;
        destroy.wait_for("all are erased", || site.total(|it| it.purges) >= COUNT)?;
        destroy.succeed()?;
        site.check_all_free()?;
        site.check_totals(COUNT, COUNT)?;
        invariant::same_everywhere(cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn an_apply_that_is_killed_and_run_again_leaks_no_machine() -> Result<()> {
    TerraformSite::run(8, |site| {
        let desk = &site.desk;
        prepare(site, 5)?;
        let mut apply = desk.start("tofu apply -parallelism=3")?;
        apply.wait_for("three are claimed", || claimed(site) == 3)?;
        apply.kill()?;
        let before = site.held()?;

        site.hall.hold_installers(false);
        desk.run("tofu apply")?;
        site.check_instances(5)?;
        let after = site.held()?;
        for (holder, machine) in &before {
            ensure!(
                after.get(holder) == Some(machine),
                "{holder} had {machine}: {after:?}"
            );
        }
        desk.plans(&[])?;
        desk.run("tofu destroy")?;
        site.check_all_free()?;
        site.check_totals(5, 5)
    })
}
