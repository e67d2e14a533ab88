//! Tests of `proposals/forward.rs`.

use muster_raft::test_support::internals::proposals_forward::certainly_not_done;
use tonic::Status;

#[test]
fn who_lacks_the_leader_is_told_apart_from_who_was_refused() {
    assert!(certainly_not_done(&Status::failed_precondition("")));
    assert!(certainly_not_done(&Status::permission_denied("")));
    // A full window or a size limit may be met after the proposal was taken.
    assert!(!certainly_not_done(&Status::resource_exhausted("")));
    assert!(!certainly_not_done(&Status::unavailable("")));
}
