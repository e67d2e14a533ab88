//! `muster exec` and `muster agent list`, with real agents.

use anyhow::{Result, ensure};
use muster_chaos::lab::wait_until;
use serde_json::Value;

use super::{JobSite, has};
use crate::BOOT;

#[test]
#[ignore = "needs the lab"]
fn a_command_runs_on_a_rack_whose_agents_live() -> Result<()> {
    JobSite::run(3, 2, |site, machines| {
        // An agent calls only one of the nodes.
        for node in site.cluster.nodes() {
            wait_until("both agents to live", BOOT, || {
                let agents: Value = node.cli(&["agent", "list"])?.json()?;
                Ok((agents[0]["state"] == "live" && agents[1]["state"] == "live").then_some(()))
            })?;
        }
        let same = site.muster("exec -o table -l rack=r1 -- echo {{x}} $HOME")?;
        let text = same.ok()?.stdout;
        ensure!(text == "== m1, m2 (2)\n{{x}} $HOME\n", "{text}");

        machines[1].shell("echo here >/root/note")?;
        let partly = site.muster("exec -o json -l rack=r1 --at-once 1 -- cat /root/note")?;
        ensure!(partly.code == 6, "{}", partly.stderr);
        has(&partly.stderr, "has failed on m1")?;
        let all: Value = serde_json::from_str(&partly.stdout)?;
        ensure!(all[0]["done"] == false, "{all:#}");
        ensure!(all[1]["output"] == "here\n", "{all:#}");
        Ok(())
    })
}
