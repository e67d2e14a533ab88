//! Keeps a status stream open to one peer, and draws conclusions from how dialling it fails.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::NodeId;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Status, Streaming};
use uuid::Uuid;

use super::{Direction, Heartbeats, LOOK, StatusSources, beats};
use crate::node::LocalNode;
use crate::peer::{DialFailure, PeerRefusal, REMOVED};
use crate::wire::proto;
use crate::{copies, digests, superseded};

/// A stream on which nothing arrives for as long as this is given up.
const STALL: Duration = Duration::from_millis(1500);
/// Between two attempts at a peer that turns this node away.
const TURNED_AWAY: Duration = Duration::from_secs(5);
/// Between two questions to a node that has taken the address of a peer.
const ASK_AGAIN: Duration = Duration::from_millis(500);
/// The first call after a broken stream may still be put on the broken connection. So the first attempts are only this
/// far apart.
const QUICK_RETRY: Duration = Duration::from_millis(5);
const QUICK_RETRIES: u32 = 5;
/// A peer whose status still arrives this long after its host began to refuse connections has not ended: a firewall
/// rejects them.
const LAST_STATUS: Duration = Duration::from_millis(500);

/// Dials one peer.
pub struct PeerDialler {
    pulse: Arc<Heartbeats>,
    peer: u64,
    /// Whether the peer took this node for a copy the last time.
    is_doubted: bool,
    /// Since when its host has refused all connections.
    refused_since: Option<Instant>,
}

impl PeerDialler {
    pub fn new(pulse: &Arc<Heartbeats>, peer: u64) -> Self {
        Self {
            pulse: Arc::clone(pulse),
            peer,
            is_doubted: false,
            refused_since: None,
        }
    }

    /// Dials again whenever the stream ends. Never ends.
    pub async fn run(mut self) {
        let mut quick_retries = 0;
        loop {
            if self.converse().await {
                // The stream broke: dial again at once, and take a refusal for death.
                quick_retries = QUICK_RETRIES;
            } else if quick_retries > 0 {
                quick_retries -= 1;
                sleep(QUICK_RETRY).await;
            } else {
                sleep(LOOK).await;
            }
        }
    }

    fn patience(&self) -> Duration {
        let latency = self.pulse.sources.node.peers.latency_to(self.peer);
        STALL + latency.for_retransmission()
    }

    /// Talks to the peer until the stream ends. Returns whether anything was heard.
    async fn converse(&mut self) -> bool {
        let was_doubted = std::mem::take(&mut self.is_doubted);
        let Ok(link) = self.pulse.sources.node.links.to(self.peer) else {
            return false;
        };
        let mut fast = link.fast;
        let call = fast.pulse(beats(
            Arc::clone(&self.pulse),
            self.peer,
            Direction::Dialled,
        ));
        match timeout(self.patience(), call).await {
            Ok(Ok(reply)) => {
                self.refused_since = None;
                self.listen(reply.into_inner()).await
            }
            Ok(Err(status)) => {
                self.failed(&status, link.gate.failure(), was_doubted).await;
                false
            }
            Err(_) => false,
        }
    }

    async fn listen(&self, mut arriving: Streaming<proto::Beat>) -> bool {
        let mut heard = false;
        loop {
            match timeout(self.patience(), arriving.message()).await {
                Ok(Ok(Some(beat))) => {
                    self.pulse.answered.lock().insert(self.peer, Instant::now());
                    self.pulse.take(self.peer, beat);
                }
                Ok(Err(status)) => {
                    turned_away(&self.pulse.sources.node, self.peer, &status).await;
                    return heard;
                }
                Ok(Ok(None)) | Err(_) => return heard,
            }
            heard = true;
        }
    }

    async fn failed(&mut self, status: &Status, failure: Option<DialFailure>, was_doubted: bool) {
        let sources = &self.pulse.sources;
        let node = &sources.node;
        if failure == Some(DialFailure::Refused) {
            let since = *self.refused_since.get_or_insert_with(Instant::now);
            let contact = node.peers.contact(self.peer);
            if contact.is_none_or(|contact| contact.at < since + LAST_STATUS) {
                node.peers.refused(self.peer);
            }
        } else if let Some(DialFailure::RefoundedCluster(cluster)) = failure {
            met_stranger(sources, self.peer, cluster).await;
        } else if failure == Some(DialFailure::ForeignCluster) {
            // Either side may have replaced its CA since a recovery.
            ask_for_proof(sources, self.peer, None).await;
        } else if let Some(DialFailure::OtherMember(other)) = failure {
            ask_newcomer(node, self.peer, other).await;
        } else if let Some(why) = copies::why_refused(node, status) {
            self.is_doubted = true;
            if was_doubted && node.check_running().is_ok() {
                digests::step_out(node, &sources.drain, why);
            }
            sleep(copies::DOUBT).await;
        } else {
            turned_away(node, self.peer, status).await;
        }
    }
}

/// At a peer's address there is a node of another cluster that has the same CA or a later one:
/// the cluster was recovered or restored. If this node still has a quorum, it goes on until it
/// gets the proof of a recovery. Otherwise the other cluster is the right one.
async fn met_stranger(sources: &StatusSources, peer: u64, cluster: Uuid) {
    let node = &sources.node;
    if superseded::is_overruled(node, cluster) || node.diverged.borrow().is_some() {
        return sleep(TURNED_AWAY).await;
    }
    tracing::error!(
        peer,
        %cluster,
        "at a peer's address there is a node of another cluster that has the same CA"
    );
    if node.is_in_minority() && !node.peers.is_live(peer) {
        node.note_removal(format!(
            "the cluster was recovered or restored without this node, and is now cluster {cluster}. This node \
             may have writes that are lost there, so move its data aside instead of deleting it, and join again"
        ));
    }
    let end = Instant::now() + TURNED_AWAY;
    while Instant::now() < end {
        ask_for_proof(sources, peer, Some(cluster)).await;
    }
}

async fn ask_for_proof(sources: &StatusSources, peer: u64, trusted_cluster: Option<Uuid>) {
    let parts = (&sources.node, &sources.drain, &sources.trust);
    superseded::stop_on_proof(parts, peer, trusted_cluster).await;
    sleep(ASK_AGAIN).await;
}

/// A node that has joined since answers at the address of `peer`. It may be the only one that can tell this node of
/// its removal.
async fn ask_newcomer(node: &LocalNode, peer: u64, newcomer: u64) {
    if node.members().contains(&NodeId(newcomer)) {
        return;
    }
    if let Ok(mut channel) = node
        .links
        .side_channel(newcomer, node.links.address_of(peer))
    {
        let call = channel.client.probe(proto::ProbeRequest::default());
        if let Ok(Err(status)) = timeout(STALL, call).await {
            turned_away(node, newcomer, &status).await;
        }
    }
    sleep(ASK_AGAIN).await;
}

/// A peer answered with an error. If it refuses this node, wait before the next attempt.
async fn turned_away(node: &LocalNode, peer: u64, status: &Status) {
    // A copy is refused again at its next attempt.
    if status.code() != Code::PermissionDenied || copies::why_refused(node, status).is_some() {
        return;
    }
    if PeerRefusal::of(status) == Some(PeerRefusal::Removed) {
        node.note_removal(format!("{REMOVED}; move its data aside and join again"));
    }
    tracing::error!(peer, error = status.message(), "a peer refuses this node");
    sleep(TURNED_AWAY).await;
}
