//! Whether the process is alive, and whether it is ready.

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use muster_storage::access::{Scope, Target, Verb};
use muster_types::Problem;
use muster_types::service::{self as api, Checked, Health};

use crate::Shared;
use crate::access::Access;
use crate::rest::handlers::Handlers;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_HEALTH, healthz);
    handlers.on(&api::GET_READINESS, readyz);
    handlers.on(&api::GET_METRICS, metrics);
}

/// The process is alive and answers.
pub async fn alive() -> Json<Health> {
    health(Checked::Alive, None)
}

fn health(status: Checked, fault: Option<String>) -> Json<Health> {
    Json(Health { status, fault })
}

/// The process is alive and answers, with or without a quorum. The answer includes the fault of the node, if any.
pub async fn healthz(State(app): State<Shared>) -> Json<Health> {
    health(Checked::Alive, app.cluster.fault())
}

/// The node serves and can reach a quorum.
async fn readyz(State(app): State<Shared>) -> Result<Json<Health>, Problem> {
    if app.cluster.is_draining() {
        Err(Problem::new(
            "not_ready",
            "this node is draining and will be stopped",
        ))
    } else if let Some(fault) = app.cluster.fault() {
        Err(Problem::new(
            "not_ready",
            format!("this node no longer takes part in the cluster: {fault}"),
        ))
    } else if !app.cluster.has_quorum() {
        Err(Problem::new("not_ready", "this node cannot reach a quorum"))
    } else {
        Ok(health(Checked::Ready, None))
    }
}

/// Metrics of this node.
pub async fn metrics(State(app): State<Shared>, access: Access) -> Result<Response, Problem> {
    access
        .rights
        .require(Verb::Read, &Target::all(Scope::Metrics))?;
    Ok(exposition(app.node.metrics()))
}

/// An answer in the Prometheus text format.
pub fn exposition(text: String) -> Response {
    let headers = [(
        header::CONTENT_TYPE,
        "text/plain; version=0.0.4; charset=utf-8",
    )];
    (headers, text).into_response()
}
