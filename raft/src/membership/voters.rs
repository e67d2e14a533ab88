//! As leader: makes the voters and learners of Raft follow the members in the state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;

use super::{DEADLINE, Membership, lost_learners};
use crate::node::{LocalNode, View};
use crate::types::Address;

/// Between two looks at the membership.
const LOOK: Duration = Duration::from_millis(200);

/// The one next step towards a membership in which every member votes.
pub fn next_step(
    view: &View,
    members: &BTreeMap<u64, Address>,
    me: u64,
    healthy: impl Fn(u64) -> bool,
) -> Option<ChangeMembers<u64, Address>> {
    // A change of the voters that an earlier leader began, or that took too long, has to be
    // finished. Until then, every write needs a majority of the old voters too.
    if view.voters_change() {
        return Some(ChangeMembers::AddVoterIds(BTreeSet::new()));
    }
    let gone: BTreeSet<u64> = view
        .nodes
        .keys()
        .filter(|id| !members.contains_key(id))
        .copied()
        .collect();
    let voters: BTreeSet<u64> = gone
        .iter()
        .copied()
        .filter(|id| view.is_voter(*id))
        .collect();
    if !voters.is_empty() {
        return Some(ChangeMembers::RemoveVoters(voters));
    }
    if !gone.is_empty() {
        return Some(ChangeMembers::RemoveNodes(gone));
    }
    let new = members.iter().find(|(id, _)| !view.nodes.contains_key(id));
    if let Some((id, address)) = new {
        return Some(ChangeMembers::AddNodes(BTreeMap::from([(
            *id,
            address.clone(),
        )])));
    }
    // Only one at a time, and only a healthy node that has nearly caught up: a voter that is behind
    // delays commits.
    let ready = view
        .nodes
        .keys()
        .find(|id| !view.is_voter(**id) && **id != me && healthy(**id) && view.has_caught_up(**id));
    ready.map(|id| ChangeMembers::AddVoterIds(BTreeSet::from([*id])))
}

/// The members by the state, with their addresses.
pub fn members(node: &LocalNode) -> BTreeMap<u64, Address> {
    node.memory.read(|state| {
        state
            .members()
            .map(|member| (member.id.0, Address::of(member)))
            .collect()
    })
}

/// Waits until this node, as leader, has applied everything that was committed before the call. A
/// new leader may not have applied the latest entries yet, and would take a node that has just
/// joined for one that has left.
pub async fn confirm(node: &LocalNode) -> bool {
    let confirmed = async {
        match node.own_read_index().await {
            Some(index) => node.wait_applied(index).await,
            None => false,
        }
    };
    tokio::time::timeout(DEADLINE, confirmed).await == Ok(true)
}

/// Makes Raft's membership follow the state, while this node leads.
pub async fn follow_state(membership: Arc<Membership>) {
    let node = &membership.node;
    let mut silent = lost_learners::Silent::default();
    loop {
        tokio::select! {
            () = membership.wake.notified() => {}
            () = tokio::time::sleep(LOOK) => {}
        }
        let view = node.exact_view();
        if !view.leads_quorum(node.id.0) {
            silent = lost_learners::Silent::default();
            continue;
        }
        lost_learners::remove(&membership, &view, &mut silent).await;
        // Until the first entry of this term is applied the state may be behind the membership.
        if node.progress.borrow().applied < view.committed {
            continue;
        }
        let step = |view: &View| {
            let members = members(node);
            if members.is_empty() {
                return None;
            }
            next_step(view, &members, node.id.0, |id| node.peers.is_healthy(id))
        };
        if step(&view).is_none() {
            continue;
        }
        if !confirm(node).await {
            continue;
        }
        let _here = membership.leadership.keep().await;
        let view = node.exact_view();
        let Some(change) = step(&view).filter(|_| view.leading) else {
            continue;
        };
        tracing::info!(?change, "changing the membership");
        // A node that loses its vote stays in the membership for now, so that it learns about that.
        let changing = node.raft.change_membership(change, true);
        match tokio::time::timeout(DEADLINE, changing).await {
            Ok(Ok(_)) => membership.wake.notify_one(),
            Ok(Err(error)) => tracing::warn!(%error, "cannot change the membership"),
            Err(_) => tracing::warn!("the membership change is taking long"),
        }
    }
}
