//! How far a rotation of the CA has come (ADR 49).

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_types::agent::Authorities;
use muster_types::cluster::{CaRotation, RotationBackup};

use crate::rotation_obstacles::{Cause, Obstacles};

/// The CAs that agents are to trust.
pub fn authorities(state: &State) -> Option<Authorities> {
    let cluster = state.cluster()?;
    Some(Authorities {
        ca_sha256: cluster.ca_sha256().to_string(),
        next_ca_sha256: cluster.next_ca_sha256().map(|next| next.to_string()),
    })
}

/// The rotation as it stands. It asks all live nodes.
pub async fn status(cluster: &Cluster, permissions: &Permissions) -> CaRotation {
    let Some(identity) = cluster.read(|state| state.cluster().cloned()) else {
        return CaRotation::default();
    };
    let (obstacles, backup) = tokio::join!(Obstacles::find(cluster, permissions), backup(cluster));
    let status = CaRotation {
        ca_sha256: identity.ca_sha256().to_string(),
        affected: obstacles.list(),
        has_old_keys: Some(identity.keyring.len() > 1),
        backup,
        ..CaRotation::default()
    };
    let Some((next_sha256, next)) = identity.next_ca_sha256().zip(identity.next_ca) else {
        return status;
    };
    CaRotation {
        next_ca_sha256: Some(next_sha256.to_string()),
        next_ca_pem: Some(next.pem),
        began_at: Some(next.since.into()),
        nodes_not_ready: obstacles.names(|cause| matches!(cause, Cause::Node(_))),
        agents_not_ready: obstacles.names(Cause::is_of_agent),
        obstacles: obstacles.sentences(|_| true),
        ..status
    }
}

async fn backup(cluster: &Cluster) -> Option<RotationBackup> {
    if cluster
        .read(|state| state.cluster()?.key_change)?
        .is_backed_up
    {
        return Some(RotationBackup::Done);
    }
    Some(match crate::backups::are_scheduled(cluster).await {
        true => RotationBackup::Scheduled,
        false => RotationBackup::Missing,
    })
}
