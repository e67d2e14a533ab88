//! Tokens and sessions: how they begin, and all the ways in which they end.

use crate::access::Permissions;
use crate::rules::{invalid, not_found};
use crate::state::budgets::{Budget, row_cost};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Effect, Identity, JoinToken, Object, ObjectKind, Provider, ProviderKeys, Rejection, Role,
    Sha256, SignOnSession, Timestamp, Token, User,
};

/// The longest name of a token, in bytes.
const NAME_MAX: usize = 128;

/// The second half of the budget is kept for users whose tokens cost less than this. So nobody locks the others out.
const SHARE_MAX: u64 = 256 << 10;

impl State {
    /// All bearer tokens. Some may have expired.
    pub fn tokens(&self) -> impl Iterator<Item = &Token> {
        self.tokens.values()
    }

    /// A bearer token by its id. It may have expired.
    pub fn token_with_id(&self, id: &str) -> Option<&Token> {
        let mut from = Sha256::default();
        hex::decode_to_slice(id, &mut from.0[..Token::ID_BYTES]).ok()?;
        self.tokens
            .range(from..)
            .next()
            .map(|(_, token)| token)
            .filter(|it| it.id() == id)
    }

    /// The user that a provider knows by this subject.
    pub fn person(&self, issuer: &str, subject: &str) -> Option<&User> {
        let is_it = |it: &Identity| it.issuer == issuer && it.subject == subject;
        self.all::<User>()
            .find(|user| user.identity.as_ref().is_some_and(is_it))
    }

    /// The provider with this issuer.
    pub fn provider_of(&self, issuer: &str) -> Option<&Provider> {
        self.all::<Provider>().find(|it| it.issuer == issuer)
    }

    /// The keys of the provider with this issuer.
    pub fn provider_keys(&self, issuer: &str) -> Option<&ProviderKeys> {
        self.provider_keys.get(issuer)
    }

    pub(in crate::state) fn add_token(
        &mut self,
        context: Context<'_>,
        token: &Token,
    ) -> Result<Effect, Rejection> {
        let user = self
            .user(&token.user)
            .ok_or_else(|| not_found(ObjectKind::User, &token.user))?;
        if user.disabled {
            return Err(Rejection::Conflict(format!(
                "user `{}` is disabled",
                user.name
            )));
        }
        if user.identity.is_some() && !matches!(token.session, Some(SignOnSession::Provider { .. }))
        {
            let why = format!(
                "user `{}` logs in with SSO; for a lasting token create a service account",
                user.name
            );
            return Err(Rejection::Conflict(why));
        }
        if token
            .name
            .as_ref()
            .is_some_and(|it| it.is_empty() || it.len() > NAME_MAX || it.contains(char::is_control))
        {
            return Err(invalid(
                "name",
                &format!("must have 1 to {NAME_MAX} bytes, on one line"),
            ));
        }
        if let Some(wrong) =
            Role::against_names(self, "roles", token.roles.as_deref().unwrap_or_default()).pop()
        {
            return Err(wrong);
        }
        if let Err(full) = self.check_room_for_token(token)
            && !self.is_session_of_administrator(token)
        {
            return Err(full);
        }
        self.put_token(Token {
            created_at: Some(context.at),
            ..token.clone()
        });
        Ok(Effect::Done)
    }

    /// Administrators must get in to make room.
    fn is_session_of_administrator(&self, token: &Token) -> bool {
        token.session.is_some()
            && Permissions::of_user(self, &token.user).is_some_and(|it| it.is_administrator())
    }

    fn check_room_for_token(&self, token: &Token) -> Result<(), Rejection> {
        let needed = row_cost(token);
        if self.spent(Budget::Tokens) > Budget::Tokens.size() / 2 {
            let own = self.tokens().filter(|it| it.user == token.user);
            if needed + own.map(row_cost).sum::<u64>() > SHARE_MAX {
                return Err(Rejection::Conflict(format!(
                    "memory for tokens is short, and user `{}` has many; revoke some",
                    token.user
                )));
            }
        }
        self.check_room(Budget::Tokens, 0, needed)
    }

    pub(in crate::state) fn add_join_token(
        &mut self,
        context: Context<'_>,
        token: &JoinToken,
    ) -> Result<Effect, Rejection> {
        let token = JoinToken {
            made_by: self.starter(context),
            ..token.clone()
        };
        self.check_room(Budget::Tokens, 0, row_cost(&token))?;
        self.put(
            RowKey::JoinToken(token.hash),
            Some(StateRow::JoinToken(token)),
        );
        Ok(Effect::Done)
    }

