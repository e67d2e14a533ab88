//! The cluster as a whole: status, joining, leadership.

pub mod backup;
pub mod ca_rotation;
pub mod diagnosis;
pub mod health;
pub mod keyring;
pub mod nodes;
pub mod orders;
pub mod pending;
mod upgrade_grants;
mod upgrade_steps;

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use muster_site::cluster_error::OrProblem as _;
use muster_site::{view, visible};
use muster_storage::model::ObjectKind;
use muster_storage::{Command, NodeId};
use muster_types::cluster::{
    self as api, ClusterAnswer, Finalized, JOIN_TTL_SECS_MAX, JoinToken, NewJoinToken, NodeChoice,
    Nothing, Replacement, TimeCorrection, Upgrade, UpgradeQuery,
};
use muster_types::{Code, Problem};

use super::DONE;
use super::request::body::Document;
use super::request::extract::{Params, location};
use super::write::{AuthenticatedCaller, write};
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_CLUSTER, status);
    handlers.on(&api::CREATE_JOIN_TOKEN, new_join_token);
    handlers.on(&api::REVOKE_JOIN_TOKENS, revoke_join_tokens);
    handlers.on(&api::TRANSFER_LEADERSHIP, transfer);
    handlers.on(&api::DRAIN_NODE, drain);
    handlers.on(&api::END_DRAIN, end_drain);
    handlers.on(&api::GET_UPGRADE, upgrade);
    handlers.on(&api::FINALIZE_UPGRADE, finalize);
    handlers.on(&api::CORRECT_TIME, correct_time);
    handlers.on(&api::REPLACE_NODE, replace);
    handlers.on(&api::RENEW_CERTIFICATES, renew_certificates);
    handlers.on(&muster_types::service::GET_AUTHORITY, authority);
    ca_rotation::bind(handlers);
}

/// The state of the cluster as this node sees it, with or without a quorum.
async fn status(State(app): State<SharedApp>, access: Access) -> Json<ClusterAnswer> {
    let status = app.cluster.status();
    let mut warnings = [app.node.reachability_warnings(), status.latency_warnings()].concat();
    if visible::all(&access.permissions, ObjectKind::Reservation) {
        warnings.extend(app.cluster.reservation_warnings());
    }
    let nodes = status
        .nodes
        .iter()
        .map(|node| view::node_status(node, status.leader));
    Json(ClusterAnswer {
        cluster_id: Some(status.cluster_id.to_string()),
        leader: status.leader.map(|leader| leader.0),
        revision: status.revision.0,
        quorum: status.quorum,
        schema: app.cluster.read(muster_storage::State::schema),
        minority_since: app.node.minority_since().map(Into::into),
        minority_dhcp: app
            .node
            .minority_since()
            .map(|_| app.cluster.dhcp_without_quorum().to_owned()),
        unconfirmed_nodes: app.cluster.read(|state| {
            state
                .unconfirmed_nodes()
                .iter()
                .map(|removed| removed.name.clone())
                .collect()
        }),
        nodes: nodes.collect(),
        rooms: view::rooms(&app.cluster),
        virtual_ips: app.node.virtual_ips(),
        console_url: app
            .cluster
            .read(|state| Some(state.member(app.cluster.node_id())?.console_url())),
        warnings,
    })
}

async fn new_join_token(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NewJoinToken>,
) -> Result<Encoded<JoinToken>, Problem> {
    let NewJoinToken { ttl_secs } = body.read()?;
    if ttl_secs == 0 || ttl_secs > JOIN_TTL_SECS_MAX {
        return Err(Problem::invalid(
            "ttl_secs",
            format!("must be from 1 to {JOIN_TTL_SECS_MAX}"),
        ));
    }
    let author = orders::authorize(&app, &caller.access)?;
    let token = app
        .cluster
        .join_token(Duration::from_secs(ttl_secs), author)
        .await
        .or_problem()?;
    let location = location(&["cluster", "join-tokens"]);
    Ok(Encoded::created(location, JoinToken { token }))
}

async fn revoke_join_tokens(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
) -> Result<StatusCode, Problem> {
    write(&app, caller, None, Command::RevokeJoinTokens).await?;
    Ok(DONE)
}

