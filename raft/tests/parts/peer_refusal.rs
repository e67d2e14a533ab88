//! Tests of `peer/refusal.rs`.

use muster_raft::test_support::internals::peer_refusal::PeerRefusal;
use tonic::Status;

#[test]
fn a_refusal_is_known_by_its_metadata_and_not_by_its_words() {
    let member = "10.77.0.1:1".parse().unwrap();
    for (refusal, sent) in [
        (PeerRefusal::Removed, PeerRefusal::removed()),
        (PeerRefusal::Copy, PeerRefusal::copy_of(member)),
    ] {
        let same_words = Status::permission_denied(sent.message());
        assert_eq!(PeerRefusal::of(&same_words), None);
        for status in [sent, refusal.status("other words".to_owned())] {
            assert_eq!(PeerRefusal::of(&status), Some(refusal), "{status}");
        }
    }
}
