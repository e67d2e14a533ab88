//! Stops the nodes of a cluster once one of its members was recovered, and that new cluster has resumed (ADR 41).
//!
//! The old nodes ask for the proof, and only at the address of that member. So a recovered copy on another host stops
//! nothing, not even while the member is down.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::{NodeId, State};
use prost::Message;
use uuid::Uuid;

use crate::digests::step_out;
use crate::drain::Drain;
use crate::identity::{Files, Successor};
use crate::node::Node;
use crate::peer::join_channel;
use crate::tls::{self, RecoveryClaim};
use crate::wire::proto::peer_client::PeerClient;
use crate::wire::proto::{ProveRecoveryRequest, RecoveryProof};

/// For connecting and asking, which take three round trips.
const ASKING: Duration = Duration::from_secs(3);

/// A node that has just started needs this long to be dialled by a live member.
const LISTENING: Duration = Duration::from_millis(1500);

/// The proof that this node was recovered from a cluster. Nobody gets it before `muster cluster resume`.
pub async fn proof_for(node: &Node, old_cluster: Uuid) -> Option<RecoveryProof> {
    if old_cluster == node.cluster_id || node.memory.read_unless_busy(State::is_paused)? {
        return None;
    }
    let files = Files::at(&node.options.data_dir);
    let read = move || {
        files
            .recovery_proof(old_cluster)
            .map_err(std::io::Error::other)
    };
    let stored = node.memory.host().blocking(None, read).await.ok()??;
    RecoveryProof::decode(&*stored).ok()
}

/// Whether a person has decided that this node goes on in spite of that cluster.
pub fn is_overruled(node: &Node, successor: Uuid) -> bool {
    let known = Files::at(&node.options.data_dir).successor().ok().flatten();
    known.is_some_and(|known| known.is_overruled && known.cluster == successor)
}

/// Takes this node out of service if the node of `successor` at the address of `peer` proves that it was this peer.
pub async fn stop_on_proof(node: &Arc<Node>, drain: &Arc<Drain>, peer: u64, successor: Uuid) {
    let files = Files::at(&node.options.data_dir);
    let Ok(Some(proof)) = tokio::time::timeout(ASKING, ask(node, &files, peer)).await else {
        return;
    };
    let claim = RecoveryClaim {
        cluster: node.cluster_id,
        member: peer,
    };
    let recorded_key = node
        .memory
        .roster(|roster| Some(roster.member(NodeId(peer))?.key_hash));
    let is_proved = recorded_key.is_some_and(|key| claim.is_proved_by(&proof, key.0));
    if !is_proved || !stays_silent(node, peer).await || node.diverged.borrow().is_some() {
        return;
    }
    let reason = format!(
        "node {} was recovered as cluster {successor}, which has resumed. This node may have writes that are lost there, \
         so move its data aside instead of deleting it, and join again. To go on with the old cluster instead, stop the \
         recovered one, and run `muster node reinstate` on this host",
        node.name_of(peer)
    );
    let noted = files.set_successor(&Successor {
        cluster: successor,
        reason: reason.clone(),
        is_overruled: false,
    });
    if let Err(error) = noted {
        tracing::error!(%error, "cannot save which cluster has taken over");
    }
    step_out(node, drain, reason);
}

async fn ask(node: &Node, files: &Files, peer: u64) -> Option<RecoveryProof> {
    let ca_pem = files.ca_pem().ok()?;
    let tls = tls::join_client(tls::pins(&ca_pem)).ok()?;
    let channel = join_channel(&node.links.address_of(peer)?, tls)
        .await
        .ok()?;
    let request = ProveRecoveryRequest {
        cluster: node.cluster_id.to_string(),
    };
    let reply = PeerClient::new(channel)
        .prove_recovery(request)
        .await
        .ok()?;
    Some(reply.into_inner())
}

/// Whether nobody hears from a member for a while. Old nodes that have just started elect no leader meanwhile.
async fn stays_silent(node: &Node, member: u64) -> bool {
    if is_live_anywhere(node, member) {
        return false;
    }
    let _abstention = Abstention::begin(node);
    tokio::time::sleep(LISTENING + node.latency().for_retransmission()).await;
    !is_live_anywhere(node, member)
}

/// Ends also if the wait is cancelled, because the member was removed.
struct Abstention<'a>(&'a Node);

impl<'a> Abstention<'a> {
    fn begin(node: &'a Node) -> Self {
        node.change_abstentions(|abstentions| abstentions.superseded = true);
        Self(node)
    }
}

impl Drop for Abstention<'_> {
    fn drop(&mut self) {
        self.0
            .change_abstentions(|abstentions| abstentions.superseded = false);
    }
}

/// Whether this node or one of its live peers hears from a member. Then only a copy of it was recovered.
fn is_live_anywhere(node: &Node, member: u64) -> bool {
    let hears_it = |peer: &NodeId| {
        let told = node
            .peers
            .live_contact(peer.0)
            .and_then(|contact| contact.status.replication);
        told.is_some_and(|told| told.peer_addresses.contains_key(&member))
    };
    node.peers.is_live(member) || node.members().iter().any(hears_it)
}
