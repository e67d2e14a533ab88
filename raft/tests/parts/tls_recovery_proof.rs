//! Tests of `tls/recovery_proof.rs`.

use muster_raft::test_support::internals::tls_authority::peer_name;
use muster_raft::test_support::internals::tls_recovery_proof::RecoveryClaim;
use muster_raft::test_support::proto::RecoveryProof;
use muster_raft::test_support::{KeySuccession, NodeKey};
use uuid::Uuid;

#[test]
fn only_the_key_of_the_member_proves_its_recovery() {
    let claim = RecoveryClaim {
        cluster: Uuid::from_u128(1),
        member: 7,
    };
    let [earlier, present, foreign] = [(); 3].map(|()| NodeKey::generate().unwrap());
    let name = peer_name(claim.cluster, claim.member);
    let succession = KeySuccession::default()
        .extend(&name, &earlier, &present)
        .unwrap();
    let proof = claim.sign(&present, &succession).unwrap();
    assert!(claim.is_proved_by(&proof, present.hash().0));
    assert!(claim.is_proved_by(&proof, earlier.hash().0));
    assert!(!RecoveryClaim { member: 8, ..claim }.is_proved_by(&proof, present.hash().0));

    let forged = claim.sign(&foreign, &succession).unwrap();
    assert!(!claim.is_proved_by(&forged, earlier.hash().0));
    // The member shows this self-signed certificate in every handshake.
    let public = RecoveryProof {
        certificate: proof.succession[1].clone(),
        succession: Vec::new(),
    };
    assert!(!claim.is_proved_by(&public, earlier.hash().0));
}