    pub(in crate::state) fn put_token(&mut self, token: Token) {
        self.put(RowKey::Token(token.hash), Some(StateRow::Token(token)));
    }

    pub(in crate::state) fn revoke(&mut self, which: impl Fn(&Self, &Token) -> bool) -> Effect {
        let hashes: Vec<Sha256> = self
            .tokens()
            .filter(|it| which(self, it))
            .map(|it| it.hash)
            .collect();
        for hash in hashes {
            self.put(RowKey::Token(hash), None);
        }
        Effect::Done
    }

    pub(in crate::state) fn tokens_used(&mut self, uses: &[(Sha256, Timestamp)]) -> Effect {
        for (hash, at) in uses {
            if let Some(token) = self
                .tokens
                .get(hash)
                .filter(|it| it.last_used_at < Some(*at))
            {
                self.put_token(Token {
                    last_used_at: Some(*at),
                    ..token.clone()
                });
            }
        }
        Effect::Done
    }

    /// Creates or updates the user of a person, and adds the token of the session.
    pub(in crate::state) fn sign_on(
        &mut self,
        context: Context<'_>,
        identity: &Identity,
        token: &Token,
    ) -> Result<Effect, Rejection> {
        self.provider_of(&identity.issuer)
            .ok_or_else(|| not_found(ObjectKind::Provider, &identity.issuer))?;
        let known = self.person(&identity.issuer, &identity.subject);
        if known != self.user(&token.user) || !token.user.starts_with(User::PERSON) {
            return Err(Rejection::Conflict(format!(
                "the name `{}` is not free for this person; log in again",
                token.user
            )));
        }
        let identity = match known.and_then(|it| it.identity.as_ref()) {
            Some(stored) if stored.changed_secs > identity.changed_secs => {
                return Err(Rejection::Revoked);
            }
            Some(stored) if stored.groups == identity.groups => stored.clone(),
            Some(_) => identity.clone(),
            None => Identity {
                changed_secs: None,
                ..identity.clone()
            },
        };
        let new = || User {
            name: token.user.clone(),
            roles: Some(Vec::new()),
            ..User::default()
        };
        let user = User {
            identity: Some(identity),
            ..known.cloned().unwrap_or_else(new)
        };
        if known != Some(&user) {
            crate::rules::check_name("name", &user.name)?;
            self.write_object(context, Object::User(user));
        }
        self.add_token(context, token)
    }

    /// After a logout, an ID token that somebody has kept must not begin a new session.
    pub(in crate::state) fn outdate_id_tokens(
        &mut self,
        context: Context<'_>,
        issuer: &str,
        subject: Option<&str>,
        secs: u64,
    ) {
        if let Some(mut user) = subject.and_then(|it| self.person(issuer, it)).cloned()
            && let Some(identity) = user
                .identity
                .as_mut()
                .filter(|it| it.changed_secs < Some(secs))
        {
            identity.changed_secs = Some(secs);
            self.write_object(context, Object::User(user));
        }
    }

    /// Ends the sessions with a provider: all, those of one person, or one.
    pub(in crate::state) fn end_sessions(
        &mut self,
        issuer: &str,
        subject: Option<&str>,
        session: Option<&str>,
    ) -> Effect {
        self.revoke(|state, token| {
            let identity = state
                .user(&token.user)
                .and_then(|user| user.identity.as_ref());
            let Some((identity, SignOnSession::Provider { id })) =
                identity.zip(token.session.as_ref())
            else {
                return false;
            };
            identity.issuer == issuer
                && subject.is_none_or(|it| it == identity.subject)
                && (session.is_none()
                    || session == id.as_deref()
                    || id.is_none() && subject.is_some())
        })
    }

    pub(in crate::state) fn set_provider_keys(
        &mut self,
        keys: &ProviderKeys,
    ) -> Result<Effect, Rejection> {
        self.provider_of(&keys.issuer)
            .ok_or_else(|| not_found(ObjectKind::Provider, &keys.issuer))?;
        self.put(
            RowKey::ProviderKeys(keys.issuer.clone()),
            Some(StateRow::ProviderKeys(keys.clone())),
        );
        Ok(Effect::Done)
    }
}
