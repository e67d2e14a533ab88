//! The sync times and round trips that this node and its peers have measured.

use std::collections::BTreeMap;
use std::time::Duration;

use super::LocalNode;
use crate::latency::Latency;
use crate::wire::proto;

/// What one node has measured lately.
#[derive(Clone, Debug, Default)]
pub struct Measurements {
    /// Absent until it has synced its log.
    pub sync: Option<Duration>,
    /// To each of its live peers.
    pub round_trips: BTreeMap<u64, Duration>,
}

impl From<&proto::Measurements> for Measurements {
    fn from(told: &proto::Measurements) -> Self {
        let round_trips = told.round_trip_micros.iter();
        Self {
            sync: told.sync_micros.map(Duration::from_micros),
            round_trips: round_trips
                .map(|(peer, micros)| (*peer, Duration::from_micros(*micros)))
                .collect(),
        }
    }
}

impl From<Measurements> for proto::Measurements {
    fn from(measured: Measurements) -> Self {
        let micros = |duration: Duration| u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let round_trips = measured.round_trips.into_iter();
        Self {
            sync_micros: measured.sync.map(micros),
            round_trip_micros: round_trips
                .map(|(peer, duration)| (peer, micros(duration)))
                .collect(),
        }
    }
}

impl LocalNode {
    /// What a member has measured. Empty if it is down, or of a version that measures nothing.
    pub fn measurements_of(&self, member: u64) -> Measurements {
        if member != self.id.0 {
            return self.peers.measurements_of(member);
        }
        Measurements {
            sync: self.disk.sync_time(),
            round_trips: self.peers.round_trips(),
        }
    }

    /// The slowest disk and the slowest link among the live nodes, at most a moment old. Deadlines grow by it.
    pub fn latency(&self) -> Latency {
        *self.latency.lock()
    }

    /// Renews [`LocalNode::latency`]; called often.
    pub fn refresh_latency(&self) {
        let mut slowest = Latency::default();
        for member in self.view().nodes.keys() {
            let Measurements { sync, round_trips } = self.measurements_of(*member);
            slowest.sync = slowest.sync.max(sync.unwrap_or_default());
            slowest.round_trip = round_trips
                .into_values()
                .fold(slowest.round_trip, Duration::max);
        }
        *self.latency.lock() = slowest.capped();
    }
}
