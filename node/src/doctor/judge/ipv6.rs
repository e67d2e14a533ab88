//! What keeps machines from booting over IPv6.

use std::collections::BTreeSet;
use std::net::Ipv6Addr;

use super::super::facts::{ClusterFacts, ExaminedNode};
use super::super::ipv6::{NodeIpv6, ServedSubnet6};
use super::cluster::MANY;
use super::{Finding, Severity, found, on_node};

const CHECK: &str = "dhcp6";

pub fn findings(cluster: &ClusterFacts, nodes: &[ExaminedNode]) -> Vec<Finding> {
    let subnets = &cluster.subnets6;
    if subnets.is_empty() {
        return Vec::new();
    }
    let servers: Vec<(&String, &NodeIpv6)> = nodes
        .iter()
        .filter(|node| node.links.serves)
        .filter_map(|node| Some((&node.name, node.ipv6.as_ref()?)))
        .collect();
    let has_server = servers.iter().any(|(_, ipv6)| !ipv6.addresses.is_empty());
    let mut findings = Vec::new();
    for (name, ipv6) in servers {
        let of_node = without_address(ipv6, has_server)
            .into_iter()
            .chain(sockets(ipv6))
            .chain(relays(ipv6))
            .chain(link_local_relays(ipv6))
            .chain(copied_duids(ipv6))
            .chain(shared_links(name, ipv6, subnets));
        findings.extend(of_node.map(|finding| on_node(name, finding)));
    }
    findings.extend(subnets.iter().filter_map(without_node).take(MANY));
    findings.extend(subnets.iter().filter_map(without_forwarders).take(MANY));
    findings.extend(unfit_for_shim(subnets));
    findings
}

fn without_address(ipv6: &NodeIpv6, has_server: bool) -> Option<Finding> {
    let severity = if has_server {
        Severity::Warning
    } else {
        Severity::Error
    };
    ipv6.addresses.is_empty().then(|| {
        found(
            severity,
            CHECK,
            "the site serves IPv6 subnets, but the node has no stable global IPv6 address",
            "no machine can boot from this node over IPv6",
            "give the host a fixed address in the IPv6 subnet, or one that relays reach; see `ip -6 addr`. Temporary and \
             deprecated addresses do not count, nor those that --listen leaves out",
        )
        .because("nodes have no IPv6 address")
    })
}

/// Each problem says its own remedy.
fn sockets(ipv6: &NodeIpv6) -> impl Iterator<Item = Finding> {
    let (severity, meaning) = if ipv6.dhcp6.links.is_empty() {
        (Severity::Error, "this node answers no DHCPv6 client")
    } else {
        (
            Severity::Warning,
            "some DHCPv6 clients get no answer from this node, or are not recognised as machines",
        )
    };
    ipv6.dhcp6.problems.iter().map(move |problem| {
        let next = "remove the cause; the node tries again by itself. `ss -lnup sport 547` shows who has the port";
        found(severity.clone(), CHECK, problem, meaning, next)
    })
}

fn relays(ipv6: &NodeIpv6) -> impl Iterator<Item = Finding> {
    let links = ipv6.dhcp6.unknown_links.iter();
    links.take(MANY).map(|link| {
        let prefix = Ipv6Addr::from_bits(link.to_bits() >> 64 << 64);
        let finding =
            format!("a relay forwards DHCPv6 requests from the link of {link}, but no subnet6 contains this address");
        found(
            Severity::Warning,
            CHECK,
            finding.clone(),
            "its clients get no answer",
            format!("create a subnet6 with `cidr: {prefix}/64`, or remove the nodes from that relay"),
        )
        .because(finding)
    })
}

fn link_local_relays(ipv6: &NodeIpv6) -> impl Iterator<Item = Finding> {
    let interfaces = ipv6.dhcp6.unlisted_relays.iter();
    interfaces.take(MANY).map(|interface| {
        let entry = serde_json::to_string(interface).unwrap_or_default();
        let finding = format!("a DHCPv6 relay gives only a link-local link address, and no subnet6 lists its interface {entry}");
        found(
            Severity::Warning,
            CHECK,
            finding.clone(),
            "its clients get no answer",
            format!("add `{entry}` to `relay_interfaces` of the subnet6 of that link, or remove the nodes from that relay"),
        )
        .because(finding)
    })
}

