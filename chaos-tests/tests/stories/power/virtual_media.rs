//! `sushy-emulator` downloads the ISO of a machine from a node, and boots from it.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::bmcs::emulators::Emulator;
use muster_chaos::lab::{content, payload, wait_until};

use super::{bmc_set, fails_with, found, machines};
use crate::{BOOT, with_logs};

const INSTALL: &str = "install m1 --bootenv installer --virtual-media";
const ARTIFACT: &str = "virtual-media.iso";

/// What the emulator logs, in order. It logs the first only after the whole download.
const STEPS: [&str; 3] = [
    "Virtual media placed into device Cd",
    "device to \"Cd\"",
    "set to \"On\"",
];

#[test]
#[ignore = "needs the lab"]
fn sushy_has_the_iso_for_as_long_as_the_install_lasts() -> Result<()> {
    let cluster = found(1)?;
    let emulator = Emulator::sushy(cluster.lab())?;
    let story = || {
        cluster.apply("kind: machine\nname: m1\nmacs: ['52:54:00:00:00:01']\n")?;
        let set = format!("{} --accept-certificate", bmc_set("m1", &emulator.address));
        machines(&cluster, &set)?.ok()?;

        fails_with(&machines(&cluster, INSTALL)?, "there is no artifact")?;
        content::upload(&cluster, &payload::ipxe()?.join("ipxe.iso"), ARTIFACT)?;
        fails_with(&machines(&cluster, INSTALL)?, "not made for virtual media")?;
        ensure!(emulator.done().is_empty(), "{:?}", emulator.done());

        content::upload(&cluster, &payload::virtual_media()?, ARTIFACT)?;
        machines(&cluster, INSTALL)?.ok()?;
        let log = emulator.log();
        let positions: Option<Vec<usize>> = STEPS.into_iter().map(|step| log.find(step)).collect();
        ensure!(
            positions.is_some_and(|found| found.is_sorted()),
            "not {STEPS:?}"
        );
        ensure!(emulator.done() == ["on"], "{:?}", emulator.done());

        let is_ejected = || emulator.log().contains("Virtual media ejected");
        ensure!(!is_ejected(), "the ISO was ejected during the install");
        machines(&cluster, "cancel m1")?.ok()?;
        wait_until("the ISO to be ejected", BOOT, || {
            Ok(is_ejected().then_some(()))
        })
    };
    with_logs(&cluster, story).with_context(|| emulator.log())
}
