//! Stops the nodes of a cluster once one of its members was recovered, and that new cluster has resumed (ADR 41).
//!
//! The old nodes ask for the proof, and only at the addresses of their members. So a recovered copy on another host stops
//! nothing, not even while the member is down.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::NodeId;
use uuid::Uuid;

use crate::digests::step_out;
use crate::drain::Drain;
use crate::identity::{Files, Successor};
use crate::node::LocalNode;
use crate::peer::join_channel;
use crate::tls::{self, PeerCertificate, PeerTrust, RecoveryClaim, ShownCertificate};
use crate::wire::proto::peer_client::PeerClient;
use crate::wire::proto::{ProveRecoveryRequest, RecoveryProof};

/// For connecting and asking, which take three round trips.
const ASKING: Duration = Duration::from_secs(3);

/// A node that has just started needs this long to be dialled by a live member.
const LISTENING: Duration = Duration::from_millis(1500);

/// Whether a person has decided that this node goes on in spite of that cluster.
pub fn is_overruled(node: &LocalNode, successor: Uuid) -> bool {
    let known = Files::at(&node.options.data_dir).successor().ok().flatten();
    known.is_some_and(|known| known.is_overruled && known.cluster == successor)
}

/// Takes this node out of service if whatever answers at the address of `peer` proves a recovery. `trusted_cluster` is
/// the cluster that a certificate of a trusted CA has named there.
pub async fn stop_on_proof(
    (node, drain, trust): (&Arc<LocalNode>, &Arc<Drain>, &PeerTrust),
    peer: u64,
    trusted_cluster: Option<Uuid>,
) {
    let Ok(Some((proof, shown))) = tokio::time::timeout(ASKING, ask(node, peer)).await else {
        return;
    };
    let Some(claim) = proved_claim(node, peer, &proof) else {
        return;
    };
    let successor = match claim.is_bound_to(&proof, shown.key_hash()) {
        true => proof.new_cluster.parse().ok(),
        // A stored proof may have no binding. Without the CA, it could be the replay of a drill's.
        false => trusted_cluster.filter(|_| trust.has_issued(&shown)),
    };
    let Some(successor) = successor.filter(|successor| !is_overruled(node, *successor)) else {
        return;
    };
    if !stays_silent(node, claim.member).await || node.diverged.borrow().is_some() {
        return;
    }
    let reason = format!(
        "node {} was recovered as cluster {successor}, which has resumed. This node may have writes that are lost there, \
         so move its data aside instead of deleting it, and join again. To go on with the old cluster instead, stop the \
         recovered one, and run `muster node reinstate` on this host",
        node.name_of(claim.member)
    );
    let noted = Files::at(&node.options.data_dir).set_successor(&Successor {
        cluster: successor,
        reason: reason.clone(),
        is_overruled: false,
    });
    if let Err(error) = noted {
        tracing::error!(%error, "cannot save which cluster has taken over");
    }
    step_out(node, drain, reason);
}

/// The recovery that a proof shows. A node with a quorum accepts only that of the member whose address has answered.
fn proved_claim(node: &LocalNode, peer: u64, proof: &RecoveryProof) -> Option<RecoveryClaim> {
    let mut members = node.members();
    if !node.is_in_minority() {
        members.retain(|member| member.0 == peer);
    }
    members.into_iter().find_map(|id| {
        let recorded = node.memory.roster(|it| Some(it.member(id)?.key_hash))?;
        let claim = RecoveryClaim {
            cluster: node.cluster_id,
            member: id.0,
        };
        claim.is_proved_by(proof, recorded.0).then_some(claim)
    })
}

/// Returns the proof, and the certificate of the node that has sent it.
async fn ask(node: &LocalNode, peer: u64) -> Option<(RecoveryProof, PeerCertificate)> {
    let shown = ShownCertificate::default();
    let tls = tls::proof_client(&shown).ok()?;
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
    Some((reply.into_inner(), shown.get()?.clone()))
}

/// Whether nobody hears from a member for a while. Old nodes that have just started elect no leader meanwhile.
async fn stays_silent(node: &LocalNode, member: u64) -> bool {
    if is_live_anywhere(node, member) {
        return false;
    }
    let _abstention = Abstention::begin(node);
    tokio::time::sleep(LISTENING + node.latency().for_retransmission()).await;
    !is_live_anywhere(node, member)
}

/// Ends also if the wait is cancelled, because the member was removed.
struct Abstention<'a>(&'a LocalNode);

impl<'a> Abstention<'a> {
    fn begin(node: &'a LocalNode) -> Self {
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
fn is_live_anywhere(node: &LocalNode, member: u64) -> bool {
    let hears_it = |peer: &NodeId| {
        let told = node
            .peers
            .live_contact(peer.0)
            .and_then(|contact| contact.status.replication);
        told.is_some_and(|told| told.peer_addresses.contains_key(&member))
    };
    node.peers.is_live(member) || node.members().iter().any(hears_it)
}
