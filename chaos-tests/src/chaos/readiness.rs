//! Asks every node whether it is ready, as a load balancer does, and records how far it has come.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use super::endpoints::{Endpoint, Endpoints};
use super::history::{History, HistoryRecord, Readiness};
use crate::lab::node::LabClusterStatus;
use crate::lab::socket::SocketCall;

/// Between two rounds.
const PAUSE: Duration = Duration::from_millis(500);
/// A node that takes longer to answer counts as not ready.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Asks until the run is over.
pub fn watch(endpoints: &Endpoints, history: &History, over: &AtomicBool) {
    while !over.load(Ordering::Relaxed) {
        for endpoint in endpoints.all() {
            let ready_at_revision = revision_if_ready(&endpoint);
            history.add(HistoryRecord::Readiness(Readiness {
                at: history.now(),
                node: endpoint.name,
                ready_at_revision,
            }));
        }
        thread::sleep(PAUSE);
    }
}

fn revision_if_ready(endpoint: &Endpoint) -> Option<u64> {
    get(endpoint, "/readyz")?;
    let status: LabClusterStatus = serde_json::from_str(&get(endpoint, "/api/v1/cluster")?).ok()?;
    Some(status.revision)
}

/// The body, if the answer is 200.
fn get(endpoint: &Endpoint, path: &str) -> Option<String> {
    let call = SocketCall {
        method: "GET",
        path,
        ..SocketCall::default()
    };
    let answer = call.ask(&endpoint.socket, TIMEOUT).ok()?;
    (answer.status == 200).then_some(answer.body)
}
