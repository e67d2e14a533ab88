//! Which node holds which artifact. Each node tells its peers a checksum of what it holds, the mark, several
//! times a second. A peer that does not know what a mark stands for asks the node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use muster_storage::NodeId;
use muster_storage::model::{Artifact, Member, Sha256};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use super::Artifacts;
use crate::ClusterError;
use crate::node::LocalNode;
use crate::wire::proto;

/// Artifacts that a node tells of: a message of 16 MiB.
const TOLD_MAX: usize = 1 << 19;
const DIGEST_OCTETS: usize = 32;
/// How long a node may take to tell.
const TELLING: Duration = Duration::from_secs(5);
/// Before nodes are asked again: files come in bursts.
const PAUSE: Duration = Duration::from_millis(500);

type Digests = Arc<BTreeSet<Sha256>>;

/// What peers hold.
#[derive(Default)]
pub struct Holdings {
    peers: Mutex<BTreeMap<u64, Word>>,
    /// Wakes [`learn`] when a peer says an unknown mark.
    news: Notify,
}

/// What a peer said about its artifacts.
#[derive(Default)]
struct Word {
    /// The last mark that it told.
    mark: u64,
    /// What it held when it was asked last, with the mark of that.
    told: Option<(u64, Digests)>,
}

impl Holdings {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Word>> {
        self.peers.lock()
    }

    /// A peer said the mark of what it holds.
    pub fn heard(&self, peer: u64, mark: u64) {
        let mut peers = self.lock();
        let word = peers.entry(peer).or_default();
        word.mark = mark;
        if word.told.as_ref().is_none_or(|(told, _)| *told != mark) {
            self.news.notify_one();
        }
    }

    /// A peer has confirmed that it holds a file. Its mark would say that only a moment later.
    pub fn confirmed(&self, peer: u64, sha256: Sha256) {
        let mut peers = self.lock();
        if let Some((_, held)) = peers.get_mut(&peer).and_then(|word| word.told.as_mut()) {
            Arc::make_mut(held).insert(sha256);
        }
    }

    /// A peer left the cluster.
    pub fn forget(&self, peer: u64) {
        self.lock().remove(&peer);
    }

    /// What a peer holds by its last word; nothing when it has not been heard.
    pub fn of(&self, peer: u64) -> Option<Digests> {
        let peers = self.lock();
        let (_, held) = peers.get(&peer)?.told.as_ref()?;
        Some(Arc::clone(held))
    }

    /// Peers whose word is not known yet, with their marks.
    pub fn unknown(&self) -> Vec<(u64, u64)> {
        let peers = self.lock();
        let unknown = peers.iter().filter(|(_, word)| {
            word.told
                .as_ref()
                .is_none_or(|(told, _)| *told != word.mark)
        });
        unknown.map(|(peer, word)| (*peer, word.mark)).collect()
    }

    /// Notes which files a peer has at this mark.
    pub fn learn(&self, peer: u64, mark: u64, held: Digests) {
        if let Some(word) = self.lock().get_mut(&peer) {
            word.told = Some((mark, held));
        }
    }
}

/// A mark of what is held: equal for equal sets, and hardly ever for others.
pub fn mark(held: &BTreeSet<Sha256>) -> u64 {
    held.iter().fold(held.len() as u64, |sum, sha| {
        let first = sha.0.first_chunk().copied().unwrap_or_default();
        sum.wrapping_add(u64::from_le_bytes(first))
    })
}

pub(super) async fn ask(node: &LocalNode, peer: u64) -> Result<proto::HoldingsReply, ClusterError> {
    let mut fast = node.links.to(peer)?.fast;
    let call = fast.holdings(proto::HoldingsRequest {});
    let reply = tokio::time::timeout(TELLING, call)
        .await
        .map_err(|_| ClusterError::Timeout)?
        .map_err(|status| ClusterError::Refused(status.message().to_owned()))?;
    Ok(reply.into_inner())
}

pub(super) fn digests(reply: &proto::HoldingsReply) -> BTreeSet<Sha256> {
    let (digests, _) = reply.digests.as_chunks::<DIGEST_OCTETS>();
    digests.iter().take(TOLD_MAX).copied().map(Sha256).collect()
}

