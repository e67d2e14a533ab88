//! Prepares objects for a write: asks for the permissions, checks them as far as a node can, and encrypts their secrets.

use std::collections::BTreeSet;

use muster_bmc_service::drivers;
use muster_input::{Draft, RestoredSecrets};
use muster_journal::webhooks;
use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare;
use muster_site::{certificates, param_schemas};
use muster_storage::access::{ADMIN, AccessTarget, Denied, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind};
use muster_storage::{Command, Revision, State};
use muster_types::query::Force;
use muster_types::{Problem, ProblemReason};
use uuid::Uuid;

use super::super::write::{permit, unreadable};
use super::conditions::{changed_since, unchanged_since};
use super::passwords::hashed;
use crate::{App, oidc};

/// An object that was sent, ready to be proposed.
pub struct Settled {
    pub object: Object,
    /// The revision that it depends on.
    pub read: Option<Revision>,
    /// How to write it.
    pub mode: PutMode,
    /// What must be written before it.
    pub before: Vec<Command>,
}

impl Settled {
    pub fn objects(&self) -> &[Object] {
        std::slice::from_ref(&self.object)
    }
}

/// The first step for all that is sent: refuses what may not be written, and only then hashes a password.
pub async fn admitted(
    app: &App,
    permissions: &Permissions,
    key: &str,
    mut draft: Draft,
    mode: PutMode,
) -> Result<Draft, Problem> {
    draft.keep_spellings(|name| app.cluster.read(|state| state.param(name)?.schema.clone()));
    permit::draft(app, permissions, key, &draft, mode)?;
    app.cluster
        .read(|state| check_roles_are_named(state, key, &draft))?;
    hashed(app, permissions, key, draft).await
}

/// Nobody becomes an administrator by a forgotten field. The upgrade to roles has put `admin` into `default_roles` unasked.
fn check_roles_are_named(state: &State, key: &str, draft: &Draft) -> Result<(), Problem> {
    let has = |field: &str| draft.fields.get(field).is_some_and(|it| !it.is_null());
    let mut defaults = state.settings().default_roles.iter().flatten();
    if draft.kind == ObjectKind::User
        && state.user(key).is_none()
        && (has(muster_input::PASSWORD) || has(muster_input::PASSWORD_HASH))
        && !has("roles")
        && defaults.any(|role| role == ADMIN)
    {
        let why = "is missing, and `default_roles` in the settings would make this user an administrator; name its roles, such as `roles: [viewer]`";
        return Err(Problem::invalid("roles", why));
    }
    Ok(())
}

/// Prepares one object. It depends on the revision from which hidden values were put back, or on the one that the
/// client read.
pub fn settle(
    app: &App,
    permissions: &Permissions,
    mut draft: Draft,
    mode: PutMode,
    force: Force,
) -> Result<Settled, Problem> {
    let read = app.cluster.read(|state| {
        let read = unreadable::put_back(permissions, state, &mut draft);
        let read = draft.keep_secrets(state).or(read);
        draft.settle_machine(|key| machine_uuid(permissions, state, key))?;
        Ok::<_, Problem>(read)
    })?;
    let (read_at, restored) = (draft.read_at, draft.restored);
    let mut object = draft.parse()?;
    let (mode, compared) = app
        .cluster
        .read(|state| mode_of_write(state, &object, mode));
    permit::objects(app, permissions, [&object], mode)?;
    if let Some((read_at, current)) = read_at.zip(compared)
        && mode == PutMode::SwitchBootenv
        && read_at != current
    {
        return Err(changed_since(&object, read_at, current));
    }
    let unchanged = unchanged_since(app, read_at, &object)?;
    let objects = std::slice::from_mut(&mut object);
    let before = check_and_seal(app, permissions, objects, restored, &BTreeSet::new(), force)?;
    Ok(Settled {
        object,
        read: read.or(compared).or(unchanged),
        mode,
        before,
    })
}

/// How to write an object, and for a stored machine the revision for which that holds.
///
/// A client sends the bootenv that a machine is to boot, so the configured one ends a temporary one. Without the
/// revision, `local` could succeed on a node that has not heard of an install yet.
fn mode_of_write(state: &State, object: &Object, mode: PutMode) -> (PutMode, Option<Revision>) {
    if let Object::Machine(sent) = object
        && mode != PutMode::Create
        && let Some(record) = state.object(ObjectKind::Machine, &sent.name)
        && let Object::Machine(known) = &record.object
    {
        let is_switch = sent.bootenv == known.bootenv && sent.bootenv != state.bootenv_of(known);
        let mode = if is_switch {
            PutMode::SwitchBootenv
        } else {
            mode
        };
        return (mode, Some(record.revision));
    }
    (mode, None)
}

