//! The leader is killed between its OFFER and the client's REQUEST, and another node sends the ACK.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use dhcproto::v4::MessageType;
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::{LabDhcpClient, LabDhcpReply, Port, RETRIES};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::content;

use crate::{TIMEOUT, with_logs};

#[test]
#[ignore = "needs the lab"]
fn between_offer_and_request() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        let host = cluster.lab().host("clients", None)?;
        between(&cluster, &Port::direct(&host)?, 1)?;
        let relay = cluster.lab().host("relay", Some([10, 77, 0, 2].into()))?;
        let servers: Vec<_> = cluster.nodes().iter().map(|node| node.address()).collect();
        between(&cluster, &Port::relay(&relay, &servers, Vec::new())?, 2)
    })
}

fn between(cluster: &LabCluster, port: &Port, family: u8) -> Result<()> {
    let leader = cluster.wait_leader(TIMEOUT)?;
    let dead = cluster.node(leader).address();
    // The client's hash decides which node offers, so one for the leader is found soon.
    let (client, offer) = offered_by(port, family, dead)?;
    cluster.node(leader).kill()?;

    let request = client.select(&offer)?;
    let asked = Instant::now();
    port.send(&request)?;
    // Nodes hold the REQUEST until there is a new leader: no retransmission is needed.
    let ack = port
        .wait_for(&request, MessageType::Ack, RETRIES[0])?
        .context("the client has to send its REQUEST again")?;
    println!("ACK {:?} after the death of its server", asked.elapsed());
    ensure!(
        ack.address() == offer.address(),
        "another address than offered"
    );
    ensure!(
        ack.server() == Some(dead),
        "the client asked {dead}, and the ACK says that it is from {:?}",
        ack.server()
    );
    ensure!(*ack.from.ip() != dead, "the dead node answered");
    cluster.node(leader).start()?;
    cluster.wait_settled(TIMEOUT)?;
    invariant::one_owner_everywhere(cluster)
}

fn offered_by(
    port: &Port,
    family: u8,
    server: std::net::Ipv4Addr,
) -> Result<(LabDhcpClient, LabDhcpReply)> {
    for number in 0..50 {
        let client = LabDhcpClient::numbered(family, number);
        let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
        if offer.server() == Some(server) {
            return Ok((client, offer));
        }
    }
    anyhow::bail!("{server} offers nothing to any of 50 clients")
}
