//! Finds the static addresses that something else has too. No install is requested with one, and a tenant's address yields.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use serde_json::Value;

use super::NetworkSource;
use crate::netplan::DeclaredNetwork;
use crate::state::dhcp::fixed::Fixed;
use crate::state::table::State;
use crate::{Mac, Machine, Object, Reservation, SubnetMode, Timestamp};

/// What else has a static address, or may get it.
#[derive(Clone, Copy, Debug)]
pub enum AddressRival<'a> {
    /// A node, a router or a virtual IP.
    Site(Fixed<'a>),
    /// A reservation for another client.
    Reservation,
    /// A DHCP client, with its MAC.
    Client(Option<Mac>),
    /// A machine with the same static address.
    Machine(&'a Machine),
    /// Any new client, because a tenant's address stays in its DHCP pool.
    Pool,
}

/// A static address that is not the machine's alone.
#[derive(Clone, Copy, Debug)]
pub struct AddressConflict<'a> {
    /// The address.
    pub address: IpAddr,
    /// What else has it.
    pub rival: AddressRival<'a>,
}

impl State {
    /// The conflicts of the static addresses that a machine has, from whichever object or claim.
    pub fn address_conflicts_of(&self, machine: &Machine) -> Vec<AddressConflict<'_>> {
        let source = self.network_of(machine).map(|(source, _)| source);
        source.map_or_else(Vec::new, |source| self.conflicts_in(source, Some(machine)))
    }

    /// The conflicts that the write of a machine, a profile or a reservation may have caused.
    pub fn address_conflicts(&self, object: &Object) -> Vec<AddressConflict<'_>> {
        match object {
            // A new machine has got its UUID only in the state.
            Object::Machine(written) => self
                .machine(&written.name)
                .map_or_else(Vec::new, |machine| self.address_conflicts_of(machine)),
            Object::Reservation(reservation) => self
                .conflict_of_reservation(reservation)
                .into_iter()
                .collect(),
            _ => {
                let source = NetworkSource::of_object(object);
                let source = source.and_then(|source| self.networks.get(&source));
                source.map_or_else(Vec::new, |(source, _)| {
                    self.conflicts_in(source, self.machines_of_network(source).next())
                })
            }
        }
    }

    /// The conflicts that a new OS on a machine would cause. The params of `new_claim` replace those of its present claim.
    pub fn address_conflicts_of_install(
        &self,
        machine: &Machine,
        new_claim: Option<&BTreeMap<String, Value>>,
    ) -> Vec<AddressConflict<'_>> {
        let requested = new_claim.and_then(|params| self.networks.declared_in(params));
        let (network, is_of_tenant) = match (&requested, self.network_of(machine)) {
            (Some(network), _) => (network, true),
            (None, Some((NetworkSource::Claim(..), _))) if new_claim.is_some() => {
                return Vec::new();
            }
            (None, Some((source, network))) => (network, self.networks.is_of_tenant(source)),
            (None, None) => return Vec::new(),
        };
        // A tenant must not be able to block the installs of an operator.
        let counts = |other: &NetworkSource| is_of_tenant || !self.networks.is_of_tenant(other);
        self.conflicts_of_network(network, Some(machine), is_of_tenant, counts)
    }

    fn conflicts_in(
        &self,
        source: &NetworkSource,
        machine: Option<&Machine>,
    ) -> Vec<AddressConflict<'_>> {
        let Some((_, network)) = self.networks.get(source) else {
            return Vec::new();
        };
        let is_of_tenant = self.networks.is_of_tenant(source);
        self.conflicts_of_network(network, machine, is_of_tenant, |_| true)
    }

    /// `counts` says whose static addresses are rivals.
    fn conflicts_of_network(
        &self,
        network: &DeclaredNetwork,
        machine: Option<&Machine>,
        is_of_tenant: bool,
        counts: impl Fn(&NetworkSource) -> bool,
    ) -> Vec<AddressConflict<'_>> {
        let conflict_at = |address: IpAddr| {
            let in_pool =
                || (is_of_tenant && self.is_for_any_client(address)).then_some(AddressRival::Pool);
            let rival = self
                .dynamic_rival(machine, address, self.time())
                .or_else(|| self.static_rival(machine, address, &counts))
                .or_else(in_pool)?;
            Some(AddressConflict { address, rival })
        };
        network.addresses().filter_map(conflict_at).collect()
    }

    fn conflict_of_reservation(&self, reservation: &Reservation) -> Option<AddressConflict<'_>> {
        let address = reservation.address.into();
        let sources = self.networks.sources_of(address);
        let machine = sources
            .flat_map(|source| self.machines_of_network(source))
            .find(|machine| self.is_reserved_for_other(Some(machine), reservation))?;
        let rival = AddressRival::Machine(machine);
        Some(AddressConflict { address, rival })
    }

    /// Whether a tenant's static address belongs to somebody else. Another tenant's does not count.
    pub(super) fn is_owned_by_other(
        &self,
        machine: &Machine,
        address: IpAddr,
        now: Timestamp,
    ) -> bool {
        let is_of_operator = |source: &NetworkSource| !self.networks.is_of_tenant(source);
        // A listed server may be any machine, so an operator is not warned of it. But it is not a tenant's.
        let is_server = matches!(address, IpAddr::V4(address) if self.is_listed_server(address));
        let bmcs = self.machines_controlled_at(&address.to_string(), "");
        is_server
            || !bmcs.is_empty()
            || self.dynamic_rival(Some(machine), address, now).is_some()
            || self
                .static_rival(Some(machine), address, is_of_operator)
                .is_some()
    }

    fn static_rival(
        &self,
        machine: Option<&Machine>,
        address: IpAddr,
        counts: impl Fn(&NetworkSource) -> bool,
    ) -> Option<AddressRival<'_>> {
        let sources = self.networks.sources_of(address);
        sources
            .filter(|source| counts(source))
            .flat_map(|source| self.machines_of_network(source))
            .find(|other| machine.is_none_or(|machine| machine.uuid != other.uuid))
            .map(AddressRival::Machine)
    }

    /// The node, router, reservation or DHCP client that has an address, unless that is this machine.
    pub(super) fn dynamic_rival(
        &self,
        machine: Option<&Machine>,
        address: IpAddr,
        now: Timestamp,
    ) -> Option<AddressRival<'_>> {
        let is_own = |mac: Mac| machine.is_some_and(|machine| machine.macs.contains(&mac));
        let address = match address {
            IpAddr::V4(address) => address,
            IpAddr::V6(address) => {
                let node = self.node_with6(address).map(Fixed::Node);
                let other = self
                    .machine_at6(address)
                    .and_then(|_| self.nic_at6(address));
                let client = other.filter(|mac| !is_own(*mac));
                return node
                    .map(AddressRival::Site)
                    .or(client.map(|mac| AddressRival::Client(Some(mac))));
            }
        };
        match self.fixed_at(address) {
            Some(Fixed::Node(node)) if node.macs.iter().copied().any(is_own) => return None,
            Some(Fixed::Server(_)) | None => {}
            Some(fixed) => return Some(AddressRival::Site(fixed)),
        }
        let reservation = self.reservation_at(address);
        if reservation.is_some_and(|kept| self.is_reserved_for_other(machine, kept)) {
            return Some(AddressRival::Reservation);
        }
        let lease = self.live_lease(address, now).map(|lease| lease.mac);
        let client = lease.or_else(|| self.external_client(address).map(Some))?;
        (!client.is_some_and(is_own)).then_some(AddressRival::Client(client))
    }

    fn fixed_at(&self, address: Ipv4Addr) -> Option<Fixed<'_>> {
        match self.subnet_with(&[address], address) {
            Some(subnet) => self.fixed_on(subnet, address),
            None => self.node_with(address).map(Fixed::Node),
        }
    }

    /// A reservation by port, UUID or client identifier is the machine's if one of its NICs was the last to lease it.
    fn is_reserved_for_other(&self, machine: Option<&Machine>, reservation: &Reservation) -> bool {
        let Some(machine) = machine else {
            return true;
        };
        let address = reservation.address;
        let names_client = reservation.machine.is_some() || reservation.mac.is_some();
        let last_client = self.lease(address).and_then(|record| record.object.mac);
        let was_leased =
            !names_client && last_client.is_some_and(|mac| machine.macs.contains(&mac));
        !was_leased && self.kept_for(machine).all(|kept| kept != address)
    }

    fn is_for_any_client(&self, address: IpAddr) -> bool {
        let IpAddr::V4(address) = address else {
            return false;
        };
        let subnet = self.subnet_with(&[address], address);
        subnet.is_some_and(|subnet| subnet.mode == SubnetMode::Full)
            && self.pools.pooled(address)
            && !self.is_reserved(address)
            && !self.is_static_address(address)
    }
}
