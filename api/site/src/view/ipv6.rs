//! The IPv6 addresses of machines, and what DHCPv6 would answer. There are no leases to show.

use std::net::Ipv6Addr;

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Mac, Machine, ObjectKind, Subnet6, Subnet6Mode};
use muster_types::dhcp::Dhcp6Answer;

/// For how many subnets the answer to one NIC is shown.
const SUBNETS_MAX: usize = 32;

/// The field `addresses6` of a machine.
pub fn addresses6(state: &State, machine: &Machine) -> Vec<String> {
    let addresses = state.machine_addresses(machine, state.time()).into_iter();
    addresses
        .filter(|found| found.address.is_ipv6())
        .map(|found| found.address.to_string())
        .collect()
}

/// What a NIC would get in each IPv6 subnet that may be read. The one in which it was last comes first.
pub fn dhcp6_answers(permissions: &Permissions, state: &State, mac: Mac) -> Vec<Dhcp6Answer> {
    let last = last_address(state, mac);
    let is_last = |subnet: &Subnet6| last.is_some_and(|address| subnet.cidr.contains(&address));
    let mut subnets: Vec<&Subnet6> = state
        .all::<Subnet6>()
        .filter(|subnet| permissions.sees(&AccessTarget::named(ObjectKind::Subnet6, &subnet.name)))
        .collect();
    subnets.sort_by_key(|subnet| (!is_last(subnet), !subnet.is_served()));
    let answer = |subnet: &Subnet6| {
        let refusal = why_unanswered(state, subnet, mac);
        Dhcp6Answer {
            subnet6: subnet.name.clone(),
            address6: refusal
                .is_none()
                .then(|| subnet.address_of(mac).to_string()),
            last_seen_here: is_last(subnet).then_some(true),
            why: refusal,
        }
    };
    subnets.into_iter().take(SUBNETS_MAX).map(answer).collect()
}

/// The address that a NIC had last, also if its subnet is no longer served.
fn last_address(state: &State, mac: Mac) -> Option<Ipv6Addr> {
    let Some(machine) = state.machine_with_mac(mac) else {
        return state.discovered(mac)?.sighting.address6;
    };
    let taken = state.timeline(machine.uuid).into_iter();
    let taken = taken.flat_map(|timeline| timeline.addresses6.iter().copied());
    let reported = state
        .inventory(machine.uuid)
        .and_then(|inventory| inventory.sighting.address6);
    taken
        .chain(reported)
        .find(|address| Mac::in_address(*address) == Some(mac))
}

fn why_unanswered(state: &State, subnet: &Subnet6, mac: Mac) -> Option<String> {
    let name = &subnet.name;
    let has_node = state
        .servers()
        .any(|member| member.all_addresses6().next().is_some());
    match subnet.mode {
        Subnet6Mode::Off => Some(format!(
            "the mode of the subnet is `off`; to serve it, run `muster subnets6 patch {name} -p 'mode: full'`"
        )),
        Subnet6Mode::KnownOnly if state.machine_with_mac(mac).is_none() => Some(format!(
            "the mode of the subnet is `known-only`, and no machine has this MAC; run `muster machines add NAME --mac {mac}`"
        )),
        Subnet6Mode::Full | Subnet6Mode::KnownOnly => (!has_node).then(|| {
            format!(
                "no node has a global IPv6 address; give the nodes addresses in {}, or ones that its relay reaches",
                subnet.cidr
            )
        }),
    }
}
