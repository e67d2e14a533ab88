//! Tests of `store/marks.rs`.

use muster_raft::test_support::internals::store_marks::{EVERY, KEPT, Marks};
use muster_storage::state::Digest;

#[test]
fn agreed_entries_are_kept_and_bounded() {
    let marks = Marks::default();
    for index in 0..EVERY * (KEPT as u64 + 10) {
        marks.applied(index, || Digest([7; 16]));
    }
    let kept = marks.all();
    assert_eq!(kept.len(), KEPT);
    assert!(kept.keys().all(|index| index % EVERY == 0));
}
