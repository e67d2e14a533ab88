//! Who loses an address, a name or a virtual IP by a change of an IPv6 subnet.

use std::net::Ipv6Addr;

use muster_storage::State;
use muster_storage::access::{AccessTarget, Scope};
use muster_storage::model::{Listed as _, Machine, ObjectKind, Subnet6, Subnet6Mode};

use super::{SiteImpact, some_of};
use crate::visible;

/// Whether an IPv6 subnet names a node or a virtual IP as a DNS server.
pub fn subnet6_asks_nodes(state: &State, subnet: &Subnet6) -> bool {
    subnet.dns_servers.iter().any(|server| {
        let home = state.subnet6_with(*server);
        state.node_with6(*server).is_some()
            || home.is_some_and(|home| home.virtual_ip == Some(*server))
    })
}

pub(super) fn of_subnet(site: &SiteImpact<'_>, key: &str) -> Vec<String> {
    let Some(old) = site.state.get::<Subnet6>(key) else {
        return Vec::new();
    };
    let new = site.after::<Subnet6>(key);
    // Another subnet may take over the prefix, as when this one is renamed.
    let heir = new.filter(|new| new.cidr == old.cidr).or_else(|| {
        let written = site.proposed.of_kind(ObjectKind::Subnet6);
        written
            .filter_map(|(_, object)| Subnet6::of((*object)?))
            .find(|other| other.cidr == old.cidr)
    });
    let cause = match (heir, new) {
        (Some(_), _) => "with the new mode",
        (None, Some(_)) => "with the new cidr",
        (None, None) => "without the subnet",
    };
    let mode = heir.map_or(Subnet6Mode::Off, |heir| heir.mode);
    let losses = [
        lost_by_machines(site, old, mode),
        lost_by_discovered(site, old, mode),
    ];
    let losses = losses.into_iter().flatten();
    losses
        .map(|loss| format!("{cause}, {loss}"))
        .chain(lost_virtual_ip(old, heir))
        .collect()
}

/// The machines that have taken an address in a subnet, if its prefix gets a mode in which they are not served.
fn lost_by_machines(site: &SiteImpact<'_>, old: &Subnet6, mode: Subnet6Mode) -> Option<String> {
    if mode != Subnet6Mode::Off {
        return None;
    }
    let state = site.state;
    let address_of = |machine: &Machine| {
        let mut addresses = state.taken_addresses6(machine).into_iter();
        addresses.find(|address| old.cidr.contains(address))
    };
    let losers: Vec<(&Machine, Ipv6Addr)> = state
        .all::<Machine>()
        .filter_map(|machine| Some((machine, address_of(machine)?)))
        .filter(|(machine, _)| site.after::<Machine>(&machine.name).is_some())
        .collect();
    let names = losers
        .iter()
        .filter(|(machine, _)| {
            visible::field(site.permissions, &AccessTarget::machine(machine), "address")
        })
        .map(|(machine, address)| format!("{} ({address})", machine.name));
    let names = some_of(names, losers.len());
    let records = match state.zone_of_subnet6(old) {
        Some(_) => " and AAAA records",
        None => "",
    };
    (!losers.is_empty()).then(|| format!("these machines lose their addresses{records}: {names}"))
}

/// The machines that wait to be accepted in a subnet. They are the only unregistered clients of which there is a record.
fn lost_by_discovered(site: &SiteImpact<'_>, old: &Subnet6, mode: Subnet6Mode) -> Option<String> {
    if old.mode != Subnet6Mode::Full || mode == Subnet6Mode::Full {
        return None;
    }
    let sightings = site.state.all_discovered().map(|found| &found.sighting);
    let macs: Vec<String> = sightings
        .filter(|sighting| {
            sighting
                .address6
                .is_some_and(|address| old.cidr.contains(&address))
        })
        .map(|sighting| sighting.mac.to_string())
        .collect();
    let (count, is_readable) = (macs.len(), visible::all(site.permissions, Scope::MACHINES));
    let names = some_of(macs.into_iter().filter(|_| is_readable), count);
    (count > 0).then(|| format!("these discovered machines lose their addresses: {names}"))
}

/// Nobody knows which relays and programs use a virtual IP, so this is always said.
fn lost_virtual_ip(old: &Subnet6, heir: Option<&Subnet6>) -> Option<String> {
    let address = old.virtual_ip?;
    if heir.is_some_and(|heir| heir.virtual_ip == Some(address)) {
        return None;
    }
    let place = if heir.is_some_and(|heir| heir.dns_servers.contains(&address)) {
        "; it is still in dns_servers"
    } else {
        ""
    };
    Some(format!(
        "service_address: relays and clients that use {address} get no answer{place}"
    ))
}
