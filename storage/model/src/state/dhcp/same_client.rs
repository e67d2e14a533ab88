//! Decides when a lease under another MAC or identifier still counts as that of the client who asks (invariant 1).

use std::net::Ipv4Addr;
use std::sync::Arc;

use crate::command::DhcpClient;
use crate::state::table::State;
use crate::{ClientKey, Lease, LeaseState, Mac, Reservation, StoredRecord, Timestamp};

impl State {
    /// The leases of a client, also those that have ended, and then those of the other members of its bond.
    pub(super) fn leases_with_bond<'a>(
        &'a self,
        key: &ClientKey,
    ) -> impl Iterator<Item = &'a Arc<StoredRecord<Lease>>> + use<'a> {
        let partners = match key {
            ClientKey::Mac(mac) => self.bond_partners(*mac),
            ClientKey::Id(_) => Vec::new(),
        };
        let partners = partners.into_iter().map(ClientKey::Mac);
        self.leases_of(key)
            .chain(partners.flat_map(|partner| self.leases_of(&partner)))
    }

    /// Whether a lease is one of [`State::leases_with_bond`].
    pub(super) fn is_of_client_or_bond(&self, lease: &Lease, key: &ClientKey) -> bool {
        match (key, &lease.client) {
            _ if lease.client == *key => true,
            (ClientKey::Mac(mac), ClientKey::Mac(other)) => self.are_bonded(*mac, *other),
            _ => false,
        }
    }

    pub(super) fn is_of_bond(&self, lease: &Lease) -> bool {
        lease
            .mac
            .is_some_and(|mac| !self.bond_partners(mac).is_empty())
    }

    /// [`Lease::sole_member`] of a lease that is about to replace `old`.
    ///
    /// Each request of another member takes the lease over and sets `bound_at`. So after a whole lease time without that,
    /// all that was promised to the others has ended.
    pub(super) fn is_sole_member(
        &self,
        lease: &Lease,
        old: Option<&Lease>,
        now: Timestamp,
    ) -> bool {
        if !self.is_of_bond(lease) {
            return false;
        }
        let Some(old) = old.filter(|old| !old.free) else {
            return true;
        };
        let has_outlasted_others = || {
            let had_for = now.0.saturating_sub(old.bound_at.0);
            had_for >= lease.expires_at.0.saturating_sub(now.0)
                && old.held_until <= lease.expires_at
        };
        match old.state {
            LeaseState::Bound if old.client == lease.client => {
                old.sole_member || has_outlasted_others()
            }
            LeaseState::Released => old.sole_member,
            _ => false,
        }
    }

    pub(super) fn are_bonded(&self, mac: Mac, other: Mac) -> bool {
        self.bond_partners(mac).contains(&other)
    }

    /// Whether a client has its reserved address already by this lease: under another identity, or on another NIC.
    pub(super) fn may_take_over(&self, lease: &Lease, client: &DhcpClient) -> bool {
        let nic = Self::nic_of(client.mac, client.client_id.as_ref());
        Self::is_same_nic(lease, client)
            || self.is_of_further_nic(lease)
            || nic.zip(lease.mac).is_some_and(|(asking, leasing)| {
                self.are_bonded(asking, leasing) || self.replaces(asking, lease)
            })
    }

    /// The lease by which another host has an address that is reserved for a MAC or a machine.
    pub fn foreign_lease(&self, address: Ipv4Addr, now: Timestamp) -> Option<&Lease> {
        let lease = self.live_lease(address, now)?;
        let reservation = self.reservation_at(address)?;
        let machine = match (reservation.machine, reservation.mac) {
            (Some(uuid), _) => self.machine_with_uuid(uuid),
            (None, Some(mac)) => self.machine_with_mac(mac),
            (None, None) => return None,
        };
        let is_own_nic = |nic: Mac| {
            reservation.macs().any(|mac| mac == nic)
                || machine.is_some_and(|it| it.macs.contains(&nic))
        };
        let was_own_nic = |nic: Mac| {
            machine.is_some_and(|it| lease.machine == Some(it.uuid))
                && self.machine_with_mac(nic).is_none()
        };
        let nic = Self::nic_of(lease.mac, lease.client_id.as_deref());
        (!nic.is_some_and(|nic| is_own_nic(nic) || was_own_nic(nic))).then_some(lease)
    }

    /// Whether a lease is of a NIC that the machine of the asking one had, and that no machine has any more.
    fn replaces(&self, asking: Mac, lease: &Lease) -> bool {
        let machine = self.machine_with_mac(asking);
        machine.is_some_and(|machine| lease.machine == Some(machine.uuid))
            && lease
                .mac
                .is_some_and(|former| self.machine_with_mac(former).is_none())
    }

    /// Whether a lease is of one of several NICs that its address is reserved for. The site has said that these are
    /// one client, which uses one of them at a time.
    fn is_of_further_nic(&self, lease: &Lease) -> bool {
        let reservation = self.get::<Reservation>(&lease.address.to_string());
        let Some(reservation) = reservation.filter(|it| !it.other_macs.is_empty()) else {
            return false;
        };
        let machine = lease.mac.and_then(|mac| self.machine_with_mac(mac));
        reservation.macs().any(|mac| Some(mac) == lease.mac)
            || machine.is_some_and(|it| Some(it.uuid) == reservation.machine)
            || reservation.client_id.is_some()
                && reservation.client_id.as_ref() == lease.client_id.as_deref()
    }

    /// Whether a lease is that of this client's NIC, perhaps under another identity.
    pub(super) fn is_same_nic(lease: &Lease, client: &DhcpClient) -> bool {
        let nic = Self::nic_of(lease.mac, lease.client_id.as_deref());
        let one_has_no_mac = lease.mac.is_none() || client.mac.is_none();
        nic.is_some() && nic == Self::nic_of(client.mac, client.client_id.as_ref())
            || one_has_no_mac
                && lease.client_id.is_some()
                && lease.client_id.as_deref() == client.client_id.as_ref()
    }
}
