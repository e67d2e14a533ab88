//! BMCs differ, lie and hang. Each order is done once, or is reported.

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::{Health, Make};
use serde_json::Value;

use super::{ended, fails_with, has_done, machines, with_bmcs};

const MAKES: [Make; 6] = [
    Make::Plain,
    Make::Dell,
    Make::Hpe,
    Make::Supermicro,
    Make::Ami,
    Make::Hgx,
];

#[test]
#[ignore = "needs the lab"]
fn each_make_boots_its_machine_from_the_network() -> Result<()> {
    with_bmcs(1, MAKES.len(), |cluster, bmcs| {
        for (number, make) in MAKES.into_iter().enumerate() {
            let mut bmc = bmcs.get(number);
            (bmc.make, bmc.is_on) = (make, true);
        }
        cluster.apply(&bmcs.machines())?;
        // The first call orders the install of one, and the third finds nothing to do.
        let all = "install -l rack=power --bootenv installer --power --yes";
        for line in ["install p0 --bootenv installer", all, all] {
            machines(cluster, line)?.ok()?;
        }
        for number in 0..MAKES.len() {
            has_done(bmcs, number, &["off", "pxe", "on"])?;
            let power: Value = machines(cluster, &format!("power status p{number}"))?.json()?;
            ensure!(
                power["state"] == "on" && power["serial"] == bmcs.get(number).serial,
                "{power}"
            );
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn power_is_touched_only_when_it_is_asked_for() -> Result<()> {
    with_bmcs(1, 1, |cluster, bmcs| {
        cluster.apply(&bmcs.machines())?;
        for line in [
            "install p0 --bootenv installer",
            "power on p0 --dry-run",
            "power off p0",
            "cancel p0",
            "lock p0",
        ] {
            machines(cluster, line)?.ok()?;
        }
        fails_with(&machines(cluster, "power on p0")?, "locked")?;
        machines(cluster, "unlock p0")?.ok()?;
        fails_with(&machines(cluster, "power reset p0")?, "the machine is off")?;
        for line in [
            "power on p0",
            "power on p0",
            "power reset p0",
            "power cycle p0",
            "power off p0",
        ] {
            machines(cluster, line)?.ok()?;
        }
        has_done(bmcs, 0, &["on", "reset", "off", "on", "off"])?;
        let record = cluster.cli(&["audit", "list"])?.ok()?.stdout;
        ensure!(record.contains("cycle"), "{record}");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn only_the_state_afterwards_counts() -> Result<()> {
    with_bmcs(1, 4, |cluster, bmcs| {
        let cases = [
            (Health::Lying, "off", "failed", &[][..]),
            (Health::Dead, "off", "failed", &[]),
            (Health::Grumbling, "cycle", "done", &["off", "on"]),
            (Health::Grumbling, "reset", "unknown", &["reset"]),
        ];
        cluster.apply(&bmcs.machines())?;
        for (number, (health, action, ..)) in cases.into_iter().enumerate() {
            let mut bmc = bmcs.get(number);
            (bmc.health, bmc.is_on) = (health, true);
            drop(bmc);
            machines(cluster, &format!("power {action} p{number} --no-wait"))?.ok()?;
        }
        for (number, (_, _, phase, done)) in cases.into_iter().enumerate() {
            let order = ended(cluster, &format!("p{number}"))?;
            ensure!(order["phase"] == phase, "p{number}: {order}");
            has_done(bmcs, number, done)?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_machine_that_has_got_the_address_is_not_switched_off() -> Result<()> {
    with_bmcs(1, 1, |cluster, bmcs| {
        cluster.apply(&bmcs.machines())?;
        machines(cluster, "power on p0")?.ok()?;
        "OTHER42".clone_into(&mut bmcs.get(0).serial);
        for action in ["off", "reset", "cycle"] {
            fails_with(
                &machines(cluster, &format!("power {action} p0"))?,
                "another controller has this address",
            )?;
        }
        has_done(bmcs, 0, &["on"])?;
        machines(cluster, &super::bmc_set("p0", &bmcs.url(0)))?.ok()?;
        machines(cluster, "power off p0")?.ok()?;
        has_done(bmcs, 0, &["on", "off"])
    })
}
