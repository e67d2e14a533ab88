//! Sets the cluster's time on the order of an administrator.

use muster_storage::{Command, Timestamp};

use crate::ClusterError;
use crate::clock::BEHIND;
use crate::cluster_time::agreed_now;
use crate::node::LocalNode;
use crate::proposals::{Author, Proposals};

/// Sets the cluster's time to that of the nodes' clocks, forward or back. Returns the time before and after.
pub async fn correct(
    node: &LocalNode,
    proposals: &Proposals,
    author: Author,
) -> Result<[Timestamp; 2], ClusterError> {
    let disagree = "no majority of the nodes' clocks shows the same time; set the clocks first";
    let to = Timestamp(agreed_now(node).ok_or_else(|| ClusterError::Refused(disagree.to_owned()))?);
    let from = node.memory.now();
    let command = match to > from {
        _ if to.0.abs_diff(from.0) <= BEHIND => return Ok([from, from]),
        true => Command::CorrectTime { to },
        false => Command::SetTimeBack { to },
    };
    let refused =
        |rejection: muster_storage::Rejection| ClusterError::Refused(rejection.to_string());
    node.memory
        .read(|state| state.check_needs(&command))
        .map_err(refused)?;
    let outcome = proposals.command(author, command).await?;
    outcome.result.map_err(refused)?;
    node.wait_applied(outcome.revision.log_index()).await;
    Ok([from, to])
}
