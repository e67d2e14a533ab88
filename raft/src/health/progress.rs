//! Tells a log that is stuck from one that is idle or slow, by how it moves over time.

use std::time::Duration;

use tokio::time::Instant;

use crate::latency::Latency;
use crate::node::HealthState;

/// Replication that has not moved for so long is stuck. An election and a reconnect together take less, on fast
/// disks and links.
pub const STALL: Duration = Duration::from_secs(3);

/// A log that has grown within this time is making progress. It is shorter than [`STALL`], so that a leader which finds
/// itself stuck already knows that its followers get nothing.
const PROGRESS: Duration = Duration::from_secs(2);

/// Where the log of this node is at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogSample {
    /// Whether this node is the leader.
    pub leading: bool,
    /// The index of its last entry.
    pub last_log: u64,
    /// The highest index that it knows to be committed.
    pub committed: u64,
    /// The highest index that a live peer knows to be committed.
    pub cluster_committed: u64,
    /// When the present leader last sent this node a heartbeat or entries.
    pub leader_contact: Option<Instant>,
    /// Whether a snapshot is arriving.
    pub receiving_snapshot: bool,
    /// How slow the disks and links are.
    pub latency: Latency,
}

/// A commit index that this node has been waiting for.
#[derive(Clone, Copy)]
struct AwaitedCommit {
    index: u64,
    since: Instant,
}

/// Follows the samples of one node.
pub struct ProgressTracker {
    previous: LogSample,
    last_progress: Instant,
    leader_contact: Option<Instant>,
    awaited: Option<AwaitedCommit>,
}

impl ProgressTracker {
    /// A tracker that has seen progress at `now`.
    pub fn new(now: Instant) -> Self {
        Self {
            previous: LogSample::default(),
            last_progress: now,
            leader_contact: None,
            awaited: None,
        }
    }

    /// Takes the next sample.
    pub fn note(&mut self, sample: LogSample, now: Instant) {
        let previous = std::mem::replace(&mut self.previous, sample);
        if sample.last_log != previous.last_log || sample.receiving_snapshot {
            self.last_progress = now;
        }
        let is_in_contact = sample.leading || sample.receiving_snapshot;
        let contact = if is_in_contact {
            Some(now)
        } else {
            sample.leader_contact
        };
        self.leader_contact = self.leader_contact.max(contact);

        let is_reached = self
            .awaited
            .is_some_and(|awaited| awaited.index <= sample.committed);
        if is_reached || sample.leading != previous.leading {
            self.awaited = None;
        }
        // A leader waits for its next entry, and a follower for all that the others have committed.
        let index = if sample.leading {
            sample.last_log.min(sample.committed.saturating_add(1))
        } else {
            sample.cluster_committed
        };
        if index <= sample.committed {
            self.awaited = None;
        } else if self.awaited.is_none() {
            self.awaited = Some(AwaitedCommit { index, since: now });
        }
    }

    /// Whether the log has grown lately.
    pub fn is_progressing(&self, now: Instant) -> bool {
        now.duration_since(self.last_progress) < PROGRESS + self.previous.latency.for_commit()
    }

    /// For how long this node has been waiting for a commit.
    pub fn commit_wait(&self, now: Instant) -> Duration {
        self.awaited
            .map_or(Duration::ZERO, |awaited| now.duration_since(awaited.since))
    }

    /// How this node does as a follower.
    pub fn follower_state(&self, now: Instant) -> HealthState {
        let latency = self.previous.latency;
        let is_behind = self.commit_wait(now) > STALL + latency.for_commit();
        let is_unheard = self
            .leader_contact
            .is_none_or(|at| now.duration_since(at) > STALL + latency.for_election());
        if !is_behind && !is_unheard {
            HealthState::Healthy
        } else if self.is_progressing(now) {
            HealthState::CatchingUp
        } else {
            HealthState::Stalled
        }
    }
}
