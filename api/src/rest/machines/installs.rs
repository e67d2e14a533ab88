//! Installs, locks and labels of machines, and their timelines.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::prepare::{self, Warning};
use muster_site::{dhcp_notes, view, visible};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::{PowerCommand, PutMode};
use muster_storage::model::{self, Machine, Object, ObjectKind, TimelineStep};
use muster_storage::{Command, Effect};
use muster_types::machines::{
    self as api, BootStep, CurrentLock, Install, InstallOrder, LabelChanges, LastReport, NewLock,
};
use muster_types::values::Page;
use muster_types::{Code, Problem, fields};
use uuid::Uuid;

use super::install_inputs::{self, InstallInputs};
use super::new_machine;
use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::{KeyInPath, location};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::trial::{self};
use crate::rest::write::{AuthenticatedCaller, Caller, permit};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::INSTALL_MACHINE, order);
    handlers.on(&api::GET_INSTALL, show);
    handlers.on(&api::CANCEL_INSTALL, cancel);
    handlers.on(&api::LOCK_MACHINE, lock);
    handlers.on(&api::UNLOCK_MACHINE, unlock);
    handlers.on(&api::LABEL_MACHINE, label);
    handlers.on(&api::GET_REPORT, report);
    handlers.on(&api::GET_TIMELINE, timeline);
}

/// The UUID of a machine of which a part is read. `key` may be its name, UUID, MAC or address.
fn uuid(permissions: &Permissions, app: &App, key: &str, part: &str) -> Result<Uuid, Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, key)?;
        permissions.require(Verb::Read, &AccessTarget::machine(machine).field(part))?;
        Ok(machine.uuid)
    })
}

/// The UUID of a machine that is written, with the object that conditions refer to.
pub(super) fn object(
    permissions: &Permissions,
    app: &App,
    key: &str,
) -> Result<(Uuid, (ObjectKind, String)), Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, key)?;
        Ok((machine.uuid, (ObjectKind::Machine, machine.name.clone())))
    })
}

async fn order(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    mut conditions: Conditions,
    body: Document<InstallOrder>,
) -> Result<Encoded<Install>, Problem> {
    let (mut order, permissions) = (body.read()?, caller.permissions());
    let is_new =
        new_machine::is_needed(&app, permissions, &key, &order.macs)? && !conditions.exists;
    let machine = match is_new {
        true => new_machine::prepare(&app, permissions, &key, &order.macs).await?,
        false => app
            .cluster
            .read(|state| lookup::machine(permissions, state, &key).cloned())?,
    };
    // The creation itself fails if the machine exists.
    conditions.absent &= !is_new;
    order.virtual_media |= order.power
        && app
            .cluster
            .read(|state| state.boots_by_virtual_media(machine.uuid));
    let created = is_new.then(|| Object::Machine(machine.clone()));
    let inputs = InstallInputs::read(
        &app,
        permissions,
        &order.ssh_keys,
        order.user_data.as_deref(),
    )?;
    let (machine, writes) = machine_writes(
        &app,
        permissions,
        machine,
        is_new,
        inputs.as_ref(),
        &order.bootenv,
    )?;
    let command = checked_command(&app, permissions, machine.uuid, writes, &order).await?;
    let report = trial::before_install(&app, permissions, &machine, &order.bootenv, force).await?;
    caller.tried(report.as_ref());
    if let Some((dry_run, inputs)) = caller.dry_run.as_ref().zip(inputs.as_ref()) {
        dry_run.warn(inputs.warnings.clone());
    }
    let mut warnings = match is_new {
        true => caller.hurts(&app, created.as_slice(), &[]).await,
        false => Vec::new(),
    };

    let object = (ObjectKind::Machine, machine.name.clone());
    let outcome = conditions
        .write(&app, caller.clone(), object, command)
        .await?;
    let install = outcome.result.ok().and_then(install_in).ok_or_else(|| {
        Problem::new(
            Code::Internal,
            "the cluster confirmed something other than an install",
        )
    })?;
    warnings.extend(
        app.cluster
            .read(|state| prepare::warnings_for(permissions, state, &created)),
    );
    if !order.virtual_media {
        warnings.extend(dhcp_warnings(
            &app,
            &caller,
            &machine,
            &order.bootenv,
            is_new,
        ));
    }
    let mut body = app.cluster.read(|state| view::install(state, &install));
    body.warnings = report.map(|report| report.warnings()).unwrap_or_default();
    body.warnings.extend(prepare::told(&warnings));
    body.warnings
        .extend(inputs.into_iter().flat_map(|inputs| inputs.warnings));
    Ok(Encoded::created(
        location(&["machines", &machine.name, "install"]),
        body,
    ))
}

/// The machine as it will be installed, and the commands that create it or give it its inputs.
fn machine_writes(
    app: &App,
    permissions: &Permissions,
    machine: Machine,
    is_new: bool,
    inputs: Option<&InstallInputs>,
    bootenv: &str,
) -> Result<(Machine, Vec<Command>), Problem> {
    let mode = if is_new {
        PutMode::Create
    } else {
        PutMode::Replace
    };
    let Some(inputs) = inputs else {
        let object = Object::Machine(machine.clone());
        return Ok((
            machine,
            Vec::from_iter(is_new.then_some(Command::Put { object, mode })),
        ));
    };
    let given = inputs.given_to(app, permissions, &machine, bootenv)?;
    let mut writes = Vec::from_iter((!is_new).then(|| install_inputs::unchanged(app, &machine)));
    writes.push(inputs.put(app, permissions, &given, mode)?);
    Ok((given, writes))
}