fn copied_duids(ipv6: &NodeIpv6) -> impl Iterator<Item = Finding> {
    ipv6.dhcp6.shared_addresses.iter().take(MANY).map(|shared| {
        let (address, [one, other]) = (shared.address, shared.hosts);
        let finding = format!("the hosts {one} and {other} send the same DUID, and both get {address}");
        found(
            Severity::Warning,
            CHECK,
            finding.clone(),
            "their relay does not send their MACs, so nodes cannot tell them apart; one is probably a clone of the other",
            "turn on option 79 (client link-layer address) in the relay, or give one host a new DUID and machine-id",
        )
        .because(finding)
    })
}

/// Of several subnets on one link, DHCPv6 serves only the first by name.
fn shared_links(node: &str, ipv6: &NodeIpv6, subnets: &[ServedSubnet6]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for link in &ipv6.dhcp6.links {
        let is_here = |(server, address): &(String, Ipv6Addr)| {
            server == node && link.addresses.contains(address)
        };
        let on_link = subnets
            .iter()
            .filter(|subnet| subnet.servers.iter().any(is_here));
        let names: BTreeSet<&String> = on_link.map(|subnet| &subnet.name).collect();
        let mut names = names.into_iter();
        let Some(first) = names.next() else { continue };
        findings.extend(names.map(|name| {
            found(
                Severity::Warning,
                CHECK,
                format!(
                    "subnet6 `{name}` shares the link of {} with subnet6 `{first}`",
                    link.name
                ),
                "clients on this link get addresses only from the first subnet by name",
                "set `mode: off` in the subnet that should not be served",
            )
            .because(format!("subnet6 `{name}` shares its link with `{first}`"))
            .about("subnet6", name)
        }));
    }
    findings
}

fn without_node(subnet: &ServedSubnet6) -> Option<Finding> {
    let name = &subnet.name;
    let finding = if !subnet.servers.is_empty() {
        return None;
    } else if subnet.router_advertisement {
        found(
            Severity::Warning,
            CHECK,
            format!(
                "subnet6 `{name}` has `router_advertisement`, but no node has an address in it"
            ),
            "no node can send router advertisements there",
            "give the nodes addresses in this subnet; or let its router advertise with the flag M, and turn the field off",
        )
    } else if subnet.has_machines {
        return None;
    } else {
        found(
            Severity::Warning,
            CHECK,
            format!("no node has an address in subnet6 `{name}`, and no machine has got one there"),
            "its clients reach the nodes only through a DHCPv6 relay",
            format!(
                "configure the router of `{name}` to relay DHCPv6 to all nodes, or give the nodes addresses in it"
            ),
        )
    };
    Some(finding.about("subnet6", name))
}

fn without_forwarders(subnet: &ServedSubnet6) -> Option<Finding> {
    let name = &subnet.name;
    subnet.lacks_forwarders.then(|| {
        found(
            Severity::Warning,
            "dns",
            format!("subnet6 `{name}` names Muster as its DNS server, but the site has no forwarders"),
            "Muster resolves no name outside its zones for these clients",
            "name another server in the subnet; or, if the nodes have IPv4, run `muster settings patch cluster -p \
             'dns_forwarders: [ADDRESS]'`",
        )
        .about("subnet6", name)
    })
}

/// Shim drops the last group of a server address that is written without `::` (rhboot/shim issue 742).
fn unfit_for_shim(subnets: &[ServedSubnet6]) -> Vec<Finding> {
    let sources: BTreeSet<&Ipv6Addr> = subnets
        .iter()
        .flat_map(|subnet| &subnet.shim_sources)
        .collect();
    let unfit = sources
        .into_iter()
        .filter(|address| !address.to_string().contains("::"));
    let finding = |address| {
        found(
            Severity::Warning,
            CHECK,
            format!(
                "machines with Secure Boot may load shim from {address}, which is written without `::`"
            ),
            "shim drops the last group of such an address, and then cannot load GRUB",
            "give the node or the virtual IP an address with two groups of zeros in a row, such as 2001:db8:77::11",
        )
    };
    unfit.take(MANY).map(finding).collect()
}
