//! Renames a machine, and says what still has its old name.

use axum::Json;
use axum::extract::State;
use muster_site::cluster_error::OrProblem as _;
use muster_site::machine_references::{self, MachineReference};
use muster_site::prepare;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::MachineRename;
use muster_storage::model::{Machine, Object, ObjectKind, SetName};
use muster_storage::{Command, Revision};
use muster_types::machines::{NewName, RENAME_MACHINE, RenamedMachine};
use muster_types::{Code, Problem};

use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, write};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&RENAME_MACHINE, rename);
}

async fn rename(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    conditions: Conditions,
    body: Document<NewName>,
) -> Result<Json<RenamedMachine>, Problem> {
    let NewName { name } = body.read()?;
    conditions.check_there()?;
    // If the first try of this request has succeeded, the old name is gone.
    let key = if caller.repeats(&app) { &name } else { &key };
    let request = RenameRequest {
        key,
        name: &name,
        if_match: conditions.revision,
        by_set: None,
        passes_name_on: false,
    };
    request.write(&app, &caller).await.map(Json)
}

/// A new name for a machine.
#[derive(Clone, Copy)]
pub struct RenameRequest<'a> {
    /// The name, UUID or MAC of the machine.
    pub key: &'a str,
    /// The new name.
    pub name: &'a str,
    /// The revision that the machine must have.
    pub if_match: Option<Revision>,
    /// The set whose files have the new name already.
    pub by_set: Option<&'a SetName>,
    /// Whether another machine gets the old name next, and with it the DNS records that point to it.
    pub passes_name_on: bool,
}

impl RenameRequest<'_> {
    /// Renames the machine.
    pub async fn write(self, app: &App, caller: &Caller) -> Result<RenamedMachine, Problem> {
        for _ in 0..ATTEMPTS {
            match try_rename(app, caller, self).await {
                Err(problem) if problem.code == Code::Stale && self.if_match.is_none() => {}
                Err(problem) if problem.code == Code::Exists => {
                    let name = self.name;
                    let detail = format!("machine `{name}` exists already; choose another name");
                    return Err(Problem { detail, ..problem });
                }
                answer => return answer,
            }
        }
        Err(busy())
    }
}

async fn try_rename(
    app: &App,
    caller: &Caller,
    request: RenameRequest<'_>,
) -> Result<RenamedMachine, Problem> {
    let RenameRequest {
        key,
        name,
        if_match,
        ..
    } = request;
    let permissions = caller.permissions();
    let (machine, read, mut warnings) = caller.read_written(app, |state| {
        let machine = lookup::machine(permissions, state, key)?;
        check_records(permissions, state, machine, request)?;
        let record = state.object(ObjectKind::Machine, &machine.name);
        let read = record.map(|record| record.revision).unwrap_or_default();
        Ok::<_, Problem>((
            machine.clone(),
            read,
            stale_references(permissions, state, machine, request),
        ))
    })?;
    let uuid = machine.uuid;
    let keyring = app.cluster.keyring().or_problem()?;
    let rename = MachineRename {
        machine: uuid,
        read: if_match.unwrap_or(read),
        name: name.to_owned(),
        sealed: prepare::sealed_for_key(&keyring, &Object::Machine(machine.clone()), name)?,
    };
    write(
        app,
        caller.clone(),
        None,
        Command::RenameMachine(Box::new(rename)),
    )
    .await?;
    if let Some(dry_run) = &caller.dry_run {
        dry_run.warn(warnings.clone());
    } else {
        let renamed = [Object::Machine(Machine {
            name: name.to_owned(),
            ..machine
        })];
        let of_object = app
            .cluster
            .read(|state| prepare::warnings_for(permissions, state, &renamed));
        warnings.extend(prepare::told(&of_object));
    }
    Ok(RenamedMachine {
        name: name.to_owned(),
        uuid: uuid.to_string(),
        warnings,
    })
}

/// Refuses to break a DNS record. Whether it should follow the machine or wait for another one, only its owner knows.
fn check_records(
    permissions: &Permissions,
    state: &muster_storage::State,
    machine: &Machine,
    request: RenameRequest<'_>,
) -> Result<(), Problem> {
    let (old, new) = (&machine.name, request.name);
    let broken = machine_references::broken_records(state, old, new);
    let Some((zone, alias)) = broken.first().filter(|_| !request.passes_name_on) else {
        return Ok(());
    };
    let record = state.object(ObjectKind::Zone, &zone.name);
    let target = record.map(|record| AccessTarget::object(state, &record.object));
    let record = match target.is_some_and(|target| permissions.may(Verb::Read, &target)) {
        true => format!("the record `{alias}` in zone `{}`", zone.name),
        false => "a record in a zone that you may not read".to_owned(),
    };
    let detail =
        format!("{record} points to `{old}`, and would stop working; point it to `{new}` first");
    Err(Problem::new(Code::Conflict, detail))
}

/// A warning for each place that has the old name, as far as the user may read it.
fn stale_references(
    permissions: &Permissions,
    state: &muster_storage::State,
    machine: &Machine,
    request: RenameRequest<'_>,
) -> Vec<String> {
    let renamed = Machine {
        name: request.name.to_owned(),
        ..machine.clone()
    };
    let place = |reference| match reference {
        MachineReference::SiteFile(set, _) if Some(&set) == request.by_set => None,
        MachineReference::SiteFile(_, Some(file)) => Some(format!("site file `{file}`")),
        MachineReference::SiteFile(set, None) => Some(format!("a site file of set `{set}`")),
        MachineReference::NamedBy(kind, key) => {
            let target = AccessTarget::object(state, &state.object(kind, &key)?.object);
            permissions
                .may(Verb::Read, &target)
                .then(|| format!("{kind} `{key}`"))
        }
        MachineReference::Network(_)
        | MachineReference::ReservedFor(..)
        | MachineReference::LeasedTo(..) => None,
    };
    let broken = machine_references::broken_by(state, machine, &renamed);
    broken
        .into_iter()
        .filter_map(place)
        .map(|place| {
            format!(
                "{place} names this machine as `{}`; change it there too",
                machine.name
            )
        })
        .collect()
}
