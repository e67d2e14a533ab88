//! How far a rotation of the CA has come, and which agents have the next CA (ADR 49).

use std::collections::BTreeSet;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::Rights;
use muster_storage::model::Sha256;
use muster_types::agent::Authorities;
use muster_types::cluster::{CaRotation, RotationBackup};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::node::Question;
use crate::rotation_obstacles::{Cause, Obstacles};

/// One agent of a machine: that of its OS, or that of a system in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AgentId {
    /// Its machine.
    pub machine: Uuid,
    /// The hash of its credential. After a new install or boot, the machine has another agent.
    pub credential: Sha256,
}

impl AgentId {
    /// Whether its credential is still valid.
    pub fn is_enrolled(&self, state: &State) -> bool {
        let agents = state.agents_of(self.machine);
        agents.is_some_and(|agents| agents.environment_of(&self.credential).is_some())
    }
}

/// The answer of a node to [`Question::AgentsWithCa`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentsWithCa {
    /// The agents that have said that they have saved the CA.
    pub having: BTreeSet<AgentId>,
    /// The others that have called lately.
    pub lacking: BTreeSet<AgentId>,
    /// Those of them that cannot take a new CA. Since 0.8.0.
    pub too_old: BTreeSet<AgentId>,
}

impl AgentsWithCa {
    /// What all these nodes have heard together.
    pub fn merged(answers: impl Iterator<Item = Self>) -> Self {
        answers.fold(Self::default(), |mut all, answer| {
            all.having.extend(answer.having);
            all.lacking.extend(answer.lacking);
            all.too_old.extend(answer.too_old);
            all
        })
    }
}

/// The CAs that agents are to trust.
pub fn authorities(state: &State) -> Option<Authorities> {
    let cluster = state.cluster()?;
    Some(Authorities {
        ca_sha256: cluster.ca_sha256().to_string(),
        next_ca_sha256: cluster.next_ca_sha256().map(|next| next.to_string()),
    })
}

/// The rotation as it stands. It asks all live nodes.
pub async fn status(cluster: &Cluster, rights: &Rights) -> CaRotation {
    let Some(identity) = cluster.read(|state| state.cluster().cloned()) else {
        return CaRotation::default();
    };
    let (obstacles, backup) = tokio::join!(Obstacles::find(cluster, rights), backup(cluster));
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
    let answers = Question::MakesBackups.ask_live_nodes::<bool>(cluster).await;
    Some(match answers.contains(&Some(true)) {
        true => RotationBackup::Scheduled,
        false => RotationBackup::Missing,
    })
}
