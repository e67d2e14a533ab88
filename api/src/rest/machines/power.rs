//! The BMCs of machines, their state, and orders to switch them.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_bmc_service::{login, readings};
use muster_input::Draft;
use muster_site::view;
use muster_storage::Command;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::{PowerCommand, PutMode};
use muster_storage::model::{Bmc, BmcChange, FirmwareUpdate, Machine, ObjectKind, PowerAction};
use muster_storage::state::PAUSED;
use muster_types::cluster::Nothing;
use muster_types::power::{self as api, NewBmc, NewPowerOrder, Power, PowerQuery, TriedBmc};
use muster_types::{Code, Problem, fields};
use serde_json::json;
use uuid::Uuid;

use super::installs::object;
use crate::access::Access;
use crate::rest::handlers::{Encoded, Handlers};
use crate::rest::objects::patch::Patch;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{Forced, KeyInPath, Params, location};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{AuthenticatedCaller, Caller, permit, rejected, write};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_POWER, show);
    handlers.on(&api::ORDER_POWER, order);
    handlers.on(&api::CANCEL_POWER, cancel);
    handlers.on(&api::UPDATE_FIRMWARE, update_firmware);
    handlers.on(&api::CONFIRM_FLASH_ENDED, confirm_flash_ended);
    handlers.on(&api::SET_BMC, set_bmc);
    handlers.on(&api::RESUME_CLUSTER, resume);
}

pub(super) fn machine(app: &App, permissions: &Permissions, key: &str) -> Result<Machine, Problem> {
    app.cluster
        .read(|state| lookup::machine(permissions, state, key).cloned())
}

fn stored(app: &App, machine: Uuid) -> Power {
    app.cluster
        .read(|state| view::power(state, &state.power_or_blank(machine)))
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(PowerQuery { fresh }): Params<PowerQuery>,
) -> Result<Json<Power>, Problem> {
    let machine = machine(&app, &access.permissions, &key)?;
    access.permissions.require(
        Verb::Read,
        &AccessTarget::machine(&machine).field(fields::POWER),
    )?;
    if machine.bmc.is_none() {
        return Err(Problem::new(Code::NotFound, machine.lacks_bmc()));
    }
    // BMCs lock a user out after some wrong passwords, so a reader must not be able to cause them.
    let power = app.cluster.read(|state| state.power_or_blank(machine.uuid));
    let is_refused = power.has_login_problem();
    match fresh
        && (!is_refused
            || access
                .permissions
                .may(Verb::Power, &AccessTarget::machine(&machine)))
    {
        true => {
            app.check_may_call_bmcs()?;
            Ok(Json(read_now(&app, &machine).await))
        }
        false => Ok(Json(stored(&app, machine.uuid))),
    }
}

/// The power of a machine, as its BMC says it now.
async fn read_now(app: &App, machine: &Machine) -> Power {
    if app.cluster.read(muster_storage::State::is_paused) {
        return Power {
            problem: Some(PAUSED.to_owned()),
            ..stored(app, machine.uuid)
        };
    }
    let reading = app.bmc_reader.read(&app.cluster, machine, &mut None).await;
    readings::store(&app.cluster, vec![reading.clone()]).await;
    app.cluster.read(|state| {
        view::power(
            state,
            &state.power_after(state.power_or_blank(machine.uuid), &reading),
        )
    })
}

async fn order(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<NewPowerOrder>,
) -> Result<Encoded<Power>, Problem> {
    let NewPowerOrder { action } = body.read()?;
    let machine = machine(&app, caller.permissions(), &key)?;
    let command = PowerCommand::Order {
        machine: machine.uuid,
        action,
        batch: None,
    };
    place(&app, caller, conditions, machine, command).await
}

/// Writes the request for a power action.
pub(super) async fn place(
    app: &App,
    caller: Caller,
    conditions: Conditions,
    machine: Machine,
    command: PowerCommand,
) -> Result<Encoded<Power>, Problem> {
    super::redfish::check(app, caller.permissions(), &command)?;
    let location = location(&["machines", &machine.name, "power"]);
    let object = (ObjectKind::Machine, machine.name);
    conditions
        .write(app, caller, object, command.into())
        .await?;
    Ok(Encoded::created(location, stored(app, machine.uuid)))
}

async fn update_firmware(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<FirmwareUpdate>,
) -> Result<Encoded<Power>, Problem> {
    let change = BmcChange::Firmware(body.read()?);
    let machine = machine(&app, caller.permissions(), &key)?;
    let command = PowerCommand::Change {
        machine: machine.uuid,
        change,
        batch: None,
    };
    place(&app, caller, conditions, machine, command).await
}

