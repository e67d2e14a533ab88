//! Stores an alert of this node as an event of the cluster, as soon as that can be written. The caller logs it at once.

use std::time::Duration;

use muster_raft::{Cluster, ClusterError};
use muster_storage::Command;
use muster_storage::model::{Alert, AlertKind};

/// How often the write is tried. After that, the alert is only in the log.
const ATTEMPTS: u32 = 10;

/// Time between two attempts.
const PAUSE: Duration = Duration::from_secs(2);

/// Writes an event.
pub async fn raise(cluster: Cluster, trouble: AlertKind) {
    let label = trouble.label();
    let command = Command::Alert(Box::new(Alert {
        node: cluster.node_id(),
        trouble,
    }));
    for _ in 0..ATTEMPTS {
        let proposal = cluster.own_proposal(command.clone());
        match cluster.propose(proposal).await {
            // After a time-out the event may be written. A missing event is better than a duplicate.
            Ok(_) | Err(ClusterError::Timeout) => return,
            Err(problem) => {
                tracing::debug!(error = %problem, trouble = label, "an event is not written yet")
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
    tracing::warn!(
        trouble = label,
        "an event could not be written; this log has it alone"
    );
}
