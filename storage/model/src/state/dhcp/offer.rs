//! Decides which address a DHCP client may have. A DISCOVER is answered by this rule, and a REQUEST is granted by it.

use std::net::Ipv4Addr;
use std::sync::Arc;

use sha2::{Digest as _, Sha256 as Hasher};

use super::address_pool::Networks;
use super::classified::Classified;
use crate::command::{DhcpClient, Rejection};
use crate::state::table::State;
use crate::{
    ClientKey, Lease, LeaseRule, LeaseState, Mac, Machine, Match, Octets, Pool, StoredRecord,
    Subnet, SubnetMode, Timestamp,
};

/// The shortest lease that a client can ask for, in seconds. Shorter ones would cause too many writes.
const ASKED_SECS_MIN: u32 = 60;

/// The shortest client identifier that ends with a GUID: a byte for its type, and the GUID.
const INFINIBAND_ID_MIN: usize = 9;

/// The subnet of a lease, if the lease is bound.
fn bound_in(record: &StoredRecord<Lease>) -> Option<&str> {
    let lease = &record.object;
    (lease.state == LeaseState::Bound).then_some(lease.subnet.as_str())
}

/// An address to offer to a client, and the rule that chose it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The address.
    pub address: Ipv4Addr,
    /// Name of the subnet.
    pub subnet: String,
    /// The lease time that the client will get, in seconds.
    pub lease_secs: u32,
    /// The rule that chose the address.
    pub rule: Grant,
}

/// The rules for choosing an address, in order of precedence (RFC 2131 §4.3.1, reservations first).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grant {
    /// The address is reserved for the client.
    Reservation,
    /// The client has a lease of the address now.
    Binding,
    /// The client had the address before.
    Previous,
    /// The client asked for the address.
    Requested,
    /// The address is free in a pool. Each client searches the pool in its own order.
    Pool,
}

/// Whether another client may be about to get a free address. Only the node knows this, it
/// is not part of the state, and it is a guess.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// Nobody else.
    None,
    /// The address is in this node's share of the pool. The node offers it to clients
    /// of other nodes only if nothing better is free.
    Own,
    /// The address is in another node's share of the pool, and this node may be offering it now.
    Peer,
    /// The address is offered to another client.
    Offered,
}

/// A client that may get an address.
pub(in crate::state) struct Holder<'a> {
    pub subnet: &'a Subnet,
    /// How the client is identified there.
    pub key: ClientKey,
    /// The only address that the client can get, if it has a reservation or a lease.
    pub owed: Option<(Ipv4Addr, Grant)>,
}

/// How many addresses of a pool are taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolUsage<'a> {
    /// Name of its subnet.
    pub subnet: &'a str,
    /// Name of its class. None if the pool belongs to the subnet itself.
    pub class: Option<&'a str>,
    /// The addresses of the pool.
    pub pool: Pool,
    /// How many of them are leased, reserved, held or fixed.
    pub taken: u32,
}

