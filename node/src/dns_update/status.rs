//! How far a zone is published, for `doctor` and the metrics.

use std::collections::BTreeSet;
use std::sync::Arc;

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::Name;
use muster_storage::state::DnsKey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::names;

/// The most names that are shown of one sort.
const EXAMPLES_MAX: usize = 5;

/// What the leader knows of one zone that publishes. It counts names and addresses, each with all its records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ZoneStatus {
    /// The name of the zone.
    pub zone: String,
    /// The server in use.
    pub server: String,
    /// Why the last request has failed.
    pub failure: Option<PublishFailure>,
    /// How many have records that Muster has made.
    pub published: usize,
    /// How many wait to be compared with the server.
    pub waiting: usize,
    /// For how long the oldest of those has waited.
    pub delay_secs: u64,
    /// Those that have records of somebody else.
    pub conflicts: Vec<Unpublished>,
    /// Those whose updates the server turns down.
    pub refused: Vec<Unpublished>,
    /// The names of another DHCP server that Muster does not know, if the zone adopts names.
    pub unknown: Vec<Unpublished>,
    /// Those for which the server has no zone.
    pub without_zone: Vec<Unpublished>,
    /// The zones of the server that the key may not transfer.
    pub without_transfer: Vec<String>,
    /// The zones whose transfer fails for another reason.
    pub broken_transfers: Vec<String>,
}

/// Why nothing can be published.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PublishFailure {
    /// The server that was asked last.
    pub server: String,
    /// The reason.
    pub why: String,
    /// What is at fault.
    pub cause: Cause,
}

/// What is at fault in a [`PublishFailure`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The server does not answer, or not in DNS.
    #[default]
    Connection,
    /// It does not accept the key.
    Key,
    /// It takes no update of the zone, as a secondary does.
    NoUpdates,
}

/// Names or addresses in one domain that lack their records for the same reason.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unpublished {
    /// The zone of the server, or the domain for which it has none.
    pub domain: String,
    /// How many they are.
    pub count: usize,
    /// The first of them.
    pub examples: Vec<String>,
    /// Whether they are addresses.
    pub is_reverse: bool,
    /// The last reply of the server, such as `REFUSED`.
    pub code: Option<String>,
}

impl Unpublished {
    pub(super) fn new(
        domain: &Name,
        keys: &BTreeSet<DnsKey>,
        code: Option<ResponseCode>,
    ) -> Option<Self> {
        Some(Self {
            is_reverse: matches!(keys.first()?, DnsKey::Address(_)),
            domain: names::text(domain),
            count: keys.len(),
            examples: keys.iter().take(EXAMPLES_MAX).map(names::shown).collect(),
            code: code.map(names::mnemonic),
        })
    }

    /// How many there are in all.
    pub fn total(all: &[Self]) -> usize {
        all.iter().map(|unpublished| unpublished.count).sum()
    }
}

/// The status of a task, with the time since when it is behind. So the delay also grows while the task waits.
#[derive(Clone)]
pub(super) struct SharedStatus(Arc<Mutex<(ZoneStatus, Option<Instant>)>>);

impl SharedStatus {
    pub fn new(zone: &str) -> Self {
        let status = ZoneStatus {
            zone: zone.to_owned(),
            ..ZoneStatus::default()
        };
        Self(Arc::new(Mutex::new((status, Some(Instant::now())))))
    }

    pub fn current(&self) -> ZoneStatus {
        let (mut status, since) = self.0.lock().clone();
        status.delay_secs = since.map_or(0, |since| since.elapsed().as_secs());
        status
    }

    pub fn set_progress(&self, behind_since: Option<Instant>, fill: impl FnOnce(&mut ZoneStatus)) {
        let mut shared = self.0.lock();
        fill(&mut shared.0);
        shared.1 = behind_since;
    }

    /// Starts the delay, unless it runs already. [`SharedStatus::set_progress`] ends it.
    pub fn fall_behind(&self, since: Instant) {
        self.0.lock().1.get_or_insert(since);
    }

    /// Returns whether that is news.
    pub fn set_failure(&self, failure: Option<PublishFailure>) -> bool {
        let former = std::mem::replace(&mut self.0.lock().0.failure, failure.clone());
        former.is_some() != failure.is_some()
    }
}
