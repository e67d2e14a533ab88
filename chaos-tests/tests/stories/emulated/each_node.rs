//! A machine boots through each node in turn, while the others do not answer DHCP.

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;
use muster_chaos::lab::machine::Firmware::{Bios, Uefi, UefiHttp};
use muster_chaos::lab::machine::{Firmware, Machine};

use crate::{BOOT, MAC, with_logs};

#[test]
#[ignore = "needs the lab"]
fn every_node_boots_a_machine_alone() -> Result<()> {
    boot_all(&[(Bios, &[0, 1, 2]), (Uefi, &[1])])
}

/// Boots each firmware through each of its nodes.
fn boot_all(boots: &[(Firmware, &[usize])]) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        content::install(&cluster, &[("m1", MAC, "blue")])?;
        for (firmware, nodes) in boots {
            for node in *nodes {
                boot_through(&cluster, *node, *firmware)?;
            }
        }
        invariant::same_everywhere(&cluster)
    })
}

fn boot_through(cluster: &LabCluster, node: usize, firmware: Firmware) -> Result<()> {
    let others = cluster.nodes().iter().enumerate();
    let _silenced = others
        .filter(|(index, _)| *index != node)
        .map(|(_, other)| network::silence_dhcp(other.host()))
        .collect::<Result<Vec<_>>>()?;
    let mut machine = Machine::boot(cluster.lab(), firmware, MAC)?;
    machine.wait_for("MUSTER-PAYLOAD hello m1 from", BOOT)?;
    let reported = machine.wait_for("MUSTER-REPORTED", BOOT)?;
    let address = cluster.node(node).address();
    let serial = machine.serial();
    // The node that gave the lease gave the script, which names that node first.
    for expected in [
        format!("http://{address}:8091/boot.ipxe"),
        format!("from {address}"),
        "param blue".to_owned(),
    ] {
        ensure!(serial.contains(&expected), "no {expected:?} in\n{serial}");
    }
    println!("{firmware} through n{}: {reported:?}", node + 1);
    Ok(())
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn every_node_boots_uefi_alone() -> Result<()> {
        boot_all(&[(Uefi, &[0, 2]), (UefiHttp, &[0, 1, 2])])
    }
}
