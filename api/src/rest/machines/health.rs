//! Hardware health, event logs, firmware versions and locator LEDs.

use axum::Json;
use axum::extract::State;
use muster_bmc::hardware::LogEntry;
use muster_bmc_service::readings;
use muster_bmc_service::readings::hardware::{REQUEST_WAIT, obstacle, store_health};
use muster_site::view;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::journal::Act;
use muster_storage::model::{Bmc, BmcProblem, Machine};
use muster_types::health::{
    self as api, BmcEvent, BmcEventLog, Locator, LocatorChange, MachineFirmware, MachineHealth,
};
use muster_types::power::PowerQuery;
use muster_types::{Code, Problem, fields};

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::rest::write::AuthenticatedCaller;
use crate::{App, SharedApp, audit};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_HEALTH, health);
    handlers.on(&api::GET_BMC_EVENTS, events);
    handlers.on(&api::GET_MACHINE_FIRMWARE, firmware);
    handlers.on(&api::LOCATE_MACHINE, locate);
}

/// What a request does with a BMC.
#[derive(Clone, Copy)]
enum BmcUse {
    ReadField(&'static str),
    Locate,
}

fn machine_with_bmc(
    app: &App,
    permissions: &Permissions,
    key: &str,
    wanted: BmcUse,
) -> Result<Machine, Problem> {
    app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, key)?;
        let target = AccessTarget::machine(machine);
        match wanted {
            BmcUse::ReadField(field) => permissions.require(Verb::Read, &target.field(field))?,
            BmcUse::Locate => permissions.require(Verb::Power, &target)?,
        }
        match machine.bmc {
            Some(_) if machine.driver().is_some() => {
                Err(Problem::new(Code::NotFound, Bmc::ONLY_POWER))
            }
            Some(_) => Ok(machine.clone()),
            None => Err(Problem::new(Code::NotFound, machine.lacks_bmc())),
        }
    })
}

async fn health(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(PowerQuery { fresh }): Params<PowerQuery>,
) -> Result<Json<MachineHealth>, Problem> {
    let machine = machine_with_bmc(
        &app,
        &access.permissions,
        &key,
        BmcUse::ReadField(fields::HEALTH),
    )?;
    let cluster = &app.cluster;
    let obstacle = cluster.read(|state| obstacle(state, &machine));
    if !fresh || obstacle.is_some() {
        let mut stored =
            cluster.read(|state| view::health(state, &state.hardware_health(machine.uuid)));
        stored.problem = obstacle.map(|obstacle| obstacle.detail).or(stored.problem);
        return Ok(Json(stored));
    }
    app.check_may_call_bmcs()?;
    let (power, health) = app
        .bmc_reader
        .read_with_health(cluster, &machine, &mut None)
        .await;
    readings::store(cluster, vec![power.clone()]).await;
    store_health(cluster, vec![health.clone()]).await;
    let now = cluster.now();
    Ok(Json(cluster.read(|state| {
        let power = state.power_after(state.power_or_blank(machine.uuid), &power);
        MachineHealth {
            problem: power.problem.map(|problem| problem.detail),
            ..view::health(state, &state.health_after(&health, now))
        }
    })))
}

async fn events(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<BmcEventLog>, Problem> {
    let machine = machine_with_bmc(
        &app,
        &access.permissions,
        &key,
        BmcUse::ReadField(fields::HEALTH),
    )?;
    app.check_may_call_bmcs()?;
    let read = match app
        .bmc_reader
        .open(&app.cluster, &machine, REQUEST_WAIT)
        .await
    {
        Ok(session) => session.events().await,
        Err(problem) => Err(problem),
    };
    let shown = |entry: LogEntry| BmcEvent {
        at: entry.at.map(Into::into),
        severity: entry.severity.map(Into::into),
        message: entry.message,
    };
    Ok(Json(BmcEventLog {
        machine: machine.name,
        problem: read.as_ref().err().map(ToString::to_string),
        events: read.unwrap_or_default().into_iter().map(shown).collect(),
    }))
}

async fn firmware(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(PowerQuery { fresh }): Params<PowerQuery>,
) -> Result<Json<MachineFirmware>, Problem> {
    let machine = machine_with_bmc(
        &app,
        &access.permissions,
        &key,
        BmcUse::ReadField(fields::FIRMWARE),
    )?;
    let cluster = &app.cluster;
    if !fresh {
        return Ok(Json(cluster.read(|state| {
            view::firmware(state, &state.hardware_health(machine.uuid))
        })));
    }
    app.check_may_call_bmcs()?;
    let (reading, failure) = app
        .bmc_reader
        .read_firmware(cluster, &machine, REQUEST_WAIT)
        .await;
    store_health(cluster, vec![reading.clone()]).await;
    Ok(Json(MachineFirmware {
        problem: failure.map(|failure| failure.detail),
        ..cluster.read(|state| view::firmware(state, &state.health_after(&reading, state.time())))
    }))
}

async fn locate(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    body: Document<LocatorChange>,
) -> Result<Json<Locator>, Problem> {
    let LocatorChange { lit } = body.read()?;
    let machine = machine_with_bmc(&app, caller.permissions(), &key, BmcUse::Locate)?;
    let conflict = |problem: BmcProblem| Problem::new(Code::Conflict, problem.detail);
    if let Some(obstacle) = app.cluster.read(|state| obstacle(state, &machine)) {
        return Err(conflict(obstacle));
    }
    let mut locator = Locator {
        machine: machine.name.clone(),
        lit,
        off_after_secs: None,
    };
    if caller.dry_run.is_some() {
        return Ok(Json(locator));
    }
    let act = Act {
        labels: machine.labels.clone(),
        detail: format!(
            "requested the locator LED {}",
            if lit { "on" } else { "off" }
        ),
        ..caller.access.act("located", "power", &machine.name)
    };
    app.check_may_call_bmcs()?;
    audit::record(&app, act).await?;
    let session = app
        .bmc_reader
        .open(&app.cluster, &machine, REQUEST_WAIT)
        .await
        .map_err(conflict)?;
    let secs = session.set_locator(lit).await.map_err(conflict)?;
    locator.off_after_secs = secs.map(u64::from);
    Ok(Json(locator))
}
