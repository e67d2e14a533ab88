//! Devices that are no PXE clients: a spare on the switch port of another one, and a U-Boot board.

use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use dhcproto::v4::relay::RelayInfo;
use dhcproto::v4::{DhcpOption, MessageType};
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::{content, wait_until};

use crate::{TIMEOUT, with_logs};

const RESERVED: Ipv4Addr = Ipv4Addr::new(10, 78, 0, 50);

const RACK: &str = "\
- {kind: subnet, name: rack, cidr: 10.78.0.0/24, pools: [10.78.0.100-10.78.0.109], port_takeover: true}
- {kind: reservation, address: 10.78.0.50, circuit_id: Gi7}
";

/// Waits until `leases why` and `boot explain` of a client have a text, or lack it, at each node.
fn wait_told(
    cluster: &LabCluster,
    client: &LabDhcpClient,
    text: &str,
    is_told: bool,
) -> Result<()> {
    let mac = client.to_string();
    for node in cluster.nodes() {
        for command in [
            ["leases", "why", &mac, "-o", "table"],
            ["boot", "explain", &mac, "-o", "json"],
        ] {
            wait_until(
                &format!("{command:?} to have `{text}`: {is_told}"),
                TIMEOUT,
                || {
                    let answer = node.cli(&command)?.ok()?.stdout;
                    Ok((answer.contains(text) == is_told).then_some(()))
                },
            )?;
        }
    }
    Ok(())
}

#[test]
#[ignore = "needs the lab"]
fn a_spare_takes_over_the_address_of_its_port_once_the_old_device_is_gone() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(RACK)?;
        cluster.wait_settled(TIMEOUT)?;
        let relay = cluster.lab().host("relay", Some([10, 77, 0, 9].into()))?;
        for node in cluster.nodes() {
            node.host()
                .run("ip", &["route", "add", "10.78.0.0/24", "via", "10.77.0.9"])?;
        }
        let servers: Vec<Ipv4Addr> = cluster.nodes().iter().map(LabNode::address).collect();
        let information = vec![
            RelayInfo::LinkSelection([10, 78, 0, 1].into()),
            RelayInfo::AgentCircuitId(b"Gi7".to_vec()),
        ];
        let port = Port::relay(&relay, &servers, information)?;
        let (old, spare) = (LabDhcpClient::numbered(1, 0), LabDhcpClient::numbered(1, 1));
        let offered = || {
            Ok::<_, anyhow::Error>(
                port.retransmit_until(&spare.discover(), MessageType::Offer)?
                    .address(),
            )
        };

        ensure!(port.bind(&old)?.address() == RESERVED);
        relay.run("ip", &["address", "add", "10.78.0.50/32", "dev", "lo"])?;
        cluster.wait_settled(TIMEOUT)?;
        ensure!(offered()? != RESERVED, "the old device answers");
        wait_told(&cluster, &spare, &format!("{old} holds it"), true)?;

        relay.run("ip", &["address", "del", "10.78.0.50/32", "dev", "lo"])?;
        let address = port.bind(&spare)?.address();
        ensure!(address == RESERVED, "the spare got {address}");
        wait_told(&cluster, &spare, &format!("{spare} holds it"), true)?;
        port.retransmit_until(&old.reboot(RESERVED), MessageType::Nak)?;
        cluster.wait_settled(TIMEOUT)?;
        invariant::same_everywhere(&cluster)
    })
}

#[test]
#[ignore = "needs the lab"]
fn every_node_says_why_a_u_boot_board_got_no_boot_file_until_it_gets_one() -> Result<()> {
    const WHY: &str = "Muster has no boot loader for U-Boot";
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        let host = cluster.lab().host("clients", None)?;
        let port = Port::direct(&host)?;
        let mut board = LabDhcpClient::numbered(1, 0);
        board
            .options
            .push(DhcpOption::ClassIdentifier(b"U-Boot.armv8".to_vec()));
        ensure!(!port.bind(&board)?.boots());
        wait_told(&cluster, &board, WHY, true)?;

        let class = "classes: [{name: boards, match: {vendor_classes: ['U-Boot*']}, options: {'67': boot.scr}}]";
        cluster.apply(&format!("{}{class}", content::SUBNET))?;
        cluster.wait_settled(TIMEOUT)?;
        ensure!(port.bind(&board)?.boots());
        wait_told(&cluster, &board, WHY, false)
    })
}
