//! A machine whose boot environment is `local` asks the network and then boots its own disk.

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, machine_disk};

use crate::{BOOT, MAC, with_logs};

#[test]
#[ignore = "needs the lab"]
fn bios_and_uefi_boot_the_local_disk() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        cluster.apply(&format!(
            "{}---\nkind: machine\nname: m1\nmacs: [\"{MAC}\"]\nbootenv: local\n",
            content::SUBNET
        ))?;
        for firmware in [Firmware::Bios, Firmware::Uefi] {
            let disk = machine_disk::make(cluster.lab(), firmware)?;
            let disk: Vec<&str> = disk.iter().map(String::as_str).collect();
            let mut machine = Machine::start(cluster.lab(), firmware, MAC, &disk)?;
            let booted = machine.wait_for(machine_disk::BOOTED, BOOT)?;
            let asked = machine.seen("boots its local disk");
            ensure!(
                asked.is_some_and(|asked| asked <= booted),
                "it did not ask first:\n{}",
                machine.serial()
            );
            machine.wait_off(BOOT)?;
            println!("{firmware}: its own disk after {booted:?}");
        }
        Ok(())
    })
}
