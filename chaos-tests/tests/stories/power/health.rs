//! Hardware health and firmware versions, from the leader's polls to the commands, the doctor and the metrics.

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::{LabBmcs, PASSWORD};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;

use super::{fails_with, machines, with_bmcs};
use crate::BOOT;

#[test]
#[ignore = "needs the lab"]
fn faults_and_firmware_are_found_and_an_unpolled_bmc_is_left_alone() -> Result<()> {
    with_bmcs(1, 3, |cluster, bmcs| {
        for (number, status, version) in [(1, "Critical", "1.8"), (2, "OK", "1.9")] {
            let mut bmc = bmcs.get(number);
            bmc.hardware.status = Some(status);
            bmc.hardware.bios_version = Some(version);
        }
        // The BMC of `p0` refuses its login, which ends its polls.
        cluster.apply(&bmcs.machines().replacen(PASSWORD, "wrong", 1))?;
        wait_for_metric(cluster, r#"muster_bmc_problems{cause="login""#)?;
        let logins = bmcs.get(0).logins;

        polls_find_the_fault_and_the_versions(cluster)?;
        versions_are_read_again_after_a_power_action(cluster, bmcs)?;
        commands_ask_the_bmc(cluster, bmcs)?;

        for line in [
            "health -l rack=power",
            "health p0 --events",
            "firmware list p0",
            "locate p0",
        ] {
            fails_with(&machines(cluster, line)?, "`root`")?;
        }
        ensure!(
            bmcs.get(0).logins == logins,
            "a refused login was tried again"
        );
        Ok(())
    })
}

fn polls_find_the_fault_and_the_versions(cluster: &LabCluster) -> Result<()> {
    wait_for_metric(
        cluster,
        r#"muster_hardware_health_machines{status="critical""#,
    )?;
    wait_for_bios(cluster, "1.8")?;
    wait_for_bios(cluster, "1.9")?;
    let findings = cluster.cli(&["doctor"])?.stdout;
    for finding in ["health of `p1` is `critical`", "`R1` run 2 BIOS versions"] {
        ensure!(findings.contains(finding), "no {finding:?} in {findings}");
    }
    prints(
        cluster,
        "health --cached --where firmware.bios=1.8",
        "critical",
    )
}

fn versions_are_read_again_after_a_power_action(
    cluster: &LabCluster,
    bmcs: &LabBmcs,
) -> Result<()> {
    bmcs.get(1).hardware.bios_version = Some("2.1");
    bmcs.get(2).hardware.bios_version = Some("2.2");
    machines(cluster, "power on p1")?.ok()?;
    wait_for_bios(cluster, "2.1")?;
    prints(cluster, "firmware list p2 --cached", "1.9")
}

fn commands_ask_the_bmc(cluster: &LabCluster, bmcs: &LabBmcs) -> Result<()> {
    bmcs.get(2).hardware.status = Some("Warning");
    prints(cluster, "health p2", "warning")?;
    let partial = machines(cluster, "health gone p2 -o table")?;
    fails_with(&partial, "gone: ")?;
    ensure!(partial.stdout.contains("warning"), "{partial:?}");
    prints(cluster, "firmware list p2", "2.2")?;
    prints(
        cluster,
        "health --events --where health.status=critical",
        "Fan 2 has failed",
    )?;
    for (line, is_lit) in [
        ("locate p1 --dry-run", false),
        ("locate p1", true),
        ("locate p1 --off", false),
    ] {
        machines(cluster, line)?.ok()?;
        ensure!(bmcs.get(1).hardware.is_lit == is_lit, "{line}");
    }
    Ok(())
}

fn prints(cluster: &LabCluster, line: &str, words: &str) -> Result<()> {
    let answer = machines(cluster, &format!("{line} -o table"))?.ok()?;
    ensure!(answer.stdout.contains(words), "no {words:?} in {answer:?}");
    Ok(())
}

fn wait_for_bios(cluster: &LabCluster, version: &str) -> Result<()> {
    let labels = format!(r#"model="R1",component="bios",version="{version}""#);
    wait_for_metric(cluster, &format!("muster_firmware_machines{{{labels}"))
}

fn wait_for_metric(cluster: &LabCluster, series: &str) -> Result<()> {
    wait_until(series, BOOT, || {
        Ok((cluster.node(0).metric(series)? > 0.5).then_some(()))
    })
}
