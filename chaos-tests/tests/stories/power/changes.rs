//! Shutdowns, BIOS settings and firmware updates, from the command line to the BMC.

use anyhow::{Result, ensure};
use muster_chaos::lab::wait_until;

use super::{ended, fails_with, has_done, machines, with_controllers};
use crate::BOOT;

#[test]
#[ignore = "needs the lab"]
fn bios_drift_in_a_rack_is_shown_and_corrected() -> Result<()> {
    with_controllers(1, 2, |cluster, controllers| {
        controllers.get(0).is_on = true;
        cluster.apply(&controllers.machines())?;
        cluster.apply("kind: profile\nname: global\nparams: {bios-settings: {Sriov: true}}\n")?;
        let drift = machines(cluster, "bios diff -l rack=power")?;
        ensure!(
            drift.code == 1 && drift.stdout.matches("Sriov").count() == 2,
            "{drift:?}"
        );
        for line in [
            "bios apply p0",
            "bios apply -l rack=power --yes",
            "bios diff -l rack=power",
            "power shutdown p0 p1",
        ] {
            machines(cluster, line)?.ok()?;
        }
        cluster.apply("kind: profile\nname: global\nparams: {bios-settings: {Password: a}}\n")?;
        let read = machines(cluster, "bios get p0")?;
        ensure!(read.code == 0 && read.stdout.contains("Sriov"), "{read:?}");
        ensure!(machines(cluster, "bios diff p0")?.code == 1);
        has_done(controllers, 0, &["bios", "shutdown", "on", "shutdown"])?;
        has_done(controllers, 1, &["bios", "on", "shutdown"])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_leader_follows_a_flash_and_nothing_cuts_the_power() -> Result<()> {
    const UPDATE: &str = "firmware update p0 --artifact kernel --component nic --to 2";
    with_controllers(3, 1, |cluster, controllers| {
        controllers.get(0).is_on = true;
        cluster.transfer(2)?;
        cluster.apply(&controllers.machines())?;
        machines(cluster, &format!("{UPDATE} --no-wait"))?.ok()?;
        let is_followed =
            || Ok(std::mem::take(&mut controllers.get(0).maintenance.is_followed).then_some(()));
        wait_until("the leader to read the task", BOOT, is_followed)?;
        cluster.node(2).kill()?;
        wait_until("the new leader to read the task", BOOT, is_followed)?;
        for line in [
            "power off p0",
            "power cancel p0",
            "power cancel p0 --flash-ended",
            "install p0 --bootenv installer --power",
            UPDATE,
        ] {
            fails_with(&machines(cluster, line)?, "must not be interrupted")?;
        }
        controllers.get(0).maintenance.is_flashing = false;
        let order = ended(cluster, "p0")?;
        ensure!(order["phase"] == "done", "{order}");
        let image = controllers
            .get(0)
            .maintenance
            .image
            .clone()
            .unwrap_or_default();
        ensure!(
            image.contains("/sha256/") && image.ends_with("/kernel"),
            "{image}"
        );
        machines(cluster, UPDATE)?.ok()?;
        machines(cluster, "power off p0")?.ok()?;
        has_done(controllers, 0, &["flash", "off"])
    })
}
