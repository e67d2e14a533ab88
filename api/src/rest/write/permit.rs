//! Asks for permissions before a request costs or tells anything. [`super::write`] asks again, and has the last word.

use muster_input::{Draft, PASSWORD};
use muster_storage::access::{AccessTarget, Denied, Labels, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind, Settings};
use muster_storage::{Command, State};
use muster_types::Problem;
use serde_json::Value;

use super::unreadable;
use crate::App;
use crate::rest::lookup::{self, stored};

/// Refuses a command that may not be written.
pub fn command(app: &App, permissions: &Permissions, command: &Command) -> Result<(), Problem> {
    let count = match command {
        Command::Many(commands) => commands.len(),
        _ => 1,
    };
    app.read_for(count, |state| check(permissions, state, command))
}

/// As [`command`]. A hidden object gets the answer of a missing one, with the same advice.
pub fn check(permissions: &Permissions, state: &State, command: &Command) -> Result<(), Problem> {
    permissions
        .check(state, command)
        .map_err(|denied| match denied {
            Denied::Hidden { kind, key } => missing(permissions, state, kind, &key),
            Denied::Forbidden { .. } => denied.into(),
        })
}

pub(super) fn missing(permissions: &Permissions, state: &State, kind: &str, key: &str) -> Problem {
    match kind.parse() {
        Ok(kind) => lookup::not_found(permissions, state, kind, key),
        Err(_) => Problem::not_found(kind, key),
    }
}

/// Refuses objects that may not be written.
pub fn objects<'a>(
    app: &App,
    permissions: &Permissions,
    objects: impl IntoIterator<Item = &'a Object>,
    mode: PutMode,
) -> Result<(), Problem> {
    // Nothing is hidden from an administrator, so the check of the write itself is enough.
    if permissions.is_administrator() {
        return Ok(());
    }
    let puts = objects
        .into_iter()
        .cloned()
        .map(|object| Command::Put { object, mode });
    command(app, permissions, &Command::Many(puts.collect()))
}

/// Refuses what was sent for an object that may not be written at all, or for a field that may not be read. The answer
/// never depends on the value of such a field, so it tells nobody whether a guess is right.
pub fn draft(
    app: &App,
    permissions: &Permissions,
    key: &str,
    draft: &Draft,
    mode: PutMode,
) -> Result<(), Problem> {
    let kind = draft.kind;
    let is_own_password = (kind, key, mode)
        == (ObjectKind::User, permissions.user(), PutMode::Replace)
        && draft.fields.keys().eq([PASSWORD]);
    if is_own_password || permissions.is_administrator() {
        return Ok(());
    }
    let key = &if kind == ObjectKind::Settings {
        Settings::name()
    } else {
        key.to_owned()
    };
    permissions.require(Verb::Write, &AccessTarget::any(kind))?;
    app.cluster.read(|state| {
        let known = stored(permissions, state, kind, key);
        if let Some(record) = known.filter(|_| mode != PutMode::Create) {
            let target = AccessTarget::object(state, &record.object);
            permissions.require(Verb::Write, &target.any_field())?;
            return unreadable::refuse(permissions, &target, draft);
        }
        if mode == PutMode::Replace {
            return Err(lookup::not_found(permissions, state, kind, key));
        }
        // The name of a hidden object is refused like a free one that is not allowed.
        let is_hidden = known.is_none() && state.object(kind, key).is_some();
        // Its machine may come in the same bundle. The check of the objects decides.
        if kind == ObjectKind::Reservation
            && !is_hidden
            && mode == PutMode::Apply
            && draft.fields.get("machine").is_some_and(Value::is_string)
            && labels(permissions, state, draft).is_none()
        {
            return Ok(());
        }
        let labels = labels(permissions, state, draft).filter(|_| !is_hidden);
        Ok(permissions.require(
            Verb::Write,
            &AccessTarget::named(kind, key).labelled(labels.as_ref()),
        )?)
    })
}

/// The labels that a new object would have.
fn labels(permissions: &Permissions, state: &State, draft: &Draft) -> Option<Labels> {
    let text = |name: &str| draft.fields.get(name).and_then(Value::as_str);
    if draft.kind == ObjectKind::Reservation {
        let machine = state
            .machine(text("machine")?)
            .filter(|it| permissions.sees(&AccessTarget::machine(it)));
        return machine.map(|it| it.labels.clone());
    }
    let labels = draft.fields.get("labels")?.as_object()?.iter();
    Some(
        labels
            .filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned())))
            .collect(),
    )
}
