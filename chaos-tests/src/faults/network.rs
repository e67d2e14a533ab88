//! Network faults. They are made on the switch, so no host can bypass them.
//!
//! A fault holds until its [`NetworkFault`] is healed or dropped.

use anyhow::Result;

use crate::lab::cluster::LabCluster;
use crate::lab::{Lab, LabHost};

/// An active fault.
#[derive(Debug)]
#[must_use = "a fault is healed when it is dropped"]
pub struct NetworkFault {
    lab: Lab,
    table: String,
}

/// Drops every frame from and to `host`; its link stays up, as with a dead switch further away.
pub fn cut(host: &LabHost) -> Result<NetworkFault> {
    let port = host.name();
    NetworkFault::new(
        host.lab(),
        &[
            format!("iifname {port} drop"),
            format!("oifname {port} drop"),
        ],
    )
}

/// Drops every frame between two hosts; both still reach everything else.
pub fn cut_between(a: &LabHost, b: &LabHost) -> Result<NetworkFault> {
    let (one, other) = (a.name(), b.name());
    NetworkFault::new(
        a.lab(),
        &[
            format!("iifname {one} oifname {other} drop"),
            format!("iifname {other} oifname {one} drop"),
        ],
    )
}

/// Drops every frame between a node and the other nodes; machines still reach all of them.
pub fn cut_from_peers(cluster: &LabCluster, node: usize) -> Result<NetworkFault> {
    let own = cluster.node(node).name();
    let peers = cluster.nodes().iter().map(|peer| peer.name());
    let rules: Vec<String> = peers
        .filter(|peer| *peer != own)
        .flat_map(|peer| [(own, peer), (peer, own)])
        .map(|(from, to)| format!("iifname {from} oifname {to} drop"))
        .collect();
    NetworkFault::new(cluster.lab(), &rules)
}

/// Drops every frame that `from` sends to `to`, and none the other way.
pub fn cut_one_way(from: &LabHost, to: &LabHost) -> Result<NetworkFault> {
    let rule = format!("iifname {} oifname {} drop", from.name(), to.name());
    NetworkFault::new(from.lab(), &[rule])
}

/// Drops the large packets from and to `host` without an ICMP error, as a switch port with a smaller MTU does.
/// A rule does this, because a veth port passes offloaded segments whatever its MTU is.
pub fn limit_mtu(host: &LabHost, mtu: u16) -> Result<NetworkFault> {
    let port = host.name();
    NetworkFault::new(
        host.lab(),
        &["iifname", "oifname"].map(|way| format!("{way} {port} meta length > {mtu} drop")),
    )
}

/// As [`limit_mtu`], but only between two hosts.
pub fn limit_mtu_between(one: &LabHost, other: &LabHost, mtu: u16) -> Result<NetworkFault> {
    let rule = |(from, to)| format!("iifname {from} oifname {to} meta length > {mtu} drop");
    let ways = [(one.name(), other.name()), (other.name(), one.name())];
    NetworkFault::new(one.lab(), &ways.map(rule))
}

/// Drops TCP to one port of `host`, as its firewall would. Its own connections to other hosts work.
pub fn block_port(host: &LabHost, port: u16) -> Result<NetworkFault> {
    let rule = format!("oifname {} tcp dport {port} drop", host.name());
    NetworkFault::new(host.lab(), &[rule])
}

/// Drops what `from` asks of `host` by TFTP or HTTP boot, or what anybody asks.
pub fn block_boot_ports(host: &LabHost, from: Option<&LabHost>) -> Result<NetworkFault> {
    let from = from.map_or_else(String::new, |from| format!("iifname {}", from.name()));
    let rule = |port| format!("{from} oifname {} {port} drop", host.name());
    NetworkFault::new(host.lab(), &["udp dport 69", "tcp dport 8091"].map(rule))
}

/// Lets only so many further bytes of HTTPS reach `host`, so that a long answer breaks off.
pub fn cut_answers(host: &LabHost, after_bytes: u32) -> Result<NetworkFault> {
    let rule = format!(
        "oifname {} tcp sport 8092 quota over {after_bytes} bytes drop",
        host.name()
    );
    NetworkFault::new(host.lab(), &[rule])
}

/// Drops DHCP from and to the server on `host`.
pub fn silence_dhcp(host: &LabHost) -> Result<NetworkFault> {
    let port = host.name();
    NetworkFault::new(
        host.lab(),
        &[
            format!("oifname {port} udp dport {{ 67, 4011 }} drop"),
            format!("iifname {port} udp sport {{ 67, 4011 }} drop"),
        ],
    )
}

/// Drops the ARP of a host, as if its link were dead. Connections to hosts that it knows go on for a while.
pub fn drop_arp(host: &LabHost) -> Result<NetworkFault> {
    let port = host.name();
    NetworkFault::new(
        host.lab(),
        &["iifname", "oifname"].map(|way| format!("{way} {port} ether type arp drop")),
    )
}

/// Holds back the REQUESTs of a machine. The message type must be their first option.
pub fn hold_requests(lab: &Lab, port: &str) -> Result<NetworkFault> {
    // After the UDP header, 240 octets of BOOTP with the magic cookie: option 53 of length 1, 3.
    let offset = (8 + 240) * 8;
    NetworkFault::new(
        lab,
        &[format!(
            "iifname {port} udp dport 67 @th,{offset},24 0x350103 drop"
        )],
    )
}

/// Holds back whatever a machine asks for by TFTP or HTTP boot.
pub fn hold_fetches(lab: &Lab, port: &str) -> Result<NetworkFault> {
    NetworkFault::new(
        lab,
        &[
            format!("iifname {port} udp dport 69 drop"),
            format!("iifname {port} tcp dport 8091 drop"),
        ],
    )
}

impl NetworkFault {
    /// Each fault has its own table in the switch's bridge hook, so that it can be healed alone.
    fn new(lab: &Lab, rules: &[String]) -> Result<Self> {
        let table = lab.unique("fault");
        lab.nft(&format!(
            "table bridge {table} {{ chain forward {{ type filter hook forward priority 0;\n{}\n}}\n}}\n",
            rules.join("\n")
        ))?;
        Ok(Self {
            lab: lab.clone(),
            table,
        })
    }

    /// Ends the fault.
    pub fn heal(self) {}
}

impl Drop for NetworkFault {
    fn drop(&mut self) {
        let _ = self
            .lab
            .nft(&format!("delete table bridge {}\n", self.table));
    }
}
