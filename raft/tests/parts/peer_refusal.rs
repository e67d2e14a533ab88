//! Tests of `peer/refusal.rs`.

use muster_raft::test_support::internals::peer_refusal::PeerRefusal;
use tonic::Status;

#[test]
fn refusals_are_understood_between_this_version_and_0_5_0() {
    let member = "10.77.0.1:1".parse().unwrap();
    for (refusal, sent, released) in [
        (
            PeerRefusal::Removed,
            PeerRefusal::removed(),
            "this node was removed from the cluster",
        ),
        (
            PeerRefusal::Copy,
            PeerRefusal::copy_of(member),
            "another host serves as this node, at 10.77.0.1:1",
        ),
    ] {
        assert_eq!(sent.message(), released);
        let reworded = refusal.status("other words".to_owned());
        for status in [sent, reworded, Status::permission_denied(released)] {
            assert_eq!(PeerRefusal::of(&status), Some(refusal), "{status}");
        }
        assert_eq!(PeerRefusal::of(&Status::unavailable(released)), None);
    }
}
