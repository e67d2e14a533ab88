//! Says what a machine loses with one of its MACs, and what to correct for its new NIC.

use std::net::Ipv4Addr;

use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{Mac, Machine, Reservation};

use super::SiteImpact;
use crate::machine_references::{self, MachineReference};
use crate::visible;

const NETWORK: &str = "network";

/// What still refers to the MACs that a change takes from a machine.
pub(super) fn of_machine(site: &SiteImpact<'_>, key: &str) -> Vec<String> {
    let before = site.state.get::<Machine>(key);
    let Some((old, new)) = before.zip(site.after::<Machine>(key)) else {
        return Vec::new();
    };
    if !site
        .permissions
        .may(Verb::Read, &AccessTarget::machine(old))
    {
        return Vec::new();
    }
    let only_in = |one: &Machine, other: &Machine| {
        Vec::from_iter(
            one.macs
                .iter()
                .copied()
                .filter(|mac| !other.macs.contains(mac)),
        )
    };
    let (removed, added) = (only_in(old, new), only_in(new, old));
    // Of several new MACs, nothing tells which one takes the place of which.
    let successor = added
        .first()
        .copied()
        .filter(|_| added.len() == 1 && removed.len() == 1);
    let is_same_network =
        old.params.get(NETWORK) == new.params.get(NETWORK) && old.profiles == new.profiles;
    let warning = |reference| match reference {
        MachineReference::Network(mac) => {
            is_same_network.then(|| machine_references::network_warning(mac))
        }
        _ if !visible::site(site.permissions) => None,
        MachineReference::ReservedFor(address, mac) => {
            stale_reservation(site, new, (address, mac), successor)
        }
        MachineReference::LeasedTo(address, mac) => stale_lease(site, old, address, mac),
        MachineReference::SiteFile(..) | MachineReference::NamedBy(..) => None,
    };
    let broken = machine_references::broken_by(site.state, old, new);
    broken.into_iter().filter_map(warning).collect()
}

fn stale_reservation(
    site: &SiteImpact<'_>,
    machine: &Machine,
    (address, removed): (Ipv4Addr, Mac),
    successor: Option<Mac>,
) -> Option<String> {
    let reservation = site.after::<Reservation>(&address.to_string())?;
    let still_gets_it = reservation
        .other_macs
        .iter()
        .any(|mac| machine.macs.contains(mac));
    let successor = successor.map_or_else(|| "NEW_MAC".to_owned(), |mac| mac.to_string());
    (reservation.mac == Some(removed) && !still_gets_it).then(|| {
        format!(
            "{address} is reserved for the MAC {removed}, so the new NIC does not get it; run \
             `muster reservations patch {address} -p 'mac: \"{successor}\"'`"
        )
    })
}

/// A new NIC takes over only a lease that is known to be its machine's, and whose NIC no machine has any more.
fn stale_lease(
    site: &SiteImpact<'_>,
    old: &Machine,
    address: Ipv4Addr,
    removed: Mac,
) -> Option<String> {
    let lease = &site.state.lease(address)?.object;
    let mut written = site.proposed.machines.values();
    let is_taken_over =
        lease.machine == Some(old.uuid) && !written.any(|other| other.macs.contains(&removed));
    (!is_taken_over).then(|| {
        format!(
            "{address} is still leased to {removed}, so the new NIC does not get it before that lease ends; once the \
             old NIC is off, run `muster leases delete {address}`"
        )
    })
}
