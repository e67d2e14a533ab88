//! Nodes of the cluster: their records, and their current status.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::cluster_error::OrProblem as _;
use muster_site::query::Item;
use muster_site::visible;
use muster_storage::model::ObjectKind;
use muster_storage::{Command, NodeId};
use muster_types::cluster::{
    self as api, LastCopy, NodeAnswer, NodeImpact, Outage, OutageQuery, RemovedNode,
};
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use super::orders;
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{AuthenticatedCaller, write};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_NODE, get_one);
    handlers.on(&api::GET_NODE_IMPACT, get_impact);
    handlers.on(&api::GET_OUTAGE, get_outage);
    handlers.on(&api::DELETE_NODE, remove);
    handlers.on(&api::CONFIRM_NODE_OFF, confirm_off);
}

async fn get_one(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Encoded<NodeAnswer>, Problem> {
    match lookup::item(&access.permissions, &app, Resource::Nodes, &key) {
        Some(Item::Node(node)) => Ok(Encoded::new(Json(&node.1))),
        _ => Err(lookup::missing(
            &access.permissions,
            &app,
            Resource::Nodes,
            &key,
        )),
    }
}

async fn remove(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let author = orders::authorize(&app, &caller.access)?;
    conditions.check()?;
    tracing::info!(node = key, actor = caller.access.actor.0, "removing a node");
    let removed = app.cluster.remove(&key, author).await;
    removed.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

async fn confirm_off(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<RemovedNode>,
) -> Result<StatusCode, Problem> {
    let RemovedNode { node: key } = body.read()?;
    let unconfirmed = app
        .cluster
        .read_linear(|state| state.unconfirmed_nodes().to_vec())
        .await;
    let mut named = unconfirmed.map_err(|error| app.refusal(error))?;
    named.retain(|removed| removed.name == key || removed.id.to_string() == key);
    let node = match named.as_slice() {
        [removed] => removed.id,
        [] => {
            let why = format!(
                "no removed node `{key}` needs a confirmation; `muster cluster status` lists those that do"
            );
            return Err(Problem::new(Code::NotFound, why));
        }
        several => {
            let ids =
                Vec::from_iter(several.iter().map(|removed| removed.id.to_string())).join(", ");
            let why = format!(
                "several removed nodes had the name `{key}`; confirm each by its id: {ids}"
            );
            return Err(Problem::new(Code::Conflict, why));
        }
    };
    write(&app, caller, None, Command::ConfirmNodeOff { node }).await?;
    Ok(DONE)
}

async fn get_impact(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<NodeImpact>, Problem> {
    let node = app.cluster.find(&key).or_problem()?;
    Ok(Json(impact(&app, &access, node).await))
}

async fn get_outage(
    State(app): State<SharedApp>,
    Params(OutageQuery { nodes }): Params<OutageQuery>,
) -> Result<Json<Outage>, Problem> {
    let keys = nodes
        .as_deref()
        .unwrap_or_default()
        .split(',')
        .map(str::trim);
    let gone = keys
        .filter(|key| !key.is_empty())
        .map(|key| app.cluster.find(key));
    let gone: Vec<NodeId> = gone.collect::<Result<_, _>>().or_problem()?;
    let outage = app.cluster.outage(&gone);
    let (problem, networks) = (outage.problem(), outage.lost_networks());
    Ok(Json(Outage {
        survives: problem.is_none(),
        quorum: outage.has_quorum(),
        lost_files: outage.lost_files(),
        lost_networks: networks.into_iter().map(|network| network.name).collect(),
        problem,
    }))
}

/// What the site would lack without a node.
pub(super) async fn impact(app: &App, access: &Access, node: NodeId) -> NodeImpact {
    let name = app
        .cluster
        .read(|state| Some(state.member(node)?.name.clone()));
    let name = name.unwrap_or_else(|| node.to_string());
    let mut last = app.cluster.last_copies(node).await;
    if !visible::all(&access.permissions, ObjectKind::Artifact) {
        for file in &mut last.files {
            file.name = "<hidden>".to_owned();
        }
    }
    let files = last.summary().map(|files| {
        format!("only node `{name}` has {files}; no other node can serve or copy that while `{name}` is down")
    });
    let mut networks = app.cluster.outage(&[node]).lost_networks();
    networks.retain(|network| network.nodes.contains(&node));
    let networks = networks.into_iter().map(|network| {
        let network = network.name;
        format!("machines in {network} reach only node `{name}`, and cannot boot without it; run `muster doctor`")
    });
    let rooms = app.cluster.rooms(Some(node)).into_iter().filter_map(|room| {
        let (problem, room) = (room.problem?, room.name);
        Some(format!("while `{name}` is down, the site does not survive the loss of room `{room}`: {problem}"))
    });
    let mut warnings = Vec::from_iter(files.into_iter().chain(networks).chain(rooms));
    // Whoever runs a single node knows all that.
    if app.cluster.read(|state| state.members().count()) == 1 {
        warnings.clear();
    }
    let last_copies = last.files.into_iter().map(|file| LastCopy {
        name: file.name,
        size: file.size,
        copied: file.copied,
    });
    NodeImpact {
        live: last.is_live,
        last_copies: last_copies.collect(),
        warnings,
    }
}