/// The node that an order names.
fn chosen(app: &App, body: Document<NodeChoice>) -> Result<Option<NodeId>, Problem> {
    let node = body.read()?.node.map(|key| app.cluster.find(&key));
    node.transpose().or_problem()
}

/// Hands leadership to a node, or to any other node if none is named.
async fn transfer(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NodeChoice>,
) -> Result<StatusCode, Problem> {
    let node = chosen(&app, body)?;
    orders::record(&app, &caller.access, node, "transfer leadership").await?;
    let handed_over = app.cluster.transfer(node).await;
    handed_over.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Replaces a dead node with a node that has joined.
async fn replace(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Replacement>,
) -> Result<StatusCode, Problem> {
    let Replacement { dead, new } = body.read()?;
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
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NodeChoice>,
) -> Result<StatusCode, Problem> {
    let node = chosen(&app, body)?;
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
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NodeChoice>,
) -> Result<StatusCode, Problem> {
    let node = chosen(&app, body)?.unwrap_or(app.cluster.node_id());
    orders::record(&app, &caller.access, Some(node), "drain").await?;
    tracing::info!(%node, actor = caller.access.actor.0, "draining a node");
    let drained = app.cluster.drain(node).await;
    drained.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Lets a node that is drained take work again; this one if none is named.
async fn end_drain(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NodeChoice>,
) -> Result<StatusCode, Problem> {
    let node = chosen(&app, body)?.unwrap_or(app.cluster.node_id());
    orders::record(&app, &caller.access, Some(node), "end the drain").await?;
    let ended = app.cluster.end_drain(node).await;
    ended.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Progress of an upgrade, as this node sees it: which nodes are left, and why none can be taken down now.
async fn upgrade(
    State(app): State<SharedApp>,
    access: Access,
    Params(UpgradeQuery { to }): Params<UpgradeQuery>,
) -> Json<Upgrade> {
    let mut upgrade = app.cluster.upgrade(to);
    let refusal = upgrade.warnings.first().cloned();
    upgrade
        .warnings
        .extend(upgrade_steps::outdated_common(&app, &access.permissions));
    let now = app.cluster.now();
    upgrade.warnings.extend(
        app.cluster
            .read(|state| upgrade_grants::warnings(&access.permissions, state, now)),
    );
    let impact = match upgrade.left.first().map(|name| app.cluster.find(name)) {
        Some(Ok(next)) => nodes::impact(&app, &access, next).await.warnings,
        _ => Vec::new(),
    };
    Json(Upgrade {
        steps: upgrade_steps::remaining(&app, &access.permissions, &upgrade).await,
        impact,
        to: upgrade.to,
        schema: upgrade.schema,
        supported_schema: upgrade.supported,
        raisable_since: upgrade.raisable_since.map(Into::into),
        raise_due: upgrade.raise_due.map(Into::into),
        left: upgrade.left,
        under_way: upgrade.under_way,
        not_now: upgrade.not_now,
        refusal,
        warnings: upgrade.warnings,
    })
}

/// Switches to the newest schema that all nodes support. This cannot be undone.
async fn finalize(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Nothing>,
) -> Result<Json<Finalized>, Problem> {
    let Nothing {} = body.read()?;
    let author = orders::authorize(&app, &caller.access)?;
    tracing::info!(
        actor = caller.access.actor.0,
        "switching to the newest schema"
    );
    let raised = app.cluster.finalize(author).await;
    let schema = raised.map_err(|error| app.refusal(error))?;
    Ok(Json(Finalized { schema }))
}

async fn correct_time(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Nothing>,
) -> Result<Json<TimeCorrection>, Problem> {
    let Nothing {} = body.read()?;
    let author = orders::authorize(&app, &caller.access)?;
    let corrected = app.cluster.correct_time(author).await;
    let [from, to] = corrected
        .map_err(|error| app.refusal(error))?
        .map(Into::into);
    Ok(Json(TimeCorrection { from, to }))
}

/// The certificate of the cluster's authority. It is no secret, and a client needs it before it can log in.
async fn authority(State(app): State<SharedApp>) -> Result<Response, Problem> {
    let pem = app
        .cluster
        .read(|state| Some(state.cluster()?.ca_pem.clone()));
    let pem = pem
        .ok_or_else(|| Problem::new(Code::NotReady, "this node has not joined its cluster yet"))?;
    Ok(([("content-type", "application/x-pem-file")], pem).into_response())
}
