//! The records that a zone should have. The table follows the state in small steps, so that the state is never locked
//! for long, and a change costs only as much as the names that it touches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr};
use std::ops::Bound;
use std::sync::Arc;

use ipnet::Ipv4Net;
use muster_storage::event::Subject;
use muster_storage::model::{
    Listed as _, Machine, NameOrder, Object, PublishMode, RecordValue, StoredRecord, Subnet, Zone,
};
use muster_storage::state::{DnsClient, DnsKey, NameOwner, NameSource, with_os_label};
use muster_storage::{State, StateChange, Timestamp};
use uuid::Uuid;

use super::markers::NAME_MAX;
use super::names::{Records, addresses, ptr_target};

/// The most addresses of one name. BIND refuses more records of one type.
const RECORDS_MAX: usize = 100;

/// A walk through the state, and where it is.
enum Sweep {
    Machines(Option<NameOwner>),
    /// All that can have a name. [`Sweep::Table`] follows.
    Owners(Option<NameOwner>),
    /// All that has had records so far.
    Table(Bound<DnsKey>),
}

/// The records of one zone, by name and by address.
#[derive(Default)]
pub struct WantedRecords {
    /// Also those that `mode` withdraws. If the server refuses transfers, only they say where to look for old records.
    records: BTreeMap<DnsKey, Records>,
    mode: PublishMode,
    adopts: bool,
    /// The DHCP clients of the addresses. Only a zone that hands back has them.
    clients: BTreeMap<Ipv4Addr, DnsClient>,
    /// The reserved addresses that have no name. Their clients can bring one.
    reserved_without_name: BTreeSet<Ipv4Addr>,
    /// The zone's IPv4 subnets, by their first addresses.
    subnets: BTreeMap<Ipv4Addr, Ipv4Net>,
    /// The names that stand for each address. A change does not say which name an address had before.
    names_by_address: BTreeSet<(IpAddr, Arc<str>)>,
    /// The names of reservations whose addresses another host has. They have no records, but hide clients of the same name.
    names_without_address: BTreeMap<Ipv4Addr, String>,
    /// The addresses whose PTR records lead to each machine or reservation, by its name with hyphens. Not all of them are in the
    /// records of that name.
    addresses_by_host: BTreeSet<(Arc<str>, IpAddr)>,
    /// Nor does it say which name and MACs a machine had.
    machines: BTreeMap<Uuid, Arc<StoredRecord<Object>>>,
    changes: VecDeque<Arc<StateChange>>,
    sweep: Option<Sweep>,
    /// What has to be read again.
    touched: BTreeSet<DnsKey>,
    changed: Vec<DnsKey>,
}

impl WantedRecords {
    /// A table for a dry run, which asks both what could be adopted and what could be handed back.
    pub fn for_handover() -> Self {
        Self {
            mode: PublishMode::HandBackKea,
            adopts: true,
            ..Self::default()
        }
    }

    /// None if the key should have no records.
    pub fn get(&self, key: &DnsKey) -> Option<&Records> {
        self.records.get(key).filter(|_| !self.withdraws(key))
    }

    /// Whether a host with a name has this address, whatever the mode.
    pub fn has_name_for(&self, address: IpAddr) -> bool {
        self.records.contains_key(&DnsKey::Address(address))
    }

    /// Whether an address is reserved, and has a name neither from the site nor from its client.
    pub fn is_reserved_without_name(&self, address: Ipv4Addr) -> bool {
        self.reserved_without_name.contains(&address)
    }

    /// Whether the mode allows a key no records.
    pub fn withdraws(&self, key: &DnsKey) -> bool {
        matches!(
            (self.mode, key),
            (PublishMode::Withdraw, _) | (PublishMode::Forward, DnsKey::Address(_))
        )
    }

    /// Sets which of the records are wanted.
    pub fn set_mode(&mut self, mode: PublishMode) {
        if std::mem::replace(&mut self.mode, mode) != mode {
            self.changed.extend(self.records.keys().cloned());
            self.clients.clear();
            if self.hands_back() {
                self.sweep();
            }
        }
    }

    /// Sets whether the names of another DHCP server are taken over.
    pub fn set_adoption(&mut self, adopts: bool) {
        self.adopts = adopts;
    }

    /// See [`WantedRecords::set_adoption`].
    pub fn adopts(&self) -> bool {
        self.adopts
    }

    /// Whether the names of DHCP clients go back to another DHCP server.
    pub fn hands_back(&self) -> bool {
        self.mode.hands_back()
    }

