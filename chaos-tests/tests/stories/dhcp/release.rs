//! An address that its client has released goes to other clients.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result};
use dhcproto::v4::{DhcpOption, MessageType};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use crate::{TIMEOUT, release_until, with_logs};

/// Well below the minute for which nodes keep the address of an offer from other clients.
const OFFER_TIMEOUT: Duration = Duration::from_secs(20);

/// Well above the half minute in which a restarted node vouches for no release.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Binds and releases an address. Returns it if it becomes free, and None if a node keeps it because of its start.
fn pass_through(
    cluster: &LabCluster,
    port: &Port,
    client: &LabDhcpClient,
) -> Result<Option<Ipv4Addr>> {
    let ack = port.bind(client)?;
    cluster.wait_settled(TIMEOUT)?;
    let address = ack.address();
    let lease = || {
        cluster
            .cli(&["leases", "get", &address.to_string(), "-o", "json"])?
            .json::<Value>()
    };
    let is_decided = || {
        let lease = lease()?;
        Ok(lease["free"] == true || lease["kept"].to_string().contains("had just started"))
    };
    let release = client.release(address, ack.server().context("a server")?);
    release_until("the release", || port.send(&release), is_decided)?;
    Ok((lease()?["free"] == true).then_some(address))
}

/// Each DISCOVER is a new one. A retransmitted one would also get an address that is on offer to another client.
fn wait_for_offer(port: &Port, client: &LabDhcpClient, address: Ipv4Addr) -> Result<()> {
    wait_until(&format!("an offer of {address}"), OFFER_TIMEOUT, || {
        let discover = client.discover();
        port.send(&discover)?;
        let offer = port.wait_for(&discover, MessageType::Offer, Duration::from_secs(2))?;
        Ok(offer.filter(|offer| offer.address() == address).map(drop))
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_released_address_goes_to_a_client_that_asks_for_it() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        let host = cluster.lab().host("clients", None)?;
        let port = Port::direct(&host)?;
        let freed = pass_through(&cluster, &port, &LabDhcpClient::numbered(1, 0))?;
        let address = freed.context("a new node keeps the address")?;
        let mut next = LabDhcpClient::numbered(1, 1);
        next.options.push(DhcpOption::RequestedIpAddress(address));
        wait_for_offer(&port, &next, address)
    })
}

#[test]
#[ignore = "needs the lab"]
fn soon_after_a_restart_the_released_address_of_a_full_pool_goes_to_the_next_client() -> Result<()>
{
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(&content::SUBNET.replace("-10.77.0.199", ""))?;
        for node in cluster.nodes() {
            node.kill()?;
            node.start()?;
        }
        cluster.wait_settled(TIMEOUT)?;
        let host = cluster.lab().host("clients", None)?;
        let port = Port::direct(&host)?;
        let address = wait_until("the nodes to vouch for releases", START_TIMEOUT, || {
            pass_through(&cluster, &port, &LabDhcpClient::numbered(1, 0))
        })?;
        let next = LabDhcpClient::numbered(1, 1);
        wait_for_offer(&port, &next, address)?;
        port.bind(&next).map(drop)
    })
}
