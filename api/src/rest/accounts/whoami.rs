//! Tells people who they are, and what they or others may do.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use muster_storage::State as Remembered;
use muster_storage::access::{ADMIN, AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{Object, Role, Token, User};
use muster_types::Problem;
use muster_types::access::{self as api, Account, Decision, PermissionQuery};
use muster_types::nearest::advice;
use muster_types::values::OpenFields;

use super::tokens;
use crate::SharedApp;
use crate::access::{Access, Credential};
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::{KeyInPath, Params};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::WHOAMI, whoami);
    handlers.on(&api::CHECK_PERMISSION, can);
}

async fn whoami(State(app): State<SharedApp>, access: Access) -> Json<Account> {
    let token = tokens::token_of(&app, &access);
    app.cluster.read(|state| {
        let (user, roles) = match access.credential {
            Credential::Socket => (None, BTreeSet::from([ADMIN])),
            _ => (
                state.user(&access.actor.0),
                roles_of(state, &access.actor.0),
            ),
        };
        let mut all = roles.clone();
        all.extend(
            token
                .iter()
                .flat_map(|it| it.roles.iter().flatten())
                .map(String::as_str),
        );
        // Only the roles that both the user and the token allow in full.
        let held = all
            .into_iter()
            .filter_map(|name| state.get::<Role>(name))
            .filter(|it| access.permissions.covers(it));
        Json(Account {
            user: access.actor.0.clone(),
            service_account: user.is_some_and(User::is_service_account),
            roles: roles.into_iter().map(str::to_owned).collect(),
            administrator: access.permissions.is_administrator(),
            rules: held
                .flat_map(|role| &role.rules)
                .map(OpenFields::of)
                .collect(),
            identity: user.and_then(|it| it.identity.as_ref()).map(OpenFields::of),
            token: token.as_ref().map(|it| tokens::shown(&app, it)),
            arrival: (&access.origin).into(),
        })
    })
}

fn roles_of<'a>(state: &'a Remembered, name: &str) -> BTreeSet<&'a str> {
    state
        .user(name)
        .into_iter()
        .flat_map(|user| state.roles_of(user))
        .map(String::as_str)
        .collect()
}

async fn can(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(user): KeyInPath,
    Params(asked): Params<PermissionQuery>,
) -> Result<Json<Decision>, Problem> {
    let unknown = |what: &str, word: &str, known: &[&str]| {
        Problem::of_parameter(
            what,
            &format!("`{word}` is not known; {}", advice(word, known)),
        )
    };
    let verb = Verb::ALL.into_iter().find(|it| it.word() == asked.verb);
    let verb = verb.ok_or_else(|| unknown("verb", &asked.verb, &Verb::ALL.map(Verb::word)))?;
    let scope = Scope::named(&asked.kind);
    let scope = scope.ok_or_else(|| {
        unknown(
            "kind",
            &asked.kind,
            &Vec::from_iter(Scope::all().map(Scope::word)),
        )
    })?;
    app.cluster.read(|state| {
        tokens::check_known(state, &access, &user)?;
        let (mut target, object) = match &asked.key {
            Some(key) => find(&access.permissions, state, scope, key),
            None => (AccessTarget::all(scope), None),
        };
        if let Some(field) = &asked.field {
            target = target.field(field);
        }
        let decision =
            decide(state, &user, verb, &target).and_then(|permissions| match (verb, object) {
                (Verb::Write | Verb::Delete, Some(object)) => permissions
                    .check_reach(state, verb, object, asked.field.as_slice())
                    .map_err(|it| it.to_string()),
                _ => Ok(()),
            });
        let allowed = decision.is_ok();
        let mut reason = decision
            .err()
            .unwrap_or_else(|| why_allowed(state, &user, verb, &target));
        if let (Scope::Objects(kind), Some(key), None) = (scope, &asked.key, object) {
            reason = format!("{reason}; {}", Problem::not_found(kind.singular(), key));
        }
        Ok(Json(Decision { allowed, reason }))
    })
}

/// The thing with a key. One that is hidden from who asks counts as missing, or the answer would tell its labels.
fn find<'a>(
    asker: &Permissions,
    state: &'a Remembered,
    scope: Scope,
    key: &'a str,
) -> (AccessTarget<'a>, Option<&'a Object>) {
    let found = match scope {
        Scope::Objects(kind) => lookup::find(asker, state, kind, key)
            .map(|it| (AccessTarget::object(state, &it.object), Some(&it.object))),
        Scope::Leases => {
            let lease = key.parse().ok().and_then(|address| state.lease(address));
            lease
                .map(|it| (AccessTarget::lease(state, &it.object), None))
                .filter(|(it, _)| asker.sees(it))
        }
        _ => None,
    };
    found.unwrap_or_else(|| (AccessTarget::named(scope, key), None))
}

/// The permissions of the user if its rules allow this, else why they do not.
fn decide(
    state: &Remembered,
    user: &str,
    verb: Verb,
    target: &AccessTarget<'_>,
) -> Result<Permissions, String> {
    let permissions =
        Permissions::of_user(state, user).ok_or_else(|| format!("user `{user}` is disabled"))?;
    if permissions.may(verb, target) {
        return Ok(permissions);
    }
    let less = if permissions.may(verb, &target.any_field()) {
        ", only on some fields".to_owned()
    } else if permissions.may(verb, &AccessTarget::any(target.scope)) {
        format!(", only on some {}", target.scope)
    } else {
        String::new()
    };
    Err(format!(
        "user `{user}` does not have the permission `{verb}` on {target}{less}"
    ))
}

fn why_allowed(state: &Remembered, user: &str, verb: Verb, target: &AccessTarget<'_>) -> String {
    let is_enough = |role: &&str| {
        let only = Token {
            user: user.to_owned(),
            roles: Some(vec![(*role).to_owned()]),
            ..Token::default()
        };
        Permissions::of_token(state, &only).is_some_and(|it| it.may(verb, target))
    };
    let by = roles_of(state, user)
        .into_iter()
        .find(is_enough)
        .map(|role| format!(" by role `{role}`"));
    format!(
        "user `{user}` has the permission `{verb}` on {target}{}",
        by.unwrap_or_default()
    )
}
