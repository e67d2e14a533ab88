//! Says why a machine that loses a MAC will not get its reserved address on the new NIC.

use std::net::Ipv4Addr;

use muster_storage::Feature;
use muster_storage::access::{Target, Verb};
use muster_storage::model::{Mac, Machine, Reservation};

use super::Site;
use crate::visible;

/// What still refers to the MACs that a change takes from a machine.
pub(super) fn of_machine(site: &Site<'_>, key: &str) -> Vec<String> {
    let before = site.state.get::<Machine>(key);
    let Some((old, new)) = before.zip(site.after::<Machine>(key)) else {
        return Vec::new();
    };
    let added = new.macs.iter().find(|mac| !old.macs.contains(mac));
    let is_readable = site.rights.may(Verb::Read, &Target::machine(old));
    let Some(&added) = added.filter(|_| is_readable) else {
        return Vec::new();
    };
    let mut texts = Vec::new();
    for &removed in old.macs.iter().filter(|mac| !new.macs.contains(mac)) {
        texts.extend(stale_network(site, (old, new), removed));
        if visible::site(site.rights) {
            for address in site.state.kept_for(old) {
                texts.extend(stale_reservation(site, address, removed, added));
                texts.extend(stale_lease(site, old, address, removed));
            }
        }
    }
    texts.dedup();
    texts
}

fn stale_network(
    site: &Site<'_>,
    (old, new): (&Machine, &Machine),
    removed: Mac,
) -> Option<String> {
    let is_unchanged = old.params == new.params && old.profiles == new.profiles;
    let interfaces = site.state.interfaces_with_mac(old, removed);
    (is_unchanged && !interfaces.is_empty()).then(|| {
        format!("its param `network` still has the MAC {removed}, so the new NIC gets none of these settings; correct the param")
    })
}

fn stale_reservation(
    site: &Site<'_>,
    address: Ipv4Addr,
    removed: Mac,
    added: Mac,
) -> Option<String> {
    let reservation = site.after::<Reservation>(&address.to_string())?;
    (reservation.mac == Some(removed) && !reservation.other_macs.contains(&added)).then(|| {
        format!(
            "{address} is reserved for the MAC {removed}, so the new NIC does not get it; run \
             `muster reservations patch {address} -p 'mac: \"{added}\"'`"
        )
    })
}

/// A new NIC takes over only a lease that is known to be its machine's, and whose NIC no machine has any more.
fn stale_lease(site: &Site<'_>, old: &Machine, address: Ipv4Addr, removed: Mac) -> Option<String> {
    let lease = &site.state.lease(address)?.object;
    let mut written = site.proposed.machines.values();
    let is_taken_over = site.state.supports(Feature::MachineInterfaces)
        && lease.machine == Some(old.uuid)
        && !written.any(|other| other.macs.contains(&removed));
    (lease.mac == Some(removed) && !lease.free && !is_taken_over).then(|| {
        format!(
            "{address} is still leased to {removed}, so the new NIC does not get it before that lease ends; once the \
             old NIC is off, run `muster leases delete {address}`"
        )
    })
}
