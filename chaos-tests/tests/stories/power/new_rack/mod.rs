//! A factory-new rack goes from its delivery note into service, with the commands of the guide.

mod rack;
mod restore;
mod server;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_bmc_simulated::profiles::Profile::{self, *};
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::wait_until;
use serde_json::Value;

use self::rack::{Rack, with_rack};
use super::fails_with;
use crate::guide::Guide;
use crate::{BOOT, TIMEOUT};

const GUIDE: Guide = Guide(include_str!(
    "../../../../../docs/guides/machines/new-rack.md"
));

/// Each change of the leader can leave a request in doubt for two minutes.
const TAKE_OVER: Duration = Duration::from_secs(900);

/// A model, and the request that its BMC carries out without an answer, so that the leader dies right then.
const LAST_REQUESTS: [(Profile, &str); 8] = [
    (Lenovo, "Password"),
    (Ilo5, "Password"),
    (OldIdrac9, "Bios"),
    (Supermicro, "On"),
    (Idrac9, "Volume"),
    (Ilo6, "Volume"),
    (Idrac10, "GracefulShutdown"),
    (OldIlo5, "ForceOff"),
];

impl Rack<'_> {
    /// Runs a command of the guide, with the path of the sheet and with more arguments.
    fn run(&self, start: &str, more: &[&str]) -> Result<CliAnswer> {
        let sheet = self.write_sheet()?;
        let line = GUIDE.line(&format!("muster {start}"))?;
        let words = line
            .split_whitespace()
            .skip(1)
            .take_while(|word| *word != "#");
        let words = words.map(|word| if word == "delivery.csv" { &sheet } else { word });
        self.cluster
            .cli(&Vec::from_iter(words.chain(more.iter().copied())))
    }

    fn refused_logins(&self) -> usize {
        self.servers
            .iter()
            .map(|server| server.bmc().refused_logins)
            .sum()
    }

    fn restart_leader(&self) -> Result<()> {
        let leader = self.cluster.node(self.cluster.wait_leader(TIMEOUT)?);
        leader.kill()?;
        self.cluster.wait_leader(TIMEOUT)?;
        leader.start()?;
        leader.wait_serving(TIMEOUT)
    }
}

