//! Problems of the site, and what each node can tell to help with repairs.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use muster_site::cluster_error::OrProblem as _;
use muster_site::node::Question;
use muster_site::visible;
use muster_storage::access::{AccessTarget, Denied, Permissions, Scope, Verb};
use muster_storage::journal::Act;
use muster_storage::model::ObjectKind;
use muster_types::Problem;
use muster_types::cluster::{self as api, Diagnosis, DrillFailure, NodeFacts, NodeLog, Probe};
use serde_json::Value;

use super::health::exposition;
use super::orders;
use crate::access::Access;
use crate::rest::DONE;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{SharedApp, audit};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::DIAGNOSE, diagnose);
    handlers.on(&api::GET_NODE_FACTS, facts);
    handlers.on(&api::GET_NODE_METRICS, metrics);
    handlers.on(&api::GET_NODE_LOG, log);
    handlers.on(&api::FAIL_NODE, fail);
}

/// Findings about the site, with the facts behind them.
async fn diagnose(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<Probe>,
) -> Result<Json<Diagnosis>, Problem> {
    require_site(&access.permissions)?;
    let mut diagnosis = app.node.diagnose(asked.probe, !asked.quick).await;
    let permissions = &access.permissions;
    diagnosis
        .findings
        .retain(|it| may_read(permissions, it.kind.as_deref(), it.key.as_deref()));
    for list in ["unavailable", "doubtful"] {
        if let Some(Value::Array(items)) =
            diagnosis.cluster.as_mut().and_then(|it| it.0.get_mut(list))
        {
            items.retain(|it| may_read(permissions, it["kind"].as_str(), it["key"].as_str()));
        }
    }
    Ok(Json(diagnosis))
}

/// Whether the object that a finding is about may be read. It may be one that viewers do not see, such as a user.
fn may_read(permissions: &Permissions, kind: Option<&str>, key: Option<&str>) -> bool {
    let object = kind.and_then(|it| it.parse::<ObjectKind>().ok()).zip(key);
    object.is_none_or(|(kind, key)| permissions.may(Verb::Read, &AccessTarget::named(kind, key)))
}

/// Findings and logs are free text that can name anything in the site.
fn require_site(permissions: &Permissions) -> Result<(), Denied> {
    let cluster = AccessTarget::all(Scope::Cluster);
    permissions.require(Verb::Read, &cluster)?;
    let why = "the answer can name anything in the site, so you need the permission `read` on all of it; ask an \
               administrator for the role `viewer`";
    match visible::site(permissions) {
        true => Ok(()),
        false => Err(Denied::because(Verb::Read, &cluster, why)),
    }
}

/// Facts about a node.
async fn facts(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(asked): Params<Probe>,
) -> Result<Encoded<NodeFacts>, Problem> {
    require_site(&access.permissions)?;
    let probe = asked.probe;
    let forwarders = probe && !asked.quick;
    // A newer node may tell more than this one knows of.
    let facts = ask(&app, &key, Question::Facts { probe, forwarders }).await?;
    Ok(Encoded::new(Json(facts)))
}

/// The metrics of a node, in the Prometheus text format.
async fn metrics(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Response, Problem> {
    access
        .permissions
        .require(Verb::Read, &AccessTarget::all(Scope::Metrics))?;
    let text = ask(&app, &key, Question::Metrics).await?;
    Ok(exposition(text.as_str().unwrap_or_default().to_owned()))
}

/// The latest log lines of a node. They tell who did what, as the audit record does.
async fn log(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<NodeLog>, Problem> {
    require_site(&access.permissions)?;
    access
        .permissions
        .require(Verb::Read, &AccessTarget::all(Scope::Audit))?;
    let act = orders::on_node(&app, &access, "read", app.cluster.find(&key).or_problem()?);
    audit::record(
        &app,
        Act {
            detail: "log".to_owned(),
            ..act
        },
    )
    .await?;
    let lines = ask(&app, &key, Question::Log).await?;
    let lines = serde_json::from_value(lines).unwrap_or_default();
    Ok(Json(NodeLog { lines }))
}

/// Makes a node fail, for a drill. The caller measures the effect.
async fn fail(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    body: Document<DrillFailure>,
) -> Result<StatusCode, Problem> {
    let how: DrillFailure = body.parse()?;
    let order = match how {
        DrillFailure::Kill { .. } => "kill for a drill".to_owned(),
        DrillFailure::Pause { millis } => format!("pause {millis} ms for a drill"),
    };
    orders::record(
        &app,
        &access,
        Some(app.cluster.find(&key).or_problem()?),
        &order,
    )
    .await?;
    let actor = &access.actor.0;
    tracing::warn!(node = key, actor, "making a node fail for a drill: {how:?}");
    ask(&app, &key, Question::Fail { how }).await?;
    Ok(DONE)
}

async fn ask(app: &SharedApp, key: &str, question: Question) -> Result<Value, Problem> {
    let node = app.cluster.find(key).or_problem()?;
    app.node.ask(node, question).await.or_problem()
}
