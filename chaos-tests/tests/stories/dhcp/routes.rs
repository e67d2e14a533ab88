//! Clients behind routers: replies follow the node's routes, and come from the address that was asked.

use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use dhcproto::v4::{Message, MessageType};
use dhcproto::{Decodable, Encodable};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{LabHost, run, wait_until};

use crate::{TIMEOUT, with_logs};

/// The clients' network, with the relay's address in it.
const SUBNET: &str = "\
kind: subnet
name: hall
cidr: 10.78.0.0/24
pools: [10.78.0.100-10.78.0.199]
routers: [10.78.0.1]
lease_secs: 3600
";
const RELAY: Ipv4Addr = Ipv4Addr::new(10, 78, 0, 1);
/// Where the relay is on the nodes' own network.
const NEAR: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 20);

/// A router with clients behind it, on the nodes' network and by `far` on a cable to the first node.
fn router(cluster: &LabCluster) -> Result<LabHost> {
    let relay = cluster.lab().host("relay", Some(NEAR))?;
    let node = cluster.node(0).host();
    node.cable("prov", &relay, "far")?;
    ip(&relay, &format!("address add {RELAY}/32 dev lo"))?;
    // Packets come by one NIC and go by the other.
    for host in [node, &relay] {
        for name in ["all", "eth0", "default"] {
            set(host, &format!("conf.{name}.rp_filter=0"))?;
        }
    }
    set(node, "conf.prov.rp_filter=0")?;
    set(&relay, "conf.far.rp_filter=0")?;
    Ok(relay)
}

fn ip(host: &LabHost, arguments: &str) -> Result<()> {
    let arguments: Vec<&str> = arguments.split(' ').collect();
    host.run("ip", &arguments).map(drop)
}

fn set(host: &LabHost, value: &str) -> Result<()> {
    host.run("sysctl", &["-qw", &format!("net.ipv4.{value}")])
        .map(drop)
}

/// A client behind the relay is served by `server`, and renews there by itself.
fn served_by(relay: &LabHost, server: Ipv4Addr) -> Result<()> {
    let port = relay.inside(|| Port::relay_at(RELAY, &[server], Vec::new()))?;
    let client = LabDhcpClient::numbered(1, 1);
    let ack = port.bind(&client)?;
    ensure!(*ack.from.ip() == server, "the answer is from {}", ack.from);
    ensure!(
        ack.server() == Some(server),
        "it is to renew at {:?}",
        ack.server()
    );
    let address = ack.address();
    ip(relay, &format!("address add {address}/32 dev lo"))?;
    let renewal = client.renew(address).to_vec().context("a renewal")?;
    let (answer, from) = relay.inside(|| {
        let socket = UdpSocket::bind(SocketAddrV4::new(address, 68))?;
        socket.set_read_timeout(Some(Duration::from_secs(1)))?;
        wait_until("a renewal", TIMEOUT, || {
            socket.send_to(&renewal, SocketAddrV4::new(server, 67))?;
            let mut buffer = [0; 1500];
            let (length, from) = socket.recv_from(&mut buffer)?;
            Ok(Some((Message::from_bytes(&buffer[..length])?, from)))
        })
    })?;
    ensure!(
        answer.opts().msg_type() == Some(MessageType::Ack) && from.ip() == server,
        "{from}: {answer:?}"
    );
    Ok(())
}

/// The default route leads back to the clients, through another NIC than the one that relays send to.
#[test]
#[ignore = "needs the lab"]
fn replies_take_the_way_that_the_routes_say() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        cluster.apply(SUBNET)?;
        let relay = router(&cluster)?;
        ip(
            cluster.node(0).host(),
            "address add 192.168.77.1/24 dev prov",
        )?;
        ip(&relay, "address add 192.168.77.2/24 dev far")?;
        // Nobody has the clients' addresses on that cable.
        set(&relay, "conf.far.arp_ignore=1")?;
        let near = NEAR.to_string();
        let lab = cluster.lab();
        run(lab
            .on_switch("sysctl")
            .args(["-qw", "net.ipv4.ip_forward=1"]))?;
        run(lab
            .on_switch("ip")
            .args(["route", "add", "10.78.0.0/24", "via", &near]))?;
        served_by(&relay, Ipv4Addr::new(192, 168, 77, 1))
    })
}

/// Where networks are routed to the hosts, NICs have no address; the host's own is on its loopback.
#[test]
#[ignore = "needs the lab"]
fn an_address_on_the_loopback_is_served() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        cluster.apply(SUBNET)?;
        let relay = router(&cluster)?;
        let node = cluster.node(0).host();
        let own = Ipv4Addr::new(10, 255, 0, 11);
        ip(node, &format!("address add {own}/32 dev lo"))?;
        ip(node, &format!("route add 10.78.0.0/24 dev prov src {own}"))?;
        ip(&relay, &format!("route add {own}/32 dev far src {RELAY}"))?;
        served_by(&relay, own)
    })
}
