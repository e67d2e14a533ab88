//! The update that takes one name from what it has to what it should have. This is a pure decision.
//!
//! Each update says in its prerequisites (RFC 2136 §2.4) what it takes to be there, and the server applies it only then.
//! It deletes records one by one, and only those in Muster's marker. So no record of somebody else is changed, unless
//! the zone adopts it.

use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType};
use muster_storage::model::RecordValue;
use muster_storage::state::DnsKey;

use super::handover::is_claim;
use super::markers::{Marker, Owner, marker_name};
use super::names::{DHCID, Records, data_of, owner_name, types_of};

/// The sections of an update, and the marker that it leaves.
#[derive(Clone, Debug, Default)]
pub struct DnsUpdatePlan {
    pub prerequisites: Vec<Record>,
    pub updates: Vec<Record>,
    pub marker: Option<Marker>,
    /// Whether the name will also have addresses of somebody else, or lack wanted ones because of them.
    pub has_conflict: bool,
}

/// Plans the updates of one name.
pub struct Planner<'a> {
    owner: &'a Owner,
    ttl: u32,
    key: &'a DnsKey,
    pub name: Name,
    pub marker_name: Name,
}

impl<'a> Planner<'a> {
    /// None if DNS cannot carry the name.
    pub fn new(owner: &'a Owner, ttl: u32, key: &'a DnsKey) -> Option<Self> {
        let name = owner_name(key)?;
        Some(Self {
            owner,
            ttl,
            key,
            marker_name: marker_name(&name)?,
            name,
        })
    }

    /// Takes a name that nobody uses for an address, an alias or a delegation.
    pub fn claim(&self, wanted: &Records) -> DnsUpdatePlan {
        let mut blocking = vec![RecordType::CNAME, RecordType::NS];
        blocking.extend(types_of(self.key));
        if matches!(self.key, DnsKey::Name(_)) {
            blocking.push(DHCID);
        }
        let blocking = blocking.into_iter();
        let mut prerequisites: Vec<_> = blocking.map(|kind| absent(&self.name, kind)).collect();
        prerequisites.push(absent(&self.marker_name, RecordType::TXT));
        let marker = Marker {
            ttl: self.ttl,
            records: wanted.clone(),
        };
        let records = wanted.iter().filter_map(data_of);
        let mut updates: Vec<_> = records.map(|data| self.add(&self.name, data)).collect();
        updates.push(self.add(&self.marker_name, self.owner.write(&marker)));
        DnsUpdatePlan {
            prerequisites,
            updates,
            marker: Some(marker),
            has_conflict: false,
        }
    }

    /// Changes a name that has Muster's marker, and the records `found`. With `keeps_name`, a marker stays although it lists
    /// no record.
    pub fn change(
        &self,
        marker: &Marker,
        found: &[RecordValue],
        wanted: &[RecordValue],
        keeps_name: bool,
    ) -> DnsUpdatePlan {
        let mut plan = DnsUpdatePlan::default();
        let old_marker = self.owner.write(marker);
        plan.prerequisites
            .push(present(&self.marker_name, old_marker.clone()));
        // Without a record of Muster the name may have become an alias, so it has to be claimed again.
        let is_held = found
            .iter()
            .any(|record| marker.records.is_empty() || marker.records.contains(record));
        if is_held {
            self.change_records(marker, found, wanted, &mut plan);
            if keeps_name {
                plan.marker.get_or_insert_with(|| Marker {
                    ttl: self.ttl,
                    records: Records::default(),
                });
            }
        }
        if plan.marker.as_ref() != Some(marker) {
            plan.updates.push(delete(&self.marker_name, old_marker));
            let new_marker = plan.marker.as_ref().map(|marker| self.owner.write(marker));
            plan.updates
                .extend(new_marker.map(|data| self.add(&self.marker_name, data)));
        }
        plan
    }

    /// Makes the records `own` of a name Muster's, and swaps the claim of the DHCP server for a marker. `notes` are the
    /// name's DHCID and TXT records. None if the name would be left without a record of Muster.
    pub fn adopt(
        &self,
        own: Records,
        found: &[RecordValue],
        notes: &[RData],
        wanted: &[RecordValue],
    ) -> Option<DnsUpdatePlan> {
        let mut plan = DnsUpdatePlan::default();
        plan.prerequisites
            .push(absent(&self.marker_name, RecordType::TXT));
        // With a TTL that no zone has, the records are written again with that of this one.
        let as_marker = Marker {
            ttl: u32::MAX,
            records: own,
        };
        self.change_records(&as_marker, found, wanted, &mut plan);
        let marker = self.owner.write(plan.marker.as_ref()?);
        plan.updates.push(self.add(&self.marker_name, marker));
        let claims = notes.iter().filter(|note| is_claim(note));
        for note in notes {
            if claims
                .clone()
                .any(|claim| claim.record_type() == note.record_type())
            {
                plan.prerequisites.push(present(&self.name, note.clone()));
            }
        }
        plan.updates
            .extend(claims.map(|claim| delete(&self.name, claim.clone())));
        Some(plan)
    }

