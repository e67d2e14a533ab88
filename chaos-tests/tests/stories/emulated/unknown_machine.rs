//! A machine that nobody knows gets an address and waits; once it is created, it boots.

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::machine::{Firmware, Machine};

use crate::{BOOT, MAC, with_logs};

#[test]
#[ignore = "needs the lab"]
fn an_unknown_machine_waits_until_it_is_created() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[])?;
        // The other stories have them, to save time.
        cluster.apply(&content::subnet_without_advertisements())?;
        let mut machine = Machine::boot(cluster.lab(), Firmware::Bios, MAC)?;
        machine.wait_for(&format!("waits. MAC {MAC}"), BOOT)?;
        let document = content::machine("m1", MAC, "green");
        let node = cluster.node(0);
        node.cli_with(&["machines", "create", "-f", "-"], &document)?
            .ok()?;
        machine.wait_for("MUSTER-PAYLOAD hello m1 from", BOOT)?;
        machine.wait_for("MUSTER-REPORTED", BOOT)?;
        ensure!(
            machine.serial().contains("param green"),
            "{}",
            machine.serial()
        );
        Ok(())
    })
}
