//! Installs, locks and labels of machines, and their timelines.

use std::collections::BTreeMap;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::{get, patch, post, put};
use muster_storage::access::{Rights, Target, Verb};
use muster_storage::model::ObjectKind;
use muster_storage::{Command, Effect};
use muster_types::{Problem, fields};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::access::Access;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{Key, Params, location};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::trial::{self, Force};
use crate::rest::write::{On, permit};
use crate::rest::{DONE, lookup};
use crate::{App, Shared, view};

pub fn machine_router() -> Router<Shared> {
    Router::new()
        .route("/{key}/install", post(order).get(show).delete(cancel))
        .route("/{key}/lock", put(lock).delete(unlock))
        .route("/{key}/labels", patch(label))
        .route("/{key}/report", get(report))
        .route("/{key}/timeline", get(timeline))
}

/// The UUID of a machine of which a part is read. `key` may be its name, UUID, MAC or address.
fn uuid(rights: &Rights, app: &App, key: &str, part: &str) -> Result<Uuid, Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, key)?;
        rights.require(Verb::Read, &Target::machine(machine).field(part))?;
        Ok(machine.uuid)
    })
}

/// The UUID of a machine that is written, with the object that conditions refer to.
fn object(rights: &Rights, app: &App, key: &str) -> Result<(Uuid, (ObjectKind, String)), Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, key)?;
        Ok((machine.uuid, (ObjectKind::Machine, machine.name.clone())))
    })
}

/// An order to install a machine.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Order {
    /// The bootenv that installs it.
    bootenv: String,
    /// How many times it may boot the installer. Default: the setting `install_attempts`.
    attempts: Option<u32>,
}

async fn order(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    Params(force): Params<Force>,
    conditions: Conditions,
    Document(body): Document,
) -> Result<impl IntoResponse, Problem> {
    let Order { bootenv, attempts } = muster_input::read_as(body)?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::OrderInstall {
        machine,
        bootenv: bootenv.clone(),
        attempts,
    };
    permit::command(&app, caller.rights(), &command)?;
    let report = trial::before_install(&app, caller.rights(), machine, &bootenv, force).await?;
    caller.tried(report.as_ref());
    let location = location(&["machines", &object.1, "install"]);
    let outcome = conditions.write(&app, caller, object, command).await?;
    match outcome.result {
        Ok(Effect::Install(install)) => {
            let mut body = app.cluster.read(|state| view::install(state, &install));
            if let Some(report) = report {
                report.warn(&mut body);
            }
            Ok((StatusCode::CREATED, location, axum::Json(body)))
        }
        _ => Err(Problem::new(
            "internal",
            "the cluster confirmed something other than an install",
        )),
    }
}

async fn show(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<axum::Json<Value>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, fields::INSTALL)?;
    let found = app
        .cluster
        .read(|state| Some(view::install(state, state.install(uuid)?)));
    let found = found.ok_or_else(|| {
        Problem::new(
            "not_found",
            format!("machine `{key}` has no install; order one with `muster machines install`"),
        )
    })?;
    Ok(axum::Json(found))
}

async fn cancel(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::CancelInstall { machine };
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

/// An order to lock a machine.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Why {
    /// Why it is locked, for people.
    #[serde(default)]
    reason: String,
}

async fn lock(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    conditions: Conditions,
    Document(body): Document,
) -> Result<axum::Json<Value>, Problem> {
    let Why { reason } = muster_input::read_as(body)?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::LockMachine { machine, reason };
    conditions.write(&app, caller, object, command).await?;
    let lock = app
        .cluster
        .read(|state| Some(view::lock(state, state.lock(machine)?)));
    // Somebody may have unlocked it in the meantime.
    Ok(axum::Json(lock.unwrap_or_default()))
}

async fn unlock(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::UnlockMachine { machine };
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

/// As a JSON merge patch (RFC 7396): null removes a label.
async fn label(
    State(app): State<Shared>,
    On(caller): On,
    Key(key): Key,
    conditions: Conditions,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let changes: LabelChanges = muster_input::read_as(body)?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
    conditions
        .write(&app, caller, object, labelling(machine, &changes))
        .await?;
    Ok(DONE)
}

/// Labels with their new values. A label without a value is removed.
pub type LabelChanges = BTreeMap<String, Option<String>>;

pub fn labelling(machine: Uuid, changes: &LabelChanges) -> Command {
    let removed = changes.iter().filter(|(_, value)| value.is_none());
    let set = changes
        .iter()
        .filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
    Command::LabelMachine {
        machine,
        remove: removed.map(|(name, _)| name.clone()).collect(),
        set: set.collect(),
    }
}

async fn report(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<axum::Json<Value>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, "report")?;
    let report = app.cluster.read(|state| state.report(uuid).cloned());
    let report = report.ok_or_else(|| {
        Problem::new(
            "not_found",
            format!("machine `{key}` has sent no report yet"),
        )
    })?;
    Ok(axum::Json(
        json!({"at": view::time(report.at), "body": report.body}),
    ))
}

/// The facts, ordered by time. Each time comes from the node that saw the fact.
async fn timeline(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<axum::Json<Value>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, "timeline")?;
    Ok(axum::Json(app.cluster.read(|state| {
        let mut facts = state
            .timeline(uuid)
            .map_or_else(Vec::new, |timeline| timeline.facts.iter().collect());
        facts.sort_by_key(|fact| fact.at);
        let items: Vec<Value> = facts.into_iter().map(|it| view::fact(state, it)).collect();
        json!({"items": items, "next": null, "revision": state.revision().0})
    })))
}
