//! Keeps the indexes of objects and leases in step with their tables.

use std::net::Ipv4Addr;
use std::sync::Arc;

use super::State;
use crate::{
    ClientKey, Expected, Lease, LeaseState, Listed as _, Mark, Object, ObjectKind, Record,
};

impl State {
    pub(super) fn index_object(
        &mut self,
        kind: ObjectKind,
        key: &str,
        new: Option<Record<Object>>,
    ) -> Option<Arc<Record<Object>>> {
        let new = new.map(Arc::new);
        let table = self.objects.entry(kind).or_default();
        let old = match &new {
            Some(record) => table.insert(key.to_owned(), Arc::clone(record)),
            None => table.remove(key),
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
        new: Option<Arc<Record<Lease>>>,
    ) -> Option<Arc<Record<Lease>>> {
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
        if let Some(record) = &old {
            self.leases_due.remove(&(record.object.held_until, address));
            self.leases_released.remove(&(record.revision, address));
        }
        if let Some(record) = &new {
            let lease = &record.object;
            if !lease.free {
                self.leases_due.insert((lease.held_until, address));
                if lease.is_returned() {
                    self.leases_released.insert((record.revision, address));
                }
            }
        }
        let [before, after] = [&old, &new].map(|record| {
            let lease = &record.as_ref()?.object;
            let counts =
                lease.state == LeaseState::Bound && matches!(lease.client, ClientKey::Id(_));
            Some((lease.mac.filter(|_| counts)?, address))
        });
        if before != after {
            update(&mut self.identified_by_mac, before, false);
            update(&mut self.identified_by_mac, after, true);
        }
        let free = new.as_ref().is_none_or(|record| record.object.free);
        self.pools.set_leased(address, !free);
        self.host_names.index_lease(
            old.as_ref().map(|it| &it.object),
            new.as_ref().map(|it| &it.object),
        );
        self.count_bound(old.as_deref(), new.as_deref());
        old
    }

    /// Packs the trees that have an entry for each lease or machine.
    pub(super) fn pack_large_indexes(&mut self) {
        pack(&mut self.leases);
        pack(&mut self.leases_due);
        pack(&mut self.identified_by_mac);
        pack(&mut self.machines_by_mac);
        pack(&mut self.machines_by_uuid);
        self.objects.values_mut().for_each(pack);
        self.leases_by_client.pack();
        self.host_names.pack();
    }
}

/// Builds a tree again with full nodes. If entries were added one by one in order, its nodes are only half full.
pub(super) fn pack<Tree>(tree: &mut Tree)
where
    Tree: Default + IntoIterator + FromIterator<Tree::Item>,
{
    *tree = std::mem::take(tree).into_iter().collect();
}

/// A short hash for indexes (FNV-1a). Whoever finds an entry by it has to compare the text.
pub(super) fn short_hash(bytes: impl Iterator<Item = u8>) -> u32 {
    bytes.fold(0x811c_9dc5, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    })
}

/// Adds items to an index, or takes them out.
pub(super) fn update<T: Ord>(
    index: &mut std::collections::BTreeSet<T>,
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
