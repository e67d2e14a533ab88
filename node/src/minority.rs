//! Minority mode (invariant 7): tracks since when this node has had no quorum. It reports that in the log, the metrics
//! and the status, and as an event afterwards.

use std::time::Duration;

use metrics::{describe_gauge, gauge};
use muster_raft::Cluster;
use muster_storage::Timestamp;
use muster_storage::model::AlertKind;
use tokio::sync::watch;

use crate::alert;

const MINORITY: &str = "muster_minority";

/// How often the quorum is checked.
const POLL: Duration = Duration::from_millis(250);

/// Describes the metric.
pub fn describe() {
    describe_gauge!(
        MINORITY,
        "1 on a node that has had no quorum for longer than an election takes; `muster cluster status` says which DHCP clients it still serves"
    );
}

/// Whether this node is in minority mode.
#[derive(Clone, Debug)]
pub struct Minority(watch::Sender<Option<Timestamp>>);

impl Default for Minority {
    fn default() -> Self {
        Self(watch::Sender::new(None))
    }
}

impl Minority {
    /// Since when this node has had no quorum. None while it has one, or while an election may still end in time.
    pub fn since(&self) -> Option<Timestamp> {
        *self.0.borrow()
    }

    /// Watches the quorum. Never ends.
    pub async fn watch(self, cluster: Cluster) {
        loop {
            gauge!(MINORITY).set(0.0);
            until(&cluster, false).await;
            let since = cluster.now();
            if cluster.outlast_election().await {
                continue;
            }
            let dhcp = cluster.dhcp_without_quorum();
            tracing::warn!(%since, "minority mode begins: without a quorum this node writes nothing; {dhcp}");
            self.0.send_replace(Some(since));
            gauge!(MINORITY).set(1.0);
            until(&cluster, true).await;
            let until = cluster.now();
            tracing::warn!(%since, %until, "minority mode ends: there is a quorum again");
            self.0.send_replace(None);
            tokio::spawn(alert::raise(
                cluster.clone(),
                AlertKind::Minority { since, until },
            ));
        }
    }
}

/// Waits until there is a quorum, or none.
async fn until(cluster: &Cluster, quorum: bool) {
    while cluster.has_quorum() != quorum {
        tokio::time::sleep(POLL).await;
    }
}
