//! Counts how often the node of a test asks a quorum. That is what takes time on a node that has none.

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};

/// The questions to a quorum since it was made, by all tasks on this thread.
pub struct Questions {
    metrics: PrometheusHandle,
    _counting: metrics::LocalRecorderGuard<'static>,
}

impl Questions {
    pub fn count_from_now() -> Self {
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
