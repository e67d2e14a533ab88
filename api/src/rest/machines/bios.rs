//! The BIOS settings of machines. They are read from the BMC for each request, and never stored.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use muster_bmc_service::readings::hardware::REQUEST_WAIT;
use muster_input::secrets::names::is_password_setting;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PowerCommand;
use muster_storage::model::{BIOS_PARAM, BiosSettings, BmcChange, BmcProblem, HIDDEN, Machine};
use muster_types::cluster::Nothing;
use muster_types::power::{self as api, Bios, BiosSetting, Power};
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
    handlers.on(&api::GET_BIOS, show);
    handlers.on(&api::APPLY_BIOS, apply);
}

/// The settings that a machine should have, for a user who may apply them.
pub fn wanted_bios(
    app: &App,
    permissions: &Permissions,
    machine: &Machine,
) -> Result<BiosSettings, Problem> {
    permissions.require(Verb::Firmware, &AccessTarget::machine(machine))?;
    app.cluster.read(|state| {
        let wanted = state.wanted_bios(machine);
        wanted.map_err(|wrong| rejected::problem(permissions, state, wrong))
    })
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<Bios>, Problem> {
    let machine = machine(&app, &access.permissions, &key)?;
    access
        .permissions
        .require(Verb::Firmware, &AccessTarget::machine(&machine))?;
    // A wrong param must neither hide the present values, nor look as if nothing differed.
    let wanted = app.cluster.read(|state| state.wanted_bios(&machine));
    let wanted = wanted.unwrap_or_else(|wrong| {
        BiosSettings::from([(BIOS_PARAM.to_owned(), wrong.to_string().into())])
    });
    let conflict = |problem: BmcProblem| Problem::new(Code::Conflict, problem.detail);
    app.check_may_call_bmcs()?;
    let session = app
        .bmc_reader
        .open(&app.cluster, &machine, REQUEST_WAIT)
        .await;
    let session = session.map_err(conflict)?;
    let (present, pending) = session.bios().await.map_err(conflict)?;
    let names = BTreeSet::from_iter(present.keys().chain(wanted.keys()));
    let settings = names.into_iter().map(|name| {
        let (value, wanted) = (present.get(name), wanted.get(name));
        BiosSetting {
            name: name.clone(),
            value: value.cloned().unwrap_or_default(),
            wanted: match wanted {
                // It comes from a param, which this user may not be allowed to read.
                Some(password) if is_password_setting(name, password) => HIDDEN.into(),
                other => other.cloned().unwrap_or_default(),
            },
            pending: pending.get(name).cloned(),
            differs: wanted.is_some() && (wanted != value || pending.contains_key(name)),
        }
    });
    Ok(Json(Bios {
        machine: machine.name,
        settings: settings.collect(),
    }))
}

async fn apply(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<Nothing>,
) -> Result<Encoded<Power>, Problem> {
    body.read()?;
    let machine = machine(&app, caller.permissions(), &key)?;
    let change = BmcChange::Bios(wanted_bios(&app, caller.permissions(), &machine)?);
    let command = PowerCommand::Change {
        machine: machine.uuid,
        change,
        batch: None,
    };
    place(&app, caller, conditions, machine, command).await
}
