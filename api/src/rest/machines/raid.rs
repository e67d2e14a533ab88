//! The RAID volumes of machines. They are read from the BMC for each request, and never stored.

use axum::Json;
use axum::extract::State;
use muster_bmc::raid::{self, RaidController, VolumeAction, VolumeKind, VolumeStep};
use muster_bmc_service::readings::hardware::REQUEST_WAIT;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PowerCommand;
use muster_storage::model::{BmcChange, BmcProblem, Machine};
use muster_types::power::{
    self as api, Power, Raid, RaidDrive, RaidRequest, RaidVolume, VolumeChange,
};
use muster_types::{Code, Problem};

use super::power::{machine, place};
use crate::access::Access;
use crate::rest::handlers::{Encoded, Handlers};
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{AuthenticatedCaller, rejected};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_RAID, show);
    handlers.on(&api::APPLY_RAID, apply);
}

/// The change that gives a machine its volumes, for a user who may request it.
pub fn raid_change(
    app: &App,
    permissions: &Permissions,
    machine: &Machine,
    may_erase: bool,
) -> Result<BmcChange, Problem> {
    permissions.require(Verb::Raid, &AccessTarget::machine(machine))?;
    app.cluster.read(|state| {
        let change = state.raid_change(machine, may_erase).map(BmcChange::Raid);
        change.map_err(|wrong| rejected::problem(permissions, state, wrong))
    })
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Raid>, Problem> {
    let machine = machine(&app, &access.permissions, &key)?;
    access
        .permissions
        .require(Verb::Raid, &AccessTarget::machine(&machine))?;
    let conflict = |problem: BmcProblem| Problem::new(Code::Conflict, problem.detail);
    app.check_may_call_bmcs()?;
    let session = app
        .bmc_reader
        .open(&app.cluster, &machine, REQUEST_WAIT)
        .await;
    let raid_controllers = session
        .map_err(conflict)?
        .storage()
        .await
        .map_err(conflict)?;
    // A wrong param must neither hide the present volumes, nor look as if nothing differed.
    let change = app.cluster.read(|state| {
        let is_declared = state.wanted_volumes(&machine) != Ok(None);
        is_declared.then(|| state.raid_change(&machine, false))
    });
    let planned = change.map(|change| {
        raid::plan(
            &raid_controllers,
            &change.map_err(|wrong| wrong.to_string())?,
        )
    });
    let is_declared = planned.is_some();
    let (steps, problem) = match planned {
        Some(Ok(steps)) => (steps, None),
        other => (
            raid::present(&raid_controllers),
            other.and_then(Result::err),
        ),
    };
    Ok(Json(Raid {
        machine: machine.name,
        is_declared,
        problem,
        volumes: steps.into_iter().map(volume).collect(),
        drives: raid_controllers.iter().flat_map(drives).collect(),
    }))
}

fn volume(step: VolumeStep) -> RaidVolume {
    RaidVolume {
        raid_controller: step.raid_controller,
        name: step.name,
        level: step.kind.to_string(),
        drives: step.drives.into_iter().map(|drive| drive.id).collect(),
        wwn: step.wwns.first().map(|wwn| wwn.to_lowercase()),
        change: match step.action {
            VolumeAction::Keep => VolumeChange::Keep,
            VolumeAction::Create => VolumeChange::Create,
            VolumeAction::Delete => VolumeChange::Delete,
        },
        erases: !step.erases.is_empty(),
    }
}

fn drives(raid_controller: &RaidController) -> impl Iterator<Item = RaidDrive> {
    raid_controller.drives.iter().map(|drive| {
        let mut volumes = raid_controller
            .volumes
            .iter()
            .filter(|volume| volume.kind != VolumeKind::PassThrough);
        RaidDrive {
            raid_controller: raid_controller.id.clone(),
            raid_controller_model: raid_controller.name.clone(),
            id: drive.id.clone(),
            serial: drive.serial.clone(),
            size_gb: drive.bytes / 1_000_000_000,
            media: drive.media.map(|media| media.to_string()),
            volume: volumes
                .find(|volume| volume.drives.contains(&drive.path))
                .map(|volume| volume.name.clone()),
        }
    })
}

async fn apply(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<RaidRequest>,
) -> Result<Encoded<Power>, Problem> {
    let RaidRequest { erase } = body.read()?;
    let machine = machine(&app, caller.permissions(), &key)?;
    let command = PowerCommand::Change {
        machine: machine.uuid,
        change: raid_change(&app, caller.permissions(), &machine, erase)?,
        batch: None,
    };
    place(&app, caller, conditions, machine, command).await
}
