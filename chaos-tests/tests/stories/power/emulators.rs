//! Muster switches machines through BMCs that others have written.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::Lab;
use muster_chaos::lab::bmcs::emulators::Emulator;
use serde_json::Value;

use super::{bmc_set, fails_with, found, machines};
use crate::with_logs;

cases! {
    ipmi_sim_is_switched: is_switched(Emulator::ipmi_sim);
    sushy_is_switched: is_switched(Emulator::sushy);
}

fn is_switched(start: fn(&Lab) -> Result<Emulator>) -> Result<()> {
    let cluster = found(1)?;
    let emulator = start(cluster.lab())?;
    let story = || {
        cluster.apply("kind: machine\nname: m1\nmacs: ['52:54:00:00:00:01']\n")?;
        let set = format!("{} --accept-certificate", bmc_set("m1", &emulator.address));
        let words = Vec::from_iter(["machines"].into_iter().chain(set.split(' ')));
        cluster.node(0).cli_with(&words, "wrong")?.ok()?;
        fails_with(&machines(&cluster, "power status m1")?, "refuses the user")?;
        let tried: Value = machines(&cluster, &set)?.json()?;
        ensure!(
            tried["state"] == "off" && tried["guid"].is_string(),
            "{tried}"
        );
        for line in [
            "power on m1",
            "install m1 --bootenv installer --power",
            "power reset m1",
        ] {
            machines(&cluster, line)?.ok()?;
        }
        let done = emulator.done();
        ensure!(done == ["on", "off", "pxe", "on", "reset"], "{done:?}");
        Ok(())
    };
    with_logs(&cluster, story).with_context(|| emulator.log())
}
