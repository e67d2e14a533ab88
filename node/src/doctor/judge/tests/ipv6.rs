//! The findings about IPv6.

use std::net::Ipv6Addr;

use muster_storage::model::RelayInterface;
use muster_types::cluster::VirtualIp;

use super::*;
use crate::dhcp6::{Dhcp6Status, ServedLink};
use crate::doctor::ipv6::{NodeIpv6, ServedSubnet6};

fn address(last: u16) -> Ipv6Addr {
    Ipv6Addr::new(0x2001, 0xdb8, 0x77, 0, 0, 0, 0, last)
}

/// Three nodes without IPv4, and nothing wrong.
fn ipv6_site() -> SiteFacts {
    let mut site = site();
    let mut servers = Vec::new();
    for (node, last) in site.nodes.iter_mut().zip(0x11..) {
        let (name, addresses) = ("eth0".to_owned(), vec![address(last)]);
        node.links.interfaces.clear();
        node.ipv6 = Some(NodeIpv6 {
            addresses: addresses.clone(),
            interfaces: vec![name.clone()],
            dhcp6: Dhcp6Status {
                links: vec![ServedLink { name, addresses }],
                ..Dhcp6Status::default()
            },
            routers: Vec::new(),
        });
        servers.push((node.name.clone(), address(last)));
    }
    let cluster = cluster_of(&mut site);
    cluster.subnets.clear();
    cluster.subnets6 = vec![ServedSubnet6 {
        name: "lab".to_owned(),
        servers,
        virtual_ip: Some(address(0x10)),
        shim_sources: vec![address(0x10), address(0x11)],
        ..ServedSubnet6::default()
    }];
    cluster.virtual_ips = vec![VirtualIp {
        address: format!("{}/64", address(0x10)),
        holders: vec!["a".to_owned()],
        ..VirtualIp::default()
    }];
    site
}

pub(super) fn cluster_of(site: &mut SiteFacts) -> &mut ClusterFacts {
    site.cluster.as_mut().unwrap()
}

fn lab(site: &mut SiteFacts) -> &mut ServedSubnet6 {
    &mut cluster_of(site).subnets6[0]
}

fn first_node(site: &mut SiteFacts) -> &mut NodeIpv6 {
    site.nodes[0].ipv6.as_mut().unwrap()
}

/// What is changed, and a part of each line that is found then.
type Ipv6Case = (fn(&mut SiteFacts), &'static [&'static str]);

fn check(base: fn() -> SiteFacts, cases: &[Ipv6Case]) {
    for (number, (change, expected)) in cases.iter().enumerate() {
        let mut site = base();
        change(&mut site);
        let line = |finding: Finding| {
            let Finding {
                severity,
                check,
                node,
                key,
                finding,
                next,
                ..
            } = finding;
            format!(
                "{severity} {check} {}: {finding}; {next}",
                node.or(key).unwrap_or_default()
            )
        };
        let lines: Vec<String> = judge(&site).into_iter().map(line).collect();
        let fits = lines
            .iter()
            .zip(*expected)
            .all(|(line, part)| line.contains(part));
        assert!(
            fits && lines.len() == expected.len(),
            "case {number}: {lines:#?}"
        );
    }
}

#[test]
fn missing_ipv4_is_an_error_only_where_it_is_needed() {
    check(
        ipv6_site,
        &[
            (|_| {}, &[]),
            (
                |site| site.nodes[0].links.absent = vec!["eth0".to_owned()],
                &[],
            ),
            (
                |site| site.nodes[0].links.absent = vec!["eth1".to_owned()],
                &["error interfaces a: DHCP interface `eth1`"],
            ),
            // Before its first subnet, and without a running node.
            (|site| cluster_of(site).subnets6.clear(), &[]),
            (|site| site.cluster = None, &[]),
        ],
    );
    check(
        site,
        &[
            (
                |site| site.nodes[0] = ipv6_site().nodes.remove(0),
                &["error interfaces a: no interface is up and has an IPv4 address"],
            ),
            // One interface for each family.
            (
                |site| {
                    site.nodes[0].ipv6 = ipv6_site().nodes.remove(0).ipv6;
                    site.nodes[0].links.interfaces[0].name = "eth1".to_owned();
                    site.nodes[0].links.absent = vec!["eth0".to_owned()];
                },
                &[],
            ),
        ],
    );
}

