//! Tests of `fork.rs`.

use std::time::Duration;

use muster_raft::test_support::internals::fork::{LossDetector, contradicts};
use muster_raft::test_support::internals::types::LogId;
use muster_raft::test_support::proto;
use tokio::time::Instant;

fn id(term: u64, index: u64) -> LogId {
    proto::LogId {
        term,
        node: 1,
        index,
    }
    .into()
}

/// Gives a detector one status every 100 ms. Each has the committed index of this node, and the leader's last index.
fn first_loss(statuses: impl IntoIterator<Item = (u64, u64)>) -> Option<u64> {
    let (mut detector, start) = (LossDetector::default(), Instant::now());
    let mut statuses = statuses.into_iter().zip(0..);
    statuses.find_map(|((committed, last_log), number)| {
        let now = start + Duration::from_millis(100 * number);
        let is_lacking = |entry: &LogId| last_log < entry.index();
        let lost = detector.observe(id(2, committed), is_lacking, now)?;
        Some(lost.index())
    })
}

#[test]
fn a_leader_that_resumes_with_a_shorter_log_has_lost_entries() {
    assert_eq!(first_loss([(20, 15); 30]), Some(20));
    assert_eq!(first_loss([(20, 15); 15]), None, "too early to say");
}

#[test]
fn a_busy_leader_whose_status_is_always_late_has_lost_nothing() {
    let late = (20..200).map(|committed| (committed, committed - 5));
    assert_eq!(first_loss(late), None);
}

#[test]
fn an_entry_contradicts_the_committed_log_if_no_log_can_hold_both() {
    // Entries up to 4 are purged, those up to 9 are of term 2, and those up to 20 of term 4.
    let own_at = |index| (index > 4).then(|| id(if index < 10 { 2 } else { 4 }, index));
    for (term, index, expected) in [
        (1, 3, false),
        (2, 9, false),
        (4, 15, false),
        (4, 25, false),
        (5, 21, false),
        (3, 9, true),
        (2, 10, true),
        (3, 20, true),
        (3, 25, true),
        (5, 3, true),
        (5, 20, true),
    ] {
        assert_eq!(
            contradicts(id(term, index), id(4, 20), own_at),
            expected,
            "term {term}, index {index}"
        );
    }
}
