//! Tokens with which people and programs use the API, and what signing on with a provider stores.

use serde::{Deserialize, Serialize};

use crate::{Sha256, Timestamp};

/// A bearer token of a user. Only a hash of it is stored. A token from before schema 4 has none of the optional fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Token {
    /// SHA-256 of the token. This is the key.
    pub hash: Sha256,
    /// The name of the user.
    pub user: String,
    /// When it expires.
    pub expires_at: Timestamp,
    /// What it is for. Several tokens can have the same name, for example while one replaces another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// If set, the token may only do what one of these roles allows, and its user may do too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<String>>,
    /// The sign-on that it ends with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<SignOnSession>,
    /// Set if it only lets an upload of another token continue. It is revoked with that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Sha256>,
    /// Set if a named token has created it. It is revoked with that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made_by: Option<Sha256>,
    /// When it was created. The state sets this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<Timestamp>,
    /// When it was last used, to within an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_used_at: Option<Timestamp>,
}

impl Token {
    /// How many bytes of the hash the id has.
    pub(crate) const ID_BYTES: usize = 8;

    /// The beginning of its hash, by which people tell it from others. It is no secret.
    pub fn id(&self) -> String {
        hex::encode(&self.hash.0[..Self::ID_BYTES])
    }
}

/// How somebody signed on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Session")]
pub enum SignOnSession {
    /// With a password. The session ends when the password changes.
    Password,
    /// With a provider. The session ends when the provider says so.
    Provider {
        /// The provider's own id of the session, the claim `sid`.
        id: Option<String>,
    },
}

/// The public keys of a provider, as a node has fetched them. So nodes that cannot reach the provider check its tokens too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderKeys {
    /// The issuer of the provider. This is the key.
    pub issuer: String,
    /// A JSON Web Key Set (RFC 7517).
    pub keys: String,
    /// When they were fetched.
    pub fetched_at: Timestamp,
}
