//! What the leader knows of one zone on the server, and how it learns that again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use muster_storage::state::DnsKey;
use tokio::time::Instant;

use super::connection::{
    DnsConnectionError, DnsUpdateRefusal, Soa, TransferFailure, ZoneConnection,
};
use super::markers::{Marker, Owner};
use super::names::addresses;
use super::transfer::Transfer;
use super::wanted::WantedRecords;

/// The pause between two transfers, for each record of the zone. So a large zone costs no more per second than a small one.
const PAUSE_PER_RECORD: Duration = Duration::from_millis(10);

/// The same for names that are tried again one by one.
const PAUSE_PER_RETRY: Duration = Duration::from_millis(100);

/// Some tools change a zone and leave its serial, as `pdnsutil` does. So it is transferred after this time anyway.
const SAME_SERIAL_PAUSE: Duration = Duration::from_secs(600);

/// How the work on one key has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyOutcome {
    Done,
    /// Somebody else has made the very records that Muster would.
    Duplicate,
    /// Somebody else has made other records.
    Conflict,
    Refused(DnsUpdateRefusal),
}

pub struct ServerZone {
    pub markers: BTreeMap<DnsKey, Marker>,
    /// Keys that may have other records than `markers` says. They are read before they are changed.
    pub unsure: BTreeSet<DnsKey>,
    pub conflicts: BTreeSet<DnsKey>,
    duplicates: BTreeSet<DnsKey>,
    pub refused: BTreeSet<DnsKey>,
    /// The names of another DHCP server that Muster does not know. Only a zone that adopts looks for them.
    pub unknown: BTreeSet<DnsKey>,
    pub last_refusal: Option<DnsUpdateRefusal>,
    /// Why the last transfer has failed.
    pub transfer_failure: Option<TransferFailure>,
    /// The serial at the last transfer, and when the next one may be.
    transferred: (Option<u32>, Instant),
    /// When the keys that are not done may be tried again.
    next_retry: Instant,
}

impl ServerZone {
    pub fn new() -> Self {
        Self {
            markers: BTreeMap::new(),
            unsure: BTreeSet::new(),
            conflicts: BTreeSet::new(),
            duplicates: BTreeSet::new(),
            refused: BTreeSet::new(),
            unknown: BTreeSet::new(),
            last_refusal: None,
            transfer_failure: None,
            transferred: (None, Instant::now()),
            next_retry: Instant::now(),
        }
    }

    /// Notes what a key has now.
    pub fn settle(&mut self, key: &DnsKey, marker: Option<Marker>, outcome: KeyOutcome) {
        if marker.is_some() || outcome != KeyOutcome::Done {
            self.unknown.remove(key);
        }
        match marker {
            Some(marker) => self.markers.insert(key.clone(), marker),
            None => self.markers.remove(key),
        };
        for keys in [
            &mut self.unsure,
            &mut self.conflicts,
            &mut self.duplicates,
            &mut self.refused,
        ] {
            keys.remove(key);
        }
        let keys = match outcome {
            KeyOutcome::Done => return,
            KeyOutcome::Duplicate => &mut self.duplicates,
            KeyOutcome::Conflict => &mut self.conflicts,
            KeyOutcome::Refused(refusal) => {
                self.last_refusal = Some(refusal);
                &mut self.refused
            }
        };
        keys.insert(key.clone());
    }

    /// All keys that have been worked on.
    pub fn into_keys(self) -> impl Iterator<Item = DnsKey> {
        let others = [self.conflicts, self.duplicates, self.refused];
        self.markers.into_keys().chain(others.into_iter().flatten())
    }

    /// Whether an update of this key cannot go by its marker alone.
    pub fn needs_lookup(&self, key: &DnsKey) -> bool {
        [&self.unsure, &self.conflicts, &self.duplicates]
            .iter()
            .any(|keys| keys.contains(key))
    }

    /// Looks for what others have changed, as far as that is due. Returns the keys that need work.
    pub async fn check(
        &mut self,
        connection: &mut ZoneConnection,
        soa: &Soa,
        owner: &Owner,
        wanted: &WantedRecords,
    ) -> Result<Vec<DnsKey>, DnsConnectionError> {
        let (apex, serial) = (&soa.apex, soa.serial);
        let mut keys = Vec::new();
        let is_due = match self.transferred {
            (last, next) if last == Some(serial) => Instant::now() >= next + SAME_SERIAL_PAUSE,
            (_, next) => Instant::now() >= next,
        };
        if is_due || self.transfer_failure.is_some() {
            let transfer = Transfer::of(connection, apex, owner, wanted).await?;
            self.transfer_failure = transfer.as_ref().err().copied();
            match transfer {
                Ok(transfer) => {
                    self.transferred = (Some(serial), after(PAUSE_PER_RECORD, transfer.count));
                    self.unknown = transfer.unknown().map(|(key, _)| key.clone()).collect();
                    keys.extend(self.changed_duplicates(&transfer, wanted));
                    keys.extend(self.replace_markers(transfer, wanted));
                }
                Err(_) if is_due => {
                    keys.extend(self.markers.keys().chain(&self.duplicates).cloned());
                    self.transferred = (Some(serial), after(PAUSE_PER_RETRY, keys.len()));
                    self.unsure.extend(keys.iter().cloned());
                }
                Err(_) => {}
            }
        }
        keys.extend(self.retries());
        Ok(keys)
    }

    /// Neither a refusal nor a conflict needs a new serial to end.
    fn retries(&mut self) -> Vec<DnsKey> {
        if Instant::now() < self.next_retry {
            return Vec::new();
        }
        let keys: Vec<_> = self.refused.union(&self.conflicts).cloned().collect();
        self.next_retry = after(PAUSE_PER_RETRY, keys.len());
        keys
    }

    fn changed_duplicates(&self, transfer: &Transfer, wanted: &WantedRecords) -> Vec<DnsKey> {
        let has_changed = |key: &&DnsKey| !transfer.has_wanted_records(key, wanted);
        self.duplicates
            .iter()
            .filter(has_changed)
            .cloned()
            .collect()
    }

    fn replace_markers(&mut self, mut transfer: Transfer, wanted: &WantedRecords) -> Vec<DnsKey> {
        let former = std::mem::take(&mut self.markers).into_iter();
        let changed = former.filter(|(key, marker)| transfer.markers.get(key) != Some(marker));
        let mut keys: Vec<_> = changed.map(|(key, _)| key).collect();
        for (key, mut marker) in transfer.markers {
            let mut found = transfer.records.remove(&key).unwrap_or_default();
            found.sort_unstable();
            match wanted.get(&key) {
                Some(_) if *found != *marker.records => {
                    self.unsure.insert(key.clone());
                    keys.push(key.clone());
                }
                // Equal records share their memory.
                Some(records) if *records == marker.records => marker.records = records.clone(),
                _ => {
                    // The addresses lead to reverse zones of subnets that no longer exist.
                    keys.extend(addresses(&marker.records).map(DnsKey::Address));
                    keys.push(key.clone());
                }
            }
            self.markers.insert(key, marker);
        }
        keys
    }
}

fn after(pause: Duration, count: usize) -> Instant {
    Instant::now() + pause.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}