/// Learns what peers hold, whenever that changes.
pub async fn learn(artifacts: Arc<Artifacts>) {
    let (node, holdings) = (&artifacts.node, &artifacts.holdings);
    loop {
        let own = artifacts.blobs.held();
        let mut failed = false;
        for (peer, said) in holdings.unknown() {
            if !node.peers.is_live(peer) {
                continue;
            }
            // Most of the time all hold the same.
            if said == mark(&own) {
                holdings.learn(peer, said, Arc::clone(&own));
                continue;
            }
            match ask(node, peer).await {
                Ok(reply) => holdings.learn(peer, reply.mark, Arc::new(digests(&reply))),
                Err(error) => {
                    tracing::debug!(peer, %error, "a peer does not say which artifacts it has");
                    failed = true;
                }
            }
        }
        if failed {
            tokio::time::sleep(TELLING).await;
        } else {
            holdings.news.notified().await;
            tokio::time::sleep(PAUSE).await;
        }
    }
}

impl Artifacts {
    /// A mark of what this node holds, for its peers.
    pub fn mark(&self) -> u64 {
        mark(&self.blobs.held())
    }

    /// A peer said the mark of what it holds.
    pub fn heard(&self, peer: u64, mark: u64) {
        self.holdings.heard(peer, mark);
    }

    /// A peer left the cluster.
    pub fn forget(&self, peer: u64) {
        self.holdings.forget(peer);
    }

    /// Answers a peer that asks what this node holds.
    pub fn serve_holdings(&self) -> proto::HoldingsReply {
        let held = self.blobs.held();
        let mut digests = Vec::with_capacity(held.len().min(TOLD_MAX) * DIGEST_OCTETS);
        for sha in held.iter().take(TOLD_MAX) {
            digests.extend_from_slice(&sha.0);
        }
        proto::HoldingsReply {
            mark: mark(&held),
            digests: digests.into(),
            partial: self.pulls.partial_copies(),
        }
    }

    /// What a node holds, as far as this one knows.
    pub(super) fn held_by(&self, node: NodeId) -> Option<Digests> {
        match node == self.node.id {
            true => Some(self.blobs.held()),
            false => self.holdings.of(node.0),
        }
    }

    /// Whether a node is known to hold an artifact.
    pub fn holds(&self, node: NodeId, sha256: &Sha256) -> bool {
        let held = self.held_by(node);
        held.is_some_and(|held| held.contains(sha256))
    }

    /// Whether a live peer is known to hold an artifact.
    pub fn is_on_live_peer(&self, sha256: &Sha256) -> bool {
        let live = self.node.peers.live().borrow().clone();
        live.into_iter()
            .any(|peer| self.holds(NodeId(peer), sha256))
    }

    /// How many artifacts and journal files one of the `lost` nodes is known to hold, and none of the `remaining` ones.
    pub fn count_lost(&self, lost: &[NodeId], remaining: &[NodeId]) -> usize {
        let holdings =
            |nodes: &[NodeId]| Vec::from_iter(nodes.iter().filter_map(|node| self.held_by(*node)));
        let (lost, remaining) = (holdings(lost), holdings(remaining));
        self.node.memory.read(|state| {
            let artifacts = state.all::<Artifact>().map(|artifact| artifact.sha256);
            let journal = state.all_journal_files().map(|file| file.sha256);
            let is_lost = |sha256: &Sha256| {
                let holds = |held: &Digests| held.contains(sha256);
                !remaining.iter().any(holds) && lost.iter().any(holds)
            };
            artifacts.chain(journal).filter(is_lost).count()
        })
    }

    /// What these members hold, as far as this node knows.
    pub fn placement(&self, is_meant: impl Fn(&Member) -> bool) -> Placement {
        let members: Vec<(NodeId, String)> = self.node.memory.read(|state| {
            let members = state.members().filter(|member| is_meant(member));
            members
                .map(|member| (member.id, member.name.clone()))
                .collect()
        });
        let nodes = members.into_iter();
        Placement {
            nodes: nodes.map(|(id, name)| (name, self.held_by(id))).collect(),
        }
    }
}

/// Which node holds what, at a moment.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    /// Names of the nodes, with what they hold as far as that is known.
    pub nodes: Vec<(String, Option<Digests>)>,
}

impl Placement {
    /// Names of the nodes that hold an artifact.
    pub fn holders(&self, sha: &Sha256) -> Vec<&str> {
        self.named(|held| held.contains(sha))
    }

    /// Names of the nodes that are known to lack it.
    pub fn missing(&self, sha: &Sha256) -> Vec<&str> {
        self.named(|held| !held.contains(sha))
    }

    fn named(&self, is: impl Fn(&BTreeSet<Sha256>) -> bool) -> Vec<&str> {
        let named = self.nodes.iter().filter_map(|(name, held)| {
            let held = held.as_deref()?;
            is(held).then_some(name.as_str())
        });
        named.collect()
    }
}
