//! Tests of `health/progress.rs`.

use std::time::Duration;

use muster_raft::HealthState;
use muster_raft::test_support::internals::health_progress::{LogSample, ProgressTracker};
use tokio::time::Instant;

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
