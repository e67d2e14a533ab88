//! Checks that all members have the same state at the same log entry. Each member tells the others
//! which digest its state had at certain entries. If its digest differs from that of the majority,
//! it takes itself out of service.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muster_storage::state::Digest;

use crate::drain::Drain;
use crate::identity::Files;
use crate::node::LocalNode;
use crate::store::join_anew;
use crate::wire::proto;

/// How many of the newest a node tells the others. Even at 20,000 entries a second, it tells each
/// one twice.
const TOLD: usize = 8;

/// This node's digests by entry: the agreed ones, and that of the last entry.
fn own(node: &LocalNode) -> BTreeMap<u64, Digest> {
    let progress = *node.progress.borrow();
    let mut own = node.memory.marks().all();
    own.insert(progress.applied, progress.digest);
    own
}

/// What this node tells its peers.
pub fn told(node: &LocalNode) -> Vec<proto::Mark> {
    let newest = own(node).into_iter().rev().take(TOLD);
    let mark = |(index, digest): (u64, Digest)| proto::Mark {
        index,
        digest: digest.0.to_vec().into(),
    };
    newest.map(mark).collect()
}

/// What digests at one entry say.
#[derive(Debug, PartialEq, Eq)]
pub enum DigestVerdict {
    /// Nobody is known to differ.
    Same,
    /// These differ from this node, which goes on.
    Others(BTreeSet<u64>),
    /// This node is wrong, or must be taken to be.
    Out,
}

/// Judges the digests that members, this one included, have at one entry.
///
/// The majority of the voters is right. If the live voters have no majority for one digest, all
/// nodes that differ from the leader take themselves out. Two different states must not both be
/// served, and clients have got their answers from the leader's state.
pub fn judge(
    me: u64,
    leader: Option<u64>,
    voters: &BTreeSet<u64>,
    live: impl Fn(u64) -> bool,
    said: &BTreeMap<u64, Digest>,
) -> DigestVerdict {
    let Some(own) = said.get(&me) else {
        return DigestVerdict::Same;
    };
    let others = said.iter().filter(|(_, digest)| *digest != own);
    let others: BTreeSet<u64> = others.map(|(id, _)| *id).collect();
    if others.is_empty() {
        return DigestVerdict::Same;
    }
    let is_majoritys = |digest: &Digest| {
        let with = said.iter().filter(|(_, other)| *other == digest);
        with.filter(|(id, _)| voters.contains(id)).count() > voters.len() / 2
    };
    if is_majoritys(own) {
        return DigestVerdict::Others(others);
    }
    if said.values().any(is_majoritys) {
        return DigestVerdict::Out;
    }
    let waited_for = |id: &u64| *id != me && live(*id) && !said.contains_key(id);
    match leader {
        _ if voters.iter().any(waited_for) => DigestVerdict::Others(others),
        Some(leader) if others.contains(&leader) => DigestVerdict::Out,
        _ => DigestVerdict::Others(others),
    }
}

/// Compares what peers said last; called often. If this node is wrong, it takes itself out of service.
pub fn compare(node: &Arc<LocalNode>, drain: &Arc<Drain>) {
    if node.check_running().is_err() {
        return;
    }
    let mut said: BTreeMap<u64, BTreeMap<u64, Digest>> = own(node)
        .into_iter()
        .map(|(index, digest)| (index, BTreeMap::from([(node.id.0, digest)])))
        .collect();
    let voters = node.view().all_voters();
    for peer in node.members() {
        let Some(contact) = node.peers.contact(peer.0).filter(|_| peer != node.id) else {
            continue;
        };
        for mark in contact.status.marks {
            let digest = <[u8; 16]>::try_from(&mark.digest[..]);
            if let (Some(at), Ok(digest)) = (said.get_mut(&mark.index), digest) {
                at.insert(peer.0, Digest(digest));
            }
        }
    }
    let leader = node.leader().map(|leader| leader.0);
    let mut differing = BTreeSet::new();
    for (index, said) in said {
        let live = |id| node.peers.is_live(id);
        match judge(node.id.0, leader, &voters, live, &said) {
            DigestVerdict::Same => {}
            DigestVerdict::Others(others) => differing.extend(others),
            DigestVerdict::Out => {
                let why = format!(
                    "its state differs from that of the other members, at log entry {index} or earlier, so its answers \
                     cannot be trusted. If other nodes were rolled back to an older copy of their disks, this node may \
                     have the only copy of later writes: see `A node was rolled back` in docs/operate/cluster.md. \
                     Otherwise {}",
                    join_anew(&node.options.data_dir)
                );
                return step_out(node, drain, why);
            }
        }
    }
    for peer in node.peers.set_differing(differing) {
        tracing::error!(
            peer,
            "a peer's state differs from this node's; the one that differs from the majority takes itself out of \
             service"
        );
    }
}

/// Takes this node out of service. It stays out after a restart.
pub fn step_out(node: &Arc<LocalNode>, drain: &Arc<Drain>, why: String) {
    tracing::error!("this node takes itself out of service: {why}");
    metrics::gauge!("muster_raft_diverged").set(1.0);
    // After a restart, the node must not serve until the next comparison either.
    let files = Files::open(&node.options.data_dir);
    if let Err(error) = files.and_then(|files| files.set_diverged(&why)) {
        tracing::error!(%error, "cannot save that this node is out of service");
    }
    node.diverged.send_replace(Some(why));
    let (leaving, drain) = (Arc::clone(node), Arc::clone(drain));
    node.spawn(async move {
        // The log is sound, so it may still give its vote to the next leader.
        drain.prepare_to_stop().await;
        if let Err(error) = leaving.raft.shutdown().await {
            tracing::warn!(%error, "Raft did not stop cleanly");
        }
    });
}
