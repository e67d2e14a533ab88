//! A node alone, in memory.

use std::time::Duration;

use muster_raft::test_support::PROPOSAL_BYTES_MAX;
use muster_raft::{Cluster, ClusterError};
use muster_storage::model::ObjectKind;
use muster_storage::{Actor, Command, Effect, NodeId, Proposal, Revision};

use crate::common::{proposal, put, until};

#[tokio::test]
async fn solo_proposes_reads_and_follows() {
    let cluster = Cluster::solo().await;
    let mut follow = cluster.follow(cluster.read(muster_storage::State::revision));
    let outcome = cluster.propose(put("a")).await.unwrap();
    assert!(matches!(
        outcome.result,
        Ok(Effect::Stored { created: true, .. })
    ));
    assert!(
        cluster
            .read_linear(|state| state.object(ObjectKind::Profile, "a").is_some())
            .await
            .unwrap()
    );
    let changes = loop {
        let changes = follow.next().await.unwrap();
        if changes
            .iter()
            .any(|change| change.revision == outcome.revision)
        {
            break changes;
        }
    };
    assert_eq!(changes.last().unwrap().subject.key(), "a");
    assert!(cluster.is_leader() && cluster.has_quorum());
    assert_eq!(
        cluster.vouched_by_all().revision(),
        Revision::new(outcome.revision.log_index(), 0)
    );
    until("it has caught up", || cluster.caught_up_once()).await;
    cluster.stop().await;
    assert!(matches!(
        cluster.propose(put("b")).await,
        Err(ClusterError::Stopped(_))
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn many_proposals_share_entries() {
    let cluster = Cluster::solo().await;
    let names: Vec<String> = (0..2000).map(|i| format!("p{i}")).collect();
    let outcomes =
        futures::future::join_all(names.iter().map(|name| cluster.propose(put(name)))).await;
    let mut revisions: Vec<u64> = outcomes
        .into_iter()
        .map(|o| o.unwrap().revision.0)
        .collect();
    revisions.sort_unstable();
    revisions.dedup();
    assert_eq!(revisions.len(), 2000);
    let entries = revisions.last().unwrap() / 256 - revisions[0] / 256;
    assert!(entries < 500, "2000 proposals took {entries} entries");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_raft_that_hangs_does_not_answer_and_one_that_was_stopped_does() {
    const LONG: Duration = Duration::from_secs(60);
    let cluster = Cluster::solo().await;
    assert!(cluster.answers(LONG).await);

    let (go_on, held) = std::sync::mpsc::channel::<()>();
    let raft = cluster.parts().node.raft.clone();
    let hung = tokio::spawn(async move {
        raft.with_raft_state(move |_| {
            let _ = held.recv();
        })
        .await
    });
    while cluster.answers(Duration::from_millis(100)).await {}
    drop(go_on);
    hung.await.unwrap().unwrap();
    assert!(cluster.answers(LONG).await);

    cluster.stop().await;
    assert!(cluster.answers(LONG).await);
}

#[tokio::test]
async fn what_is_too_large_for_the_peer_link_is_refused_before_it_is_written() {
    let cluster = Cluster::solo().await;
    let proposal = Proposal {
        actor: Actor("x".repeat(PROPOSAL_BYTES_MAX)),
        ..proposal(Command::RemoveMember { node: NodeId(7) })
    };
    let before = cluster.read(muster_storage::State::revision);
    let refused = cluster.propose(proposal).await;
    assert!(
        matches!(refused, Err(ClusterError::Refused(_))),
        "{refused:?}"
    );
    assert_eq!(cluster.read(muster_storage::State::revision), before);
}