#[test]
#[ignore = "needs the lab"]
fn the_commands_of_the_guide_bring_a_rack_into_service() -> Result<()> {
    with_rack(1, &[Idrac9, Ilo5, Lenovo, Supermicro, Gb200], |rack| {
        // One drive of the Lenovo was not delivered.
        let lenovo = &rack.servers[2];
        let drive = lenovo.bmc().server().raid_controllers[0]
            .drives
            .pop()
            .context("no drive")?;
        rack.run("machines import delivery.csv", &[])?.ok()?;
        let first = rack.run("run take-over", &["--yes", "-o", "table"])?;
        let told = format!("{}{}", first.stdout, first.stderr);
        ensure!(
            first.code != 0 && told.contains("it needs 2 equal drives"),
            "{first:?}"
        );
        rack.check_unharmed()?;
        let seen: Vec<Value> = rack
            .cluster
            .cli(&["machines", "list", "--where", "hardware.memory_gb=512"])?
            .json()?;
        ensure!(seen.len() >= 4, "{seen:?}");

        lenovo.bmc().server().raid_controllers[0].drives.push(drive);
        rack.run("run take-over", &["--yes"])?.ok()?;
        rack.run("machines raid diff", &[])?.ok()?;
        rack.run("machines install -l", &["--yes"])?.ok()?;
        rack.check_installed()?;

        let (steps, refused) = (rack.steps(), rack.refused_logins());
        rack.run("machines import delivery.csv", &[])?.ok()?;
        rack.run("run take-over", &["--yes"])?.ok()?;
        ensure!(
            rack.steps() == steps,
            "a second run has changed something after\n{steps}"
        );
        ensure!(
            rack.refused_logins() <= refused + rack.servers.len(),
            "the labels were tried again and again"
        );
        rack.run("machines bmc password", &[])?.ok()?;
        rack.check_unharmed()
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_password_outlasts_a_rotation_of_keys_and_a_wrong_one_locks_nothing() -> Result<()> {
    with_rack(3, &[Idrac9, Supermicro], |rack| {
        let (cluster, dell) = (rack.cluster, &rack.servers[0]);
        rack.run("machines import delivery.csv", &[])?.ok()?;
        for _ in 0..2 {
            super::machines(cluster, "bmc rotate-password -l rack=r7 --yes")?.ok()?;
            cluster.cli(&["cluster", "rotate-keys"])?.ok()?;
            rack.back_up()?;
            rack.check_unharmed()?;
        }
        ensure!(dell.count("Password") == 2);
        let audit = cluster.cli(&["audit", "list"])?.ok()?.stdout;
        let password = dell.bmc().account.password.clone();
        ensure!(audit.contains("bmc.password") && !(audit + &cluster.logs()).contains(&password));

        // Somebody changes the password in the BMC, and each node is asked again and again.
        dell.bmc().account.password = "Changed-by-hand-7".to_owned();
        let refused = rack.refused_logins();
        for node in cluster.nodes().iter().cycle().take(6) {
            node.cli(&["machines", "power", "status", &dell.name])?;
        }
        fails_with(&super::machines(cluster, "power on r7-01")?, "login")?;
        let refused = rack.refused_logins() - refused;
        ensure!(refused <= 2, "{refused} wrong logins");
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_volume_with_data_goes_only_with_erase() -> Result<()> {
    with_rack(1, &[Supermicro], |rack| {
        let (cluster, server) = (rack.cluster, &rack.servers[0]);
        let machines = |line: &str| super::machines(cluster, line);
        rack.run("machines import delivery.csv", &[])?.ok()?;
        rack.run("run take-over", &["--yes"])?.ok()?;
        rack.run("machines install -l", &["--yes"])?.ok()?;
        cluster
            .cli(&[
                "params",
                "set",
                "raid-volumes",
                "[{level: 0, drives: 2}]",
                "--machine",
                "r7-01",
            ])?
            .ok()?;
        let diff = machines("raid diff r7-01")?;
        ensure!(diff.code == 1 && diff.stdout.contains("delete"), "{diff:?}");
        fails_with(&machines("raid apply r7-01")?, "--erase")?;
        machines("lock r7-01")?.ok()?;
        fails_with(&machines("raid apply r7-01 --erase --yes")?, "locked")?;
        rack.check_unharmed()?;

        machines("unlock r7-01")?.ok()?;
        machines("raid apply r7-01 --erase --yes")?.ok()?;
        machines("raid diff r7-01")?.ok()?;
        ensure!(server.count("DeleteVolume") == 2);
        let machine: Value = machines("get r7-01")?.json()?;
        ensure!(machine["status"] != "installed", "{machine:#}");

        let deletion = machines("delete r7-01 --dry-run")?.ok()?;
        ensure!(
            deletion.stderr.contains("bmc password r7-01"),
            "{deletion:?}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn forty_machines_come_into_service_while_the_leader_dies_at_each_kind_of_step() -> Result<()> {
    let models = Vec::from_iter(Profile::ALL.into_iter().cycle().take(40));
    with_rack(3, &models, |rack| {
        let mut armed = Vec::new();
        for (model, request) in LAST_REQUESTS {
            let server = rack
                .servers
                .iter()
                .find(|server| server.profile == model)
                .context("no such model")?;
            server.bmc().hangs_at = Some(request);
            armed.push(server);
        }
        rack.run("machines import delivery.csv", &[])?.ok()?;
        let job: Value = rack
            .cluster
            .cli(&["run", "take-over", "-l", "rack=r7", "--yes"])?
            .json()?;
        while !armed.is_empty() {
            let waiting = armed.len();
            wait_until("a BMC to reach its step", BOOT, || {
                armed.retain(|server| server.bmc().hangs_at.is_some());
                Ok((armed.len() < waiting).then_some(()))
            })?;
            rack.restart_leader()?;
        }
        let patience = format!("{}s", TAKE_OVER.as_secs());
        rack.cluster
            .cli(&[
                "jobs",
                "wait",
                &job["id"].to_string(),
                "--timeout",
                &patience,
            ])?
            .ok()?;
        rack.run("machines install -l", &["--yes"])?.ok()?;
        rack.check_installed()?;
        rack.check_unharmed()
    })
}
