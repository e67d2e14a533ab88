//! Lists the work that waits after a restore, and says what each decision does.
//!
//! A decision has no endpoint of its own. It is the usual request for an install, a claim or a job, so it can bypass none
//! of their checks.

use axum::Json;
use axum::extract::State;
use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::listing::some_of;
use muster_storage::model::{Machine, ObjectKind};
use muster_storage::state::PendingAction;
use muster_types::Problem;
use muster_types::fields::{CLAIM, INSTALL};
use muster_types::pending::{self as api, PendingKind, PendingWork};
use muster_types::values::Page;

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;

/// How many machines the text of a decision names. `machines` has all.
const NAMED_MAX: usize = 5;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_PENDING_WORK, list);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
) -> Result<Json<Page<PendingWork>>, Problem> {
    Ok(Json(app.cluster.read(|state| {
        let pending = state.pending_after_restore().into_iter();
        let readable =
            pending.filter_map(|action| readable_part(&access.permissions, state, action));
        Page::whole(readable.map(shown).collect(), state.revision())
    })))
}

/// The action without the machines that may not be read. None if nothing is left.
fn readable_part(
    permissions: &Permissions,
    state: &muster_storage::State,
    mut action: PendingAction,
) -> Option<PendingAction> {
    let reads = |name: &str, field: &str| {
        state.get::<Machine>(name).is_some_and(|machine| {
            visible::field(permissions, &AccessTarget::machine(machine), field)
        })
    };
    let is_readable = match &mut action {
        PendingAction::Install { machine, .. } => reads(machine.as_str(), INSTALL),
        PendingAction::Release { machine, .. } => reads(machine.as_str(), CLAIM),
        PendingAction::Claim { machines, .. } | PendingAction::Offer { machines, .. } => {
            machines.retain(|name| reads(name.as_str(), CLAIM));
            !machines.is_empty()
        }
        PendingAction::Job { id, .. } => permissions.sees_job(state, *id),
        PendingAction::Rule(name) => permissions.sees(&AccessTarget::named(
            ObjectKind::DiscoveryRule,
            name.as_str(),
        )),
        PendingAction::User(name) => {
            permissions.sees(&AccessTarget::named(ObjectKind::User, name.as_str()))
        }
    };
    is_readable.then_some(action)
}

fn shown(action: PendingAction) -> PendingWork {
    let id = action.id();
    let work = match action {
        PendingAction::Install {
            machine,
            bootenv,
            user,
        } => install(machine, bootenv, user.0),
        PendingAction::Release {
            machine, user, job, ..
        } => release(machine, user.map(|user| user.0), job),
        PendingAction::Claim {
            holder,
            user,
            machines,
        } => claim(holder, user.0, machines),
        PendingAction::Offer { pool, machines } => offer(pool, machines),
        PendingAction::Job {
            id,
            name,
            user,
            machines,
            interrupted,
            erased,
            erased_on_cancel,
        } => PendingWork {
            user: Some(user.0),
            machines,
            interrupted,
            ..job(id, &name, &erased, &erased_on_cancel)
        },
        PendingAction::Rule(name) => rule(name),
        PendingAction::User(name) => password(name),
    };
    PendingWork { id, ..work }
}

fn install(machine: String, bootenv: String, user: String) -> PendingWork {
    PendingWork {
        kind: PendingKind::Install,
        confirm: format!("erases {machine}, and installs `{bootenv}` at its next network boot"),
        confirm_erases: true,
        cancel: "ends the install".to_owned(),
        key: machine.clone(),
        machines: vec![machine],
        user: Some(user),
        bootenv: Some(bootenv),
        ..PendingWork::default()
    }
}

fn release(machine: String, user: Option<String>, job: Option<u64>) -> PendingWork {
    PendingWork {
        kind: PendingKind::Release,
        confirm: format!(
            "runs the release workflow, which may erase {machine}, and makes it free in its pool"
        ),
        confirm_erases: true,
        cancel: format!("stops the release of {machine}, and withdraws it from its pool"),
        key: machine.clone(),
        machines: vec![machine],
        user,
        job,
        ..PendingWork::default()
    }
}

fn claim(holder: String, user: String, machines: Vec<String>) -> PendingWork {
    let names = some_of(&machines, NAMED_MAX);
    PendingWork {
        kind: PendingKind::Claim,
        confirm: format!("gives user `{user}` control of {names} again"),
        cancel: format!("releases {names}, so their pool may erase them"),
        cancel_erases: true,
        key: holder,
        machines,
        user: Some(user),
        ..PendingWork::default()
    }
}

fn offer(pool: String, machines: Vec<String>) -> PendingWork {
    let names = some_of(&machines, NAMED_MAX);
    PendingWork {
        kind: PendingKind::Offer,
        confirm: format!("releases {names}, and lets any claim on pool `{pool}` take them"),
        confirm_erases: true,
        cancel: format!("takes {names} out of the pool"),
        key: pool,
        machines,
        ..PendingWork::default()
    }
}

fn job(id: u64, name: &str, erased: &[String], erased_on_cancel: &[String]) -> PendingWork {
    let loss = |machines: &[String]| match machines {
        [] => String::new(),
        _ => format!("; this erases {}", some_of(machines, NAMED_MAX)),
    };
    PendingWork {
        kind: PendingKind::Job,
        confirm: format!(
            "repeats the interrupted steps of `{name}`, and resumes it{}",
            loss(erased)
        ),
        confirm_erases: !erased.is_empty(),
        cancel: format!("ends the job{}", loss(erased_on_cancel)),
        cancel_erases: !erased_on_cancel.is_empty(),
        key: id.to_string(),
        job: Some(id),
        ..PendingWork::default()
    }
}

fn rule(name: String) -> PendingWork {
    PendingWork {
        kind: PendingKind::Rule,
        confirm: "`muster cluster resume` lets it erase machines that came after the backup"
            .to_owned(),
        confirm_erases: true,
        cancel: "sets `overwrite: false` in the rule".to_owned(),
        key: name,
        ..PendingWork::default()
    }
}

fn password(user: String) -> PendingWork {
    PendingWork {
        kind: PendingKind::User,
        confirm: "lets the user log in with the password that the backup has".to_owned(),
        cancel: "disables the user".to_owned(),
        key: user.clone(),
        user: Some(user),
        ..PendingWork::default()
    }
}
