//! Nodes of the cluster: their records, and their current status.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_types::cluster::{self as api, Node};
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use super::orders;
use crate::access::Access;
use crate::query::Item;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::Key;
use crate::rest::write::AuthenticatedCaller;
use crate::rest::write::conditions::Conditions;
use crate::rest::{DONE, lookup};
use crate::{App, Shared};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_NODE, get_one);
    handlers.on(&api::DELETE_NODE, remove);
}

async fn get_one(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Encoded<Node>, Problem> {
    match lookup::item(&access.rights, &app, Resource::Nodes, &key) {
        Some(Item::Node(node)) => Ok(Encoded::new(Json(&node.1))),
        _ => Err(lookup::missing(&access.rights, &app, Resource::Nodes, &key)),
    }
}

async fn remove(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let author = orders::authorize(&app, &caller.access)?;
    conditions.check()?;
    check_journal_stays(&app, &key)?;
    tracing::info!(node = key, actor = caller.access.actor.0, "removing a node");
    let removed = app.cluster.remove(&key, author).await;
    removed.map_err(|error| app.refusal(error))?;
    Ok(DONE)
}

/// Refuses to remove a live node while the others still lack a file of the journal that it has.
fn check_journal_stays(app: &App, key: &str) -> Result<(), Problem> {
    let (node, placement) = (app.cluster.find(key).ok(), app.cluster.placement());
    let is_needed = app.cluster.read(|state| {
        let member = node.and_then(|id| state.member(id));
        member.is_some_and(|member| {
            state.all_journal_files().any(|it| {
                placement.holders(&it.sha256) == [&member.name]
                    && !placement.missing(&it.sha256).is_empty()
            })
        })
    });
    if is_needed {
        let why = format!(
            "only node `{key}` has some files of the journal; wait until `muster doctor` no longer says that other nodes lack them"
        );
        return Err(Problem::new(Code::Conflict, why));
    }
    Ok(())
}
