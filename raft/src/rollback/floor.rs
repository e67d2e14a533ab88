//! What a node that was rolled back must assume that it has promised.
//!
//! It may have voted for a leader that it has forgotten. If it followed an older leader now, both could commit. So it
//! follows nobody until its peers have shown that no such forgotten leader can exist.

use std::time::Duration;

use tokio::time::Instant;

use crate::node::{Contact, LocalNode};
use crate::wire::{Ballot, ballot_of};

/// A node believes in a quorum for up to 1.7 s after the last acknowledgement, and on the slowest link for 3 s. So a
/// quorum that it reports this long after a node began to refuse all calls does not include that node.
const QUORUM_MEMORY: Duration = Duration::from_secs(4);

/// An upper bound for the promises that this node has forgotten.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Floor {
    /// No leader before this one is followed.
    pub vote: Ballot,
    /// The highest index that any peer knows to have been committed.
    pub committed: u64,
}

/// The floor, if the statuses that have arrived since `detected` are enough to know it. They are in two cases:
///
/// - All other voters have answered. A leader that this node has helped to elect got a vote from one of them too.
/// - A peer is in a quorum without this node. That quorum shares a member with the one of any earlier election.
pub fn find(node: &LocalNode, detected: Instant) -> Option<Floor> {
    let view = node.view();
    let heard = |peer: &u64| {
        node.peers
            .live_contact(*peer)
            .filter(|contact| contact.at > detected)
    };
    let mut voters = view.all_voters();
    voters.remove(&node.id.0);
    let has_heard_all = voters.iter().all(|voter| heard(voter).is_some());
    let contacts: Vec<Contact> = view.nodes.keys().filter_map(heard).collect();
    let is_in_later_quorum = |contact: &Contact| {
        let in_quorum = contact.replication().is_some_and(|told| told.in_quorum);
        (in_quorum || contact.status.quorum) && contact.at > detected + QUORUM_MEMORY
    };
    (has_heard_all || contacts.iter().any(is_in_later_quorum)).then(|| Floor {
        vote: contacts.iter().map(vote_of).max().unwrap_or_default(),
        committed: contacts.iter().map(committed_by).max().unwrap_or(0),
    })
}

/// Whether all voters are live, and too few of them are intact to elect a leader. Then those that were rolled back have
/// to vote, and no other copy of the log exists that they could overrule.
pub fn is_majority_rolled_back(node: &LocalNode) -> bool {
    let view = node.view();
    let is_own = |voter: u64| voter == node.id.0;
    let is_intact = |voter| {
        let contact = node.peers.contact(voter);
        !is_own(voter) && contact.is_none_or(|contact| !contact.is_rolled_back())
    };
    let mut voters = view.all_voters().into_iter();
    voters.all(|voter| is_own(voter) || node.peers.is_live(voter)) && !view.is_quorum(is_intact)
}

fn vote_of(contact: &Contact) -> Ballot {
    let durable = contact.replication().and_then(|told| told.durable);
    ballot_of(durable.and_then(|durable| durable.vote))
}

/// The highest index that a peer has seen committed, on itself or on another node.
fn committed_by(contact: &Contact) -> u64 {
    let remembered = contact
        .replication()
        .into_iter()
        .flat_map(|told| told.durable_on_peers.values());
    remembered
        .map(|durable| durable.index)
        .fold(contact.committed(), u64::max)
}
