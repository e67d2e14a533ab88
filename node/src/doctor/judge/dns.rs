//! What keeps clients from resolving names.

use super::super::facts::{ClusterFacts, ExaminedNode};
use super::{Finding, Severity, found};

const CHECK: &str = "dns";

pub fn of_cluster(cluster: &ClusterFacts) -> Vec<Finding> {
    let of_subnet = |name: &String| Finding {
        kind: Some("subnet".to_owned()),
        key: Some(name.clone()),
        ..found(
            Severity::Warning,
            CHECK,
            format!(
                "subnet `{name}` names Muster as its DNS server, but the site has no forwarders"
            ),
            "Muster resolves no name outside its zones for these clients",
            "run `muster settings patch cluster -p 'dns_forwarders: [ADDRESS]'`, or name another server in the subnet",
        )
    };
    cluster.without_forwarders.iter().map(of_subnet).collect()
}

pub fn of_node(node: &ExaminedNode) -> Vec<Finding> {
    let closed = node.dns_problems.iter().map(|problem| {
        found(
            Severity::Warning,
            CHECK,
            format!("cannot serve DNS at {problem}"),
            "clients that ask this address get no answer from Muster",
            "stop the program that has the port (`ss -lnp sport 53`), or leave its interface out of --dns-interfaces; \
             run the node with CAP_NET_BIND_SERVICE",
        )
    });
    let absent = node.dns_interfaces_absent.iter().map(|name| {
        found(
            Severity::Warning,
            CHECK,
            format!("DNS interface `{name}` has no address, or does not exist"),
            "this node answers no queries there",
            "see `ip addr`; correct --dns-interfaces if the interface has another name now",
        )
    });
    let dead = node.dead_forwarders.iter().map(|address| {
        found(
            Severity::Warning,
            CHECK,
            format!("forwarder {address} does not respond"),
            "queries for its names are slow, and fail if no other forwarder has them",
            format!("try `dig @{address}` on this node; correct `dns_forwarders` of the settings, or `forwarders` of the zone"),
        )
    });
    closed.chain(absent).chain(dead).collect()
}