impl State {
    /// The subnets in the client's physical network, ordered by their addresses. Usually this is one. There are
    /// several if the interface or relay has addresses in several, or if the subnets have the same `shared_network`.
    pub fn subnets_of_link(&self, link: &[Ipv4Addr]) -> impl Iterator<Item = &Subnet> + use<'_> {
        let mut networks = Networks::new();
        for address in link {
            self.pools.networks_of(*address, &mut networks);
        }
        // Sorted, because interfaces of different nodes can have their addresses in different orders.
        networks.sort_unstable();
        networks.dedup();
        networks
            .into_iter()
            .filter_map(|(_, name)| self.subnet(name))
    }

    /// The subnet that contains `address`, if it is in the client's physical network.
    pub fn subnet_with(&self, link: &[Ipv4Addr], address: Ipv4Addr) -> Option<&Subnet> {
        self.subnets_of_link(link)
            .find(|subnet| subnet.cidr.contains(&address))
    }

    /// How many addresses in the pools of a subnet are taken or fixed, and how many there are in all.
    pub fn pool_usage(&self, subnet: &str) -> (u64, u64) {
        let (taken, all) = self.pools.usage(subnet);
        let fixed = self.subnet(subnet).map(|subnet| self.fixed_in(subnet));
        let fixed = fixed.into_iter().flatten();
        let more = fixed.filter(|address| self.pools.is_free(*address));
        (taken + more.count() as u64, all)
    }

    /// Whether `address` is reserved.
    pub fn is_reserved(&self, address: Ipv4Addr) -> bool {
        self.pools.is_reserved(address)
    }

    /// All pools, with the number of taken addresses.
    pub fn pools(&self) -> impl Iterator<Item = PoolUsage<'_>> {
        self.pools.all().map(|(name, class, pool, taken)| {
            let subnet = self.subnet(name);
            let class = class.and_then(|place| subnet?.classes.get(place));
            let fixed = subnet.map(|subnet| self.fixed_in(subnet));
            let within = fixed.into_iter().flatten().filter(|it| pool.contains(*it));
            let more = within.filter(|address| self.pools.is_free(*address));
            PoolUsage {
                subnet: name,
                class: class.map(|class| class.name.as_str()),
                pool,
                taken: taken + more.count() as u32,
            }
        })
    }

    /// The number of bound leases in each subnet.
    pub fn bound_by_subnet(&self) -> impl Iterator<Item = (&str, u64)> {
        let counts = self.leases_bound.iter();
        counts.map(|(subnet, count)| (subnet.as_str(), *count))
    }

    /// Updates the number of bound leases after a lease has changed from `old` to `new`.
    pub(in crate::state) fn count_bound(
        &mut self,
        old: Option<&StoredRecord<Lease>>,
        new: Option<&StoredRecord<Lease>>,
    ) {
        let (old, new) = (old.and_then(bound_in), new.and_then(bound_in));
        if old == new {
            return;
        }
        if let Some(subnet) = new {
            match self.leases_bound.get_mut(subnet) {
                Some(count) => *count += 1,
                None => drop(self.leases_bound.insert(subnet.to_owned(), 1)),
            }
        }
        if let Some(subnet) = old
            && let Some(count) = self.leases_bound.get_mut(subnet)
        {
            *count = count.saturating_sub(1);
            if *count == 0 {
                self.leases_bound.remove(subnet);
            }
        }
    }

    /// How the client is identified in `subnet`. None if it sends neither a MAC nor a client identifier.
    pub fn client_key(&self, client: &DhcpClient, subnet: &Subnet) -> Option<ClientKey> {
        let (by_mac, by_id) = match (client.mac, &client.client_id) {
            (Some(mac), Some(id)) => (ClientKey::Mac(mac), ClientKey::Id(id.clone())),
            (Some(mac), None) => return Some(ClientKey::Mac(mac)),
            (None, Some(id)) => return Some(self.key_without_mac(id, subnet)),
            (None, None) => return None,
        };
        Some(match subnet.matching {
            Match::Mac => by_mac,
            Match::ClientId => by_id,
            Match::Auto if client.boots || client.mac.is_some_and(|it| self.knows_by_mac(it)) => {
                by_mac
            }
            Match::Auto => by_id,
        })
    }

    /// Linux on InfiniBand is the same client as its firmware, if the NIC is known by its MAC. An
    /// OS that has a lease under its identifier keeps it until the firmware has asked again.
    fn key_without_mac(&self, id: &Octets, subnet: &Subnet) -> ClientKey {
        let by_id = ClientKey::Id(id.clone());
        if matches!(subnet.matching, Match::ClientId) {
            return by_id;
        }
        let nic = Self::nic_of(None, Some(id));
        let Some(by_mac) = nic.filter(|it| self.knows_by_mac(*it)).map(ClientKey::Mac) else {
            return by_id;
        };
        let last_written = |key: &ClientKey| {
            let leases = self.leases_of(key);
            let here = leases.filter(|it| bound_in(it) == Some(subnet.name.as_str()));
            here.map(|it| it.revision).max()
        };
        match last_written(&by_id) > last_written(&by_mac) {
            true => by_id,
            false => by_mac,
        }
    }

    /// Whether a NIC is known by its MAC: from a machine, a reservation or an earlier network boot.
    fn knows_by_mac(&self, mac: Mac) -> bool {
        self.machines_by_mac.contains_key(&mac)
            || self.reservations.of_mac(mac).next().is_some()
            || self
                .leases_of(&ClientKey::Mac(mac))
                .any(|record| record.object.boots)
    }

    /// All leases of a client, also those that have ended.
    pub fn leases_of<'a>(
        &'a self,
        key: &ClientKey,
    ) -> impl Iterator<Item = &'a Arc<StoredRecord<Lease>>> + use<'a> {
        let addresses = self.leases_by_client.addresses(key);
        addresses.filter_map(|address| self.leases.get(&address))
    }

    /// The leases that a machine has now under its MACs, in the order of its NICs.
    pub fn bound_leases<'a>(&'a self, machine: &'a Machine) -> impl Iterator<Item = &'a Lease> {
        let keys = machine.macs.iter().map(|mac| ClientKey::Mac(*mac));
        keys.flat_map(|key| self.leases_of(&key))
            .map(|record| &record.object)
            .filter(|lease| lease.state == LeaseState::Bound)
    }

    /// Its [bound leases](Self::bound_leases), and those that its NICs have under a client identifier.
    pub fn leases_on_nics<'a>(&'a self, machine: &'a Machine) -> impl Iterator<Item = &'a Lease> {
        let others = machine
            .macs
            .iter()
            .flat_map(|mac| self.identified_leases(*mac));
        self.bound_leases(machine).chain(others)
    }

    /// The bound leases that a NIC has under client identifiers.
    pub(in crate::state) fn identified_leases(&self, mac: Mac) -> impl Iterator<Item = &Lease> {
        let all = (mac, Ipv4Addr::UNSPECIFIED)..=(mac, Ipv4Addr::BROADCAST);
        self.identified_by_mac
            .range(all)
            .filter_map(|(_, address)| Some(&self.leases.get(address)?.object))
    }

    /// The lease that a NIC has got last under a client identifier, if it is still bound.
    pub fn identified_lease(&self, mac: Mac) -> Option<&Lease> {
        self.identified_leases(mac)
            .max_by_key(|lease| lease.bound_at)
    }

    /// An address that is reserved for a MAC.
    pub fn reserved_for_mac(&self, mac: crate::Mac) -> Option<Ipv4Addr> {
        self.reservations.of_mac(mac).next()
    }

    /// The addresses that are reserved for a machine or for one of its NICs.
    pub fn kept_for<'a>(&'a self, machine: &'a Machine) -> impl Iterator<Item = Ipv4Addr> + 'a {
        let nics = machine.macs.iter();
        self.reservations
            .of_machine(machine.uuid)
            .chain(nics.flat_map(|mac| self.reservations.of_mac(*mac)))
    }

    /// The address to offer to a client now. `claim` says which free addresses another client may be about to get. If
    /// several subnets share the client's network, the offer with the best rule wins, then the first subnet.
    ///
    /// This writes nothing. Nodes that have applied the same entries and know the same claims get the same result.
    pub fn offer<'c>(
        &self,
        client: impl Into<Classified<'c>>,
        claim: &dyn Fn(Ipv4Addr) -> Claim,
        now: Timestamp,
    ) -> Option<Offer> {
        let client = &client.into();
        self.subnets_of_link(&client.link)
            .filter_map(|subnet| self.offer_on(subnet, client, claim, now))
            .min_by_key(|offer| match offer.rule {
                // An address that nobody claims is better than one that another client may get, even in another subnet.
                Grant::Pool => (offer.rule, claim(offer.address)),
                rule => (rule, Claim::None),
            })
    }

    fn offer_on(
        &self,
        subnet: &Subnet,
        client: &Classified<'_>,
        claim: &dyn Fn(Ipv4Addr) -> Claim,
        now: Timestamp,
    ) -> Option<Offer> {
        if matches!(subnet.mode, SubnetMode::Off | SubnetMode::Proxy) {
            return None;
        }
        let key = self.client_key(client, subnet)?;
        let offer = |address, rule| {
            Some(Offer {
                address,
                subnet: subnet.name.clone(),
                lease_secs: self.promise(client, subnet),
                rule,
            })
        };
        if let Some((address, rule)) = self.owed_on(subnet, client, &key, now) {
            return offer(address, rule);
        }
        if subnet.mode == SubnetMode::ReservedOnly {
            return None;
        }
        let free = |address: &Ipv4Addr| {
            self.may_have(client, &key, subnet, *address).is_ok()
                && claim(*address) != Claim::Offered
        };
        let previous = self
            .leases_with_bond(&key)
            .filter(|record| record.object.state != LeaseState::Declined)
            .filter(|record| free(&record.object.address))
            .max_by_key(|record| record.object.bound_at)
            .map(|record| record.object.address);
        if let Some(address) = previous {
            return offer(address, Grant::Previous);
        }
        if let Some(address) = client.requested.filter(free) {
            return offer(address, Grant::Requested);
        }
        let class = self.pool_class(client, subnet);
        let network = subnet.cidr.network();
        let fixed = self.fixed_in(subnet);
        let address = self.pools.pick(network, class, seed(&key), &fixed, claim)?;
        offer(address, Grant::Pool)
    }

    /// The only address that the client can get now, if there is one: its reservation, or else its present lease.
    pub(in crate::state) fn owed(
        &self,
        client: &Classified<'_>,
        now: Timestamp,
    ) -> Option<(Ipv4Addr, Grant)> {
        self.subnets_of_link(&client.link)
            .filter_map(|subnet| {
                let key = self.client_key(client, subnet)?;
                self.owed_on(subnet, client, &key, now)
            })
            .min_by_key(|(_, rule)| *rule)
    }

    fn owed_on(
        &self,
        subnet: &Subnet,
        client: &Classified<'_>,
        key: &ClientKey,
        now: Timestamp,
    ) -> Option<(Ipv4Addr, Grant)> {
        let allowed = |address: &Ipv4Addr| self.may_have(client, key, subnet, *address).is_ok();
        if let Some(address) = self.reserved_for(client, subnet).find(allowed) {
            return Some((address, Grant::Reservation));
        }
        self.leases_with_bond(key)
            .map(|record| &record.object)
            .filter(|lease| lease.state == LeaseState::Bound && lease.expires_at > now)
            .map(|lease| lease.address)
            .find(allowed)
            .map(|address| (address, Grant::Binding))
    }

    /// The addresses in `subnet` that are reserved for the client. First those by machine, then by MAC, by client
    /// identifier, by the UUID of its firmware, by the switch port, and by the MAC of another member of its bond.
    pub(in crate::state) fn reserved_for<'a>(
        &'a self,
        client: &'a DhcpClient,
        subnet: &'a Subnet,
    ) -> impl Iterator<Item = Ipv4Addr> + 'a {
        let nic = Self::nic_of(client.mac, client.client_id.as_ref());
        let machine = nic.and_then(|mac| self.machine_with_mac(mac));
        let by_machine = machine
            .into_iter()
            .flat_map(|machine| self.reservations.of_machine(machine.uuid));
        let by_mac = nic
            .into_iter()
            .flat_map(|mac| self.reservations.of_mac(mac));
        let by_id = client
            .client_id
            .iter()
            .flat_map(|id| self.reservations.of_client_id(id));
        let by_uuid = self.reservations.has_uuids().then(|| {
            let uuid = self.uuid_of(client, subnet);
            uuid.into_iter()
                .flat_map(|uuid| self.reservations.of_uuid(uuid))
        });
        let by_place = self.reservations.has_places().then(|| {
            let circuit = self.circuit_id(client, subnet);
            let remote = self.remote_id(client, subnet);
            self.reservations.of_place(circuit, remote)
        });
        let by_bond = nic
            .into_iter()
            .flat_map(|mac| self.bond_partners(mac))
            .flat_map(|partner| self.reservations.of_mac(partner));
        by_machine
            .chain(by_mac)
            .chain(by_id)
            .chain(by_uuid.into_iter().flatten())
            .chain(by_place.into_iter().flatten())
            .chain(by_bond)
            .filter(|address| subnet.cidr.contains(address))
    }

    /// Checks whether this client may have this address.
    pub(in crate::state) fn may_have(
        &self,
        client: &Classified<'_>,
        key: &ClientKey,
        subnet: &Subnet,
        address: Ipv4Addr,
    ) -> Result<(), Rejection> {
        let foreign = Rejection::NotForClient { address };
        if !subnet.cidr.contains(&address) {
            return Err(foreign);
        }
        let own_reservation = self
            .reserved_for(client, subnet)
            .any(|reserved| reserved == address);
        let record = self.leases.get(&address);
        let own = record.filter(|record| self.is_of_client_or_bond(&record.object, key));
        if self.withheld(client, subnet, address, own, own_reservation) {
            return Err(foreign);
        }
        let lease = record.map(|record| &record.object);
        // A client keeps its address, even if it gets into another class when it continues to boot.
        let pooled = || match own.is_some() {
            true => self.pools.pooled(address),
            false => {
                let class = self.pool_class(client, subnet);
                self.pools.pooled_for(address, class)
            }
        };
        // A client that has a machine's static address keeps it, and no other one gets it.
        let is_bound = own.is_some_and(|record| record.object.state == LeaseState::Bound);
        let dynamic = subnet.mode == SubnetMode::Full
            && !self.pools.is_reserved(address)
            && (is_bound || !self.is_static_address(address))
            && pooled();
        if !own_reservation && !dynamic {
            return Err(foreign);
        }
        // While a lease from the pool holds the address, no node has given it to the client of a reservation.
        let has_kept_it = own.is_some_and(|record| {
            !record.object.free
                && !matches!(
                    record.object.rule,
                    LeaseRule::Imported | LeaseRule::Reservation
                )
        });
        if !has_kept_it && self.is_blocked_for(client, address) {
            return Err(Rejection::AddressTaken { address });
        }
        match lease {
            None => Ok(()),
            Some(lease) if lease.free => Ok(()),
            Some(lease) if own.is_some() && lease.state != LeaseState::Declined => Ok(()),
            Some(lease)
                if own_reservation
                    && lease.state != LeaseState::Declined
                    && self.may_take_over(lease, client) =>
            {
                Ok(())
            }
            Some(_) => Err(Rejection::AddressTaken { address }),
        }
    }

    /// The MAC of a client. On InfiniBand only firmware sends one, which it makes of the GUID of the port. Linux sends
    /// the GUID at the end of its client identifier (RFC 4390), and gets the same MAC here.
    pub(super) fn nic_of(mac: Option<Mac>, id: Option<&Octets>) -> Option<Mac> {
        mac.or_else(|| {
            let id = id.filter(|id| id.0.len() >= INFINIBAND_ID_MIN)?;
            let [a, b, c, _, _, d, e, f] = *id.0.last_chunk()?;
            Some(Mac([a, b, c, d, e, f]))
        })
    }

    /// Checks whether the client can get a lease of exactly this address. Returns what is needed to write the lease.
    pub(in crate::state) fn may_bind(
        &self,
        client: &Classified<'_>,
        address: Ipv4Addr,
        now: Timestamp,
    ) -> Result<Holder<'_>, Rejection> {
        let foreign = Rejection::NotForClient { address };
        let subnet = self.subnet_with(&client.link, address);
        let subnet = subnet.ok_or(foreign.clone())?;
        let key = self.client_key(client, subnet).ok_or(foreign.clone())?;
        self.may_have(client, &key, subnet, address)?;
        let owed = self.owed(client, now);
        match owed {
            Some((owed, _)) if owed != address => Err(foreign),
            None if subnet.mode == SubnetMode::ReservedOnly => Err(foreign),
            _ => Ok(Holder { subnet, key, owed }),
        }
    }

    /// Whether a client would get a lease of exactly this address if it asked for it.
    pub fn would_bind<'c>(
        &self,
        client: impl Into<Classified<'c>>,
        address: Ipv4Addr,
        now: Timestamp,
    ) -> bool {
        let client = &client.into();
        self.may_bind(client, address, now).is_ok()
    }

    /// The lease time for a client in `subnet`, in seconds. It is the time that
    /// the client asks for (option 51), within limits.
    pub fn promise<'c>(&self, client: impl Into<Classified<'c>>, subnet: &Subnet) -> u32 {
        let client = &client.into();
        let by_class = || {
            let mut classes = self.classes_of(client, subnet).into_iter();
            classes.find_map(|(_, class)| class.lease_secs)
        };
        let longest = self
            .reservation_of(client, subnet)
            .and_then(|it| it.lease_secs)
            .or_else(by_class)
            .or(subnet.lease_secs)
            .unwrap_or_else(|| self.settings().lease_secs);
        match client.lease_secs {
            Some(asked) => asked.max(ASKED_SECS_MIN).min(longest),
            None => longest,
        }
    }

    /// The committed lease and the lease time, if a node can confirm `address` to the client without a
    /// write. This is possible only if the client would still get the same address, and if the confirmed
    /// time ends before the committed end of the lease.
    pub fn confirmable<'c>(
        &self,
        client: impl Into<Classified<'c>>,
        address: Ipv4Addr,
        now: Timestamp,
    ) -> Option<(&Lease, u32)> {
        let client = &client.into();
        let subnet = self.subnet_with(&client.link, address)?;
        let key = self.client_key(client, subnet)?;
        let (owed, _) = self.owed(client, now)?;
        let lease = &self.leases.get(&address)?.object;
        let holds = owed == address
            && lease.client == key
            && lease.state == LeaseState::Bound
            && lease.subnet == subnet.name
            // A later import may give the address to another client, unless a write says that this one has asked.
            && lease.rule != LeaseRule::Imported
            // These fields of the lease cannot change without a write.
            && lease.boots >= client.boots
            && (client.traits.uuid.is_none() || client.traits.uuid.as_ref() == lease.uuid.as_deref());
        let promise = self.promise(client, subnet);
        let committed = lease.expires_at.secs_since(now);
        (holds && committed >= u64::from(promise)).then_some((lease, promise))
    }
}

/// A number computed from the client's identity. It decides where the client begins to search a pool.
fn seed(key: &ClientKey) -> u64 {
    let mut hasher = Hasher::new();
    match key {
        ClientKey::Mac(mac) => hasher.update(mac.0),
        ClientKey::Id(id) => hasher.update(&id.0),
    }
    hasher
        .finalize()
        .first_chunk::<8>()
        .map_or(0, |octets| u64::from_be_bytes(*octets))
}