async fn confirm_flash_ended(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    let command = Command::from(PowerCommand::ConfirmFlashEnded { machine });
    permit::command(&app, caller.permissions(), &command)?;
    let power = app.cluster.read(|state| state.power_or_blank(machine));
    if power.open_order().map(|order| order.action) == Some(PowerAction::Firmware) {
        let (_, name) = object;
        let detail = format!(
            "Muster still follows the firmware update of `{name}`, which must not be interrupted; wait until `muster machines power status {name}` shows its end"
        );
        return Err(Problem::new(Code::Conflict, detail));
    }
    conditions.write(&app, caller, object, command).await?;
    Ok(DONE)
}

async fn cancel(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
) -> Result<StatusCode, Problem> {
    let (machine, object) = object(caller.permissions(), &app, &key)?;
    let command = PowerCommand::Cancel { machine };
    conditions
        .write(&app, caller, object, command.into())
        .await?;
    Ok(DONE)
}

/// Stores the BMC even if it does not answer: it may not be cabled yet.
async fn set_bmc(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    body: Document<NewBmc>,
) -> Result<Json<TriedBmc>, Problem> {
    let NewBmc {
        address,
        user,
        password,
        protocol,
        certificate,
        accept_certificate,
    } = body.read()?;
    let permissions = caller.permissions();
    let address = muster_sheet::with_protocol(address.trim());
    let known = machine(&app, permissions, &key)?;
    let forget = Command::from(PowerCommand::Forget {
        machine: known.uuid,
    });
    permit::command(&app, permissions, &forget)?;
    let kept = known
        .bmc
        .as_ref()
        .filter(|it| it.address == address)
        .and_then(|it| it.certificate);
    let mut bmc = Bmc {
        address,
        user,
        password: Some(password),
        protocol,
        certificate: certificate.or(kept),
        password_sealed: None,
        ..Bmc::default()
    };
    if let Some(wrong) = bmc.against().into_iter().next() {
        return Err(app
            .cluster
            .read(|state| rejected::problem(permissions, state, wrong)));
    }
    let offered = async {
        if app.cluster.read(muster_storage::State::is_paused) {
            return Err(PAUSED.to_owned());
        }
        let target =
            login::target_with(&app.cluster, &bmc, String::new()).map_err(|it| it.detail)?;
        target.offered_certificate().await.map_err(|it| it.detail)
    };
    let offered = offered.await;
    if accept_certificate && certificate.is_none() {
        let failed = |why| {
            Problem::new(
                Code::Conflict,
                format!("there is no certificate to accept: {why}"),
            )
        };
        bmc.certificate = offered.clone().map_err(failed)?.or(bmc.certificate);
    }
    let changes = json!({"bmc": readings::patch(&bmc, bmc.password.as_deref())});
    let patch = Patch::Merge(Draft::of_fields(
        ObjectKind::Machine,
        muster_input::parse(changes)?,
    )?);
    let settled = patch
        .applied_to(&app, &caller, ObjectKind::Machine, &known.name, force)
        .await?;
    let expect = settled.read.map(|revision| Command::Expect {
        kind: ObjectKind::Machine,
        key: known.name.clone(),
        revision,
    });
    let put = Command::Put {
        object: settled.object,
        mode: PutMode::Replace,
    };
    write(
        &app,
        caller.clone(),
        None,
        Command::Many(expect.into_iter().chain([put, forget]).collect()),
    )
    .await?;
    let power = match caller.dry_run {
        Some(_) => Power::default(),
        None if app.cluster.is_witness() => stored(&app, known.uuid),
        None => read_now(&app, &machine(&app, permissions, &known.name)?).await,
    };
    let shared = app
        .cluster
        .read(|state| state.foreign_bmc(state.machine_with_uuid(known.uuid)?));
    let power = Power {
        problem: shared
            .filter(|_| caller.dry_run.is_none())
            .or(power.problem),
        ..power
    };
    let offered = offered
        .ok()
        .flatten()
        .filter(|it| Some(*it) != bmc.certificate);
    Ok(Json(TriedBmc {
        power,
        certificate: bmc.certificate.map(|it| it.to_string()),
        offered_certificate: offered.map(|it| it.to_string()),
    }))
}

async fn resume(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Nothing>,
) -> Result<StatusCode, Problem> {
    body.read()?;
    let command = Command::from(PowerCommand::Resume);
    permit::command(&app, caller.permissions(), &command)?;
    if app.cluster.read(muster_storage::State::is_paused) {
        write(&app, caller, None, command).await?;
    }
    Ok(DONE)
}
