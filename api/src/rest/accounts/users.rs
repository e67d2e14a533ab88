//! Passwords of users.

use axum::extract::State;
use axum::http::StatusCode;
use muster_storage::command::PutMode;
use muster_storage::model::{HIDDEN, Object, ObjectKind, User};
use muster_storage::{Command, Revision, State as Remembered};
use muster_types::access::{self as api, NewPassword};
use muster_types::{Code, Problem};

use crate::rest::DONE;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::KeyInPath;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::passwords::check_new_password;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, busy, write};
use crate::{SharedApp, auth};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::SET_PASSWORD, set_password);
    handlers.on(&api::CONFIRM_PASSWORD, confirm_password);
}

async fn confirm_password(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(name): KeyInPath,
) -> Result<StatusCode, Problem> {
    let (command, read) = app.cluster.read(|state| {
        let hash = state.user(&name).map(User::confirmed_hash);
        with_hash(state, &name, hash.unwrap_or_default())
    })?;
    write(&app, caller, Some(read), command).await.map(|_| DONE)
}

async fn set_password(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(name): KeyInPath,
    conditions: Conditions,
    body: Document<NewPassword>,
) -> Result<StatusCode, Problem> {
    let NewPassword { password } = body.read()?;
    // Hashing is expensive, so the permissions are first checked with a placeholder.
    app.cluster.read(|state| {
        caller
            .access
            .permissions
            .check(state, &with_hash(state, &name, HIDDEN)?.0)?;
        check_new_password(state, &password)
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
            Err(problem) if problem.code == Code::Stale && conditions.revision.is_none() => {}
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
