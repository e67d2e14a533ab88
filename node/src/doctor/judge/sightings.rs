//! What nodes have seen on the network. All nodes of a link see the same, and each thing is reported once.

use std::collections::BTreeSet;

use super::super::facts::ExaminedNode;
use super::{Finding, Severity, found, on_node};
use crate::dhcp::foreign::Intruder;
use crate::dhcp::relays::Seen;
use crate::dhcp::unknown_machines::UnservedMachine;

/// Clients without an answer ask again and again. A relay that has been quiet for so long has none that waits.
const RELAY_QUIET_SECS: u64 = 600;
/// Another DHCP server shows only when a client accepts its offer, so it counts for longer.
const INTRUDER_QUIET_SECS: u64 = 3600;

/// A finding, and how long ago its node saw the thing.
struct Sighting {
    secs_ago: u64,
    finding: Finding,
}

/// Each finding names the node that saw the thing last.
pub fn findings(nodes: &[ExaminedNode]) -> Vec<Finding> {
    let mut sightings = Vec::from_iter(nodes.iter().flat_map(of_node));
    sightings.sort_by_key(|sighting| sighting.secs_ago);
    let mut told = BTreeSet::new();
    let findings = sightings.into_iter().map(|sighting| sighting.finding);
    findings
        .filter(|finding| told.insert((finding.cause.clone(), finding.key.clone())))
        .collect()
}

fn of_node(node: &ExaminedNode) -> Vec<Sighting> {
    let links = &node.links;
    let sighting = |secs_ago, finding| Sighting {
        secs_ago,
        finding: on_node(&node.name, finding),
    };
    let relays = links.relays.iter().filter(|relay| relay.subnet.is_none());
    let relays = relays.map(|relay| sighting(relay.secs_ago, unknown_relay(relay)));
    let servers = links
        .intruders
        .iter()
        .map(|server| sighting(server.secs_ago, other_server(server)));
    let machines = links
        .unserved
        .iter()
        .map(|machine| sighting(machine.secs_ago, unserved(machine)));
    relays.chain(servers).chain(machines).collect()
}

fn unknown_relay(relay: &Seen) -> Finding {
    found(
        Severity::Warning,
        "relays",
        format!(
            "relay {} forwarded {} packets, the last {} s ago, but no subnet contains its address",
            relay.giaddr, relay.packets, relay.secs_ago
        ),
        "its clients get no answer",
        "create a subnet whose `cidr` contains this address, or remove the nodes from that relay",
    )
    .because(format!(
        "relay {} forwards requests for which there is no subnet",
        relay.giaddr
    ))
    .past_if(relay.secs_ago > RELAY_QUIET_SECS)
}

fn other_server(intruder: &Intruder) -> Finding {
    found(
        Severity::Error,
        "rogue-dhcp",
        format!(
            "another DHCP server, {}, answers on subnet `{}`; last seen {} s ago",
            intruder.server, intruder.subnet, intruder.secs_ago
        ),
        "machines that accept its offers do not boot from Muster, and may get an address that \
         another client has",
        format!(
            "if that server is your router, or should stay for another reason, run `muster subnets patch {} -p \
             'mode: proxy'`, and change your site file likewise. Otherwise find it by its MAC (`ip neigh`, the \
             switches) and stop it. If both servers should hand out addresses, add it to the subnet's \
             foreign_servers",
            intruder.subnet
        ),
    )
    .because(format!("another DHCP server, {}, answers on subnet `{}`", intruder.server, intruder.subnet))
    .about("subnet", &intruder.subnet)
    .past_if(intruder.secs_ago > INTRUDER_QUIET_SECS)
}

fn unserved(machine: &UnservedMachine) -> Finding {
    let UnservedMachine {
        mac, arch, subnet, ..
    } = machine;
    found(
        Severity::Warning,
        "discovery",
        format!(
            "an unknown {arch} machine, {mac}, asked on subnet `{subnet}` {} s ago, and has nothing to boot",
            machine.secs_ago
        ),
        "it waits in its boot loader, or its firmware gives up",
        &machine.problem,
    )
    .because(format!("unknown {arch} machines have nothing to boot"))
    .about("subnet", subnet)
}
