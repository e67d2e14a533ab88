//! Whether the IPv6 routers on the nodes' links advertise what machines need.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;

use ipnet::Ipv6Net;

use super::super::facts::ExaminedNode;
use super::cluster::MANY;
use super::{Finding, Severity, found};
use crate::ra::{LinkRouters, Router};

const CHECK: &str = "routers";

/// The routers of each subnet, by their addresses. Nodes on one link hear the same ones.
type BySubnet<Subnet> = BTreeMap<Subnet, BTreeMap<Ipv6Addr, Router>>;

pub fn findings(nodes: &[ExaminedNode]) -> Vec<Finding> {
    let facts = nodes.iter().filter_map(|node| node.ipv6.as_ref());
    let links: Vec<&LinkRouters> = facts.flat_map(|ipv6| &ipv6.routers).collect();
    let mut findings = Vec::new();

    // A link whose routers have not had the time to answer is not judged.
    let judged = links
        .iter()
        .filter(|link| link.is_routerless || !link.routers.is_empty());
    let (mut ipv4, mut ipv6) = (BySubnet::new(), BySubnet::new());
    for LinkRouters {
        settings, routers, ..
    } in judged
    {
        let heard = || {
            routers
                .iter()
                .map(|router| (router.address, router.clone()))
        };
        if let Some(name) = &settings.advertising_subnet {
            ipv4.entry(name).or_default().extend(heard());
        }
        if let Some((name, prefix)) = &settings.subnet6 {
            ipv6.entry((name, *prefix, settings.advertises_prefix))
                .or_default()
                .extend(heard());
        }
    }
    for (name, routers) in ipv4 {
        findings.extend(
            routers
                .values()
                .next()
                .map(|router| silenced("subnet", name, router)),
        );
    }
    for ((name, prefix, advertises), routers) in ipv6 {
        let routers: Vec<Router> = routers.into_values().collect();
        match (routers.first(), advertises) {
            (Some(router), true) => findings.push(silenced("subnet6", name, router)),
            (None, false) => findings.push(unadvertised(name)),
            (Some(_), false) | (None, true) => {}
        }
        findings
            .extend(flags(name, prefix, &routers).map(|finding| finding.about("subnet6", name)));
    }
    findings.sort_by(|one, other| one.severity.cmp(&other.severity));
    findings.truncate(MANY);
    findings
}

fn silenced(kind: &str, name: &str, router: &Router) -> Finding {
    found(
        Severity::Note,
        CHECK,
        format!("{kind} `{name}` has `router_advertisement`, but the router {} advertises on its link", router.address),
        "nodes send no router advertisements while they hear a router",
        format!("if this router is meant to be there, set `router_advertisement: false` in {kind} `{name}`"),
    )
    .about(kind, name)
}

fn unadvertised(name: &str) -> Finding {
    found(
        Severity::Warning,
        CHECK,
        format!("no router advertises on the link of subnet6 `{name}`"),
        "iPXE does not start DHCPv6 there, and hosts get no route to the prefix",
        format!(
            "let the router advertise the prefix with the flag M; if the link has none, run `muster subnets6 patch {name} -p \
             'router_advertisement: true'`"
        ),
    )
    .about("subnet6", name)
}

/// iPXE obeys the first advertisement that it hears, so each router needs the flag M. Other hosts merge the prefixes of all.
fn flags(name: &str, prefix: Ipv6Net, routers: &[Router]) -> impl Iterator<Item = Finding> {
    let unmanaged = routers.iter().find(|router| !router.is_managed).map(|router| {
        found(
            Severity::Warning,
            CHECK,
            format!("the router {} of subnet6 `{name}` advertises without the flag M", router.address),
            "iPXE and most operating systems do not ask DHCPv6 for an address, so boots over IPv6 can fail",
            "turn on the flag M (\"managed\") on that router; in radvd it is `AdvManagedFlag on`",
        )
    });
    let is_on_link = routers
        .iter()
        .any(|router| router.on_link.contains(&prefix));
    let off_link = routers.first().filter(|_| !is_on_link).map(|router| {
        found(
            Severity::Warning,
            CHECK,
            format!(
                "the router {} of subnet6 `{name}` does not advertise {prefix} as on-link",
                router.address
            ),
            "DHCPv6 gives no prefix length, so machines have no direct route to the nodes",
            format!(
                "let that router advertise {prefix} with the flag L; in radvd it is `AdvOnLink on`"
            ),
        )
    });
    let autonomous = routers.iter().find(|router| router.autonomous.contains(&prefix)).map(|router| {
        found(
            Severity::Note,
            CHECK,
            format!("the router {} of subnet6 `{name}` advertises {prefix} with the flag A", router.address),
            "an installer may use a SLAAC address that is not made from its MAC, and gets no secrets there",
            "if you install over IPv6, turn off SLAAC on that router; in radvd it is `AdvAutonomous off`",
        )
    });
    [unmanaged, off_link, autonomous].into_iter().flatten()
}
