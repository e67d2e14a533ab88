//! The keyring and the CA are replaced while nodes are away, join and leave.

use std::fs;

use muster_raft::test_support::{Authority, Credential, KeySuccession, NodeKey, REMOVED, proto};
use muster_raft::{Cluster, ClusterError, Purpose, Start, restore};
use muster_storage::model::Sha256;
use uuid::Uuid;

use crate::common::{Three, has, options, until, write};

async fn begin(node: &Cluster) -> Sha256 {
    node.begin_ca_rotation(node.actor().into()).await.unwrap();
    node.read(|state| state.cluster().unwrap().next_ca_sha256().unwrap())
}

async fn rotate(node: &Cluster) {
    let next = begin(node).await;
    assert_eq!(begin(node).await, next, "it goes on with the same CA");
    for _ in 0..2 {
        let finished = node.finish_ca_rotation(next, node.actor().into()).await;
        finished.unwrap();
    }
}

/// A credential of this CA for the node with the highest id.
fn of_unknown_node(cluster: &Cluster, authority: &Authority) -> Credential {
    let (node, key) = (&cluster.parts().node, NodeKey::generate().unwrap());
    let names = node.options.names(node.cluster_id, u64::MAX);
    Credential {
        certificate: authority.sign(&names, &key.0, cluster.now()).unwrap(),
        key,
        ca_pem: authority.pem().to_owned(),
        succession: KeySuccession::default(),
        ca_succession: authority.succession().clone(),
    }
}

