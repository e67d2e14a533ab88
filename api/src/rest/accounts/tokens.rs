//! Creates, lists and revokes tokens. Only the answer to its creation contains a token itself.

use axum::Json;
use axum::extract::State;
use axum::http::{StatusCode, header};
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::model::{ObjectKind, SignOnSession, Token};
use muster_storage::{Command, State as Remembered};
use muster_types::access::{
    self as api, NewToken, SessionKind, TOKEN_TTL_SECS_MAX, TokenInfo, TokenQuery,
};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::values::Page;
use muster_types::{Code, Problem, bearer, random};

use crate::access::{Access, Credential, Sender};
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::request::body::Document;
use crate::rest::request::extract::{KeyInPath, Params, location};
use crate::rest::write::{AuthenticatedCaller, write};
use crate::rest::{DONE, lookup};
use crate::{App, SharedApp};

/// The most tokens that a user gets without an administrator. Even somebody without a role can create them, and every
/// node keeps them in memory.
const TOKENS_MAX: usize = 10_000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_TOKENS, list);
    handlers.on(&api::CREATE_TOKEN, create);
    handlers.on(&api::REVOKE_TOKEN, revoke);
    handlers.on(&api::REVOKE_TOKENS, revoke_all);
}

async fn create(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(user): KeyInPath,
    body: Document<NewToken>,
) -> Result<Encoded<api::Token>, Problem> {
    let NewToken {
        ttl_secs,
        name,
        roles,
    } = body.read()?;
    if ttl_secs == 0 || ttl_secs > TOKEN_TTL_SECS_MAX {
        return Err(Problem::invalid(
            "ttl_secs",
            format!("must be from 1 to {TOKEN_TTL_SECS_MAX}"),
        ));
    }
    if name.as_deref().is_some_and(bearer::has_token) {
        return Err(Problem::invalid("name", bearer::NO_NAME));
    }
    let (secret, hash) = random::new_token()?;
    let expires_at = app.cluster.now().plus_secs(ttl_secs);
    let mut token = Token {
        hash,
        user,
        expires_at,
        name,
        roles,
        ..Token::default()
    };
    app.cluster
        .read(|state| check_count(state, &caller.access, &token))?;
    join_session(&app, &caller.access, &mut token);
    let answer = api::Token {
        token: secret,
        id: token.id(),
        user: token.user.clone(),
        expires_at: token.expires_at.into(),
    };
    let location = location(&["users", &token.user, "tokens"]);
    write(&app, caller.without_key(), None, Command::AddToken(token)).await?;
    Ok(Encoded::created(
        (location, [(header::CACHE_CONTROL, "no-store")]),
        answer,
    ))
}

fn check_count(state: &Remembered, sender: &Sender, new: &Token) -> Result<(), Problem> {
    let mut valid = state
        .tokens()
        .filter(|it| it.user == new.user && it.expires_at > state.time() && sees(sender, it));
    if !sender.permissions.is_administrator() && valid.nth(TOKENS_MAX - 1).is_some() {
        let detail = format!(
            "user `{}` has {TOKENS_MAX} tokens; revoke some, and give new ones a shorter time",
            new.user
        );
        return Err(Problem::new(Code::Conflict, detail));
    }
    Ok(())
}

