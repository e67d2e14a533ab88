//! Finds free addresses. Each pool has a bitmap, so that large pools are as fast as small ones.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;

use ipnet::Ipv4Net;

use super::fixed::{named, named_in};
use super::offer::Claim;
use crate::state::indexes::update;
use crate::{Lease, Mac, Octets, Pool, Reservation, SiteDhcp, StoredRecord, Subnet, TextOctets};
use uuid::Uuid;

/// The number of bits in a word of the bitmap.
const WORD: u32 = 64;

/// All pools and reserved addresses. This is an index over the stored rows, and is not stored itself.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct Pools {
    /// The networks of all subnets, by network address. They do not overlap.
    networks: BTreeMap<Ipv4Addr, PoolNetwork>,
    /// The networks with the same `shared_network`, by this name.
    shared: BTreeMap<String, BTreeSet<Ipv4Addr>>,
    /// The addresses of routers and servers that are listed in any subnet or in the settings.
    named: BTreeSet<Ipv4Addr>,
    /// Those of them that the settings list.
    named_by_site: Vec<Ipv4Addr>,
    reserved: BTreeSet<Ipv4Addr>,
    /// The addresses of changed reservations that are not free yet.
    blocked: BTreeSet<Ipv4Addr>,
    /// The static addresses that operators have given to machines.
    statics: BTreeSet<Ipv4Addr>,
}

#[derive(Clone, Debug)]
struct PoolNetwork {
    cidr: Ipv4Net,
    subnet: String,
    shared: Option<String>,
    /// The pools of the subnet, then those of each of its classes.
    pools: Vec<Vec<Bitmap>>,
    /// The addresses of routers and servers that are listed in the subnet.
    named: Vec<Ipv4Addr>,
}

impl PoolNetwork {
    fn all_pools(&self) -> impl Iterator<Item = &Bitmap> {
        self.pools.iter().flatten()
    }

    fn pools_for(&self, class: Option<usize>) -> &[Bitmap] {
        let place = class.map_or(0, |class| class + 1);
        self.pools.get(place).map(Vec::as_slice).unwrap_or_default()
    }
}

#[derive(Clone, Debug)]
struct Bitmap {
    pool: Pool,
    /// A bit for each address. It is set if the address is taken.
    words: Vec<u64>,
    taken: u32,
}

impl Bitmap {
    fn new(pool: Pool) -> Self {
        let words = pool.len().div_ceil(WORD) as usize;
        let mut bitmap = Self {
            pool,
            words: vec![0; words],
            taken: 0,
        };
        // The bits after the last address are set too, so that a search does
        // not find them. `taken` does not count them.
        for beyond in pool.len()..pool.len().next_multiple_of(WORD) {
            if let Some(word) = bitmap.words.get_mut((beyond / WORD) as usize) {
                *word |= 1 << (beyond % WORD);
            }
        }
        bitmap
    }

    fn set(&mut self, address: Ipv4Addr, taken: bool) {
        if !self.pool.contains(address) {
            return;
        }
        let bit = u32::from(address) - u32::from(self.pool.first);
        let Some(word) = self.words.get_mut((bit / WORD) as usize) else {
            return;
        };
        let mask = 1u64 << (bit % WORD);
        match (*word & mask != 0, taken) {
            (false, true) => self.taken += 1,
            (true, false) => self.taken -= 1,
            _ => return,
        }
        *word ^= mask;
    }

    fn is_free(&self, address: Ipv4Addr) -> bool {
        let bit = u32::from(address).wrapping_sub(u32::from(self.pool.first));
        let word = self.words.get((bit / WORD) as usize);
        self.pool.contains(address) && word.is_some_and(|word| word & (1 << (bit % WORD)) == 0)
    }

    /// The first free address from position `start` on. After the end of the
    /// pool, the search continues at its beginning.
    fn free_from(&self, start: u32) -> Option<Ipv4Addr> {
        if self.taken >= self.pool.len() {
            return None;
        }
        let count = self.words.len() as u32;
        let (first_word, first_bit) = (start / WORD, start % WORD);
        // The search looks at the first word twice: at its upper bits first, and at its lower bits last.
        (0..=count).find_map(|step| {
            let index = (first_word + step) % count;
            let word = *self.words.get(index as usize)?;
            let skipped = match step {
                0 => (1u64 << first_bit) - 1,
                _ => 0,
            };
            let free = !(word | skipped);
            (free != 0).then(|| {
                let bit = index * WORD + free.trailing_zeros();
                Ipv4Addr::from(u32::from(self.pool.first) + bit)
            })
        })
    }
}

