//! Tests of `requests.rs`.

use muster_raft::ClusterError;
use muster_raft::test_support::internals::requests::{decode, encode, no_answer};
use tonic::Status;

#[test]
fn a_node_of_an_older_version_is_told_apart_from_one_that_is_gone() {
    let old = no_answer("a", &Status::unimplemented(""));
    assert!(old.contains("upgrade it"), "{old}");
    let gone = Status::unavailable("tcp connect error");
    let gone = no_answer("a", &gone);
    assert!(gone.contains("tcp connect error"), "{gone}");
}

fn arrives_as(error: ClusterError) -> ClusterError {
    let (cause, problem) = encode(Err(error));
    decode(cause, problem).unwrap_err()
}

#[test]
fn an_error_keeps_its_kind_on_the_way() {
    assert!(matches!(
        arrives_as(ClusterError::Timeout),
        ClusterError::Timeout
    ));
    assert!(matches!(
        arrives_as(ClusterError::NoLeader),
        ClusterError::NoLeader
    ));
    assert!(matches!(
        arrives_as(ClusterError::Overloaded),
        ClusterError::Overloaded
    ));
    let not_yet = arrives_as(ClusterError::NotYet("later".into()));
    assert!(matches!(not_yet, ClusterError::NotYet(why) if why == "later"));
    let refused = arrives_as(ClusterError::Refused("no".into()));
    assert!(matches!(refused, ClusterError::Refused(why) if why == "no"));
    let stopped = arrives_as(ClusterError::Stopped("a failed disk".into()));
    assert!(matches!(stopped, ClusterError::Refused(why) if why.contains("a failed disk")));
    let (cause, problem) = encode(Ok(()));
    assert!(decode(cause, problem).is_ok());
    // From a newer version.
    let unknown = decode(99, "new".into());
    assert!(matches!(unknown, Err(ClusterError::Refused(why)) if why == "new"));
}
