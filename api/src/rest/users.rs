//! Passwords of users.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::put;
use muster_storage::access::{Rights, Scope, Target, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{HIDDEN, Object, ObjectKind, Settings};
use muster_storage::{Command, Revision, State as Remembered};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::DONE;
use super::body::Document;
use super::conditions::Conditions;
use super::extract::On;
use super::objects::{ATTEMPTS, busy};
use super::write::write;
use crate::input::{Draft, PASSWORD, PASSWORD_HASH};
use crate::problem::Problem;
use crate::{App, Shared, auth, input};

pub fn router() -> Router<Shared> {
    Router::new().route("/{name}/password", put(set_password))
}

/// A new password for a user.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    /// The password, in plain text.
    password: String,
}

async fn set_password(
    State(app): State<Shared>,
    On(caller): On,
    Path(name): Path<String>,
    conditions: Conditions,
    Document(body): Document,
) -> Result<StatusCode, Problem> {
    let NewPassword { password } = input::read_as(body)?;
    // Hashing is expensive, so the rights are first checked with a placeholder.
    app.cluster.read(|state| {
        caller
            .access
            .rights
            .check(state, &with_hash(state, &name, HIDDEN)?.0)?;
        check_length(state, &password)
    })?;
    conditions.check_there()?;
    let hash = auth::hash_password(password).await?;
    let once = caller.without_key();
    for _ in 0..ATTEMPTS {
        // Everything else stays as it is, also when somebody changes it at the same time.
        let (command, read) = app.cluster.read(|state| with_hash(state, &name, &hash))?;
        match write(
            &app,
            once.clone(),
            conditions.revision.or(Some(read)),
            command,
        )
        .await
        {
            Err(problem) if problem.code == "stale" && conditions.revision.is_none() => {}
            done => return done.map(|_| DONE),
        }
    }
    Err(busy())
}

/// The write that gives a user this hash, and the revision that it is made from.
fn with_hash(state: &Remembered, name: &str, hash: &str) -> Result<(Command, Revision), Problem> {
    let record = state
        .object(ObjectKind::User, name)
        .ok_or_else(|| Problem::not_found("user", name))?;
    let mut object = record.object.clone();
    if let Object::User(user) = &mut object {
        hash.clone_into(&mut user.password_hash);
    }
    Ok((
        Command::Put {
            object,
            mode: PutMode::Replace,
        },
        record.revision,
    ))
}

/// Replaces the password in a draft with its hash. If user `key` already has this password, its hash stays the same,
/// so that writing it again is not a change.
pub async fn hashed(
    app: &App,
    rights: &Rights,
    key: &str,
    mut draft: Draft,
) -> Result<Draft, Problem> {
    if draft.kind == ObjectKind::User
        && !draft.fields.contains_key(PASSWORD_HASH)
        && let Some(Value::String(password)) = draft.fields.get(PASSWORD)
    {
        if let Some(known) = app
            .cluster
            .read(|state| comparable_hash(state, rights, key))
            && auth::is_password(password, &known).await?
        {
            draft.fields.remove(PASSWORD);
            draft.fields.insert(PASSWORD_HASH.to_owned(), known.into());
            return Ok(draft);
        }
        app.cluster.read(|state| check_length(state, password))?;
    }
    draft.with_password_hashed().await
}

/// The answer "unchanged" tells that a guess is right. So it is only for somebody who can act as that user anyway.
fn comparable_hash(state: &Remembered, rights: &Rights, name: &str) -> Option<String> {
    let user = state.user(name).filter(|it| it.has_password())?;
    let administers = rights.may(Verb::Admin, &Target::named(Scope::USERS, name))
        && rights
            .check(
                state,
                &Command::RevokeTokens {
                    user: name.to_owned(),
                },
            )
            .is_ok();
    (administers || !state.has_roles()).then(|| user.password_hash.clone())
}

fn check_length(state: &Remembered, password: &str) -> Result<(), Problem> {
    let least = state
        .settings()
        .password_min_length
        .unwrap_or(Settings::PASSWORD_MIN_LENGTH);
    if state.has_roles() && password.chars().take(least as usize).count() < least as usize {
        let problem =
            format!("must have at least {least} characters (the setting `password_min_length`)");
        return Err(Problem::invalid(PASSWORD, problem));
    }
    Ok(())
}