    /// Whether that server is ISC dhcpd.
    pub fn hands_back_to_isc(&self) -> bool {
        self.mode == PublishMode::HandBackIsc
    }

    /// The DHCP client with which a key is handed back. A name with several IPv4 addresses has none.
    pub fn client_of(&self, key: &DnsKey) -> Option<&DnsClient> {
        let address = match (key, &**self.get(key)?) {
            (DnsKey::Address(IpAddr::V4(address)), _) => address,
            (_, [RecordValue::A(_), RecordValue::A(_), ..]) => return None,
            (_, [RecordValue::A(address), ..]) => address,
            _ => return None,
        };
        let client = self.clients.get(address)?;
        let is_its_name = match key {
            DnsKey::Name(name) => **name == client.name,
            DnsKey::Address(_) => **self.get(key)? == [RecordValue::Ptr(client.name.clone())],
        };
        is_its_name.then_some(client)
    }

    /// The addresses whose PTR records depend on a name, in either spelling.
    pub fn addresses_of(&self, key: &DnsKey) -> Vec<DnsKey> {
        let DnsKey::Name(name) = key else {
            return Vec::new();
        };
        let host: Arc<str> = with_os_label(name).into();
        let first = (host.clone(), IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let of_host = self.addresses_by_host.range(first..);
        let of_host = of_host.take_while(|(own, _)| *own == host);
        let in_records = self.records.get(key).into_iter();
        in_records
            .flat_map(|records| addresses(records))
            .chain(of_host.map(|(_, address)| *address))
            .map(DnsKey::Address)
            .collect()
    }

    /// Whether a record has an address of the host with this name, also one that is not its primary address.
    pub fn is_address_of(&self, key: &DnsKey, record: &RecordValue) -> bool {
        let (DnsKey::Name(_), Some(records)) = (key, self.get(key)) else {
            return false;
        };
        let leads_to_name = |address: IpAddr| self.leads_to(address, key);
        records.contains(record) || addresses(std::slice::from_ref(record)).any(leads_to_name)
    }

    /// Whether the PTR record of an address should lead to this name, in this spelling.
    pub fn leads_to(&self, address: IpAddr, name: &DnsKey) -> bool {
        let reverse = self.records.get(&DnsKey::Address(address));
        let target = reverse.and_then(|reverse| ptr_target(reverse));
        target.as_ref() == Some(name)
    }

    /// Whether a record has an IPv4 address in the zone's subnets.
    pub fn is_in_subnets(&self, record: &RecordValue) -> bool {
        let RecordValue::A(address) = record else {
            return false;
        };
        let nearest = self.subnets.range(..=address).next_back();
        nearest.is_some_and(|(_, subnet)| subnet.contains(address))
    }

    /// For a name with an underscore, the name with hyphens, if that has the same records.
    pub fn with_hyphens(&self, key: &DnsKey) -> Option<DnsKey> {
        let DnsKey::Name(name) = key else {
            return None;
        };
        let other = name
            .contains('_')
            .then(|| DnsKey::Name(with_os_label(name).into()))?;
        (other != *key && self.get(&other)? == self.get(key)?).then_some(other)
    }

    /// All keys that should have records, names first.
    pub fn keys(&self) -> impl Iterator<Item = &DnsKey> {
        self.records.keys().filter(|key| !self.withdraws(key))
    }

    /// The keys whose records have changed since the last call.
    pub fn take_changed(&mut self) -> Vec<DnsKey> {
        std::mem::take(&mut self.changed)
    }

    /// Takes the next changes of the state. [`WantedRecords::step`] works through them.
    pub fn follow(&mut self, changes: Vec<Arc<StateChange>>) {
        self.changes.extend(changes);
    }

    /// Reads everything again.
    pub fn sweep(&mut self) {
        self.sweep = Some(Sweep::Owners(None));
    }

    /// Does a small piece of what is due. Returns false if nothing is.
    pub fn step(&mut self, state: &State, zone: &Zone, now: Timestamp) -> bool {
        // Addresses first, because each of them touches names.
        if let Some(key) = self.touched.pop_last() {
            self.read(state, zone, key, now);
        } else if let Some(change) = self.changes.pop_front() {
            self.note(state, zone, &change.subject, now);
        } else if let Some(sweep) = self.sweep.take() {
            self.sweep = self.advance(state, zone, sweep, now);
        } else {
            return false;
        }
        true
    }

    fn note(&mut self, state: &State, zone: &Zone, subject: &Subject, now: Timestamp) {
        let machine = match subject {
            Subject::Object(Object::Machine(machine)) => machine.uuid,
            Subject::Install(install) => install.machine,
            Subject::Report(report) => report.machine,
            Subject::Step(step) => step.machine,
            Subject::Pooled(pooled) => pooled.machine,
            Subject::Lifecycle(lifecycle) => lifecycle.machine,
            Subject::Hardware(machine) => *machine,
            Subject::Lease(lease) => return self.touched.extend(state.dns_keys_of_lease(lease)),
            Subject::Object(Object::Reservation(reservation)) => {
                let former = self.names_at(reservation.address.into());
                let name = reservation.name.iter();
                self.touch_hosts(
                    name.flat_map(|name| state.dns_keys_of_host(zone, name))
                        .chain(former),
                );
                self.touched
                    .insert(DnsKey::Address(reservation.address.into()));
                return;
            }
            // These can give static addresses to any machine.
            Subject::Object(
                Object::Profile(_) | Object::Param(_) | Object::Content(_) | Object::Bootenv(_),
            ) => {
                self.sweep.get_or_insert(Sweep::Machines(None));
                return;
            }
            Subject::Object(
                Object::Zone(_) | Object::Subnet(_) | Object::Subnet6(_) | Object::Settings(_),
            )
            | Subject::Member(_)
            | Subject::Schema(_) => return self.sweep(),
            // If one of the others changes a name after all, the next regular sweep finds it.
            _ => return,
        };
        self.touch_machine(state, zone, machine, now);
    }

    /// One host can take the spelling with hyphens from another, and so change its PTR records.
    fn touch_hosts(&mut self, names: impl Iterator<Item = DnsKey>) {
        for name in names {
            self.touched.extend(self.addresses_of(&name));
            self.touched.insert(name);
        }
    }

    fn touch_machine(&mut self, state: &State, zone: &Zone, uuid: Uuid, now: Timestamp) {
        let id = uuid.to_string();
        let (former, present) = (self.machines.remove(&uuid), state.machine_record(&id));
        let versions = former.iter().chain(present);
        for machine in versions.filter_map(|record| Machine::of(&record.object)) {
            // Also the addresses that its name does not stand for have PTR records to it.
            let leased = state.leases_on_nics(machine).map(|lease| lease.address);
            let addresses = leased.chain(state.kept_for(machine));
            self.touched
                .extend(addresses.map(|address| DnsKey::Address(address.into())));
            self.touch_hosts(state.dns_keys_of_host(zone, &machine.name));
        }
        self.touched
            .extend(state.dns_keys_of_machine(zone, &id, now));
        self.machines
            .extend(present.map(|record| (uuid, Arc::clone(record))));
    }

    fn advance(
        &mut self,
        state: &State,
        zone: &Zone,
        sweep: Sweep,
        now: Timestamp,
    ) -> Option<Sweep> {
        match sweep {
            Sweep::Machines(after) => {
                let owner = state.name_owner_after(zone, NameOrder::Bytes, after.as_ref())?;
                self.touch_owner(state, zone, &owner, now);
                let is_past = matches!(owner.source, NameSource::Reservation | NameSource::Client);
                (!is_past).then_some(Sweep::Machines(Some(owner)))
            }
            Sweep::Owners(after) => {
                if after.is_none() {
                    let subnets = state.all::<Subnet>().filter(|subnet| zone.covers(subnet));
                    let subnets = subnets.map(|subnet| (subnet.cidr.network(), subnet.cidr));
                    self.subnets = subnets.collect();
                }
                let Some(owner) = state.name_owner_after(zone, NameOrder::Bytes, after.as_ref())
                else {
                    return Some(Sweep::Table(Bound::Unbounded));
                };
                self.touch_owner(state, zone, &owner, now);
                Some(Sweep::Owners(Some(owner)))
            }
            Sweep::Table(after) => {
                let (key, _) = self.records.range((after, Bound::Unbounded)).next()?;
                self.touched.insert(key.clone());
                Some(Sweep::Table(Bound::Excluded(key.clone())))
            }
        }
    }

    fn touch_owner(&mut self, state: &State, zone: &Zone, owner: &NameOwner, now: Timestamp) {
        let is_machine = owner.source == NameSource::Machine;
        match is_machine.then(|| state.machine(&owner.key)).flatten() {
            Some(machine) => self.touch_machine(state, zone, machine.uuid, now),
            None => self
                .touched
                .extend(state.dns_keys_of_owner(zone, owner, now)),
        }
    }

    /// An address touches its names, and a name that has changed touches its addresses. So this comes to an end.
    fn read(&mut self, state: &State, zone: &Zone, key: DnsKey, now: Timestamp) {
        let mut records = state.published_records(zone, &key, now);
        records.truncate(RECORDS_MAX);
        match &key {
            DnsKey::Address(address) => {
                self.touch_names_at(state, zone, *address);
                self.read_client(state, zone, *address, now);
                self.read_reservation(state, *address, &records);
                self.read_name_without_address(state, zone, *address, now);
            }
            DnsKey::Name(name) if name.len() > NAME_MAX => return,
            DnsKey::Name(_) => {}
        }
        let known = self.records.get(&key).cloned().unwrap_or_default();
        if let DnsKey::Address(address) = key {
            self.index_ptr(state, zone, address, &known, &records);
        }
        if *known == *records {
            return;
        }
        if let DnsKey::Name(name) = &key {
            for address in addresses(&known) {
                self.names_by_address.remove(&(address, name.clone()));
            }
            self.names_by_address
                .extend(addresses(&records).map(|address| (address, name.clone())));
            // A client that takes the spelling with hyphens from a machine changes all PTR records of that machine.
            self.touched.extend(self.addresses_of(&key));
            self.touched
                .extend(addresses(&records).map(DnsKey::Address));
        }
        // The server may have refused this spelling unnoticed, while the host also had the one with hyphens.
        let with_underscore = ptr_target(&records).filter(|name| {
            matches!(name, DnsKey::Name(text) if text.contains('_'))
                && self.records.contains_key(name)
        });
        self.changed.extend(with_underscore);
        match records.is_empty() {
            true => self.records.remove(&key),
            false => self.records.insert(key.clone(), records.into()),
        };
        self.changed.push(key);
    }

    /// The million clients stay out of the index, because each has only the address in its name's record.
    fn index_ptr(
        &mut self,
        state: &State,
        zone: &Zone,
        address: IpAddr,
        old: &[RecordValue],
        new: &[RecordValue],
    ) {
        let entry = |name: &str| (with_os_label(name).into(), address);
        if let Some(DnsKey::Name(name)) = ptr_target(old) {
            self.addresses_by_host.remove(&entry(&name));
        }
        if let Some(DnsKey::Name(name)) = ptr_target(new)
            && state.has_host_named(zone, &name)
        {
            self.addresses_by_host.insert(entry(&name));
        }
    }

    fn read_client(&mut self, state: &State, zone: &Zone, address: IpAddr, now: Timestamp) {
        if let IpAddr::V4(address) = address
            && self.hands_back()
        {
            match state.dns_client_at(zone, address, now) {
                Some(client) => self.clients.insert(address, client),
                None => self.clients.remove(&address),
            };
        }
    }

    fn read_reservation(&mut self, state: &State, address: IpAddr, records: &[RecordValue]) {
        if let IpAddr::V4(address) = address {
            match records.is_empty() && state.reservation_at(address).is_some() {
                true => self.reserved_without_name.insert(address),
                false => self.reserved_without_name.remove(&address),
            };
        }
    }

    fn read_name_without_address(
        &mut self,
        state: &State,
        zone: &Zone,
        address: IpAddr,
        now: Timestamp,
    ) {
        let IpAddr::V4(address) = address else {
            return;
        };
        let former = self.names_without_address.remove(&address);
        let keys = former
            .iter()
            .flat_map(|name| state.dns_keys_of_host(zone, name));
        self.touched.extend(keys);
        let name = state
            .reservation_at(address)
            .and_then(|it| it.name.as_ref());
        if let Some(name) = name.filter(|_| state.foreign_lease(address, now).is_some()) {
            self.names_without_address.insert(address, name.clone());
        }
    }

    fn names_at(&self, address: IpAddr) -> Vec<DnsKey> {
        let from_here = self.names_by_address.range((address, Arc::from(""))..);
        let here = from_here.take_while(|(at, _)| *at == address);
        here.map(|(_, name)| DnsKey::Name(name.clone())).collect()
    }

    fn touch_names_at(&mut self, state: &State, zone: &Zone, address: IpAddr) {
        self.touched.extend(self.names_at(address));
        if let IpAddr::V4(address) = address {
            let keys = state.dns_keys_at(zone, address).into_iter();
            self.touched
                .extend(keys.filter(|key| matches!(key, DnsKey::Name(_))));
        }
    }
}
