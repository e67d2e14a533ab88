//! Changes of the voters that are cut short.

use std::time::Duration;

use muster_raft::test_support::{Membership, members};
use muster_raft::{Cluster, Start};
use muster_storage::Actor;
use openraft::EntryPayload;

use crate::common::{Three, found, options, until, write};

#[tokio::test(flavor = "multi_thread")]
async fn voters_that_an_earlier_leader_left_half_changed_settle() {
    let three = Three::start().await;
    let leader = three.leader();
    let [leader, gone, other] = [0, 1, 2].map(|i| &three.nodes[(leader + i) % 3]);
    gone.stop().await;
    let parts = leader.parts();
    let node = &parts.node;
    until("it is gone", || !node.peers.is_live(gone.node_id().0)).await;
    // The last change, which made the third a voter, is over.
    let turn = parts.leadership.keep().await;
    let voters = node.view().all_voters();
    let mut fewer = voters.clone();
    fewer.remove(&gone.node_id().0);
    let halfway = Membership::new(vec![voters, fewer.clone()], members(node)).unwrap();
    // Only the first of the two steps of which a change consists.
    let first = node
        .raft
        .append_membership(halfway, EntryPayload::Blank, []);
    first.await.unwrap();
    drop(turn);
    for node in [leader, other] {
        until("the change is completed", || {
            node.parts().node.view().voters == [fewer.clone()]
        })
        .await;
    }
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_stops_while_voters_change_is_not_missed() {
    let dirs: Vec<_> = (0..3).map(|_| tempfile::tempdir().unwrap()).collect();
    let founder = Cluster::start(options(dirs[0].path(), "n0", found()))
        .await
        .unwrap();
    let actor = Actor("test".into());
    let token = founder.join_token(Duration::from_secs(60), actor).await;
    let start = Start::Join {
        peers: vec![format!("127.0.0.1:{}", founder.peer_port())],
        token: token.unwrap(),
    };
    let mut joined = Vec::new();
    for (i, dir) in dirs.iter().enumerate().skip(1) {
        let options = options(dir.path(), &format!("n{i}"), start.clone());
        joined.push(Cluster::start(options).await.unwrap());
    }
    // As soon as the third is about to vote: both old votes are needed until the change is over.
    let mut view = founder.parts().node.view.clone();
    let begun = view.wait_for(|view| view.all_voters().len() == 3);
    tokio::time::timeout(Duration::from_secs(30), begun)
        .await
        .unwrap()
        .unwrap();
    founder.prepare_to_stop().await;
    assert!(!founder.is_leader());
    founder.stop().await;
    write(&joined[0], "after-stop").await;
    for node in &joined {
        node.stop().await;
    }
}
