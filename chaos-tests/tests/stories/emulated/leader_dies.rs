//! The leader is killed while it sends a file to a machine, and the machine boots through another node.

use anyhow::{Context, Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{content, wait_until};

use crate::{BOOT, MAC, TIMEOUT, with_logs};

/// What a machine says on its serial port about something that it fetches.
struct Transfer {
    begin: &'static str,
    end: &'static str,
    /// Slow enough to interrupt.
    megabits: u32,
}

const KERNEL: Transfer = Transfer {
    begin: "/artifacts/lab/vmlinuz",
    end: "Linux version",
    megabits: 20,
};
const LOADER: Transfer = Transfer {
    begin: "Downloading NBP file",
    end: "NBP file downloaded successfully",
    megabits: 1,
};

/// The middle of an HTTP transfer: iPXE turns to the next node by itself.
#[test]
#[ignore = "needs the lab"]
fn while_it_sends_a_kernel() -> Result<()> {
    while_sending(Firmware::Bios, &KERNEL)
}

/// The middle of TFTP: firmware gives up this entry of its boot order, and its next one, HTTP, is
/// answered by the others.
#[test]
#[ignore = "needs the lab"]
fn while_it_sends_a_loader() -> Result<()> {
    while_sending(Firmware::Uefi, &LOADER)
}

fn while_sending(firmware: Firmware, transfer: &Transfer) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[("m1", MAC, "blue")])?;
        kill_sender(&cluster, firmware, transfer)
    })
}

/// Kills the node that a machine is fetching something from, as the machine says on its serial
/// port, after making it the leader. The machine has to come up without help.
fn kill_sender(cluster: &LabCluster, firmware: Firmware, transfer: &Transfer) -> Result<()> {
    let mut machine = Machine::boot(cluster.lab(), firmware, MAC)?;
    machine.slow_link(transfer.megabits)?;
    machine.wait_for(transfer.begin, BOOT)?;
    let server = server_of(cluster, &machine)?;
    if cluster.leader()? != server {
        cluster.transfer(server)?;
    }
    let serial = machine.serial();
    ensure!(
        !serial.contains(transfer.end),
        "all was sent before its server could die:\n{serial}"
    );
    let killed = cluster.node(server).kill()?;
    let name = cluster.node(server).name();
    // What is left is fetched from others at full speed.
    machine.slow_link(1000)?;
    machine.wait_for("MUSTER-PAYLOAD hello m1 from", BOOT)?;
    machine.wait_for("MUSTER-REPORTED", BOOT)?;
    println!(
        "{firmware}: up {:?} after the death of {name}",
        killed.elapsed()
    );
    drop(machine);
    cluster.node(server).start()?;
    cluster.wait_settled(TIMEOUT)?;
    invariant::same_everywhere(cluster)
}

/// The node that the machine fetches from: the last one that it has named on its serial port.
fn server_of(cluster: &LabCluster, machine: &Machine) -> Result<usize> {
    let named = |serial: &str| {
        let places = cluster
            .nodes()
            .iter()
            .enumerate()
            .filter_map(|(index, node)| Some((serial.rfind(&node.address().to_string())?, index)));
        places.max().map(|(_, index)| index)
    };
    wait_until("the machine to name its server", TIMEOUT, || {
        Ok(named(&machine.serial()))
    })
    .with_context(|| machine.serial())
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn while_it_sends_a_kernel_to_uefi() -> Result<()> {
        while_sending(Firmware::Uefi, &KERNEL)
    }
}
