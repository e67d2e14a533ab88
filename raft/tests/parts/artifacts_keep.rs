//! Tests of `artifacts/keep.rs`.

use muster_raft::test_support::internals::artifacts_keep::Keep;
use muster_storage::model::Sha256;

#[test]
fn what_is_kept_is_kept_until_nobody_needs_it() {
    let (keep, sha) = (Keep::default(), Sha256([1; 32]));
    let (one, other) = (keep.keep(sha), keep.clone().keep(sha));
    assert!(keep.has(&sha) && !keep.has(&Sha256([2; 32])));
    drop(one);
    assert!(keep.has(&sha));
    drop(other);
    assert!(!keep.has(&sha));
}
