//! A copy of a node's data directory does not serve beside the node.

use std::process::Command;

use muster_raft::{Cluster, ClusterError, Start};
use muster_storage::event::Subject;
use muster_storage::model::AlertKind;
use tempfile::TempDir;

use crate::common::{Three, options, until, write};

/// Stops a follower and copies its directory.
async fn copied_follower(three: &Three) -> (usize, TempDir) {
    let (follower, copy) = ((three.leader() + 1) % 3, tempfile::tempdir().unwrap());
    three.nodes[follower].stop().await;
    let copied = Command::new("cp")
        .arg("-aT")
        .arg(three.dirs[follower].path())
        .arg(copy.path())
        .status();
    assert!(copied.unwrap().success());
    (follower, copy)
}

/// Waits for an alert that names where the member serves. Returns where the copy is.
async fn alerted(cluster: &Cluster, port: u16) -> String {
    let mut found = None;
    until("there is an alert", || {
        cluster.read(|state| {
            for change in state.events_after(state.history_start()).unwrap() {
                if let Subject::Alert(alert) = &change.subject
                    && let AlertKind::NodeCopied { address, copy, .. } = &alert.trouble
                {
                    assert_eq!(*address, format!("127.0.0.1:{port}"));
                    found = Some(copy.clone());
                }
            }
        });
        found.is_some()
    })
    .await;
    found.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_is_refused_while_the_node_runs() {
    let mut three = Three::start().await;
    let (follower, copy) = copied_follower(&three).await;
    three.restart(follower, true).await;
    let (node, name) = (&three.nodes[follower], format!("n{follower}"));

    for _ in 0..2 {
        let refused = Cluster::start(options(copy.path(), &name, Start::Resume))
            .await
            .err();
        assert!(
            matches!(&refused, Some(ClusterError::Diverged(why)) if why.contains("is a copy")),
            "{refused:?}"
        );
    }
    alerted(node, node.peer_port()).await;
    write(node, "goes-on").await;
    assert_eq!(
        node.read(|state| state.member_named(&name).unwrap().peer_port),
        node.peer_port()
    );
    three.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_moved_returns_and_what_it_left_behind_is_refused() {
    let mut three = Three::start().await;
    let (follower, moved) = copied_follower(&three).await;
    let name = format!("n{follower}");
    let moved = Cluster::start(options(moved.path(), &name, Start::Resume))
        .await
        .unwrap();
    for other in [1, 2].map(|step| &three.nodes[(follower + step) % 3]) {
        until("the new address is recorded and live", || {
            let is_live = other.status().nodes.iter().all(|it| it.live);
            is_live
                && other.read(|state| state.member_named(&name).unwrap().peer_port)
                    == moved.peer_port()
        })
        .await;
    }

    three.restart(follower, true).await;
    let old = &three.nodes[follower];
    until("it steps out", || old.diverged().is_some()).await;
    assert_eq!(
        alerted(&moved, moved.peer_port()).await,
        format!("127.0.0.1:{}", old.peer_port())
    );
    write(&moved, "goes-on").await;
    moved.stop().await;
    three.stop().await;
}
