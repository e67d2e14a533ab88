//! Passwords and tokens of users.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use muster_storage::command::PutMode;
use muster_storage::model::{Object, ObjectKind, Token};
use muster_storage::{Command, State as Remembered};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::DONE;
use super::body::Document;
use super::conditions::Conditions;
use super::extract::{On, location};
use super::objects::{ATTEMPTS, busy};
use super::write::write;
use crate::input::{Draft, PASSWORD_HASH};
use crate::problem::Problem;
use crate::{App, Shared, auth, input, view};

/// Longest validity of a token, in seconds: ten years.
const TTL_SECS_MAX: u64 = 10 * 365 * 24 * 3600;

pub fn router() -> Router<Shared> {
    Router::new()
        .route("/{name}/tokens", post(new_token).delete(revoke_tokens))
        .route("/{name}/password", axum::routing::put(set_password))
}

/// An order for a token.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewToken {
    /// How long it is valid, in seconds.
    #[schemars(range(min = 1, max = TTL_SECS_MAX))]
    ttl_secs: u64,
}

async fn new_token(
    State(app): State<Shared>,
    On(caller): On,
    Path(user): Path<String>,
    Document(body): Document,
) -> Result<Response, Problem> {
    let NewToken { ttl_secs } = input::read_as(body)?;
    if ttl_secs == 0 || ttl_secs > TTL_SECS_MAX {
        return Err(Problem::invalid(
            "ttl_secs",
            format!("must be from 1 to {TTL_SECS_MAX}"),
        ));
    }
    let (token, hash) = auth::new_token()?;
    let expires_at = app.cluster.now().plus_secs(ttl_secs);
    let stored = Token {
        hash,
        user: user.clone(),
        expires_at,
    };
    let once = caller.without_key();
    write(&app, once, None, Command::AddToken(stored)).await?;
    let body = json!({"token": token, "user": user, "expires_at": view::time(expires_at)});
    Ok((
        StatusCode::CREATED,
        location(&["users", &user, "tokens"]),
        axum::Json(body),
    )
        .into_response())
}

async fn revoke_tokens(
    State(app): State<Shared>,
    On(caller): On,
    Path(user): Path<String>,
) -> Result<StatusCode, Problem> {
    write(&app, caller, None, Command::RevokeTokens { user }).await?;
    Ok(DONE)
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
    let known = |state: &Remembered| state.object(ObjectKind::User, &name).cloned();
    let missing = || Problem::not_found("user", &name);
    app.cluster.read(known).ok_or_else(missing)?;
    conditions.check_there()?;
    let password_hash = auth::hash_password(password).await?;
    let once = caller.without_key();
    for _ in 0..ATTEMPTS {
        // Everything else stays as it is, also when somebody changes it at the same time.
        let record = app.cluster.read(known).ok_or_else(missing)?;
        let mut object = record.object.clone();
        if let Object::User(user) = &mut object {
            user.password_hash.clone_from(&password_hash);
        }
        let mode = PutMode::Replace;
        let read = conditions.revision.or(Some(record.revision));
        match write(&app, once.clone(), read, Command::Put { object, mode }).await {
            Err(problem) if problem.code == "stale" && conditions.revision.is_none() => {}
            done => return done.map(|_| DONE),
        }
    }
    Err(busy())
}

/// Replaces the password in a draft with its hash. If user `key` already has this password, its hash stays the same,
/// so that writing it again is not a change.
pub async fn hashed(app: &App, key: &str, mut draft: Draft) -> Result<Draft, Problem> {
    if draft.kind == ObjectKind::User
        && !draft.fields.contains_key(PASSWORD_HASH)
        && let Some(Value::String(password)) = draft.fields.get("password")
        && let Some(known) = app
            .cluster
            .read(|state| Some(state.user(key)?.password_hash.clone()))
        && auth::is_password(password, &known).await?
    {
        draft.fields.remove("password");
        draft.fields.insert(PASSWORD_HASH.to_owned(), known.into());
        return Ok(draft);
    }
    draft.with_password_hashed().await
}
