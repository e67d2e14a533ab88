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
    pub leading: bool,
    pub last_log: u64,
    pub committed: u64,
    /// The highest index that a live peer knows to be committed.
    pub cluster_committed: u64,
    /// When the present leader last sent this node a heartbeat or entries.
    pub leader_contact: Option<Instant>,
    pub receiving_snapshot: bool,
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

#[cfg(test)]
mod tests {
    use super::*;

    /// A tracker after ten seconds with one sample each, and the time of the last one.
    fn track(sample_at: impl Fn(u64, Instant) -> LogSample) -> (ProgressTracker, Instant) {
        let start = Instant::now();
        let mut tracker = ProgressTracker::new(start);
        let mut now = start;
        for second in 0..=10 {
            now = start + Duration::from_secs(second);
            tracker.note(sample_at(second, now), now);
        }
        (tracker, now)
    }

    #[test]
    fn a_follower_is_stalled_only_if_it_lacks_something_and_gets_nothing() {
        // Entries per second that the follower takes and that the cluster commits, and whether heartbeats arrive.
        for (case, taken, written, heartbeats, expected) in [
            ("idle", 0, 0, true, HealthState::Healthy),
            ("busy", 1000, 1000, true, HealthState::Healthy),
            ("slow", 10, 1000, true, HealthState::CatchingUp),
            ("only heartbeats arrive", 0, 1, true, HealthState::Stalled),
            ("idle without heartbeats", 0, 0, false, HealthState::Stalled),
        ] {
            let (tracker, now) = track(|second, now| LogSample {
                last_log: second * taken,
                committed: second * taken,
                cluster_committed: (second + 1) * written,
                leader_contact: heartbeats.then_some(now),
                ..LogSample::default()
            });
            assert_eq!(tracker.follower_state(now), expected, "{case}");
        }
    }

    #[test]
    fn a_follower_that_receives_a_snapshot_is_catching_up() {
        let (tracker, now) = track(|_, _| LogSample {
            cluster_committed: 1000,
            receiving_snapshot: true,
            ..LogSample::default()
        });
        assert_eq!(tracker.follower_state(now), HealthState::CatchingUp);
    }

    #[test]
    fn a_leader_waits_only_while_it_commits_nothing() {
        for (case, committed, written, expected) in
            [("idle", 0, 0, 0), ("slow", 1, 1000, 0), ("stuck", 0, 1, 9)]
        {
            let (tracker, now) = track(|second, _| LogSample {
                leading: true,
                last_log: second * written,
                committed: second * committed,
                ..LogSample::default()
            });
            assert_eq!(tracker.commit_wait(now).as_secs(), expected, "{case}");
        }
    }
}
