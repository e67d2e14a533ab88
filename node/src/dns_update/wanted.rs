//! The records that a zone should have. The table follows the state in small steps, so that the state is never locked
//! for long, and a change costs only as much as the names that it touches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::ops::Bound;
use std::sync::Arc;

use muster_storage::event::Subject;
use muster_storage::model::{Listed as _, Machine, Object, PublishMode, Record, Zone};
use muster_storage::state::{DnsKey, NameOwner, NameSource};
use muster_storage::{Change, State, Timestamp};
use uuid::Uuid;

use super::markers::NAME_MAX;
use super::names::{Records, addresses};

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
pub struct Wanted {
    /// Also those that `mode` withdraws. If the server refuses transfers, only they say where to look for old records.
    records: BTreeMap<DnsKey, Records>,
    mode: PublishMode,
    /// The names that stand for each address. A change does not say which name an address had before.
    names_by_address: BTreeSet<(IpAddr, Arc<str>)>,
    /// Nor does it say which name and MACs a machine had.
    machines: BTreeMap<Uuid, Arc<Record<Object>>>,
    changes: VecDeque<Arc<Change>>,
    sweep: Option<Sweep>,
    /// What has to be read again.
    touched: BTreeSet<DnsKey>,
    changed: Vec<DnsKey>,
}

impl Wanted {
    /// None if the key should have no records.
    pub fn get(&self, key: &DnsKey) -> Option<&Records> {
        self.records.get(key).filter(|_| !self.withdraws(key))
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
        }
    }

    /// The keys whose records have changed since the last call.
    pub fn take_changed(&mut self) -> Vec<DnsKey> {
        std::mem::take(&mut self.changed)
    }

    /// Takes the next changes of the state. [`Wanted::step`] works through them.
    pub fn follow(&mut self, changes: Vec<Arc<Change>>) {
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
                let name = reservation.name.as_deref();
                self.touched
                    .extend(name.and_then(|name| state.dns_key_of_host(zone, name)));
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

    fn touch_machine(&mut self, state: &State, zone: &Zone, uuid: Uuid, now: Timestamp) {
        let id = uuid.to_string();
        let (former, present) = (self.machines.remove(&uuid), state.machine_record(&id));
        let versions = former.iter().chain(present);
        for machine in versions.filter_map(|record| Machine::of(&record.object)) {
            // Also the addresses that its name does not stand for have PTR records to it.
            let leased = state.leases_on_cards(machine).map(|lease| lease.address);
            let addresses = leased.chain(state.kept_for(machine));
            self.touched
                .extend(addresses.map(|address| DnsKey::Address(address.into())));
            self.touched
                .extend(state.dns_key_of_host(zone, &machine.name));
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
                let owner = state.name_owner_after(zone, after.as_ref())?;
                self.touch_owner(state, zone, &owner, now);
                let is_past = matches!(owner.source, NameSource::Reservation | NameSource::Client);
                (!is_past).then_some(Sweep::Machines(Some(owner)))
            }
            Sweep::Owners(after) => {
                let Some(owner) = state.name_owner_after(zone, after.as_ref()) else {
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
            DnsKey::Address(address) => self.touch_names_at(state, zone, *address),
            DnsKey::Name(name) if name.len() > NAME_MAX => return,
            DnsKey::Name(_) => {}
        }
        let known = self.records.get(&key).cloned().unwrap_or_default();
        if *known == *records {
            return;
        }
        if let DnsKey::Name(name) = &key {
            for address in addresses(&known) {
                self.names_by_address.remove(&(address, name.clone()));
            }
            self.names_by_address
                .extend(addresses(&records).map(|address| (address, name.clone())));
            self.touched.extend(
                addresses(&known)
                    .chain(addresses(&records))
                    .map(DnsKey::Address),
            );
        }
        match records.is_empty() {
            true => self.records.remove(&key),
            false => self.records.insert(key.clone(), records.into()),
        };
        self.changed.push(key);
    }

    fn touch_names_at(&mut self, state: &State, zone: &Zone, address: IpAddr) {
        let from_here = self.names_by_address.range((address, Arc::from(""))..);
        let former = from_here.take_while(|(at, _)| *at == address);
        self.touched
            .extend(former.map(|(_, name)| DnsKey::Name(name.clone())));
        if let IpAddr::V4(address) = address {
            let keys = state.dns_keys_at(zone, address).into_iter();
            self.touched
                .extend(keys.filter(|key| matches!(key, DnsKey::Name(_))));
        }
    }
}
