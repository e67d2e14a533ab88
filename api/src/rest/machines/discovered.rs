//! Machines that nobody has accepted, and the hardware of those that are known.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::view;
use muster_storage::Command;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::command::{DiscoveryCommand, PutMode};
use muster_storage::model::{self, DiscoveryReport, Mac, Machine, Object, ObjectKind};
use muster_types::cluster::Nothing;
use muster_types::discovery::{self as api, Acceptance, Accepted, Discovered, Inventory};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::query::Paging;
use muster_types::values::Page;
use muster_types::{Code, Problem, fields};
use uuid::Uuid;

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::rest::write::{AuthenticatedCaller, Caller, write};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_DISCOVERED, list);
    handlers.on(&api::GET_DISCOVERED, show);
    handlers.on(&api::ACCEPT_DISCOVERED, accept);
    handlers.on(&api::IGNORE_DISCOVERED, ignore);
    handlers.on(&api::FORGET_DISCOVERED, forget);
    handlers.on(&api::GET_HARDWARE, hardware);
}

/// A discovered machine could be any machine, so it takes the permission to read all.
pub(super) fn require_reader(permissions: &Permissions) -> Result<(), Problem> {
    Ok(permissions.require(Verb::Read, &AccessTarget::all(Scope::MACHINES))?)
}

/// The discovered machine with this MAC, serial, address or suggested name.
fn find<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
    key: &str,
) -> Result<&'a model::Discovered, Problem> {
    require_reader(permissions)?;
    if let Some(found) = key.parse().ok().and_then(|mac| state.discovered(mac)) {
        return Ok(found);
    }
    let is_it = |it: &DiscoveryReport| {
        it.hardware.serial.eq_ignore_ascii_case(key)
            || key.parse() == Ok(it.source())
            || state.plain_machine(it).name == key
    };
    match Vec::from_iter(
        state
            .all_discovered()
            .filter(|it| is_it(&it.sighting))
            .take(2),
    )
    .as_slice()
    {
        [one] => Ok(one),
        [] => Err(Problem::new(
            Code::NotFound,
            match state.machine(key) {
                Some(known) => format!(
                    "`{key}` is not waiting to be accepted: it is machine `{}`",
                    known.name
                ),
                None => format!(
                    "no discovered machine has the MAC, serial, address or name `{key}`; see `muster machines discovered`"
                ),
            },
        )),
        _ => Err(Problem::new(
            Code::Conflict,
            format!(
                "several discovered machines say `{key}`; name the one that you mean by its MAC"
            ),
        )),
    }
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(Paging { limit, after }): Params<Paging>,
) -> Result<Json<Page<Discovered>>, Problem> {
    require_reader(&access.permissions)?;
    let (limit, now) = (
        limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX),
        app.cluster.now(),
    );
    let after: Option<Mac> = after.and_then(|it| it.parse().ok());
    Ok(Json(app.cluster.read(|state| {
        let mut rest = state
            .all_discovered()
            .filter(|it| Some(it.sighting.mac) > after);
        let items = Vec::from_iter(
            rest.by_ref()
                .take(limit)
                .map(|it| view::discovered(state, it, now)),
        );
        let next = rest.next().and(items.last()).map(|it| it.mac.clone());
        Page {
            next,
            ..Page::whole(items, state.revision())
        }
    })))
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Discovered>, Problem> {
    let now = app.cluster.now();
    app.cluster.read(|state| {
        Ok(Json(view::discovered(
            state,
            find(&access.permissions, state, &key)?,
            now,
        )))
    })
}

async fn accept(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    body: Document<Acceptance>,
) -> Result<Json<Accepted>, Problem> {
    let (acceptance, permissions) = (body.read()?, caller.permissions());
    let (machine, commands) = app
        .cluster
        .read(|state| match find(permissions, state, &key) {
            // The cluster answers with the first outcome, whatever is proposed.
            Err(_) if caller.repeats_in(state) => {
                Ok((state.machine(&key).cloned().unwrap_or_default(), Vec::new()))
            }
            found => plan(permissions, state, &found?.sighting, acceptance),
        })?;
    let hurts = caller
        .hurts(&app, &[Object::Machine(machine.clone())], &[])
        .await;
    write(&app, caller, None, Command::Many(commands)).await?;
    Ok(Json(Accepted {
        warnings: muster_site::prepare::told_of_hurts(&hurts),
        machine: machine.name,
        macs: machine.macs.iter().map(Mac::to_string).collect(),
    }))
}

