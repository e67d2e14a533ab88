//! Who sends a request: found by HTTP Basic, a bearer token, or as root on the socket of the node.

mod former_tokens;
pub(crate) mod hashing;
pub(crate) mod login_throttle;
mod passwords;
mod revocation_freshness;
pub(crate) mod socket;
mod tokens;

pub(crate) use former_tokens::former_token;
pub use hashing::hash_password;
pub(crate) use hashing::is_password;
pub(crate) use passwords::check_password;
pub(crate) use revocation_freshness::{catches_up, confirm, informed_for, is_informed};
pub use socket::Peer;
pub(crate) use tokens::{by_token, run, unknown_token};

use axum::http::HeaderValue;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_storage::model::Sha256;
use muster_types::bearer::{self, TOKEN_PREFIX};
use muster_types::{Code, Problem};

/// What a node remembers of recent requests. A restart loses it, and lets nobody else in or out.
#[derive(Default)]
pub(crate) struct AuthMemory {
    confirmed: revocation_freshness::Confirmed,
    former_tokens: former_tokens::FormerTokens,
    guesses: login_throttle::LoginThrottle,
    verified: passwords::Verified,
    pub sign_ons: passwords::SignOns,
    pub logins: socket::Logins,
    pub uses: tokens::Uses,
}

/// Who a request says that it is from.
pub(crate) enum Claim {
    /// Root, or the user that runs the node, on the socket.
    Root { uid: u32 },
    /// The owner of the token with this hash.
    Token(Sha256),
    /// A user with a password.
    Password { name: String, password: String },
}

impl Claim {
    /// Reads the header `Authorization`. Fails for what is wrong whatever the cluster has stored.
    pub fn read(peer: Option<Peer>, credentials: Option<&HeaderValue>) -> Result<Self, Problem> {
        let Some(credentials) = credentials else {
            return match peer {
                Some(Peer::Local { uid }) if socket::is_trusted(uid) => Ok(Self::Root { uid }),
                Some(Peer::Local { .. }) => Err(refused(
                    "only root and the user that runs muster may use the socket without credentials",
                )),
                Some(Peer::Remote) | None => Err(refused(
                    "credentials are missing; send HTTP Basic credentials, or `Authorization: Bearer TOKEN`",
                )),
            };
        };
        let (scheme, value) = credentials
            .to_str()
            .ok()
            .and_then(|text| text.trim().split_once(' '))
            .ok_or_else(|| refused("the Authorization header is malformed; use Basic or Bearer"))?;
        match scheme.to_ascii_lowercase().as_str() {
            "bearer" if value.trim().starts_with(TOKEN_PREFIX) => {
                Ok(Self::Token(bearer::hash(value)))
            }
            "bearer" => Err(unknown_token()),
            "basic" => Self::basic(value.trim()).ok_or_else(passwords::wrong),
            _ => Err(refused(
                "this type of authorization is not supported; use Basic or Bearer",
            )),
        }
    }

    /// RFC 7617 §2.
    fn basic(encoded: &str) -> Option<Self> {
        let text = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
        let (name, password) = text.split_once(':')?;
        Some(Self::Password {
            name: name.to_owned(),
            password: password.to_owned(),
        })
    }
}

fn refused(detail: &str) -> Problem {
    Problem::new(Code::Unauthorized, detail)
}
