//! What the leader knows of one zone on the server, and how it learns that again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hickory_proto::rr::Name;
use muster_storage::model::RecordValue;
use muster_storage::state::DnsKey;
use tokio::time::Instant;

use super::connection::{Connection, Error, Refusal, Soa};
use super::markers::{Marker, Owner, marked_name};
use super::names::{addresses, key_of, value_of};
use super::wanted::Wanted;

/// The pause between two transfers, for each record of the zone. So a large zone costs no more per second than a small one.
const PAUSE_PER_RECORD: Duration = Duration::from_millis(10);

/// The same for names that are tried again one by one.
const PAUSE_PER_RETRY: Duration = Duration::from_millis(100);

/// How the work on one key has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done,
    /// Somebody else has made the very records that Muster would.
    Duplicate,
    /// Somebody else has made other records.
    Conflict,
    Refused(Refusal),
}

pub struct ServerZone {
    pub markers: BTreeMap<DnsKey, Marker>,
    /// Keys that may have other records than `markers` says. They are read before they are changed.
    pub unsure: BTreeSet<DnsKey>,
    pub conflicts: BTreeSet<DnsKey>,
    duplicates: BTreeSet<DnsKey>,
    pub refused: BTreeSet<DnsKey>,
    pub last_refusal: Option<Refusal>,
    /// Why the last transfer has failed.
    pub transfer_refusal: Option<Refusal>,
    /// The serial at the last transfer, and when the next one may be.
    transferred: (Option<u32>, Instant),
    /// The same for the last try of the keys that are not done.
    retried: (Option<u32>, Instant),
}

impl ServerZone {
    pub fn new() -> Self {
        Self {
            markers: BTreeMap::new(),
            unsure: BTreeSet::new(),
            conflicts: BTreeSet::new(),
            duplicates: BTreeSet::new(),
            refused: BTreeSet::new(),
            last_refusal: None,
            transfer_refusal: None,
            transferred: (None, Instant::now()),
            retried: (None, Instant::now()),
        }
    }

    /// Notes what a key has now.
    pub fn settle(&mut self, key: &DnsKey, marker: Option<Marker>, outcome: Outcome) {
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
            Outcome::Done => return,
            Outcome::Duplicate => &mut self.duplicates,
            Outcome::Conflict => &mut self.conflicts,
            Outcome::Refused(refusal) => {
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
        connection: &mut Connection,
        soa: &Soa,
        owner: &Owner,
        wanted: &Wanted,
    ) -> Result<Vec<DnsKey>, Error> {
        let (apex, serial) = (&soa.apex, soa.serial);
        let mut keys = Vec::new();
        let has_changed = self.transferred.0 != Some(serial);
        let is_due = has_changed && Instant::now() >= self.transferred.1;
        if is_due || self.transfer_refusal.is_some() {
            let transfer = Transfer::of(connection, apex, owner, wanted).await?;
            self.transfer_refusal = transfer.as_ref().err().copied();
            match transfer {
                Ok(transfer) => {
                    self.transferred = (Some(serial), after(PAUSE_PER_RECORD, transfer.count));
                    keys = self.replace_markers(transfer, wanted);
                }
                Err(_) if is_due => {
                    self.transferred = (Some(serial), after(PAUSE_PER_RETRY, self.markers.len()));
                    keys.extend(self.markers.keys().cloned());
                    self.unsure.extend(keys.iter().cloned());
                }
                Err(_) => {}
            }
        }
        keys.extend(self.retries(serial));
        Ok(keys)
    }

    /// A conflict ends only with a change of the zone, but a refusal also with one of the server's configuration.
    fn retries(&mut self, serial: u32) -> Vec<DnsKey> {
        if Instant::now() < self.retried.1 {
            return Vec::new();
        }
        let mut keys: Vec<_> = self.refused.iter().cloned().collect();
        if self.retried.0 != Some(serial) {
            keys.extend(self.conflicts.iter().chain(&self.duplicates).cloned());
        }
        self.retried = (Some(serial), after(PAUSE_PER_RETRY, keys.len()));
        keys
    }

    fn replace_markers(&mut self, mut transfer: Transfer, wanted: &Wanted) -> Vec<DnsKey> {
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

/// What a zone transfer has shown.
#[derive(Default)]
struct Transfer {
    /// Those of this owner.
    markers: BTreeMap<DnsKey, Marker>,
    /// Those of the wanted keys.
    records: BTreeMap<DnsKey, Vec<RecordValue>>,
    count: usize,
}

impl Transfer {
    async fn of(
        connection: &mut Connection,
        apex: &Name,
        owner: &Owner,
        wanted: &Wanted,
    ) -> Result<Result<Self, Refusal>, Error> {
        let mut transfer = Self::default();
        let result = connection.transfer(apex, |record| {
            transfer.count += 1;
            if let Some((marker, name)) = owner.read(&record.data).zip(marked_name(&record.name)) {
                transfer.markers.insert(key_of(&name), marker);
            } else if let Some(value) = value_of(&record.data) {
                let key = key_of(&record.name);
                if wanted.get(&key).is_some() {
                    transfer.records.entry(key).or_default().push(value);
                }
            }
        });
        Ok(result.await?.map(|()| transfer))
    }
}
