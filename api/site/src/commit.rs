//! Proposes a command, and waits until this node has applied it.

use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::{Command, Proposal, ProposalOutcome, Remember, State};
use muster_types::Problem;
use tokio::time::timeout;

use crate::cluster_error::OrProblem as _;

/// How long a write may take: a little longer than two elections.
pub const WRITE_WAIT: Duration = Duration::from_secs(10);

/// Writes a command in the name of this node. Returns when this node has applied it.
pub async fn propose(cluster: &Cluster, command: Command) -> Result<ProposalOutcome, Problem> {
    commit(cluster, proposal(cluster, command), WRITE_WAIT).await
}

/// A proposal of this node that can be sent again.
pub fn proposal(cluster: &Cluster, command: Command) -> Proposal {
    let since = cluster.read(State::revision);
    Proposal {
        remember: Some(Remember::Retry { since }),
        ..cluster.own_proposal(command)
    }
}

/// Proposes, and waits until this node has applied the proposal. A rejection is an error.
pub async fn commit(
    cluster: &Cluster,
    proposal: Proposal,
    wait: Duration,
) -> Result<ProposalOutcome, Problem> {
    let applied = async {
        let outcome = cluster.propose(proposal).await?;
        cluster.applied(outcome.revision).await;
        Ok(outcome)
    };
    let outcome = timeout(wait, applied)
        .await
        .unwrap_or(Err(muster_raft::ClusterError::Timeout))
        .or_problem()?;
    match &outcome.result {
        Ok(_) => Ok(outcome),
        Err(rejection) => Err(rejection.clone().into()),
    }
}