impl Bitmap {
    /// Free addresses in an order that depends on `seed`. The first ones are spread over the pool, so that clients
    /// that wanted the same address do not meet again at the next one. The rest follow one after the other, so that
    /// the last free address is found too.
    fn probes(&self, seed: u64) -> impl Iterator<Item = Ipv4Addr> + '_ {
        let length = self.pool.len();
        let stride = seed as u32 % 61;
        let mut start = (seed % u64::from(length)) as u32;
        let free = length - self.taken;
        (0..SPREAD.saturating_add(free).min(PROBES_MAX)).map_while(move |probe| {
            let address = self.free_from(start)?;
            let leap = if probe < SPREAD { stride * probe } else { 0 };
            let next = u32::from(address) - u32::from(self.pool.first) + 1 + leap;
            start = next % length;
            Some(address)
        })
    }
}

/// Network addresses, each with the name of its subnet. Usually there is only one.
pub(in crate::state) type Networks<'a> = Vec<(Ipv4Addr, &'a str)>;

impl Pools {
    /// Adds to `networks` the network that contains `address`, and all that share a physical network with it.
    pub fn networks_of<'a>(&'a self, address: Ipv4Addr, networks: &mut Networks<'a>) {
        let Some(network) = self.network(address) else {
            return;
        };
        networks.push((network.cidr.network(), &network.subnet));
        let shared = network.shared.as_ref();
        let others = shared.and_then(|name| self.shared.get(name));
        for other in others.into_iter().flatten() {
            if let Some(network) = self.networks.get(other) {
                networks.push((*other, &network.subnet));
            }
        }
    }

    /// The addresses of routers and servers in a network. They can be listed in any subnet.
    pub fn named_in(&self, network: Ipv4Net) -> impl Iterator<Item = Ipv4Addr> + '_ {
        let within = network.network()..=network.broadcast();
        self.named.range(within).copied()
    }

    /// Whether `address` is listed in any subnet as the address of a router or a server.
    pub fn is_named(&self, address: Ipv4Addr) -> bool {
        self.named.contains(&address)
    }

    /// Whether `address` is in any pool.
    pub fn pooled(&self, address: Ipv4Addr) -> bool {
        self.network(address)
            .is_some_and(|network| network.all_pools().any(|map| map.pool.contains(address)))
    }

    /// Whether `address` is in a pool and is free.
    pub fn is_free(&self, address: Ipv4Addr) -> bool {
        self.network(address)
            .is_some_and(|network| network.all_pools().any(|map| map.is_free(address)))
    }

    /// Whether `address` is in the pools of this class, or of the subnet itself if `class` is none.
    pub fn pooled_for(&self, address: Ipv4Addr, class: Option<usize>) -> bool {
        self.network(address).is_some_and(|network| {
            let mut pools = network.pools_for(class).iter();
            pools.any(|map| map.pool.contains(address))
        })
    }

    /// Whether `address` is reserved.
    pub fn is_reserved(&self, address: Ipv4Addr) -> bool {
        self.reserved.contains(&address)
    }

    /// How many addresses in the pools of a subnet are taken, and how many there are in all.
    pub fn usage(&self, subnet: &str) -> (u64, u64) {
        self.networks
            .values()
            .filter(|network| network.subnet == subnet)
            .flat_map(PoolNetwork::all_pools)
            .fold((0, 0), |(taken, all), map| {
                (
                    taken + u64::from(map.taken),
                    all + u64::from(map.pool.len()),
                )
            })
    }

    /// All pools: the name of the subnet, the position of the class in the subnet, the pool,
    /// and the number of its addresses that are taken.
    pub fn all(&self) -> impl Iterator<Item = (&str, Option<usize>, Pool, u32)> {
        self.networks.values().flat_map(|network| {
            let places = std::iter::once(None).chain((0..).map(Some));
            let pools = network.pools.iter().zip(places);
            pools.flat_map(move |(maps, class)| {
                maps.iter()
                    .map(move |map| (network.subnet.as_str(), class, map.pool, map.taken))
            })
        })
    }

    /// Chooses a free address from the pools of the subnet at `network`, or of one of its classes. Takes the first
    /// address that nobody claims, in an order that depends on `seed`. If all are claimed, takes the one with the
    /// weakest claim. Skips addresses in `fixed`.
    pub fn pick(
        &self,
        network: Ipv4Addr,
        class: Option<usize>,
        seed: u64,
        fixed: &[Ipv4Addr],
        claim: &dyn Fn(Ipv4Addr) -> Claim,
    ) -> Option<Ipv4Addr> {
        let maps = self.network(network)?.pools_for(class);
        let pools = maps.len().max(1);
        let (later, sooner) = maps.split_at((seed % pools as u64) as usize);
        let mut second: Option<(Claim, Ipv4Addr)> = None;
        for map in sooner.iter().chain(later) {
            let free = map.probes(seed / pools as u64);
            for address in free.filter(|address| !fixed.contains(address)) {
                match claim(address) {
                    Claim::None => return Some(address),
                    claimed if second.is_none_or(|(least, _)| claimed < least) => {
                        second = Some((claimed, address));
                    }
                    _ => {}
                }
            }
        }
        // The other client may not accept its offer. So offering the address again is better than offering nothing.
        second.map(|(_, address)| address)
    }

    pub fn set_subnet(
        &mut self,
        name: &str,
        subnet: Option<&Subnet>,
        leases: &BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    ) {
        self.networks.retain(|_, network| network.subnet != name);
        self.index();
        let Some(subnet) = subnet else { return };
        let classes = subnet.classes.iter().map(|class| &class.pools);
        let mut pools: Vec<Vec<Bitmap>> = std::iter::once(&subnet.pools)
            .chain(classes)
            .map(|pools| pools.iter().copied().map(Bitmap::new).collect())
            .collect();
        for map in pools.iter_mut().flatten() {
            let range = map.pool.first..=map.pool.last;
            for (address, record) in leases.range(range.clone()) {
                if !record.object.free {
                    map.set(*address, true);
                }
            }
            for kept in [&self.reserved, &self.blocked, &self.statics] {
                for address in kept.range(range.clone()) {
                    map.set(*address, true);
                }
            }
        }
        self.networks.insert(
            subnet.cidr.network(),
            PoolNetwork {
                cidr: subnet.cidr,
                subnet: name.to_owned(),
                shared: subnet.shared_network.clone(),
                pools,
                named: named(subnet).collect(),
            },
        );
        self.index();
    }

    pub fn set_site(&mut self, site: &SiteDhcp) {
        self.named_by_site = named_in(&site.options, &site.classes).collect();
        self.index();
    }

    /// Rebuilds the lists that are used for all networks together.
    fn index(&mut self) {
        self.shared.clear();
        self.named = self.named_by_site.iter().copied().collect();
        for (address, network) in &self.networks {
            self.named.extend(&network.named);
            if let Some(name) = &network.shared {
                let networks = self.shared.entry(name.clone()).or_default();
                networks.insert(*address);
            }
        }
    }

    pub fn set_leased(&mut self, address: Ipv4Addr, leased: bool) {
        let kept = [&self.reserved, &self.blocked, &self.statics];
        let taken = leased || kept.iter().any(|kept| kept.contains(&address));
        self.set(address, taken);
    }

    pub fn reserve(&mut self, address: Ipv4Addr) {
        self.reserved.insert(address);
        self.set(address, true);
    }

    pub fn unreserve(
        &mut self,
        address: Ipv4Addr,
        leases: &BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    ) {
        self.reserved.remove(&address);
        self.refresh(address, leases);
    }

    pub fn set_blocked(
        &mut self,
        address: Ipv4Addr,
        is_blocked: bool,
        leases: &BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    ) {
        update(&mut self.blocked, [address], is_blocked);
        self.refresh(address, leases);
    }

    pub fn set_static(
        &mut self,
        address: Ipv4Addr,
        is_static: bool,
        leases: &BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    ) {
        update(&mut self.statics, [address], is_static);
        self.refresh(address, leases);
    }

    fn refresh(
        &mut self,
        address: Ipv4Addr,
        leases: &BTreeMap<Ipv4Addr, Arc<StoredRecord<Lease>>>,
    ) {
        let leased = leases
            .get(&address)
            .is_some_and(|record| !record.object.free);
        self.set_leased(address, leased);
    }

    fn set(&mut self, address: Ipv4Addr, taken: bool) {
        let network = self.networks.range_mut(..=address).next_back();
        if let Some((_, network)) = network {
            for map in network.pools.iter_mut().flatten() {
                map.set(address, taken);
            }
        }
    }

    fn network(&self, address: Ipv4Addr) -> Option<&PoolNetwork> {
        let (_, network) = self.networks.range(..=address).next_back()?;
        network.cidr.contains(&address).then_some(network)
    }
}