/// Lets a token that users make for themselves end with their sign-on, or with the named token that makes it. Only a
/// name frees it from a password.
fn join_session(app: &App, sender: &Sender, new: &mut Token) {
    if new.user != sender.actor.0 {
        return;
    }
    let own = token_of(app, sender);
    if let Some(named) = own
        .as_ref()
        .filter(|it| it.name.is_some() && !sender.permissions.is_administrator())
    {
        (new.made_by, new.expires_at) = (Some(named.hash), new.expires_at.min(named.expires_at));
    }
    new.session = match own {
        Some(Token {
            session: session @ Some(SignOnSession::Provider { .. }),
            expires_at,
            ..
        }) => {
            new.expires_at = new.expires_at.min(expires_at);
            session
        }
        _ if new.name.is_some() => None,
        Some(own) => own.session,
        None => {
            matches!(sender.credential, Credential::Password(_)).then_some(SignOnSession::Password)
        }
    };
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<TokenQuery>,
) -> Result<Json<Page<TokenInfo>>, Problem> {
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let after = asked.after.as_ref().map(hex::decode).transpose();
    let after =
        after.map_err(|_| Problem::of_parameter("after", "must be `next` of the previous page"))?;
    let now = app.cluster.now();
    let found: Vec<Token> = app.cluster.read(|state| {
        if let Some(user) = &asked.user {
            check_known(state, &access, user)?;
        }
        // Tokens are in the order of their hashes, and an id is the beginning of one.
        let is_earlier = |it: &&Token| {
            after
                .as_ref()
                .is_some_and(|after| it.hash.0.iter().take(after.len()).le(after))
        };
        let valid = state
            .tokens()
            .skip_while(is_earlier)
            .filter(|it| it.expires_at > now && sees(&access, it));
        let chosen = valid.filter(|it| asked.user.as_ref().is_none_or(|user| *user == it.user));
        Ok::<_, Problem>(chosen.take(limit + 1).cloned().collect())
    })?;
    let next = found.get(limit).and(found.get(limit - 1)).map(Token::id);
    let items = found.iter().take(limit).map(|it| shown(&app, it)).collect();
    let revision = app.cluster.read(muster_storage::State::revision).0;
    Ok(Json(Page {
        items,
        next,
        revision,
    }))
}

async fn revoke(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(id): KeyInPath,
) -> Result<StatusCode, Problem> {
    let found = app.cluster.read(|state| {
        state
            .token_with_id(&id)
            .filter(|it| sees(&caller.access, it))
            .map(|it| it.hash)
    });
    match found {
        Some(hash) => write(&app, caller, None, Command::RevokeToken { hash })
            .await
            .map(|_| DONE),
        None if caller.repeats(&app) => Ok(DONE),
        // The text does not repeat the id: somebody may have sent the token itself.
        None => Err(Problem::new(
            Code::NotFound,
            "no token has this id; see `muster tokens list`",
        )),
    }
}

async fn revoke_all(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(user): KeyInPath,
) -> Result<StatusCode, Problem> {
    let missing = |state: &Remembered| match state.user(&user) {
        Some(_) => Ok(()),
        None => Err(lookup::not_found(
            caller.permissions(),
            state,
            ObjectKind::User,
            &user,
        )),
    };
    if !caller.repeats(&app) {
        app.cluster.read(missing)?;
    }
    write(&app, caller, None, Command::RevokeTokens { user }).await?;
    Ok(DONE)
}

/// Whether a token is there for the sender. One with roles of its own does not see its user's other tokens.
fn sees(sender: &Sender, token: &Token) -> bool {
    let is_own = match sender.credential {
        Credential::Token(hash) if sender.permissions.is_narrowed() => token.hash == hash,
        _ => token.user == sender.actor.0,
    };
    token.parent.is_none()
        && (is_own
            || sender
                .permissions
                .may(Verb::Read, &AccessTarget::named(Scope::USERS, &token.user)))
}

/// Fails unless this is the sender, or a user that the sender may read.
pub fn check_known(state: &Remembered, sender: &Sender, name: &str) -> Result<(), Problem> {
    let target = AccessTarget::named(Scope::USERS, name);
    match state.user(name) {
        Some(_) if name == sender.actor.0 => Ok(()),
        Some(_) if sender.permissions.sees(&target) => {
            Ok(sender.permissions.require(Verb::Read, &target)?)
        }
        _ => Err(lookup::not_found(
            &sender.permissions,
            state,
            ObjectKind::User,
            name,
        )),
    }
}

/// The token of a request, while it is valid.
pub fn token_of(app: &App, sender: &Sender) -> Option<Token> {
    let Credential::Token(hash) = &sender.credential else {
        return None;
    };
    let now = app.cluster.now();
    app.cluster.read(|state| state.token(hash, now).cloned())
}

pub fn shown(app: &App, token: &Token) -> TokenInfo {
    TokenInfo {
        id: token.id(),
        user: token.user.clone(),
        name: token.name.clone(),
        roles: token.roles.clone(),
        session: token.session.as_ref().map(|session| match session {
            SignOnSession::Password => SessionKind::Password,
            SignOnSession::Provider { .. } => SessionKind::Provider,
        }),
        created_at: token.created_at.map(Into::into),
        expires_at: token.expires_at.into(),
        last_used_at: app.auth.uses.last(token).map(Into::into),
    }
}
