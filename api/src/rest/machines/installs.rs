//! Installs, locks and labels of machines, and their timelines.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::{dhcp_notes, prepare, view, visible};
use muster_storage::access::{Rights, Target, Verb};
use muster_storage::command::PowerCommand;
use muster_storage::model::{ObjectKind, Step};
use muster_storage::{Command, Effect};
use muster_types::machines::{
    self as api, BootStep, CurrentLock, Install, InstallOrder, LabelChanges, LastReport, NewLock,
};
use muster_types::values::Page;
use muster_types::{Code, Problem, fields};
use uuid::Uuid;

use crate::access::Access;
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::{Key, location};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::trial::{self};
use crate::rest::write::{AuthenticatedCaller, permit};
use crate::rest::{DONE, lookup};
use crate::{App, Shared};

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
fn uuid(rights: &Rights, app: &App, key: &str, part: &str) -> Result<Uuid, Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, key)?;
        rights.require(Verb::Read, &Target::machine(machine).field(part))?;
        Ok(machine.uuid)
    })
}

/// The UUID of a machine that is written, with the object that conditions refer to.
pub(super) fn object(
    rights: &Rights,
    app: &App,
    key: &str,
) -> Result<(Uuid, (ObjectKind, String)), Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, key)?;
        Ok((machine.uuid, (ObjectKind::Machine, machine.name.clone())))
    })
}

async fn order(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
    Forced(force): Forced,
    conditions: Conditions,
    body: Document<InstallOrder>,
) -> Result<Encoded<Install>, Problem> {
    let InstallOrder {
        bootenv,
        attempts,
        power,
        virtual_media,
    } = body.read()?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::OrderInstall {
        machine,
        bootenv: bootenv.clone(),
        attempts,
    };
    let virtual_media = virtual_media
        || power
            && app
                .cluster
                .read(|state| state.boots_by_virtual_media(machine));
    let netboot = PowerCommand::netboot(machine, virtual_media, None);
    super::redfish::check(&app, caller.rights(), &netboot)?;
    let command = match power || virtual_media {
        true => Command::Many(vec![command, netboot.into()]),
        false => command,
    };
    permit::command(&app, caller.rights(), &command)?;
    if virtual_media {
        super::boot_iso::check(&app, machine).await?;
    }
    let report = trial::before_install(&app, caller.rights(), machine, &bootenv, force).await?;
    caller.tried(report.as_ref());
    let mut of_dhcp = Vec::new();
    if !virtual_media {
        of_dhcp = prepare::told(&dhcp_notes::before_install(
            &app.cluster,
            caller.rights(),
            machine,
            &bootenv,
        ));
    }
    if let Some(dry_run) = &caller.dry_run {
        dry_run.warn(of_dhcp.clone());
    }
    let location = location(&["machines", &object.1, "install"]);
    let outcome = conditions.write(&app, caller, object, command).await?;
    let effect = match outcome.result {
        Ok(Effect::Many(effects)) => effects.into_iter().next(),
        other => other.ok(),
    };
    match effect {
        Some(Effect::Install(install)) => {
            let mut body = app.cluster.read(|state| view::install(state, &install));
            body.warnings = report.map(|it| it.warnings()).unwrap_or_default();
            body.warnings.extend(of_dhcp);
            Ok(Encoded::created(location, body))
        }
        _ => Err(Problem::new(
            Code::Internal,
            "the cluster confirmed something other than an install",
        )),
    }
}

async fn show(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Json<Install>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, fields::INSTALL)?;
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
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::CancelInstall { machine };
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

async fn lock(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
    conditions: Conditions,
    body: Document<NewLock>,
) -> Result<Json<CurrentLock>, Problem> {
    let NewLock { reason } = body.read()?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
    let command = Command::LockMachine { machine, reason };
    conditions.write(&app, caller, object, command).await?;
    let lock = app
        .cluster
        .read(|state| Some(view::lock(state, state.lock(machine)?)));
    // Somebody may have unlocked it in the meantime.
    Ok(Json(CurrentLock(lock)))
}

async fn unlock(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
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
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
    conditions: Conditions,
    body: Document<LabelChanges>,
) -> Result<StatusCode, Problem> {
    let changes: LabelChanges = body.read()?;
    let (machine, object) = object(caller.rights(), &app, &key)?;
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
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Json<LastReport>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, "report")?;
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
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Json<Page<BootStep>>, Problem> {
    let uuid = uuid(&access.rights, &app, &key, "timeline")?;
    Ok(Json(app.cluster.read(|state| {
        let mut facts = state
            .timeline(uuid)
            .map_or_else(Vec::new, |timeline| timeline.facts.iter().collect());
        facts.sort_by_key(|fact| fact.at);
        let mut items: Vec<_> = facts
            .iter()
            .map(|fact| visible::step(&access.rights, state, fact))
            .collect();
        if let Some((fact, shown)) = facts.last().zip(items.last_mut())
            && let Some(why) = why_nothing_follows(state, uuid, &fact.step)
        {
            shown.why = if visible::booted(&access.rights) {
                why
            } else {
                visible::HIDDEN_REASON.to_owned()
            };
        }
        Page::whole(items, state.revision())
    })))
}

/// A machine whose architecture has no media may have no loader either. It then gets no script that could tell why.
fn why_nothing_follows(state: &muster_storage::State, uuid: Uuid, last: &Step) -> Option<String> {
    let is_dhcp = matches!(
        last,
        Step::Offered { .. }
            | Step::Bound { .. }
            | Step::ProxyOffered
            | Step::ExternallyBound { .. }
    );
    let machine = state.machine_with_uuid(uuid).filter(|_| is_dhcp)?;
    state.unfit_media(machine).into_iter().next()
}
