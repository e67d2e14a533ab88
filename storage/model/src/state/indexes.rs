//! Keeps the indexes of objects and leases in step with their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;

use super::State;
use super::dhcp::client_index::ClientIndex;
use crate::{
    ClientKey, Expected, Lease, LeaseState, Listed as _, Mac, Mark, NameOrder, Object, ObjectKind,
    Revision, StoredRecord, Timestamp,
};

impl State {
    pub(super) fn index_object(
        &mut self,
        kind: ObjectKind,
        key: &str,
        new: Option<StoredRecord<Object>>,
    ) -> Option<Arc<StoredRecord<Object>>> {
        let new = new.map(Arc::new);
        let table = self.objects.entry(kind).or_default();
        let old = match &new {
            Some(record) => table.insert(key.to_owned(), Arc::clone(record)),
            None => table.remove(key),
        };
        let listed = self.listed.entry(kind).or_default();
        match &new {
            Some(record) => listed.insert(NameOrder::Numbers.key(key), Arc::clone(record)),
            None => listed.remove(&NameOrder::Numbers.key(key)),
        };
        let (before, after) = (
            old.as_ref().map(|record| &record.object),
            new.as_ref().map(|record| &record.object),
        );
        if let Some(Object::Machine(machine)) = before {
            self.machines_by_uuid.remove(&machine.uuid);
            for mac in &machine.macs {
                self.machines_by_mac.remove(mac);
            }
        }
        if let Some(Object::Machine(machine)) = after {
            self.machines_by_uuid.insert(machine.uuid, key.to_owned());
            for mac in &machine.macs {
                self.machines_by_mac.insert(*mac, key.to_owned());
            }
        }
        for (object, comes) in [(before, false), (after, true)] {
            if let Some(Object::Machine(machine)) = object {
                self.discovery.index_machine(machine, comes);
                self.power.index_machine(machine, comes);
                self.labels.index_machine(machine, comes);
            }
            if let Some(expected) = object.and_then(Expected::of) {
                self.index_expected(expected, comes);
            }
        }
        let serial = |object| Mark::of_serial(&Expected::of(object)?.serial);
        if let Some(serial) = before.and_then(serial) {
            self.discovery.expected.remove(&serial);
        }
        self.discovery
            .expected
            .extend(after.and_then(serial).map(|it| (it, key.to_owned())));
        if kind == ObjectKind::Subnet {
            let subnet = match after {
                Some(Object::Subnet(subnet)) => Some(&**subnet),
                _ => None,
            };
            self.pools.set_subnet(key, subnet, &self.leases);
        }
        if let Some(Object::Subnet6(subnet)) = before {
            self.subnets6_by_prefix.remove(&subnet.cidr.network());
        }
        if let Some(Object::Subnet6(subnet)) = after {
            self.subnets6_by_prefix
                .insert(subnet.cidr.network(), key.to_owned());
        }
        if kind == ObjectKind::Settings {
            let site = self.site_dhcp().clone();
            self.pools.set_site(&site);
        }
        self.host_names.index_object(before, after);
        self.index_networks(before, after);
        if kind == ObjectKind::Reservation {
            if let Some(Object::Reservation(reservation)) = before {
                self.reservations.remove(reservation);
                self.pools.unreserve(reservation.address, &self.leases);
            }
            if let Some(Object::Reservation(reservation)) = after {
                self.reservations.insert(reservation);
                self.pools.reserve(reservation.address);
            }
        }
        old
    }

    pub(super) fn index_lease(
        &mut self,
        address: Ipv4Addr,
        new: Option<Arc<StoredRecord<Lease>>>,
    ) -> Option<Arc<StoredRecord<Lease>>> {
        let old = match &new {
            Some(record) => self.leases.insert(address, Arc::clone(record)),
            None => self.leases.remove(&address),
        };
        let (before, after) = (
            old.as_ref().map(|record| &record.object.client),
            new.as_ref().map(|record| &record.object.client),
        );
        if before != after {
            for (client, comes) in [(before, false), (after, true)] {
                if let Some(client) = client {
                    self.leases_by_client.index(client, address, comes);
                }
            }
        }
        let records = [old.as_deref(), new.as_deref()];
        replace(&mut self.leases_due, records, due_entry);
        replace(&mut self.leases_released, records, released_entry);
        replace(&mut self.identified_by_mac, records, identified_entry);
        let free = new.as_ref().is_none_or(|record| record.object.free);
        self.pools.set_leased(address, !free);
        self.host_names.index_lease(
            old.as_ref().map(|it| &it.object),
            new.as_ref().map(|it| &it.object),
        );
        self.count_bound(old.as_deref(), new.as_deref());
        old
    }

    /// Fills the empty table of leases and its indexes. Trees that are built in one go take less time and half the memory.
    pub(super) fn load_leases(&mut self, records: Vec<Arc<StoredRecord<Lease>>>) {
        let by_address = |record: Arc<StoredRecord<Lease>>| (record.object.address, record);
        let table: BTreeMap<_, _> = records.into_iter().map(by_address).collect();
        let records = || table.values().map(Arc::as_ref);
        let leases = || records().map(|record| &record.object);
        self.leases_by_client = ClientIndex::of(leases());
        self.leases_due = records().filter_map(due_entry).collect();
        self.leases_released = records().filter_map(released_entry).collect();
        self.identified_by_mac = records().filter_map(identified_entry).collect();
        self.host_names.load_leases(leases());
        for record in records() {
            let lease = &record.object;
            self.pools.set_leased(lease.address, !lease.free);
            self.count_bound(None, Some(record));
        }
        self.leases = table;
    }
}

fn due_entry(record: &StoredRecord<Lease>) -> Option<(Timestamp, Ipv4Addr)> {
    let lease = &record.object;
    (!lease.free).then_some((lease.held_until, lease.address))
}

fn released_entry(record: &StoredRecord<Lease>) -> Option<(Revision, Ipv4Addr)> {
    let lease = &record.object;
    lease
        .is_returned()
        .then_some((record.revision, lease.address))
}

fn identified_entry(record: &StoredRecord<Lease>) -> Option<(Mac, Ipv4Addr)> {
    let lease = &record.object;
    let counts = lease.state == LeaseState::Bound && matches!(lease.client, ClientKey::Id(_));
    Some((lease.mac.filter(|_| counts)?, lease.address))
}

/// Replaces the entry of the old row in an index with that of the new one.
pub(super) fn replace<R, T: Ord>(
    index: &mut BTreeSet<T>,
    old_and_new: [Option<&R>; 2],
    entry_of: fn(&R) -> Option<T>,
) {
    let [before, after] = old_and_new.map(|row| row.and_then(entry_of));
    if before != after {
        update(index, before, false);
        update(index, after, true);
    }
}

/// A short hash for indexes (FNV-1a). Whoever finds an entry by it has to compare the text.
pub(super) fn short_hash(bytes: impl Iterator<Item = u8>) -> u32 {
    bytes.fold(0x811c_9dc5, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    })
}

/// Adds items to an index, or takes them out.
pub(super) fn update<T: Ord>(
    index: &mut BTreeSet<T>,
    items: impl IntoIterator<Item = T>,
    comes: bool,
) {
    for item in items {
        match comes {
            true => index.insert(item),
            false => index.remove(&item),
        };
    }
}
