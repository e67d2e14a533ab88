//! Shutdowns, BIOS settings and firmware updates, from the command line to the BMC.

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::ADDRESS;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use super::{ended, fails_with, has_done, machines, with_bmcs};
use crate::BOOT;

#[test]
#[ignore = "needs the lab"]
fn bios_drift_in_a_rack_is_shown_and_corrected() -> Result<()> {
    with_bmcs(1, 2, |cluster, bmcs| {
        bmcs.get(0).is_on = true;
        cluster.apply(&bmcs.machines())?;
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
        let unencrypted = cluster
            .apply("kind: profile\nname: global\nparams: {bios-settings: {UserPass: hush}}\n");
        ensure!(
            unencrypted.is_err_and(|error| format!("{error:#}").contains("stored unencrypted"))
        );
        has_done(bmcs, 0, &["bios", "shutdown", "on", "shutdown"])?;
        has_done(bmcs, 1, &["bios", "on", "shutdown"])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_leader_follows_a_flash_and_nothing_cuts_the_power() -> Result<()> {
    const UPDATE: &str = "firmware update p0 --artifact kernel --component nic --to 2";
    with_bmcs(3, 1, |cluster, bmcs| {
        bmcs.get(0).is_on = true;
        cluster.transfer(2)?;
        cluster.apply(&bmcs.machines())?;
        machines(cluster, &format!("{UPDATE} --no-wait"))?.ok()?;
        let is_followed =
            || Ok(std::mem::take(&mut bmcs.get(0).maintenance.is_followed).then_some(()));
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
        bmcs.get(0).maintenance.is_flashing = false;
        let order = ended(cluster, "p0")?;
        ensure!(order["phase"] == "done", "{order}");
        let image = bmcs.get(0).maintenance.image.clone().unwrap_or_default();
        ensure!(
            image.contains("/sha256/") && image.ends_with("/kernel"),
            "{image}"
        );
        machines(cluster, UPDATE)?.ok()?;
        machines(cluster, "power off p0")?.ok()?;
        has_done(bmcs, 0, &["flash", "off"])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_new_leader_cleans_up_after_a_cancelled_bios_change() -> Result<()> {
    with_bmcs(3, 1, |cluster, bmcs| {
        bmcs.get(0).is_on = true;
        bmcs.get(0).hangs_at = Some("shutdown");
        cluster.transfer(2)?;
        cluster.apply(&bmcs.machines())?;
        cluster.apply("kind: profile\nname: global\nparams: {bios-settings: {Sriov: true}}\n")?;
        machines(cluster, "bios apply p0 --no-wait")?.ok()?;
        wait_until("the shutdown", BOOT, || {
            Ok(bmcs.get(0).hangs_at.is_none().then_some(()))
        })?;
        let settings = || machines(cluster, "bios get p0")?.json::<Value>();
        ensure!(settings()?[0]["pending"] == true);
        machines(cluster, "power cancel p0")?.ok()?;
        cluster.node(2).kill()?;
        wait_until("the machine to run again", BOOT, || {
            Ok(bmcs.get(0).is_on.then_some(()))
        })?;
        let after = settings()?;
        ensure!(
            after[0]["value"] == false && after[0]["pending"].is_null(),
            "{after}"
        );
        ensure!(ended(cluster, "p0")?["phase"] == "cancelled");
        has_done(bmcs, 0, &["bios", "shutdown", "bios", "on"])
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_bmc_gets_the_address_from_which_it_is_reached_or_that_of_the_settings() -> Result<()> {
    with_bmcs(1, 2, |cluster, bmcs| {
        let host = cluster.node(0).host();
        host.run("ip", &["address", "add", "10.77.0.251/32", "dev", "eth0"])?;
        host.run(
            "ip",
            &[
                "route",
                "add",
                &ADDRESS.to_string(),
                "dev",
                "eth0",
                "src",
                "10.77.0.251",
            ],
        )?;
        cluster.apply(&bmcs.machines())?;
        let image_url = |number| {
            machines(
                cluster,
                &format!(
                    "firmware update p{number} --artifact kernel --component nic --to 2 --no-wait"
                ),
            )?
            .ok()?;
            wait_until("the update to start", BOOT, || {
                Ok(bmcs.get(number).maintenance.image.clone())
            })
        };
        let url = image_url(0)?;
        ensure!(url.starts_with("http://10.77.0.251:"), "{url}");
        cluster
            .apply("kind: settings\nname: cluster\nbmc_base_url: https://boot.example.org/\n")?;
        let url = image_url(1)?;
        ensure!(url.starts_with("https://boot.example.org/sha256/"), "{url}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_bmc_without_polling_is_asked_only_by_a_check_which_changes_nothing() -> Result<()> {
    with_bmcs(1, 2, |cluster, bmcs| {
        cluster.apply(
            &bmcs
                .machines()
                .replacen("bmc: {", "bmc: {no_polling: true, ", 1),
        )?;
        wait_until("the poll of the other BMC to be stored", BOOT, || {
            let power: Value = machines(cluster, "power status p1 --cached")?.json()?;
            Ok(power["state"].is_string().then_some(()))
        })?;
        ensure!(bmcs.get(0).logins == 0);

        let file = cluster.lab().dir().join("bmc.json");
        let rows: Vec<Value> =
            machines(cluster, &format!("bmc check p0 --save {}", file.display()))?.json()?;
        for (feature, support) in [("power", "yes"), ("virtual_media", "no")] {
            ensure!(
                rows.iter()
                    .any(|row| row["feature"] == feature && row["support"] == support),
                "{rows:?}"
            );
        }
        let saved = std::fs::read_to_string(file)?;
        ensure!(
            saved.contains("PowerState") && !saved.contains(&bmcs.get(0).serial),
            "{saved}"
        );
        has_done(bmcs, 0, &[])
    })
}
