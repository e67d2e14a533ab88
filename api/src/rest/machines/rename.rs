//! Renames a machine, and says what still has its old name.

use axum::Json;
use axum::extract::State;
use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare;
use muster_storage::access::{Rights, Target, Verb};
use muster_storage::command::MachineRename;
use muster_storage::model::{
    DelegateTo, Machine, Object, ObjectKind, RecordValue, Role, SetName, Workflow, Zone,
};
use muster_storage::{Command, Revision};
use muster_types::machines::{NewName, RENAME_MACHINE, RenamedMachine};
use muster_types::{Code, Problem};

use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::request::extract::Key;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, write};
use crate::{App, Shared};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&RENAME_MACHINE, rename);
}

async fn rename(
    State(app): State<Shared>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Key(key): Key,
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
    let rights = caller.rights();
    let (machine, read, mut warnings) = caller.read_written(app, |state| {
        let machine = lookup::machine(rights, state, key)?;
        let record = state.object(ObjectKind::Machine, &machine.name);
        let read = record.map(|record| record.revision).unwrap_or_default();
        Ok::<_, Problem>((
            machine.clone(),
            read,
            stale_references(rights, state, &machine.name, request),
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
            .read(|state| prepare::warnings_for(rights, state, &renamed));
        warnings.extend(prepare::told(&of_object));
    }
    Ok(RenamedMachine {
        name: name.to_owned(),
        uuid: uuid.to_string(),
        warnings,
    })
}

/// A warning for each site file, role, workflow and zone that has the old name, as far as the user may read them.
fn stale_references(
    rights: &Rights,
    state: &muster_storage::State,
    old: &str,
    request: RenameRequest<'_>,
) -> Vec<String> {
    if old == request.name {
        return Vec::new();
    }
    let files = state
        .sets_of(ObjectKind::Machine, old)
        .filter(|applied| Some(&applied.set) != request.by_set)
        .map(|applied| match &applied.file {
            Some(file) => format!("site file `{file}`"),
            None => format!("a site file of set `{}`", applied.set),
        });
    let roles = state.all::<Role>().filter(|role| selects(role, old));
    let workflows = state
        .all::<Workflow>()
        .filter(|workflow| delegates_to(workflow, old));
    let zones = state.all::<Zone>().filter(|zone| has_alias_for(zone, old));
    let objects = roles
        .map(|role| (ObjectKind::Role, &role.name))
        .chain(workflows.map(|workflow| (ObjectKind::Workflow, &workflow.name)))
        .chain(zones.map(|zone| (ObjectKind::Zone, &zone.name)))
        .filter(|(kind, key)| rights.may(Verb::Read, &Target::named(*kind, key.as_str())))
        .map(|(kind, key)| format!("{kind} `{key}`"));
    files
        .chain(objects)
        .map(|place| format!("{place} names this machine as `{old}`; change it there too"))
        .collect()
}

fn has_alias_for(zone: &Zone, machine: &str) -> bool {
    let names = [machine.to_owned(), format!("{machine}.{}", zone.name)];
    zone.records
        .iter()
        .any(|record| match record.read(&zone.name) {
            Ok(RecordValue::Cname(target)) => {
                names.iter().any(|name| name.eq_ignore_ascii_case(&target))
            }
            _ => false,
        })
}

fn selects(role: &Role, machine: &str) -> bool {
    let mut names = role
        .rules
        .iter()
        .flat_map(|rule| rule.names.iter().flatten());
    names.any(|name| name == machine)
}

fn delegates_to(workflow: &Workflow, machine: &str) -> bool {
    let mut delegates = workflow
        .all_steps()
        .filter_map(|step| step.delegate_to.as_ref());
    delegates.any(|delegate| match delegate {
        DelegateTo::Short(name) => name == machine,
        DelegateTo::Long(delegation) => delegation.on == machine,
    })
}
