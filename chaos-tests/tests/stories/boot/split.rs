//! Two nodes hold the virtual IP, because one is cut off from its peers, and machines reach both.

use std::fs;
use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::tftp::{self, Settings};
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::virtual_ip::{self, ADDRESS, hosts};
use muster_chaos::lab::{LabHost, content, wait_until};

use crate::{TIMEOUT, with_logs};

const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 5);

/// Lets a client send to this node what it sends to the virtual IP. Announcements change that, unless it is `permanent`.
fn direct(client: &LabHost, node: &LabHost, state: &str) -> Result<()> {
    let link = node.run("ip", &["-brief", "link", "show", "eth0"])?;
    let mac = link.split_whitespace().nth(2).context("no MAC")?;
    let entry = format!("neighbour replace {ADDRESS} lladdr {mac} nud {state} dev eth0");
    let arguments: Vec<&str> = entry.split(' ').collect();
    client.run("ip", &arguments).map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn a_loader_arrives_although_the_holder_without_a_quorum_is_asked_first() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let (lab, loader) = (cluster.lab(), vec![7; 600_000]);
        fs::write(lab.dir().join("loader"), &loader)?;
        content::upload(&cluster, &lab.dir().join("loader"), "loader.efi")?;
        cluster.apply(content::SUBNET)?;
        let alone = (virtual_ip::set(&cluster)? + 1) % 3;
        let client = lab.host("client", Some(CLIENT))?;
        let read = |server| -> Result<()> {
            let got =
                client.inside(|| tftp::read(CLIENT, server, "loader.efi", &Settings::OVMF))?;
            ensure!(got == loader, "other bytes have arrived");
            Ok(())
        };
        wait_until("the node to have the loader", TIMEOUT, || {
            read(cluster.node(alone).address()).map(Some)
        })?;

        let _split = network::cut_from_peers(&cluster, alone)?;
        wait_until("two hosts to have the address", TIMEOUT, || {
            Ok((hosts(&cluster)?.len() == 2).then_some(()))
        })?;
        // The transfer outlasts the pause between two announcements.
        lab.slow(client.name(), 2)?;
        direct(&client, cluster.node(alone).host(), "reachable")?;
        read(ADDRESS).context("a client that hears both holders")?;

        lab.slow(client.name(), 1000)?;
        direct(&client, cluster.node(alone).host(), "permanent")?;
        read(ADDRESS).context("a client that has only the holder without a quorum")
    })
}
