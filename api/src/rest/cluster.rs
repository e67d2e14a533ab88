//! The cluster as a whole: status, joining, leadership.

pub mod backup;
pub mod diagnosis;
pub mod health;
pub mod keyring;
pub mod nodes;
pub mod orders;

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use muster_storage::Command;
use muster_types::Problem;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::DONE;
use super::request::body::Document;
use super::request::extract::{Params, location};
use super::write::{On, write};
use crate::cluster_error::OrProblem as _;
use crate::{Shared, audit, view};

/// Longest validity of a join token, in seconds: a year.
const TTL_SECS_MAX: u64 = 365 * 24 * 3600;

pub fn router() -> Router<Shared> {
    Router::new()
        .route("/", get(status))
        .route(
            "/join-tokens",
            post(new_join_token).delete(revoke_join_tokens),
        )
        .route("/transfer", post(transfer))
        .route("/drain", post(drain))
        .route("/upgrade", get(upgrade))
        .route("/finalize", post(finalize))
        .route("/replace", post(replace))
        .route("/renew-certificates", post(renew_certificates))
        .route("/rotate-keys", post(keyring::rotate))
        .route("/backup", get(backup::get))
}

/// The state of the cluster as this node sees it, with or without a quorum.
async fn status(State(app): State<Shared>) -> axum::Json<Value> {
    let status = app.cluster.status();
    let nodes: Vec<Value> = status
        .nodes
        .iter()
        .map(|node| Value::Object(view::node_status(node, status.leader)))
        .collect();
    axum::Json(json!({
        "cluster_id": status.cluster_id,
        "leader": status.leader.map(|leader| leader.0),
        "revision": status.revision.0,
        "quorum": status.quorum,
        "schema": app.cluster.read(muster_storage::State::schema),
        "minority_since": app.node.minority_since().map(view::time),
        "nodes": nodes,
    }))
}

/// An order for a join token.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewJoinToken {
    /// How long it is valid, in seconds.
    #[schemars(range(min = 1, max = TTL_SECS_MAX))]
    ttl_secs: u64,
}

async fn new_join_token(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<Response, Problem> {
    let NewJoinToken { ttl_secs } = muster_input::read_as(body)?;
    if ttl_secs == 0 || ttl_secs > TTL_SECS_MAX {
        return Err(Problem::invalid(
            "ttl_secs",
            format!("must be from 1 to {TTL_SECS_MAX}"),
        ));
    }
    let author = orders::authorize(&app, &caller.access)?;
    let token = app
        .cluster
        .join_token(Duration::from_secs(ttl_secs), author)
        .await
        .or_problem()?;
    Ok((
        StatusCode::CREATED,
        location(&["cluster", "join-tokens"]),
        axum::Json(json!({"token": token})),
    )
        .into_response())
}

async fn revoke_join_tokens(
    State(app): State<Shared>,
    On(caller): On,
) -> Result<StatusCode, Problem> {
    write(&app, caller, None, Command::RevokeJoinTokens).await?;
    Ok(DONE)
}

/// The node that an order is for.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Which {
    /// Its name or id.
    #[serde(default)]
    node: Option<String>,
}

/// Hands leadership to a node, or to any other node if none is named.
async fn transfer(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let Which { node } = muster_input::read_as(body)?;
    let node = node
        .map(|key| app.cluster.find(&key))
        .transpose()
        .or_problem()?;
    orders::record(&app, &caller.access, node, "transfer leadership").await?;
    let handed_over = app.cluster.transfer(node).await;
    handed_over.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Which node takes the place of which.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// The node to remove.
    dead: String,
    /// The node that takes its place.
    new: String,
}

/// Replaces a dead node with a node that has joined.
async fn replace(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let Replacement { dead, new } = muster_input::read_as(body)?;
    let author = orders::authorize(&app, &caller.access)?;
    tracing::info!(
        node = new,
        replaced = dead,
        actor = caller.access.actor.0,
        "replacing a node"
    );
    let replaced = app.cluster.replace(&dead, &new, author).await;
    replaced.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Gives one node or all nodes a new key and certificate.
async fn renew_certificates(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let Which { node } = muster_input::read_as(body)?;
    let node = node
        .map(|key| app.cluster.find(&key))
        .transpose()
        .or_problem()?;
    orders::record(&app, &caller.access, node, "renew certificates").await?;
    tracing::info!(
        node = node.map(tracing::field::display),
        actor = caller.access.actor.0,
        "renewing certificates"
    );
    let renewed = app.cluster.renew_certificates(node).await;
    renewed.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Prepares a node to be stopped; this one if none is named. It is no longer ready, and hands over leadership.
async fn drain(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let Which { node } = muster_input::read_as(body)?;
    let node = match node {
        Some(key) => app.cluster.find(&key).or_problem()?,
        None => app.cluster.node_id(),
    };
    orders::record(&app, &caller.access, Some(node), "drain").await?;
    tracing::info!(%node, actor = caller.access.actor.0, "draining a node");
    let drained = app.cluster.drain(node).await;
    drained.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

#[derive(Deserialize)]
struct Wanted {
    /// The version to upgrade to. Default: the newest version that any node runs.
    to: Option<String>,
}

/// Progress of an upgrade, as this node sees it: which nodes are left, and why none can be taken down now.
async fn upgrade(
    State(app): State<Shared>,
    Params(Wanted { to }): Params<Wanted>,
) -> axum::Json<Value> {
    let upgrade = app.cluster.upgrade(to);
    axum::Json(json!({
        "to": upgrade.to,
        "schema": upgrade.schema,
        "supported_schema": upgrade.supported,
        "raisable_since": upgrade.raisable_since.map(view::time),
        "raise_due": upgrade.raise_due.map(view::time),
        "left": upgrade.left,
        "under_way": upgrade.under_way,
        "not_now": upgrade.not_now,
    }))
}

/// Switches to the newest schema that all nodes support. This cannot be undone.
async fn finalize(
    State(app): State<Shared>,
    On(caller): On,
    Document(body): Document,
) -> Result<axum::Json<Value>, Problem> {
    let Nothing {} = muster_input::read_as(body)?;
    let author = orders::authorize(&app, &caller.access)?;
    let begins_record = author.origin.is_none();
    tracing::info!(
        actor = caller.access.actor.0,
        "switching to the newest schema"
    );
    let raised = app.cluster.finalize(author).await;
    let schema = raised.map_err(|error| app.refusal(error))?;
    if begins_record {
        // The older schema could not store where the order came from.
        let act = caller.access.act("started", "audit", "");
        if audit::record(&app, act.clone()).await.is_err() {
            audit::gather(&app, act);
        }
    }
    Ok(axum::Json(json!({"schema": schema})))
}

/// An empty object.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

/// The certificate of the cluster's authority. It is no secret, and a client needs it before it can log in.
pub async fn authority(State(app): State<Shared>) -> Result<Response, Problem> {
    let pem = app
        .cluster
        .read(|state| Some(state.cluster()?.ca_pem.clone()));
    let pem =
        pem.ok_or_else(|| Problem::new("not_ready", "this node has not joined its cluster yet"))?;
    Ok(([("content-type", "application/x-pem-file")], pem).into_response())
}