    /// Swaps the marker for the claim of a DHCP server. The records stay. An address needs no claim.
    pub fn hand_back(&self, marker: &Marker, claim: Option<RData>) -> DnsUpdatePlan {
        let old_marker = self.owner.write(marker);
        let records = marker.records.iter().filter_map(data_of);
        let mut plan = DnsUpdatePlan {
            prerequisites: records.map(|data| present(&self.name, data)).collect(),
            updates: vec![delete(&self.marker_name, old_marker.clone())],
            ..DnsUpdatePlan::default()
        };
        plan.prerequisites
            .push(present(&self.marker_name, old_marker));
        if let Some(claim) = claim {
            plan.prerequisites.push(absent(&self.name, DHCID));
            plan.updates.push(self.add(&self.name, claim));
        }
        plan
    }

    /// Adds the changes of all types to a plan, and sets the marker that it leaves.
    fn change_records(
        &self,
        marker: &Marker,
        found: &[RecordValue],
        wanted: &[RecordValue],
        plan: &mut DnsUpdatePlan,
    ) {
        let mut made = Vec::new();
        for &kind in types_of(self.key) {
            let sets = RecordSets {
                kind,
                marked: of_type(&marker.records, kind),
                found: of_type(found, kind),
                wanted: of_type(wanted, kind),
            };
            made.extend(self.change_type(sets, marker.ttl, plan));
        }
        plan.marker = (!made.is_empty()).then(|| Marker {
            ttl: self.ttl,
            records: made.into(),
        });
    }

    /// Returns the records of this type that are Muster's afterwards.
    fn change_type(
        &self,
        sets: RecordSets,
        old_ttl: u32,
        plan: &mut DnsUpdatePlan,
    ) -> Vec<RecordValue> {
        if sets.found.is_empty() {
            plan.prerequisites.push(absent(&self.name, sets.kind));
        }
        let found = sets.found.iter().filter_map(data_of);
        plan.prerequisites
            .extend(found.map(|data| present(&self.name, data)));

        let (own, foreign): (Vec<_>, Vec<_>) = sets
            .found
            .into_iter()
            .partition(|record| sets.marked.contains(record));
        // A record that is added beside a foreign one would set its TTL, and take half of its clients.
        let mut made = sets.wanted.clone();
        made.retain(|record| foreign.is_empty() || own.contains(record));
        let is_as_wanted = foreign.iter().all(|record| sets.wanted.contains(record))
            && made.len() + foreign.len() == sets.wanted.len();
        plan.has_conflict |= !sets.wanted.is_empty() && !is_as_wanted;

        let renews = foreign.is_empty() && old_ttl != self.ttl;
        let gone = own.iter().filter(|record| renews || !made.contains(record));
        let new = made.iter().filter(|record| renews || !own.contains(record));
        let deletions = gone
            .filter_map(data_of)
            .map(|data| delete(&self.name, data));
        let additions = new
            .filter_map(data_of)
            .map(|data| self.add(&self.name, data));
        plan.updates.extend(deletions.chain(additions));
        made
    }

    /// RFC 2136 §2.5.1.
    fn add(&self, name: &Name, data: RData) -> Record {
        Record::from_rdata(name.clone(), self.ttl, data)
    }
}

/// The records of one name and type.
struct RecordSets {
    kind: RecordType,
    marked: Vec<RecordValue>,
    found: Vec<RecordValue>,
    wanted: Vec<RecordValue>,
}

fn of_type(records: &[RecordValue], kind: RecordType) -> Vec<RecordValue> {
    let has_type =
        |record: &&RecordValue| data_of(record).is_some_and(|data| data.record_type() == kind);
    records.iter().filter(has_type).cloned().collect()
}

/// RFC 2136 §2.4.2. All of these for one name and type must be exactly its records.
fn present(name: &Name, data: RData) -> Record {
    Record::from_rdata(name.clone(), 0, data)
}

/// RFC 2136 §2.4.3.
fn absent(name: &Name, kind: RecordType) -> Record {
    let mut record = Record::update0(name.clone(), 0, kind);
    record.dns_class = DNSClass::NONE;
    record
}

/// RFC 2136 §2.5.4.
pub fn delete(name: &Name, data: RData) -> Record {
    let mut record = Record::from_rdata(name.clone(), 0, data);
    record.dns_class = DNSClass::NONE;
    record
}
