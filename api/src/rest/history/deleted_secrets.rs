//! The secrets of deleted machines: lists them, purges them, and puts them back into a machine.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use muster_site::prepare::{open_secret, open_value};
use muster_storage::Command;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::LifecycleCommand;
use muster_storage::model::{BIOS_PARAM, DeletedMachine, HIDDEN, Machine, Object, bios_passwords};
use muster_types::lifecycle::{self as api, DeletedSecrets, SecretPurge};
use muster_types::values::Page;
use muster_types::{Code, Problem};
use serde_json::json;

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, write};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_DELETED_SECRETS, list);
    handlers.on(&api::PURGE_DELETED_SECRETS, purge);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
) -> Result<Json<Page<DeletedSecrets>>, Problem> {
    Ok(Json(app.cluster.read(|state| {
        page(state, &readable(&access.permissions, state))
    })))
}

async fn purge(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<SecretPurge>,
) -> Result<Json<Page<DeletedSecrets>>, Problem> {
    let named = BTreeSet::from_iter(body.read()?.machines);
    Problem::if_too_many("machines", named.len(), Command::MANY_MAX)?;
    let keys =
        |deleted: &DeletedMachine| [deleted.name.clone(), deleted.lifecycle.machine.to_string()];
    let mut meant = app
        .cluster
        .read(|state| readable(caller.permissions(), state));
    meant.retain(|deleted| keys(deleted).iter().any(|key| named.contains(key)));
    let found = BTreeSet::from_iter(meant.iter().flat_map(keys));
    if let Some(missing) = named.difference(&found).next()
        && !caller.repeats(&app)
    {
        let why = format!(
            "no secrets of a deleted machine `{missing}` are kept; see `muster machines deleted`"
        );
        return Err(Problem::new(Code::NotFound, why));
    }
    let commands = meant.iter().map(|deleted| {
        LifecycleCommand::PurgeSecrets {
            machine: deleted.lifecycle.machine,
            revision: deleted.revision,
        }
        .into()
    });
    write(&app, caller, None, Command::Many(commands.collect())).await?;
    Ok(Json(app.cluster.read(|state| page(state, &meant))))
}

/// The deleted machines with secrets that may be read, the last deletion first.
fn readable(permissions: &Permissions, state: &muster_storage::State) -> Vec<DeletedMachine> {
    let with_secrets = state
        .deleted_machines()
        .filter(|deleted| deleted.secrets().next().is_some());
    let mut found = Vec::from_iter(
        with_secrets
            .filter(|deleted| {
                permissions.may_by_rule(Verb::Read, &AccessTarget::machine(&deleted.machine()))
            })
            .cloned(),
    );
    found.sort_by(|left, right| (right.revision, &left.name).cmp(&(left.revision, &right.name)));
    found
}

fn page(state: &muster_storage::State, machines: &[DeletedMachine]) -> Page<DeletedSecrets> {
    let shown = machines.iter().map(|deleted| {
        let password = deleted.bmc.iter().map(|_| "bmc.password".to_owned());
        let passphrases = deleted.lifecycle.passphrases.first();
        DeletedSecrets {
            machine: deleted.name.clone(),
            uuid: deleted.lifecycle.machine.to_string(),
            secrets: password
                .chain(deleted.sealed.keys().map(|name| format!("params.{name}")))
                .chain(passphrases.map(|_| "passphrases".to_owned()))
                .collect(),
            deleted_at: deleted.at.into(),
            kept_until: state.end_of_grace(deleted.at).into(),
        }
    });
    Page::whole(shown.collect(), state.revision())
}

/// The deletions of the same hardware whose secrets are kept, the last first.
pub(super) fn of_hardware(
    app: &App,
    permissions: &Permissions,
    machine: &Machine,
) -> Vec<DeletedMachine> {
    let mut found = app.cluster.read(|state| readable(permissions, state));
    found.retain(|deleted| deleted.is_hardware_of(machine));
    found
}

/// A machine that has only the kept secrets of this one, decrypted. Of several deletions, the last one with a secret counts.
pub(super) fn opened(
    app: &App,
    permissions: &Permissions,
    machine: &Machine,
) -> Result<Machine, Problem> {
    let deletions = of_hardware(app, permissions, machine);
    if deletions.is_empty() {
        let why = format!(
            "no secrets are kept for the UUID or the MACs of machine `{}`; see `muster machines deleted`, and if its NICs were replaced, add a former MAC to it",
            machine.name
        );
        return Err(Problem::new(Code::Conflict, why));
    }
    let mut secrets = Machine::default();
    for deleted in deletions.into_iter().rev() {
        permissions.require(Verb::Secrets, &AccessTarget::machine(&deleted.machine()))?;
        let object = Object::Machine(deleted.machine());
        // Otherwise the value would be stored unencrypted.
        for name in deleted.sealed.keys().filter(|name| {
            bios_passwords::setting_of(name).is_some()
                || app.cluster.read(|state| state.is_secret(name))
        }) {
            secrets
                .params
                .insert(name.clone(), open_value(&app.cluster, &object, name)?);
        }
        if let Some(mut bmc) = deleted.bmc {
            let mut kept = deleted.bmc_passwords.iter();
            let working =
                kept.find(|kept| kept.has_worked && kept.is_for(&bmc) && kept.bmc.ssh == bmc.ssh);
            let owner = working.map_or(object, |kept| kept.owner());
            (bmc.password, bmc.password_sealed) = (Some(open_secret(&app.cluster, &owner)?), None);
            secrets.bmc = Some(bmc);
        }
    }
    Ok(secrets)
}

/// Gives a machine that was created anew its former secrets. Its own may be their only copy too, so they stay unless
/// `replaces` is set. Returns a warning for each that stays.
pub(super) fn merge(machine: &mut Machine, secrets: Machine, replaces: bool) -> Vec<String> {
    let mut staying = Vec::new();
    for (name, value) in secrets.params {
        let setting = bios_passwords::setting_of(&name);
        let own = match setting {
            Some(setting) => machine
                .params
                .get(BIOS_PARAM)
                .and_then(|settings| settings.get(setting)),
            None => machine.params.get(&name),
        };
        if !replaces && own.is_some_and(|own| own == HIDDEN) {
            staying.push(format!("params.{name}"));
        } else if let Some(setting) = setting {
            let settings = machine
                .params
                .entry(BIOS_PARAM.to_owned())
                .or_insert_with(|| json!({}));
            bios_passwords::insert(Some(settings), setting, value);
        } else {
            machine.params.insert(name, value);
        }
    }
    match secrets.bmc {
        Some(_) if !replaces && machine.bmc.is_some() => staying.push("bmc".to_owned()),
        Some(bmc) => machine.bmc = Some(bmc),
        None => {}
    }
    let warning = |field| {
        format!(
            "the machine keeps its present `{field}`; only `muster undelete --force` replaces that with the one from before its deletion"
        )
    };
    staying.into_iter().map(warning).collect()
}