/// Whether `reader` opens what `writer` seals now.
fn opens(reader: &Cluster, writer: &Cluster) -> bool {
    let sealed = writer
        .keyring()
        .unwrap()
        .seal(Purpose::Params, b"new", "here")
        .unwrap();
    reader.keyring().is_ok_and(|keyring| {
        keyring
            .open_sealed(Purpose::Params, &sealed, "here")
            .is_ok()
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_missed_two_rotations_catches_up() {
    let mut three = Three::start().await;
    let leader = three.leader();
    let [leader, away, other] = [0, 1, 2].map(|step| (leader + step) % 3);
    let old_ca = three.nodes[leader].ca_pem();
    three.nodes[away].stop().await;
    for _ in 0..2 {
        rotate(&three.nodes[other]).await;
    }
    let late = three.nodes[leader].nodes_with_old_keys().await;
    assert_eq!(
        Vec::from_iter(late.iter().map(|(id, _)| *id)),
        [three.nodes[away].node_id()]
    );
    write(&three.nodes[leader], "while-away").await;

    three.restart(away, true).await;
    let (back, leader) = (&three.nodes[away], &three.nodes[leader]);
    until("it has caught up", || has(back, "while-away")).await;
    until("it has the keyring", || opens(back, leader)).await;
    until("it trusts the new CA", || back.ca_pem() == leader.ca_pem()).await;
    let stored = fs::read_to_string(three.dirs[away].path().join("ca.pem")).unwrap();
    assert!(stored == leader.ca_pem() && !stored.contains(&old_ca));
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_join_during_and_after_a_rotation_and_replay_the_old_keys() {
    let mut three = Three::start().await;
    let first = three.nodes[0].clone();
    begin(&first).await;
    let during = three.join().await;
    rotate(&first).await;
    let after = three.join().await;
    write(&first, "last").await;
    for joined in [during, after].map(|index| &three.nodes[index]) {
        until("it has caught up", || has(joined, "last")).await;
        until("it has the keyring", || opens(joined, &first)).await;
        until("it trusts the new CA", || joined.ca_pem() == first.ca_pem()).await;
    }
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_ca_admits_an_unknown_id_only_until_the_last_step() {
    let three = Three::start().await;
    let [thief, victim] = [&three.nodes[1], &three.nodes[0]];
    let node = &thief.parts().node;
    let authority = thief.parts().secrets.authority(node.id).unwrap().unwrap();
    let forged = of_unknown_node(thief, &authority);
    let mut peer = thief.dial_as(u64::MAX, &forged, victim.node_id()).unwrap();
    // An empty request is no valid one, but only a caller that is let in is told so.
    let mut answer = async || {
        peer.vote(proto::VoteRequest::default())
            .await
            .unwrap_err()
            .code()
    };
    assert_eq!(answer().await, tonic::Code::InvalidArgument);
    begin(victim).await;
    assert_eq!(answer().await, tonic::Code::InvalidArgument);
    rotate(victim).await;
    assert_eq!(answer().await, tonic::Code::FailedPrecondition);
    let keyring = peer.get_key(proto::GetKeyRequest {}).await.unwrap_err();
    assert_eq!(keyring.code(), tonic::Code::FailedPrecondition);

    // A new connection hears one thing, whatever it asks.
    let mut peer = thief.dial_as(u64::MAX, &forged, victim.node_id()).unwrap();
    let vote = peer.vote(proto::VoteRequest::default()).await.unwrap_err();
    let keyring = peer.get_key(proto::GetKeyRequest {}).await.unwrap_err();
    assert_eq!([vote.message(), keyring.message()], [REMOVED; 2]);

    // Neither a CA that follows from the old one, nor a foreign one, passes the handshake.
    let own_successor = authority.generate_successor(node.cluster_id).unwrap();
    for authority in [own_successor, Authority::generate(node.cluster_id).unwrap()] {
        let forged = of_unknown_node(thief, &authority);
        let mut peer = thief.dial_as(u64::MAX, &forged, victim.node_id()).unwrap();
        let refused = peer.vote(proto::VoteRequest::default()).await.unwrap_err();
        assert!(std::error::Error::source(&refused).is_some(), "{refused:?}");
    }
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_rotations_of_this_cluster_make_a_later_ca_trusted() {
    let three = Three::start().await;
    let [caller, asked] = [&three.nodes[1], &three.nodes[0]];
    let node = &caller.parts().node;
    let present = caller.parts().secrets.authority(node.id).unwrap().unwrap();
    // The second stands for the cluster from whose backup this one was restored.
    for (rotated_by, is_let_in) in [(node.cluster_id, true), (Uuid::new_v4(), false)] {
        let later = present.generate_successor(rotated_by).unwrap();
        let credential = of_unknown_node(caller, &later);
        let mut peer = caller
            .dial_as(u64::MAX, &credential, asked.node_id())
            .unwrap();
        let answer = peer.vote(proto::VoteRequest::default()).await.unwrap_err();
        assert_eq!(answer.code() == tonic::Code::InvalidArgument, is_let_in);
    }
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_from_the_middle_of_a_rotation_can_finish_it() {
    let three = Three::start().await;
    let (old, dir) = (three.nodes[0].clone(), tempfile::tempdir().unwrap());
    let next = begin(&old).await;
    let file = dir.path().join("backup.tar");
    let (node, out) = (old.clone(), fs::File::create(&file).unwrap());
    let backup = tokio::task::spawn_blocking(move || node.backup("a passphrase", false, out));
    backup.await.unwrap().unwrap();
    rotate(&old).await;
    three.stop().await;

    let data = dir.path().join("data");
    restore(&file, &data, "a passphrase", "new", |_| Vec::new()).unwrap();
    let new = Cluster::start(options(&data, "new", Start::Resume))
        .await
        .unwrap();
    until("it leads", || new.caught_up_once()).await;
    let other = new
        .finish_ca_rotation(Sha256([1; 32]), new.actor().into())
        .await;
    assert!(matches!(other, Err(ClusterError::Refused(_))), "{other:?}");
    new.finish_ca_rotation(next, new.actor().into())
        .await
        .unwrap();
    assert_eq!(new.ca_pem(), old.ca_pem());
    let site = |node: &Cluster| node.read(|state| state.cluster().unwrap().site_digest());
    assert_eq!(site(&new), site(&old));
    assert_ne!(site(&new), next);
    new.stop().await;
}
