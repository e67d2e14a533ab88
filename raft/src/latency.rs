//! How slow the disks and links of a site are, and how much longer nodes wait for each other because of that (ADR 38).

use std::collections::VecDeque;
use std::time::Duration;

/// How many measurements a figure is made of.
const SAMPLES: usize = 5;

/// The time of a disk sync, and of a round trip between two nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Latency {
    /// One sync of the Raft log.
    pub sync: Duration,
    /// One call to a peer, with its answer.
    pub round_trip: Duration,
}

impl Latency {
    /// The slowest site for which failover is tested.
    pub const LIMIT: Self = Self {
        sync: Duration::from_millis(500),
        round_trip: Duration::from_millis(250),
    };

    /// Above these figures, operators are warned.
    pub const WARNING: Self = Self {
        sync: Duration::from_millis(250),
        round_trip: Duration::from_millis(125),
    };

    /// Deadlines grow up to twice the limit. Otherwise a dying disk could put off a failover for any length of time.
    pub(crate) fn capped(self) -> Self {
        Self {
            sync: self.sync.min(Self::LIMIT.sync * 2),
            round_trip: self.round_trip.min(Self::LIMIT.round_trip * 2),
        }
    }

    /// The gap that a lost packet leaves in a stream of messages, beyond that on a fast link.
    pub fn for_retransmission(self) -> Duration {
        self.round_trip * 2
    }

    /// A commit at the leader: the sync that is under way, the entry's own, and the way to a follower and back.
    pub fn for_commit(self) -> Duration {
        self.sync * 2 + self.round_trip
    }

    /// A write through a follower, which may first have to wait for an earlier one.
    pub fn for_write(self) -> Duration {
        (self.for_commit() + self.round_trip) * 2
    }

    /// A linearizable read at a follower. It may wait for an earlier read, and each takes up to three round trips.
    pub fn for_read(self) -> Duration {
        self.sync * 2 + self.round_trip * 6
    }

    /// One round of an election: the candidate and then the voters sync the vote.
    pub fn for_vote(self) -> Duration {
        self.sync * 3 + self.round_trip * 2
    }

    /// A whole election, until the new leader has committed its first entry.
    pub fn for_election(self) -> Duration {
        self.for_vote() * 2 + self.for_commit()
    }
}

/// The last measurements of a duration.
#[derive(Debug, Default)]
pub struct RecentDurations(VecDeque<Duration>);

impl RecentDurations {
    /// Adds a measurement, and drops the oldest.
    pub fn record(&mut self, duration: Duration) {
        self.0.truncate(SAMPLES - 1);
        self.0.push_front(duration);
    }

    /// The median, so that a single stall changes no deadline and raises no warning.
    pub fn typical(&self) -> Option<Duration> {
        let mut sorted = Vec::from_iter(self.0.iter().copied());
        sorted.sort_unstable();
        sorted.get(sorted.len().checked_sub(1)? / 2).copied()
    }
}
