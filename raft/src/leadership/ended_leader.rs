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

use crate::node::{Contact, HealthState, Node, View};

/// For an election; after that, time-outs decide.
const ELECTION: Duration = Duration::from_secs(1);

/// A node that sees that the leader has ended.
struct Witness {
    /// Index of the last entry in its log.
    last_log: u64,
    /// Whether it must not be elected, because it is about to stop or its network is broken.
    unfit: bool,
}

/// The leader of this node, if its process has ended.
pub fn ended_leader(node: &Node) -> Option<u64> {
    let leader = node.view().leader;
    leader.filter(|leader| node.peers.has_ended(*leader))
}

/// Stands for election when it is this node's turn. Looks whenever this node or another one sees that a
/// process has ended.
pub async fn succeed_ended_leader(node: Arc<Node>) {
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
            || !stands(&view, node.id.0, &witnesses(&node, &view, leader))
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
fn witnesses(node: &Node, view: &View, leader: u64) -> BTreeMap<u64, Witness> {
    // Peers see the same as this node, so that all agree on who stands.
    let is_cut_off = |state| {
        matches!(
            state,
            HealthState::PortBlocked | HealthState::LargePacketsLost
        )
    };
    let own = Witness {
        last_log: view.last_log,
        unfit: *node.draining.borrow() || is_cut_off(node.health.borrow().state),
    };
    let mut witnesses = BTreeMap::from([(node.id.0, own)]);
    for peer in view.all_voters() {
        let is_witness =
            |contact: &Contact| contact.status.ended == leader && !contact.is_rolled_back();
        if let Some(contact) = node.peers.live_contact(peer).filter(is_witness) {
            let witness = Witness {
                last_log: contact.status.last_log,
                unfit: contact.status.draining || is_cut_off(contact.health_state()),
            };
            witnesses.insert(peer, witness);
        }
    }
    witnesses
}

/// Whether it is up to node `me` to stand for election: a majority sees that the leader has ended, and
/// of them it has the longest log.
fn stands(view: &View, me: u64, witnesses: &BTreeMap<u64, Witness>) -> bool {
    let best = witnesses
        .iter()
        .filter(|(id, witness)| view.is_voter(**id) && !witness.unfit)
        .max_by_key(|(id, witness)| (witness.last_log, Reverse(**id)));
    view.is_quorum(|id| witnesses.contains_key(&id)) && best.is_some_and(|(id, _)| *id == me)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_majority_that_sees_the_end_the_one_with_the_longest_log_stands() {
        let five: &[&[u64]] = &[&[1, 2, 3, 4, 5]];
        // Voters, who sees the end with which log, who of them drains, who stands.
        type Case<'a> = (&'a [&'a [u64]], &'a [(u64, u64)], &'a [u64], Option<u64>);
        let cases: [Case; 9] = [
            (&[&[1, 2, 3]], &[(1, 7), (2, 7)], &[], Some(1)),
            (&[&[1, 2, 3]], &[(1, 7), (2, 8)], &[], Some(2)),
            (&[&[1, 2, 3]], &[(2, 8)], &[], None),
            (five, &[(2, 8), (3, 8)], &[], None),
            (five, &[(2, 8), (3, 8), (5, 9)], &[], Some(5)),
            (five, &[(2, 8), (3, 8), (5, 9)], &[5], Some(2)),
            // A learner is no voter.
            (&[&[1, 2, 3]], &[(1, 7), (9, 9)], &[], None),
            (&[&[1, 2, 3]], &[(1, 7), (2, 7), (9, 9)], &[], Some(1)),
            // Voters are being changed: a majority of both.
            (&[&[1, 2, 3], &[3, 4, 5]], &[(1, 7), (2, 7)], &[], None),
        ];
        for (voters, logs, draining, expected) in cases {
            let view = View {
                voters: voters
                    .iter()
                    .map(|voters| voters.iter().copied().collect())
                    .collect(),
                ..View::default()
            };
            let seen = || {
                let witness = |(id, last_log): &(u64, u64)| {
                    let unfit = draining.contains(id);
                    let last_log = *last_log;
                    (*id, Witness { last_log, unfit })
                };
                logs.iter().map(witness).collect()
            };
            let standing: Vec<u64> = logs
                .iter()
                .map(|(id, _)| *id)
                .filter(|id| stands(&view, *id, &seen()))
                .collect();
            assert_eq!(standing, Vec::from_iter(expected), "{voters:?} {logs:?}");
        }
    }
}
