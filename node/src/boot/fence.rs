//! Before a machine gets a script that can destroy its data, a quorum commits that an attempt is open (invariant 10).

use std::time::Duration;

use muster_raft::{Cluster, ClusterError};
use muster_storage::command::TokenUse;
use muster_storage::model::{Attempt, Install, InstallPhase, InstallStatus, InstallVerdict};
use muster_storage::{Actor, Command, Effect, Proposal, Rejection, RequestId};
use tokio::time::timeout;
use uuid::Uuid;

/// How long to wait for the commit. iPXE tries the next node after four seconds of silence.
const COMMIT: Duration = Duration::from_millis(2500);

/// Opens an attempt of `install`, or continues the current attempt, and waits until this node has applied that. Returns
/// `None` if the install has changed meanwhile, or has ended because of this boot. The caller must then read the
/// install again.
///
/// # Errors
/// Fails if a quorum does not confirm the attempt in time. The machine must then get no script.
pub async fn open(cluster: &Cluster, install: &Install) -> Result<Option<Attempt>, ClusterError> {
    let machine = install.machine;
    let command = Command::OpenAttempt {
        machine,
        read: install.present(),
        started: install.started,
        node: cluster.node_id(),
    };
    Ok(match commit(cluster, machine, command).await? {
        Ok(Effect::Install(install)) if install.phase == InstallPhase::Open => {
            Some(install.present())
        }
        Ok(_) => None,
        Err(rejection) => {
            tracing::debug!(%machine, error = %rejection, "cannot open an install attempt");
            None
        }
    })
}

/// Ends an attempt as unconfirmed. Returns false if it has ended in another way.
///
/// # Errors
/// Fails if a quorum does not confirm that in time. The machine must then not get its final file.
pub async fn end_unconfirmed(
    cluster: &Cluster,
    machine: Uuid,
    attempt: Attempt,
) -> Result<bool, ClusterError> {
    let status = InstallStatus::Unconfirmed;
    let command = Command::Report {
        machine,
        body: String::new(),
        verdict: Some(InstallVerdict { attempt, status }),
        node: Some(cluster.node_id()),
    };
    let result = commit(cluster, machine, command).await?;
    Ok(matches!(
        result,
        Ok(Effect::Reported(TokenUse::Used | TokenUse::Repeated))
    ))
}

/// Proposes a command for a machine, and waits until this node has applied it.
async fn commit(
    cluster: &Cluster,
    machine: Uuid,
    command: Command,
) -> Result<Result<Effect, Rejection>, ClusterError> {
    let proposal = Proposal::new(
        RequestId(Uuid::new_v4()),
        Actor(format!("machine:{machine}")),
        command,
    );
    let committed = async {
        let outcome = cluster.propose(proposal).await?;
        cluster.applied(outcome.revision).await;
        Ok(outcome.result)
    };
    timeout(COMMIT, committed)
        .await
        .unwrap_or(Err(ClusterError::Timeout))
}
