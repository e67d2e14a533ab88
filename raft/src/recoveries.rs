//! The proofs that this cluster has taken over from others. Each node keeps them, and hands them on to those that join.

use muster_storage::State;
use prost::Message;
use uuid::Uuid;

use crate::ClusterError;
use crate::credentials::Credentials;
use crate::identity::Files;
use crate::node::LocalNode;
use crate::tls::RecoveryClaim;
use crate::wire::proto::{ProofSigner, Recovery, RecoveryProof};

/// Stores a proof. The signer comes first, because the file of the proof says that there is one.
pub fn store(files: &Files, recovery: &Recovery) -> Result<(), ClusterError> {
    let old_cluster = recovery.old_cluster.parse();
    let (Ok(old_cluster), Some(proof)) = (old_cluster, &recovery.proof) else {
        return Err(ClusterError::Corrupt(
            "a proof of recovery is incomplete".into(),
        ));
    };
    if let Some(signer) = &recovery.signer {
        files.set_proof_signer(old_cluster, &signer.encode_to_vec())?;
    }
    files.set_recovery_proof(old_cluster, &proof.encode_to_vec())
}

/// None if there is no proof for this cluster, or its file is damaged.
fn load(files: &Files, old_cluster: Uuid) -> Option<Recovery> {
    let proof = files.recovery_proof(old_cluster).ok()??;
    let signer = files.proof_signer(old_cluster).ok().flatten();
    Some(Recovery {
        old_cluster: old_cluster.to_string(),
        proof: Some(RecoveryProof::decode(&*proof).ok()?),
        signer: signer.and_then(|bytes| ProofSigner::decode(&*bytes).ok()),
    })
}

/// All proofs of this node, for a node that joins.
pub async fn all(node: &LocalNode) -> Vec<Recovery> {
    let files = Files::at(&node.options.data_dir);
    // A recovery that has failed may have left one for this cluster.
    let own = node.cluster_id;
    let read = move || {
        let old_clusters = files.recovered_from().into_iter().filter(|old| *old != own);
        Ok(old_clusters.filter_map(|old| load(&files, old)).collect())
    };
    let read = node.memory.host().blocking(None, read).await;
    read.unwrap_or_default()
}

/// The proof for the nodes of an old cluster. Nobody gets it before `muster cluster resume`.
pub async fn proof_for(
    node: &LocalNode,
    credentials: &Credentials,
    old_cluster: Uuid,
) -> Option<RecoveryProof> {
    // A node that has just joined does not know yet whether the cluster is paused.
    let has_resumed = |state: &State| state.cluster().is_some() && !state.is_paused();
    if old_cluster == node.cluster_id || !node.memory.read_unless_busy(has_resumed)? {
        return None;
    }
    let files = Files::at(&node.options.data_dir);
    let read = move || Ok(load(&files, old_cluster));
    let recovery = node.memory.host().blocking(None, read).await.ok()??;
    let proof = recovery.proof?;
    let Some(signer) = &recovery.signer else {
        return Some(proof);
    };
    let claim = RecoveryClaim {
        cluster: old_cluster,
        member: signer.member,
    };
    let own = credentials.own.lock().await;
    claim.bind(proof, signer, &own.key).ok()
}