#[test]
fn a_node_says_why_it_serves_no_dhcp6() {
    check(
        ipv6_site,
        &[
            (
                |site| {
                    first_node(site).dhcp6.links.clear();
                    first_node(site).dhcp6.problems = vec!["cannot listen".to_owned()];
                },
                &["error dhcp6 a: cannot listen"],
            ),
            (
                |site| first_node(site).dhcp6.problems = vec!["cannot read the MACs".to_owned()],
                &["warning dhcp6 a: cannot read the MACs"],
            ),
            (
                |site| {
                    first_node(site).dhcp6.unknown_links = vec!["2001:db8:78::1".parse().unwrap()]
                },
                &["`cidr: 2001:db8:78::/64`"],
            ),
            (
                |site| {
                    site.nodes[0] = ExaminedNode {
                        ipv6: Some(NodeIpv6::default()),
                        ..node("a")
                    }
                },
                &["warning dhcp6 a: the site serves IPv6 subnets, but the node has no"],
            ),
            (
                |site| {
                    site.nodes = vec![ExaminedNode {
                        ipv6: Some(NodeIpv6::default()),
                        ..node("a")
                    }]
                },
                &["error dhcp6 a: the site serves IPv6 subnets, but the node has no"],
            ),
            (
                |site| {
                    first_node(site).dhcp6.unlisted_relays = vec![RelayInterface {
                        interface_id: None,
                        link_address: Some("fe80::1".parse().unwrap()),
                    }]
                },
                &[r#"add `{"link_address":"fe80::1"}` to `relay_interfaces`"#],
            ),
            // A witness tells nothing of IPv6.
            (|site| site.nodes[0] = node("a"), &[]),
        ],
    );
}

#[test]
fn each_fact_of_a_subnet_leads_to_its_finding() {
    check(
        ipv6_site,
        &[
            (
                |site| lab(site).servers.clear(),
                &["warning dhcp6 lab: no node has an address in"],
            ),
            (
                |site| (lab(site).servers, lab(site).has_machines) = (Vec::new(), true),
                &[],
            ),
            (|site| lab(site).router_advertisement = true, &[]),
            (
                |site| (lab(site).servers, lab(site).router_advertisement) = (Vec::new(), true),
                &["has `router_advertisement`"],
            ),
            (
                |site| lab(site).lacks_forwarders = true,
                &["warning dns lab: subnet6 `lab` names Muster"],
            ),
            (
                |site| {
                    lab(site)
                        .shim_sources
                        .push("2001:db8:77:0:5054:ff:fe00:11".parse().unwrap())
                },
                &["shim from 2001:db8:77:0:5054:ff:fe00:11"],
            ),
            (
                |site| {
                    let second = "fd00::11".parse().unwrap();
                    first_node(site).dhcp6.links[0].addresses.push(second);
                    cluster_of(site).subnets6.push(ServedSubnet6 {
                        name: "local".to_owned(),
                        servers: vec![("a".to_owned(), second)],
                        ..ServedSubnet6::default()
                    });
                },
                &["subnet6 `local` shares the link of eth0 with subnet6 `lab`"],
            ),
            (
                |site| cluster_of(site).virtual_ips.clear(),
                &["note service-addresses lab: the site has no virtual IP for IPv6"],
            ),
            (
                |site| cluster_of(site).virtual_ips[0].holders.clear(),
                &["error service-addresses lab: no node holds the virtual IP 2001:db8:77::10/64"],
            ),
        ],
    );
}
