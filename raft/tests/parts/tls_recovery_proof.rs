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
        ..RecoveryProof::default()
    };
    assert!(!claim.is_proved_by(&public, earlier.hash().0));
}

#[test]
fn only_a_node_of_the_recovered_cluster_can_show_the_proof() {
    let claim = RecoveryClaim {
        cluster: Uuid::from_u128(1),
        member: 7,
    };
    let [member, node, stranger] = [(); 3].map(|()| NodeKey::generate().unwrap());
    let unbound = claim.sign(&member, &KeySuccession::default()).unwrap();
    assert!(!claim.is_bound_to(&unbound, node.hash().0));

    let new_cluster = Uuid::from_u128(2);
    let mut signer = claim.delegate(&member, new_cluster).unwrap();
    let proof = claim.bind(unbound.clone(), &signer, &node).unwrap();
    assert!(claim.is_bound_to(&proof, node.hash().0));
    assert!(!claim.is_bound_to(&proof, stranger.hash().0));

    let forged = claim.delegate(&stranger, new_cluster).unwrap();
    let mut replayed = claim.bind(unbound.clone(), &forged, &stranger).unwrap();
    replayed.binding.extend(proof.binding);
    assert!(!claim.is_bound_to(&replayed, stranger.hash().0));

    signer.new_cluster = Uuid::from_u128(3).to_string();
    let renamed = claim.bind(unbound, &signer, &node).unwrap();
    assert!(!claim.is_bound_to(&renamed, node.hash().0));
}
