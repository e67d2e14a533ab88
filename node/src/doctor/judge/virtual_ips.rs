//! What is wrong with the virtual IPs, or that there are none.

use ipnet::Ipv6Net;
use muster_types::cluster::VirtualIp;

use super::super::facts::ClusterFacts;
use super::{Finding, Severity, found};

const CHECK: &str = "service-addresses";

/// What it means to have no virtual IP.
const WITHOUT: &str =
    "a machine whose node dies early in its boot depends on its firmware to try again";

pub fn findings(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = Vec::new();
    let is_ipv6 = |status: &VirtualIp| status.address.contains(':');
    let (has_peers, all) = (cluster.members.len() > 1, &cluster.virtual_ips);
    if has_peers && !cluster.subnets.is_empty() && all.iter().all(is_ipv6) {
        findings.push(found(
            Severity::Note,
            CHECK,
            if all.is_empty() {
                "the site has no virtual IP"
            } else {
                "the site has no virtual IP for IPv4"
            },
            WITHOUT,
            "add a free address of the nodes' network to `service_addresses` in the settings; see \
             docs/guides/network/virtual-ip.md",
        ));
    }
    let on_link = cluster
        .subnets6
        .iter()
        .find(|subnet| !subnet.servers.is_empty());
    if let Some(subnet) = on_link.filter(|_| has_peers && !all.iter().any(is_ipv6)) {
        let name = &subnet.name;
        let next = format!(
            "set `service_address` of subnet6 `{name}` to a free address; see docs/guides/network/ipv6.md"
        );
        let finding = found(
            Severity::Note,
            CHECK,
            "the site has no virtual IP for IPv6",
            WITHOUT,
            next,
        );
        findings.push(finding.about("subnet6", name));
    }
    for status in all {
        let owner = cluster.subnets6.iter().find(|subnet| {
            let network = status.address.parse::<Ipv6Net>();
            network.is_ok_and(|network| subnet.virtual_ip == Some(network.addr()))
        });
        let is_being_taken = cluster.new_virtual_ips.contains(&status.address)
            && status.unable.len() < cluster.members.len();
        findings.extend(of_address(status, is_being_taken).into_iter().map(
            |finding| match owner {
                Some(subnet) => finding.about("subnet6", &subnet.name),
                None => finding,
            },
        ));
    }
    findings
}

fn of_address(status: &VirtualIp, is_being_taken: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    let address = &status.address;
    if let Some(mac) = &status.other_host {
        findings.push(found(
            Severity::Error,
            CHECK,
            format!("the host with MAC {mac} has the virtual IP {address}, and is no node"),
            "requests to this address may go to that host; no node takes the address while it answers",
            "take the address from that host, or choose another one",
        ));
    } else if status.holders.is_empty() && is_being_taken {
        findings.push(found(
            Severity::Note,
            CHECK,
            format!("the nodes are choosing a holder for the virtual IP {address}"),
            "it does not answer yet",
            "wait a few seconds",
        ));
    } else if status.holders.is_empty() {
        findings.push(found(
            Severity::Error,
            CHECK,
            format!("no node holds the virtual IP {address}"),
            "relays and clients that know only this address get no answer",
            "`muster cluster status` says why each node cannot hold it",
        ));
    }
    findings.extend(status.unable.iter().map(|unable| Finding {
        node: Some(unable.node.clone()),
        ..found(
            Severity::Warning,
            CHECK,
            format!("the node cannot hold the virtual IP {address}"),
            "the address does not move to this node when the others fail",
            &unable.why,
        )
    }));
    findings
}
