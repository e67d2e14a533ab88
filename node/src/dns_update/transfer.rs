//! Reads a whole zone of the server, and keeps what concerns Muster.

use std::collections::{BTreeMap, BTreeSet};

use hickory_proto::rr::{Name, Record, RecordType};
use muster_storage::model::RecordValue;
use muster_storage::state::DnsKey;

use super::connection::{DnsConnectionError, TransferFailure, ZoneConnection};
use super::handover::is_claim;
use super::markers::{Marker, Owner, is_marker, marked_name};
use super::names::{are_same, key_of, value_of};
use super::wanted::WantedRecords;

/// What a zone transfer has shown.
#[derive(Default)]
pub struct Transfer {
    /// Those of this owner.
    pub markers: BTreeMap<DnsKey, Marker>,
    /// Those of the wanted keys.
    pub records: BTreeMap<DnsKey, Vec<RecordValue>>,
    pub count: usize,
    /// The keys with the marker of another owner. This and the rest is filled only for a zone that adopts.
    pub of_other_owners: BTreeSet<DnsKey>,
    /// The keys with the claim of a DHCP server, each with the type of that record.
    pub claims: BTreeMap<DnsKey, RecordType>,
    /// The addresses in the zone's subnets of the names that are not wanted.
    unwanted: BTreeMap<DnsKey, Vec<RecordValue>>,
}

impl Transfer {
    pub async fn of(
        connection: &mut ZoneConnection,
        apex: &Name,
        owner: &Owner,
        wanted: &WantedRecords,
    ) -> Result<Result<Self, TransferFailure>, DnsConnectionError> {
        let mut transfer = Self::default();
        let result = connection.transfer(apex, |record| transfer.take(&record, owner, wanted));
        Ok(result.await?.map(|()| transfer))
    }

    fn take(&mut self, record: &Record, owner: &Owner, wanted: &WantedRecords) {
        self.count += 1;
        if let Some(name) = marked_name(&record.name).filter(|_| is_marker(&record.data)) {
            if let Some(marker) = owner.read(&record.data) {
                self.markers.insert(key_of(&name), marker);
            } else if wanted.adopts() {
                self.of_other_owners.insert(key_of(&name));
            }
        } else if let Some(value) = value_of(&record.data) {
            let key = key_of(&record.name);
            if wanted.get(&key).is_some() {
                self.records.entry(key).or_default().push(value);
            } else if wanted.adopts() && wanted.is_in_subnets(&value) {
                self.unwanted.entry(key).or_default().push(value);
            }
        } else if wanted.adopts() && is_claim(&record.data) {
            self.claims
                .insert(key_of(&record.name), record.record_type());
        }
    }

    /// Whether a key has exactly the records that Muster would make.
    pub fn has_wanted_records(&self, key: &DnsKey, wanted: &WantedRecords) -> bool {
        let both = self.records.get(key).zip(wanted.get(key));
        both.is_some_and(|(found, wanted)| are_same(found, wanted))
    }

    /// The names that a DHCP server has made for addresses in the zone's subnets, and that Muster does not know.
    pub fn unknown(&self) -> impl Iterator<Item = (&DnsKey, &Vec<RecordValue>)> {
        let unwanted = self.unwanted.iter();
        unwanted.filter(|(key, _)| self.claims.contains_key(key))
    }
}
