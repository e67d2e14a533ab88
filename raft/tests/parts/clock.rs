//! Tests of `clock.rs`.

use muster_raft::test_support::internals::clock::{AGREE, Clock, agreed};
use muster_storage::Timestamp;

#[test]
fn a_majority_that_agrees_tells_the_time() {
    let table = [
        (1, vec![7], Some(7)),
        (3, vec![7, 5000], Some(7)),
        // One of three is far ahead, or far behind.
        (3, vec![900_000, 7, 8], Some(7)),
        (3, vec![7, 900_000, 900_008], Some(900_000)),
        // Too few, or none that agree.
        (3, vec![7], None),
        (3, vec![7, 900_000], None),
        (3, vec![7, 900_000, 1_800_000], None),
        (3, vec![7, 8 + AGREE], None),
        (4, vec![7, 8, 900_000, 900_001], None),
        (5, vec![900_000, 1, 2, 3, 900_001], Some(1)),
    ];
    for (voters, told, time) in table {
        assert_eq!(agreed(voters, told.clone()), time, "{voters} {told:?}");
    }
}

#[test]
fn entries_of_before_the_start_say_nothing_of_the_present() {
    let clock = Clock::default();
    clock.applied(Timestamp(5));
    assert_eq!(clock.now(), None);
    clock.caught_up();
    clock.applied(Timestamp(5));
    assert!(clock.now().is_some());
}

#[test]
fn time_does_not_go_back() {
    let clock = Clock::default();
    clock.learn(1_000_000);
    // An older one that comes late changes nothing, one from further on does.
    clock.learn(900_000);
    assert!(clock.now().is_some_and(|now| now >= 1_000_000));
    clock.learn(2_000_000);
    assert!(clock.now().is_some_and(|now| now >= 2_000_000));
}