/// The one write of an install: the `writes` of its machine, the install, and its network boot if the order has one.
async fn checked_command(
    app: &App,
    permissions: &Permissions,
    machine: Uuid,
    writes: Vec<Command>,
    order: &InstallOrder,
) -> Result<Command, Problem> {
    let install = Command::OrderInstall {
        machine,
        bootenv: order.bootenv.clone(),
        attempts: order.attempts,
    };
    let netboot = PowerCommand::netboot(machine, order.virtual_media, None);
    super::redfish::check(app, permissions, &netboot)?;
    let netboot = (order.power || order.virtual_media).then(|| Command::from(netboot));
    let command = match (writes.is_empty(), netboot) {
        (true, None) => install,
        (_, netboot) => Command::Many(writes.into_iter().chain([install]).chain(netboot).collect()),
    };
    permit::command(app, permissions, &command)?;
    if order.virtual_media {
        super::boot_iso::check(app, machine).await?;
    }
    Ok(command)
}

fn install_in(effect: Effect) -> Option<Box<model::Install>> {
    match effect {
        Effect::Install(install) => Some(install),
        Effect::Many(effects) => effects.into_iter().find_map(install_in),
        _ => None,
    }
}

/// Why DHCP would not send the machine to its installer. Also keeps that for the answer of a dry run.
fn dhcp_warnings(
    app: &App,
    caller: &Caller,
    machine: &Machine,
    bootenv: &str,
    is_new: bool,
) -> Vec<Warning> {
    let find = |state: &muster_storage::State| {
        dhcp_notes::of_install(state, caller.permissions(), machine, bootenv)
    };
    // The copy of a dry run has the new machine, but not the leases of a known one.
    let warnings = match is_new {
        true => caller.read_written(app, find),
        false => app.cluster.read(find),
    };
    if let Some(dry_run) = &caller.dry_run {
        dry_run.warn(prepare::told(&warnings));
    }
    warnings
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Install>, Problem> {
    let uuid = uuid(&access.permissions, &app, &key, fields::INSTALL)?;
    let found = app
        .cluster
        .read(|state| Some(view::install(state, state.install(uuid)?)));
    let found = found.ok_or_else(|| {
        Problem::new(
            Code::NotFound,
            format!("machine `{key}` has no install; request one with `muster machines install`"),
        )
    })?;
    Ok(Json(found))
}

async fn cancel(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    let command = Command::CancelInstall { machine };
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

async fn lock(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<NewLock>,
) -> Result<Json<CurrentLock>, Problem> {
    let NewLock { reason } = body.read()?;
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    let command = Command::LockMachine { machine, reason };
    conditions.write(&app, caller, object, command).await?;
    let lock = app
        .cluster
        .read(|state| Some(view::lock(state, state.lock(machine)?)));
    // Somebody may have unlocked it in the meantime.
    Ok(Json(CurrentLock(lock)))
}

async fn unlock(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    let command = Command::UnlockMachine { machine };
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

/// As a JSON merge patch (RFC 7396): null removes a label.
async fn label(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<LabelChanges>,
) -> Result<StatusCode, Problem> {
    let changes: LabelChanges = body.read()?;
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    conditions
        .write(&app, caller, object, labelling(machine, &changes))
        .await?;
    Ok(DONE)
}

pub fn labelling(machine: Uuid, LabelChanges(changes): &LabelChanges) -> Command {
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
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<LastReport>, Problem> {
    let uuid = uuid(&access.permissions, &app, &key, "report")?;
    let report = app.cluster.read(|state| state.report(uuid).cloned());
    let report = report.ok_or_else(|| {
        Problem::new(
            Code::NotFound,
            format!("machine `{key}` has sent no report yet"),
        )
    })?;
    Ok(Json(LastReport {
        at: report.at.into(),
        body: report.body,
    }))
}

/// The facts, ordered by time. Each time comes from the node that saw the fact.
async fn timeline(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Page<BootStep>>, Problem> {
    let uuid = uuid(&access.permissions, &app, &key, "timeline")?;
    Ok(Json(app.cluster.read(|state| {
        let mut facts = state
            .timeline(uuid)
            .map_or_else(Vec::new, |timeline| timeline.facts.iter().collect());
        facts.sort_by_key(|fact| fact.at);
        let mut items: Vec<_> = facts
            .iter()
            .map(|fact| visible::step(&access.permissions, state, uuid, fact))
            .collect();
        if let Some((fact, shown)) = facts.last().zip(items.last_mut())
            && let Some(why) = why_nothing_follows(state, uuid, &fact.step)
        {
            shown.why = if visible::booted(&access.permissions) {
                why
            } else {
                visible::HIDDEN_REASON.to_owned()
            };
        }
        Page::whole(items, state.revision())
    })))
}

/// A machine whose architecture has no media may have no loader either. It then gets no script that could tell why.
fn why_nothing_follows(
    state: &muster_storage::State,
    uuid: Uuid,
    last: &TimelineStep,
) -> Option<String> {
    let is_dhcp = matches!(
        last,
        TimelineStep::Offered { .. }
            | TimelineStep::Bound { .. }
            | TimelineStep::ProxyOffered
            | TimelineStep::ExternallyBound { .. }
    );
    let machine = state.machine_with_uuid(uuid).filter(|_| is_dhcp)?;
    state.unfit_media(machine).into_iter().next()
}
