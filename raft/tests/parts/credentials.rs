//! Tests of `credentials/mod.rs`.

use muster_raft::test_support::LIFE;
use muster_raft::test_support::internals::credentials::is_due;
use muster_storage::Timestamp;

#[test]
fn a_certificate_is_renewed_at_two_thirds_of_its_life() {
    let now = Timestamp(1_800_000_000_000);
    for (left, due) in [
        (Some(LIFE), false),
        (Some(LIFE / 3), false),
        (Some(LIFE / 3 - 1), true),
        (Some(0), true),
        (None, true),
    ] {
        let until = left.map(|left| Timestamp(now.0 + left));
        assert_eq!(is_due(until, now), due, "{left:?}");
    }
    // It ended while the node was off.
    assert!(is_due(Some(Timestamp(0)), now));
}