/// Any host can claim a serial, so only a person says that it is a known machine.
fn plan(
    permissions: &Permissions,
    state: &muster_storage::State,
    sighting: &DiscoveryReport,
    acceptance: Acceptance,
) -> Result<(Machine, Vec<Command>), Problem> {
    let (plain, mac) = (state.plain_machine(sighting), sighting.mac);
    let machine = match (acceptance.name, acceptance.same_as) {
        (Some(_), Some(_)) => {
            return Err(Problem::invalid(
                "same_as",
                "a machine is either new or a known one; leave out `name`",
            ));
        }
        (None, Some(key)) => {
            let known = lookup::machine(permissions, state, &key)?;
            let machine = Machine {
                macs: state.free_macs(sighting, Some(&known.name)),
                ..known.clone()
            };
            let revision = state
                .machine_record(&known.name)
                .map(|it| it.revision)
                .unwrap_or_default();
            let expect = Command::Expect {
                kind: ObjectKind::Machine,
                key: known.name.clone(),
                revision,
            };
            let put = Command::Put {
                object: Object::Machine(machine.clone()),
                mode: PutMode::Replace,
            };
            return Ok((machine, vec![expect, put]));
        }
        (Some(name), None) if state.get::<Machine>(&name).is_some() => {
            let why = format!(
                "machine `{name}` exists; if this is that one with new parts, run `muster machines accept {mac} --same-as {name}`"
            );
            return Err(Problem::new(Code::Exists, why));
        }
        (Some(name), None) if name == plain.name => plain,
        (Some(name), None) => Machine {
            name,
            macs: plain.macs,
            bootenv: plain.bootenv,
            ..Machine::default()
        },
        (None, None) => match state.likeness(sighting) {
            Some(like) if !like.is_former => {
                let why = format!(
                    "{like}; if so, run `muster machines accept {mac} --same-as {}`, and if not, give it a name",
                    like.machine
                );
                return Err(Problem::new(Code::Conflict, why).advising(" with --name"));
            }
            _ => plain,
        },
    };
    let machine = Machine {
        uuid: Uuid::new_v4(),
        ..machine
    };
    Ok((machine.clone(), state.acceptance(sighting, machine)))
}

async fn change(
    app: &App,
    caller: Caller,
    key: &str,
    command: fn(Mac) -> DiscoveryCommand,
) -> Result<StatusCode, Problem> {
    if !caller.repeats(app) {
        let mac = app
            .cluster
            .read(|state| find(caller.permissions(), state, key).map(|it| it.sighting.mac))?;
        write(app, caller, None, command(mac).into()).await?;
    }
    Ok(DONE)
}

async fn ignore(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    body: Document<Nothing>,
) -> Result<StatusCode, Problem> {
    body.read()?;
    change(&app, caller, &key, |mac| DiscoveryCommand::Ignore { mac }).await
}

async fn forget(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
) -> Result<StatusCode, Problem> {
    change(&app, caller, &key, |mac| DiscoveryCommand::Forget { mac }).await
}

async fn hardware(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Inventory>, Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(&access.permissions, state, &key)?;
        access.permissions.require(Verb::Read, &AccessTarget::machine(machine).field(fields::HARDWARE))?;
        let missing = || {
            let why = format!("machine `{0}` has not reported its hardware; run `muster machines boot {0} --bootenv discovery`, and restart it", machine.name);
            Problem::new(Code::NotFound, why)
        };
        state.inventory(machine.uuid).map(|it| Json(view::inventory_with_notes(state, it, app.cluster.now()))).ok_or_else(missing)
    })
}