/// How many addresses of a search are spread over the pool.
const SPREAD: u32 = 64;

/// The most addresses of one pool that a search looks at. If more than this many are offered to other clients, the
/// search takes longer than another try by the client.
const PROBES_MAX: u32 = 4096;

/// Reservations by client. This is an index over the stored rows, and is not stored itself.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct Reservations {
    by_mac: BTreeMap<Mac, BTreeSet<Ipv4Addr>>,
    by_client_id: BTreeMap<Octets, BTreeSet<Ipv4Addr>>,
    by_machine: BTreeMap<Uuid, BTreeSet<Ipv4Addr>>,
    by_uuid: BTreeMap<Uuid, BTreeSet<Ipv4Addr>>,
    by_place: BTreeMap<RelayPort, BTreeSet<Ipv4Addr>>,
    /// Those that have classes of their own.
    with_classes: BTreeSet<Ipv4Addr>,
}

/// The port of a client: the circuit id and the remote id that a relay adds.
type RelayPort = (Option<TextOctets>, Option<TextOctets>);

impl Reservations {
    pub fn has_classes(&self) -> bool {
        !self.with_classes.is_empty()
    }

    pub fn of_mac(&self, mac: Mac) -> impl Iterator<Item = Ipv4Addr> + '_ {
        self.by_mac.get(&mac).into_iter().flatten().copied()
    }

    pub fn of_client_id(&self, id: &Octets) -> impl Iterator<Item = Ipv4Addr> + '_ {
        self.by_client_id.get(id).into_iter().flatten().copied()
    }

    pub fn of_machine(&self, machine: Uuid) -> impl Iterator<Item = Ipv4Addr> + '_ {
        self.by_machine.get(&machine).into_iter().flatten().copied()
    }

    /// Whether any reservation is for a firmware UUID (option 97).
    pub fn has_uuids(&self) -> bool {
        !self.by_uuid.is_empty()
    }

    /// The reservations for a firmware UUID. Some firmware sends the first three fields in the other byte order.
    pub fn of_uuid(&self, uuid: Uuid) -> impl Iterator<Item = Ipv4Addr> + '_ {
        let swapped = Uuid::from_bytes_le(*uuid.as_bytes());
        [uuid, swapped]
            .into_iter()
            .filter_map(|uuid| self.by_uuid.get(&uuid))
            .flatten()
            .copied()
    }

    /// Whether any reservation is for a port (option 82).
    pub fn has_places(&self) -> bool {
        !self.by_place.is_empty()
    }

    /// The reservations for a port. Those with both the circuit id and the remote id come first.
    pub fn of_place(
        &self,
        circuit: Option<&[u8]>,
        remote: Option<&[u8]>,
    ) -> impl Iterator<Item = Ipv4Addr> + '_ {
        let text = |part: Option<&[u8]>| part.map(|octets| TextOctets(octets.to_vec()));
        let (circuit, remote) = (text(circuit), text(remote));
        let places = [
            (circuit.clone(), remote.clone()),
            (circuit, None),
            (None, remote),
        ];
        places
            .into_iter()
            .filter(|place| *place != (None, None))
            .filter_map(|place| self.by_place.get(&place))
            .flatten()
            .copied()
    }

    pub fn insert(&mut self, reservation: &Reservation) {
        let address = reservation.address;
        if !reservation.classes.is_empty() {
            self.with_classes.insert(address);
        }
        for mac in reservation.macs() {
            self.by_mac.entry(mac).or_default().insert(address);
        }
        if let Some(id) = &reservation.client_id {
            self.by_client_id
                .entry(id.clone())
                .or_default()
                .insert(address);
        }
        if let Some(machine) = reservation.machine {
            self.by_machine.entry(machine).or_default().insert(address);
        }
        if let Some(uuid) = reservation.uuid {
            self.by_uuid.entry(uuid).or_default().insert(address);
        }
        if let Some(place) = place(reservation) {
            self.by_place.entry(place).or_default().insert(address);
        }
    }

    pub fn remove(&mut self, reservation: &Reservation) {
        let address = reservation.address;
        self.with_classes.remove(&address);
        for mac in reservation.macs() {
            remove(&mut self.by_mac, &mac, address);
        }
        if let Some(id) = &reservation.client_id {
            remove(&mut self.by_client_id, id, address);
        }
        if let Some(machine) = reservation.machine {
            remove(&mut self.by_machine, &machine, address);
        }
        if let Some(uuid) = reservation.uuid {
            remove(&mut self.by_uuid, &uuid, address);
        }
        if let Some(place) = place(reservation) {
            remove(&mut self.by_place, &place, address);
        }
    }
}

fn place(reservation: &Reservation) -> Option<RelayPort> {
    let place = (
        reservation.circuit_id.clone(),
        reservation.remote_id.clone(),
    );
    (place != (None, None)).then_some(place)
}

fn remove<K: Ord>(index: &mut BTreeMap<K, BTreeSet<Ipv4Addr>>, key: &K, address: Ipv4Addr) {
    if let Some(addresses) = index.get_mut(key) {
        addresses.remove(&address);
        if addresses.is_empty() {
            index.remove(key);
        }
    }
}
