//! Who sends a request, and what it may do. This is the shell around [`Permissions::may`], which decides.
//!
//! Permissions are asked for three times. The declaration of an endpoint says what somebody needs to send it at all. Every
//! write is checked as a command, before it is proposed. And whatever an answer shows goes through [`muster_site::visible`].

use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use muster_storage::access::{AccessTarget, Denied, Permissions, Scope, Verb};
use muster_storage::journal::{Act, Origin};
use muster_storage::model::Sha256;
use muster_storage::{Actor, State, Timestamp};
use muster_types::endpoint::Needs;
use muster_types::{Code, Problem};

/// What a request was let in by.
#[derive(Clone, Debug)]
pub enum Credential {
    /// It came from root, on the socket.
    Socket,
    /// The password with this hash.
    Password(String),
    /// The token with this hash.
    Token(Sha256),
}

/// The sender of a request.
#[derive(Clone, Debug)]
pub struct Sender {
    /// The user.
    pub actor: Actor,
    /// Where the request came from.
    pub origin: Origin,
    /// What it was let in by.
    pub credential: Credential,
    /// What it could do when it was let in.
    pub permissions: Permissions,
}

/// The [`Sender`], shared by all that works on the request. Handlers take it as an argument.
#[derive(Clone, Debug)]
pub struct Access(pub Arc<Sender>);

impl Deref for Access {
    type Target = Sender;

    fn deref(&self) -> &Sender {
        &self.0
    }
}

impl Sender {
    /// Whether the sender may send a request at all. `owner` is the first key in its path.
    pub fn check(&self, needs: Needs, owner: Option<&str>) -> Result<(), Denied> {
        let permissions = &self.permissions;
        match needs {
            Needs::Nothing | Needs::Account => Ok(()),
            Needs::Owner(_) if owner == Some(permissions.user()) => Ok(()),
            Needs::Owner(verb) => permissions.require(verb, &AccessTarget::any(Scope::USERS)),
            Needs::Anywhere(verb) => {
                let mut stored = Scope::all()
                    .filter(|it| matches!(it, Scope::Objects(_) | Scope::Leases | Scope::Cluster));
                let scope = stored.find(|it| permissions.may(verb, &AccessTarget::any(*it)));
                permissions.require(verb, &AccessTarget::any(scope.unwrap_or(Scope::MACHINES)))
            }
            // Only a declaration has it. Its routes have the kind.
            Needs::OfKind(_) => {
                permissions.require(Verb::Admin, &AccessTarget::all(Scope::Cluster))
            }
            Needs::Permission(verb, scope) => permissions.require(verb, &AccessTarget::any(scope)),
        }
    }

    /// What the sender may do now. Writes and long requests ask this again.
    pub fn permissions_now(&self, state: &State, now: Timestamp) -> Result<Permissions, Problem> {
        let permissions = match &self.credential {
            Credential::Socket => Some(Permissions::of_root()),
            Credential::Token(hash) => state
                .token(hash, now)
                .and_then(|it| Permissions::of_token(state, it)),
            Credential::Password(hash) => {
                let user = state
                    .user(&self.actor.0)
                    .filter(|it| it.password_hash == *hash);
                user.and_then(|it| Permissions::of_user(state, &it.name))
            }
        };
        permissions.ok_or_else(|| {
            Problem::new(
                Code::Unauthorized,
                "the credentials have expired or were revoked",
            )
        })
    }

    /// Something that the sender does, for the audit record.
    pub fn act(&self, action: &str, kind: &str, key: &str) -> Act {
        Act::new(
            self.actor.clone(),
            Some(self.origin.clone()),
            action,
            kind,
            key,
        )
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Access {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let access = parts.extensions.get::<Self>().cloned();
        access.ok_or_else(|| Problem::new(Code::Unauthorized, "the request has no user"))
    }
}
