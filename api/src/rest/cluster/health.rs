//! Whether the process is alive, and whether it is ready.

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use muster_raft::HealthState;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_types::service::{self as api, Checked, Health};
use muster_types::{Code, Problem};

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_HEALTH, healthz);
    handlers.on(&api::GET_READINESS, readyz);
    handlers.on(&api::GET_METRICS, metrics);
}

/// The process is alive, but does not serve for this reason.
pub fn not_serving(why: &str, fault: Option<String>) -> Json<Health> {
    Json(Health {
        status: Checked::Alive,
        fault,
        not_ready: Some(why.to_owned()),
        ..Health::default()
    })
}

/// The process is alive and answers, with or without a quorum. The answer includes the fault of the node, if any.
async fn healthz(State(app): State<SharedApp>) -> Json<Health> {
    let fault = app.cluster.fault();
    let has_quorum = app.cluster.has_quorum();
    let no_quorum = match app.cluster.health().state {
        HealthState::NoQuorum => true,
        HealthState::Healthy => !has_quorum,
        _ => false,
    };
    Json(Health {
        status: Checked::Alive,
        not_ready: why_not_ready(&app),
        only_draining: app.cluster.is_draining() && has_quorum && fault.is_none(),
        no_quorum,
        fault,
    })
}

/// The node serves, reaches a quorum and is healthy.
async fn readyz(State(app): State<SharedApp>) -> Result<Json<Health>, Problem> {
    match why_not_ready(&app) {
        Some(why) => Err(Problem::new(Code::NotReady, why)),
        None => Ok(Json(Health {
            status: Checked::Ready,
            ..Health::default()
        })),
    }
}

fn why_not_ready(app: &App) -> Option<String> {
    let health = app.cluster.health();
    let has_quorum = app.cluster.has_quorum();
    if app.cluster.is_draining() {
        let also = if has_quorum {
            ""
        } else {
            ", and cannot reach a quorum"
        };
        return Some(format!("this node is draining and will be stopped{also}"));
    }
    let reason = health.reason;
    match health.state {
        HealthState::Healthy if has_quorum => None,
        // An election is too short to change the verdict, but requests should not wait for it.
        HealthState::Healthy | HealthState::NoQuorum => {
            Some("this node cannot reach a quorum".to_owned())
        }
        HealthState::Fault => Some(format!(
            "this node no longer takes part in the cluster: {reason}"
        )),
        _ => Some(format!("this node is not healthy: {reason}")),
    }
}

/// Metrics of this node.
pub async fn metrics(State(app): State<SharedApp>, access: Access) -> Result<Response, Problem> {
    access
        .permissions
        .require(Verb::Read, &AccessTarget::all(Scope::Metrics))?;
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
