//! Follows a client from lease to lease. One that moves to another subnet, or gets a new client identifier, does not
//! release its old lease. That lease keeps its address until it ends, but the name goes with the client.

use super::host_names::label_of;
use crate::command::DhcpClient;
use crate::state::table::State;
use crate::{ClientKey, Lease, LeaseState, Timestamp, Zone};

/// The most leases of one client that are looked at. A NIC can make up any number of identifiers.
const RELATED_MAX: usize = 64;

impl State {
    /// Whether the client has gone to another address since this lease was last written. A NIC that uses both, as
    /// with two VLANs, shows that by its next request.
    pub fn has_left(&self, lease: &Lease) -> bool {
        let Some(record) = self.lease(lease.address) else {
            return false;
        };
        self.related_leases(lease).any(|other| {
            other.arrived_at() > record.updated_at
                && other.state != LeaseState::Declined
                && !self.are_of_two_hosts(lease, other)
                && self.can_follow(lease, other)
        })
    }

    /// Whether each zone that has the old address also has the new one. Otherwise a name would be left without any.
    fn can_follow(&self, old: &Lease, new: &Lease) -> bool {
        let has = |zone: &Zone, lease: &Lease| {
            let subnet = self.subnet(&lease.subnet);
            subnet.is_some_and(|it| zone.covers(it))
        };
        old.subnet == new.subnet
            || self
                .all::<Zone>()
                .all(|zone| !has(zone, old) || has(zone, new))
    }

    /// The other leases of the same client or NIC.
    fn related_leases<'a>(&'a self, lease: &'a Lease) -> impl Iterator<Item = &'a Lease> {
        let by_mac = lease.mac.map(ClientKey::Mac);
        let by_mac = by_mac.filter(|key| *key != lease.client);
        let of_nic = by_mac.into_iter().flat_map(|key| self.leases_of(&key));
        let identified = lease
            .mac
            .into_iter()
            .flat_map(|mac| self.identified_leases(mac));
        self.leases_of(&lease.client)
            .chain(of_nic)
            .map(|record| &record.object)
            .chain(identified)
            .take(RELATED_MAX)
            .filter(|other| other.address != lease.address)
    }

    /// Containers can share the MAC of their host. Each has an identifier of its own, and another name or none.
    fn are_of_two_hosts(&self, old: &Lease, new: &Lease) -> bool {
        if old.client == new.client || old.hostname.is_none() || have_one_name(old, new) {
            return false;
        }
        let is_machine = old.mac.and_then(|mac| self.machine_with_mac(mac)).is_some();
        // A machine may get another name by an install, and its firmware has neither a name nor an identifier.
        !is_machine || (new.hostname.is_none() && matches!(new.client, ClientKey::Id(_)))
    }

    /// [`Lease::named_at`] of a lease that is about to replace `running`. A new name counts from now, so that it takes
    /// nothing from another client. A name that the client brings along keeps its age.
    pub(in crate::state) fn named_at(
        &self,
        lease: &Lease,
        running: Option<&Lease>,
        now: Timestamp,
    ) -> Option<Timestamp> {
        lease.hostname.as_ref()?;
        let since = match running {
            Some(running) if have_one_name(running, lease) => running.named_since(),
            _ => self.named_elsewhere(lease, now).unwrap_or(now),
        };
        (since != lease.bound_at).then_some(since)
    }

    /// Since when the client has had the same name in the same zone, at another address.
    fn named_elsewhere(&self, lease: &Lease, now: Timestamp) -> Option<Timestamp> {
        if !self.serves_dns() {
            return None;
        }
        let zone_of = |lease: &Lease| {
            let zone = self.zone_of_subnet(self.subnet(&lease.subnet)?)?;
            Some(zone.name.as_str())
        };
        self.related_leases(lease)
            .filter(|other| other.expires_at > now && have_one_name(other, lease))
            .filter(|other| zone_of(other) == zone_of(lease))
            .map(Lease::named_since)
            .min()
    }

    /// [`Lease::came_back_at`] after a request. A client that names the address has just come to the network. One that
    /// renews has been there all along.
    pub(in crate::state) fn came_back_at(
        &self,
        running: &Lease,
        client: &DhcpClient,
        now: Timestamp,
    ) -> Option<Timestamp> {
        match client.requested.is_some() && self.has_left(running) {
            true => Some(now),
            false => running.came_back_at.as_deref().copied(),
        }
    }
}

fn have_one_name(one: &Lease, other: &Lease) -> bool {
    let labels = label_of(one).zip(label_of(other));
    labels.is_some_and(|(one, other)| one.eq_ignore_ascii_case(other))
}
