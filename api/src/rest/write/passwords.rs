//! Turns the password of a user that is written into its hash.

use muster_input::{Draft, PASSWORD, PASSWORD_HASH, check_new_secret};
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{ObjectKind, Settings};
use muster_storage::{Command, State};
use muster_types::Problem;
use serde_json::Value;

use crate::{App, auth};

/// Replaces the password in a draft with its hash. If user `key` already has this password, its hash stays the same,
/// so that writing it again is not a change.
pub async fn hashed(
    app: &App,
    permissions: &Permissions,
    key: &str,
    mut draft: Draft,
) -> Result<Draft, Problem> {
    if draft.kind == ObjectKind::User
        && !draft.fields.contains_key(PASSWORD_HASH)
        && let Some(Value::String(password)) = draft.fields.get(PASSWORD)
    {
        if let Some(known) = app
            .cluster
            .read(|state| comparable_hash(state, permissions, key))
            && auth::is_password(password, &known).await?
        {
            draft.fields.remove(PASSWORD);
            draft.fields.insert(PASSWORD_HASH.to_owned(), known.into());
            return Ok(draft);
        }
        app.cluster
            .read(|state| check_new_password(state, password))?;
    }
    if let Some(password) = draft.take_password()? {
        let hash = auth::hash_password(password).await?;
        draft.fields.insert(PASSWORD_HASH.to_owned(), hash.into());
    }
    Ok(draft)
}

/// The answer "unchanged" tells that a guess is right. So it is only for somebody who can act as that user anyway.
fn comparable_hash(state: &State, permissions: &Permissions, name: &str) -> Option<String> {
    let user = state.user(name).filter(|it| it.has_password())?;
    let administers = permissions.may(Verb::Admin, &AccessTarget::named(Scope::USERS, name))
        && permissions
            .check(
                state,
                &Command::RevokeTokens {
                    user: name.to_owned(),
                },
            )
            .is_ok();
    administers.then(|| user.password_hash.clone())
}

/// Refuses a password that contains the placeholder, or is shorter than the settings allow.
pub fn check_new_password(state: &State, password: &str) -> Result<(), Problem> {
    check_new_secret(PASSWORD, &password.into())?;
    let least = state
        .settings()
        .password_min_length
        .unwrap_or(Settings::PASSWORD_MIN_LENGTH);
    if password.chars().take(least as usize).count() < least as usize {
        let problem =
            format!("must have at least {least} characters (the setting `password_min_length`)");
        return Err(Problem::invalid(PASSWORD, problem));
    }
    Ok(())
}
