//! A writer for each node. The other clients choose nodes at random, so all of them may wait for one that hangs.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::json;

use super::endpoints::Endpoints;
use super::history::{History, HistoryRecord};
use crate::lab::socket::SocketCall;

const PAUSE: Duration = Duration::from_millis(200);
const ANSWER: Duration = Duration::from_secs(5);

/// Writes through the member at this position until the run is over.
pub fn run(position: usize, endpoints: &Endpoints, history: &History, over: &AtomicBool) {
    let name = format!("writer-{position}");
    let path = format!("/api/v1/profiles/{name}");
    while !over.load(Ordering::Relaxed) {
        thread::sleep(PAUSE);
        let Some(endpoint) = endpoints.all().into_iter().nth(position) else {
            continue;
        };
        let call = SocketCall {
            method: "PUT",
            path: &path,
            body: Some(json!({"name": name, "params": {"value": history.now()}}).to_string()),
            ..SocketCall::default()
        };
        if call
            .ask(&endpoint.socket, ANSWER)
            .is_ok_and(|answer| answer.status < 300)
        {
            history.add(HistoryRecord::Written {
                at: history.now(),
                node: endpoint.name,
            });
        }
    }
}