/// The machine that a reservation names, unless it is hidden.
pub fn machine_uuid(permissions: &Permissions, state: &State, key: &str) -> Option<Uuid> {
    state
        .machine(key)
        .filter(|it| permissions.sees(&AccessTarget::machine(it)))
        .map(|it| it.uuid)
}

/// Checks objects that may be written together, and encrypts their secrets. Returns what must be written before them.
pub fn settle_together(
    app: &App,
    permissions: &Permissions,
    objects: &mut [Object],
    force: Force,
) -> Result<Vec<Command>, Problem> {
    settle_comparing(app, permissions, objects, &BTreeSet::new(), force)
}

/// As [`settle_together`], but the same secret is no change in these objects, even if the writer may not read it. That
/// tells whether a guess is right, so a wrong one must be sure to replace the secret.
pub fn settle_comparing(
    app: &App,
    permissions: &Permissions,
    objects: &mut [Object],
    compared: &BTreeSet<(ObjectKind, String)>,
    force: Force,
) -> Result<Vec<Command>, Problem> {
    check_and_seal(
        app,
        permissions,
        objects,
        RestoredSecrets::Nothing,
        compared,
        force,
    )
}

fn check_and_seal(
    app: &App,
    permissions: &Permissions,
    objects: &mut [Object],
    restored: RestoredSecrets,
    compared: &BTreeSet<(ObjectKind, String)>,
    Force { force }: Force,
) -> Result<Vec<Command>, Problem> {
    let is_about_restored_placeholder = |problem: &Problem| {
        problem.reason() == Some(ProblemReason::MissingSecret)
            && problem
                .field()
                .is_some_and(|field| field.starts_with("params.") && restored.has(field))
    };
    let mut found = faults(app, permissions, objects).into_iter();
    if let Some((_, problem)) = found.find(|(_, it)| !is_about_restored_placeholder(it)) {
        return Err(problem);
    }
    let (affected, sealing) = app.read_objects(objects.len(), |state| {
        let all = prepare::unpacked(objects);
        (
            param_schemas::affected(permissions, state, &all),
            prepare::sealing(state, &all, permissions, restored, compared),
        )
    });
    if !force && !affected.is_none() {
        affected.check(app.cluster.keyring().ok().as_ref())?;
    }
    let sealing = sealing?;
    if !sealing.is_needed() {
        return Ok(Vec::new());
    }
    let before = sealing.seal(&app.cluster.keyring().or_problem()?, objects)?;
    // The usual refusal could name a hidden object.
    permit::command(app, permissions, &Command::Many(before.clone())).map_err(|_| {
        let why = "to make a param secure you need the permission `write` on all that has a value of it; ask an administrator";
        Denied::because(Verb::Write, &AccessTarget::any(ObjectKind::Param), why)
    })?;
    Ok(before)
}

/// What is wrong with the contents of objects, by their positions.
pub fn faults(app: &App, permissions: &Permissions, objects: &[Object]) -> Vec<(usize, Problem)> {
    let cluster = &app.cluster;
    let mut found =
        app.read_objects(objects.len(), |state| prepare::check_all(state, objects))(objects);
    for (index, object) in objects.iter().enumerate() {
        let checked = [
            certificates::check(cluster, object),
            oidc::check(object),
            webhooks::check(object),
            drivers::validate(object),
            super::zones::check(object),
        ];
        // A certificate that has expired since must not hold up the file that lists it.
        let is_new = |state: &State| {
            state
                .object(object.kind(), &object.key())
                .is_none_or(|it| it.object != *object)
        };
        let problems = checked
            .into_iter()
            .filter_map(Result::err)
            .filter(|_| cluster.read(is_new));
        found.extend(problems.map(|problem| (index, problem)));
    }
    let concealed = found
        .into_iter()
        .map(|(index, problem)| match objects.get(index) {
            Some(object) => (
                index,
                cluster.read(|state| unreadable::conceal(permissions, state, object, problem)),
            ),
            None => (index, problem),
        });
    concealed.collect()
}

/// Refuses an artifact whose file would be another one.
pub fn check_file(app: &App, object: &Object) -> Result<(), Problem> {
    let Object::Artifact(new) = object else {
        return Ok(());
    };
    let is_other = |state: &State| {
        let known = state.artifact(&new.path);
        known.is_none_or(|known| (known.sha256, known.size) != (new.sha256, new.size))
    };
    match app.cluster.read(is_other) {
        true => Err(Problem::invalid(
            "sha256",
            format!(
                "the cluster does not have this file; run `muster artifacts upload FILE --path {}`",
                new.path
            ),
        )),
        false => Ok(()),
    }
}
