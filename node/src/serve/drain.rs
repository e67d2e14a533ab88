//! How a node stops without an interruption for clients.

use std::time::Duration;

use muster_api::{App, audit};
use tokio_util::sync::CancellationToken;

use super::api::Api;
use super::services::Services;

/// How long a node may take to stop. After that it just ends.
const DRAIN: Duration = Duration::from_secs(10);

/// How much of that time running transfers may take.
const WIND_DOWN: Duration = Duration::from_secs(5);

/// How much of it the last entries of the audit record may take. Without a quorum they cannot be written.
const FLUSH: Duration = Duration::from_secs(1);

/// Stops all services, because their answers cannot be trusted. The API goes on and says why.
pub(super) async fn step_out(stopping: &CancellationToken, services: &mut Services) {
    stopping.cancel();
    if tokio::time::timeout(WIND_DOWN, services.finish())
        .await
        .is_err()
    {
        tracing::warn!("some services did not stop in time");
    }
}

/// Drains the node; what has not ended after [`DRAIN`] is left.
pub(super) async fn drain(app: &App, stopping: &CancellationToken, services: Services, api: Api) {
    let left = leave(app, stopping, services, api);
    if tokio::time::timeout(DRAIN, left).await.is_err() {
        tracing::warn!("the node did not drain in time");
    }
}

/// Hands over what others can do, waits for running transfers, and stops.
async fn leave(app: &App, stopping: &CancellationToken, mut services: Services, api: Api) {
    tracing::info!("draining");
    app.cluster.prepare_to_stop().await;
    services.addresses.handed_over(app.cluster.node_id()).await;
    stopping.cancel();
    let wound_down = async {
        tokio::join!(services.finish(), api.finish());
    };
    if tokio::time::timeout(WIND_DOWN, wound_down).await.is_err() {
        tracing::warn!("some transfers did not end in time");
    }
    if tokio::time::timeout(FLUSH, audit::flush(app))
        .await
        .is_err()
    {
        tracing::warn!("the last refusals are not in the audit log");
    }
    app.cluster.stop().await;
    tracing::info!("stopped");
}
