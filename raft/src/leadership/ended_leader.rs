//! A leader whose process has ended is replaced at once.
//!
//! If a leader is silent, it may only be slow or cut off, so the others wait for it. But if its
//! host refuses connections, the leader's process has ended. When a majority sees that, the node
//! with the longest log among them stands for election at once, and the voters do not wait for the
//! dead leader's lease to end. This takes a few milliseconds instead of an election time-out. If
//! it fails, the time-outs lead to an election anyway.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::node::{Contact, HealthState, LocalNode, View};

/// For an election; after that, time-outs decide.
const ELECTION: Duration = Duration::from_secs(1);

/// A node that sees that the leader has ended.
pub struct Observer {
    /// Index of the last entry in its log.
    pub last_log: u64,
    /// Whether it must not be elected, because it is about to stop or its network is broken.
    pub unfit: bool,
    /// Whether it is a witness.
    pub is_witness: bool,
}

/// The leader of this node, if its process has ended.
pub fn ended_leader(node: &LocalNode) -> Option<u64> {
    let leader = node.view().leader;
    leader.filter(|leader| node.peers.has_ended(*leader))
}

/// Stands for election when it is this node's turn. Looks whenever this node or another one sees that a
/// process has ended.
pub async fn succeed_ended_leader(node: Arc<LocalNode>) {
    loop {
        tokio::select! {
            () = node.stop.cancelled() => return,
            () = node.peers.end_seen() => {}
        }
        let Some(leader) = ended_leader(&node) else {
            continue;
        };
        let view = node.exact_view();
        if node.abstentions().rolled_back
            || !stands(&view, node.id.0, &observers(&node, &view, leader))
        {
            continue;
        }
        tracing::info!(
            leader,
            "the leader's process has ended; standing for election"
        );
        metrics::counter!("muster_raft_successions_total").increment(1);
        // Without a pre-vote: the others have said already that the leader has ended.
        if node.raft.trigger().elect(false).await.is_err() {
            return;
        }
        let mut moved = node.view.clone();
        let moved = moved.wait_for(|view| view.leader != Some(leader));
        tokio::select! {
            () = node.stop.cancelled() => return,
            _ = tokio::time::timeout(ELECTION + node.latency().for_vote(), moved) => {}
        }
    }
}

/// Who sees that the leader has ended, this node among them.
fn observers(node: &LocalNode, view: &View, leader: u64) -> BTreeMap<u64, Observer> {
    // Peers see the same as this node, so that all agree on who stands.
    let is_cut_off = |state| {
        matches!(
            state,
            HealthState::PortBlocked | HealthState::LargePacketsLost
        )
    };
    let own = Observer {
        last_log: view.last_log,
        is_witness: node.options.witness,
        unfit: *node.draining.borrow() || is_cut_off(node.health.borrow().state),
    };
    let mut observers = BTreeMap::from([(node.id.0, own)]);
    for peer in view.all_voters() {
        let sees_end =
            |contact: &Contact| contact.status.ended == leader && !contact.is_rolled_back();
        if let Some(contact) = node.peers.live_contact(peer).filter(sees_end) {
            let observer = Observer {
                last_log: contact.status.last_log,
                is_witness: node.is_witness(peer),
                unfit: contact.status.draining || is_cut_off(contact.health_state()),
            };
            observers.insert(peer, observer);
        }
    }
    observers
}

/// Whether it is up to node `me` to stand for election: a majority sees that the leader has ended, and
/// of them it has the longest log. A witness stands only if no other log is as long.
pub fn stands(view: &View, me: u64, observers: &BTreeMap<u64, Observer>) -> bool {
    let best = observers
        .iter()
        .filter(|(id, observer)| view.is_voter(**id) && !observer.unfit)
        .max_by_key(|(id, observer)| (observer.last_log, !observer.is_witness, Reverse(**id)));
    view.is_quorum(|id| observers.contains_key(&id)) && best.is_some_and(|(id, _)| *id == me)
}
