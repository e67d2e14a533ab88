//! Counts how often the node of a test asks a quorum. That is what takes time on a node that has none.

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};

use super::{BootTestSite, until};

/// The questions to a quorum since it was made, by all tasks on this thread.
pub struct Questions {
    metrics: PrometheusHandle,
    _counting: metrics::LocalRecorderGuard<'static>,
}

impl Questions {
    pub async fn count_from_now(site: &BootTestSite) -> Self {
        // A node that starts asks once by itself.
        until("the node has caught up", || site.cluster.caught_up_once()).await;
        let recorder = Box::leak(Box::new(PrometheusBuilder::new().build_recorder()));
        Self {
            metrics: recorder.handle(),
            _counting: metrics::set_default_local_recorder(recorder),
        }
    }

    pub fn any(&self) -> bool {
        self.metrics.render().contains("muster_raft_read_index")
    }
}
