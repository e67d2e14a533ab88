//! Who somebody is and what they may do: tokens, passwords, permissions, and sign-on with a provider.

use std::collections::BTreeMap;

use muster_model::access::Verb::{Admin, Read, Write};
use muster_model::{Provider, journal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::{self, Nothing, Owner};
use crate::endpoint::{Dry, Endpoint, Media, delete, get, post, put};
use crate::values::{ADDRESS, Done, OpenFields, Page, Time};

/// Longest validity of a token, in seconds: ten years.
pub const TOKEN_TTL_SECS_MAX: u64 = 10 * 365 * 24 * 3600;

pub(crate) const TOKEN_ID: &str = "3fa85f6457174562";
const CONSOLE_REDIRECT: &str = "https://muster.example.org:8092/console/sign-on";
const SIGN_ON_REFUSALS: &[u16] = &[400, 401, 403, 409, 413, 422, 503, 504];

endpoints! {
    /// Who sends this request, and with which rights.
    pub const WHOAMI: Endpoint<Account> = get("/whoami", Needs::Account);
    /// All that the sender may do, with the keys of the objects where a permission is limited to some.
    pub const LIST_PERMISSIONS: Endpoint<AllowedVerbs> = get("/whoami/permissions", Needs::Account);
    /// Whether a user may do something.
    pub const CHECK_PERMISSION: Endpoint<Decision, (), PermissionQuery> =
        get("/users/{name}/can", Owner(Read)).known_as("check_right");
    /// Set the password of a user.
    pub const SET_PASSWORD: Endpoint<Done, NewPassword> =
        put("/users/{name}/password", Owner(Write)).dry(Dry::Report).conditional();
    /// Let a user log in with the password from before a restore.
    pub const CONFIRM_PASSWORD: Endpoint<Done> = delete("/users/{name}/suspension", Owner(Admin)).dry(Dry::Report);
    /// Create a token for a user.
    pub const CREATE_TOKEN: Endpoint<Token, NewToken> =
        post("/users/{name}/tokens", Owner(Admin)).dry(Dry::Report).statuses(&[201]);
    /// Revoke all tokens of a user.
    pub const REVOKE_TOKENS: Endpoint<Done> = delete("/users/{name}/tokens", Owner(Admin)).dry(Dry::Report);
    /// List your tokens, and those of the users that you may read.
    pub const LIST_TOKENS: Endpoint<Page<TokenInfo>, (), TokenQuery> = get("/tokens", Needs::Account).refuses(&[404]);
    /// Revoke a token.
    pub const REVOKE_TOKEN: Endpoint<Done> = delete("/tokens/{id}", Needs::Account).dry(Dry::Report);

    /// The providers with which people can log in (SSO).
    pub const LIST_SIGN_ON_OFFERS: Endpoint<SignOnOffers> = get("/sign-on", Nothing).at_root().refuses(&[409, 503]);
    /// Exchange the ID token of a provider for a session.
    pub const SIGN_ON: Endpoint<NewSession, SignOn> =
        post("/sign-on", Nothing).at_root().statuses(&[201]).refuses(SIGN_ON_REFUSALS);
    /// For web pages: the address at which a person signs on with a provider.
    pub const BEGIN_SIGN_ON: Endpoint<BegunSignOn, SignOnWish> =
        post("/sign-on/begin", Nothing).at_root().refuses(&[400, 404, 409, 413, 422, 503, 504]);
    /// For web pages: exchange the code with which the browser has returned for a session.
    pub const FINISH_SIGN_ON: Endpoint<NewSession, ReturnedSignOn> =
        post("/sign-on/finish", Nothing).at_root().statuses(&[201]).refuses(&[400, 401, 403, 404, 409, 413, 422, 503, 504]);
    /// For providers: end the sessions that a logout token names.
    pub const SIGN_OFF: Endpoint<Done, Logout> =
        post("/sign-on/logout", Nothing).at_root().takes(Media::Form).statuses(&[200]).refuses(SIGN_ON_REFUSALS);
}

queries! {
    /// What a user wants to do.
    pub struct PermissionQuery {
        /// A verb, as in the rules of a role.
        pub verb: String = "install",
        /// A kind, as in the rules of a role.
        pub kind as "scope": String = "machines",
        /// One thing of this kind. Default: all of them.
        pub key as "thing": Option<String> = "m1",
        /// One of its fields. Default: all of them.
        pub field: Option<String>,
    }

    /// Which tokens to list.
    pub struct TokenQuery {
        /// Only the tokens of this user.
        pub user: Option<String> = "deploy",
        /// Return at most this many items.
        pub limit: Option<usize>,
        /// Start after this item: `next` of the previous page.
        pub after: Option<String>,
    }
}

/// A request for a token.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"ttl_secs": 3600}))]
#[serde(deny_unknown_fields)]
pub struct NewToken {
    /// How long it is valid, in seconds.
    #[schemars(range(min = 1, max = TOKEN_TTL_SECS_MAX))]
    pub ttl_secs: u64,
    /// What it is for. Without a name, a token that you get for your own password is revoked when the password changes.
    #[schemars(extend("examples" = ["pipeline"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// It may do only what both its user and one of these roles allow. Default: all that its user may do.
    #[schemars(extend("examples" = [["viewer"]]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub roles: Option<Vec<String>>,
}

/// A new password for a user.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"password": "correct horse battery"}))]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    /// The password, in plain text.
    pub password: String,
}

/// A request for a session.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"id_token": "HEADER.CLAIMS.SIGNATURE"}))]
#[serde(deny_unknown_fields)]
pub struct SignOn {
    /// An ID token of a provider, at most ten minutes old. It can be used once.
    pub id_token: String,
    /// The access token that came with it. If the ID token has no groups, the node asks the provider for them with this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_token: Option<String>,
}

/// With which provider a web page wants to sign a person on.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"provider": "company", "redirect_url": CONSOLE_REDIRECT}))]
#[serde(deny_unknown_fields)]
pub struct SignOnWish {
    /// The name of the provider.
    pub provider: String,
    /// Where the browser returns to. It must be registered at the provider.
    pub redirect_url: String,
}

/// An SSO login from which the browser has returned.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"provider": "company", "redirect_url": CONSOLE_REDIRECT, "nonce": "NONCE",
    "verifier": "VERIFIER", "returned": {"code": "CODE"}}))]
#[serde(deny_unknown_fields)]
pub struct ReturnedSignOn {
    /// As at its beginning.
    pub provider: String,
    /// As at its beginning.
    pub redirect_url: String,
    /// From the answer to its beginning.
    pub nonce: String,
    /// From the answer to its beginning.
    pub verifier: String,
    /// The query with which the browser has returned. The page has checked its `state`.
    pub returned: std::collections::BTreeMap<String, String>,
}

strict_answer! {
    /// An SSO login that has begun. The page keeps these values until the browser returns; nodes keep nothing.
    pub struct BegunSignOn {
        /// Send the browser there.
        pub url: String = "https://id.example.org/authorize",
        /// The browser must return with this `state`.
        pub state: String = "STATE",
        /// Ties the ID token to this SSO login.
        pub nonce: String = "NONCE",
        /// Proves who began it (RFC 7636).
        pub verifier: String = "VERIFIER",
    }
}

/// What a provider sends when its session has ended (OpenID Connect Back-Channel Logout).
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"logout_token": "HEADER.CLAIMS.SIGNATURE"}))]
pub struct Logout {
    /// A logout token of the provider.
    pub logout_token: String,
}

/// What a client needs to get an ID token from a provider. Everybody may read it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SignOnOffer {
    /// The name of the provider.
    pub name: String,
    /// Its URL.
    pub issuer: String,
    /// The id of Muster at the provider.
    pub client_id: String,
    /// Send this as `client_secret`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_client_secret: Option<String>,
    /// The CA of its certificate, as PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The scopes to ask for besides `openid`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<String>>,
    /// Where the browser returns to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redirect_url: Option<String>,
    /// The claim with the groups. If an ID token lacks it, send the access token too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups_claim: Option<String>,
}

/// The name of the claim in which a provider lists the groups of a person.
pub fn groups_claim(provider: &Provider) -> &str {
    provider.groups_claim.as_deref().unwrap_or("groups")
}

impl From<Provider> for SignOnOffer {
    fn from(provider: Provider) -> Self {
        let groups_claim = Some(groups_claim(&provider).to_owned());
        Self {
            name: provider.name,
            issuer: provider.issuer,
            client_id: provider.client_id,
            public_client_secret: provider.public_client_secret,
            ca: provider.ca,
            scopes: provider.scopes,
            redirect_url: provider.redirect_url,
            groups_claim,
        }
    }
}

words! {
    /// How a request proved who sent it.
    pub enum Proof from journal::Proof {
        Token = "token", Password = "password", Provider = "provider", Socket = "socket", Nothing = "nothing",
    }
}

words! {
    /// The SSO session whose end revokes a token.
    pub enum SessionKind { Password = "password", Provider = "provider" }
}

strict_answer! {
    /// A new session.
    #[serde(rename = "Session")]
    pub struct NewSession {
        /// Its bearer token.
        pub token: String,
        /// The id of the token.
        pub id: String,
        /// The name of the person's user.
        pub user: String,
        /// The roles that the user has now.
        pub roles: Vec<String>,
        /// When the session expires, RFC 3339.
        pub expires_at: String,
        /// Why the groups of the person did not count, if they did not.
        pub warnings: Vec<String>,
    }
}

strict_answer! {
    /// A new token of a user. It is shown only once.
    pub struct Token {
        /// Send it as `Authorization: Bearer TOKEN`.
        pub token: String = "mst_example",
        /// Its id, by which it is revoked.
        #[serde(default)]
        #[schemars(!default)]
        pub id: String = TOKEN_ID,
        /// Its user.
        pub user: String = "deploy",
        /// When it expires.
        pub expires_at: Time,
    }
}

answers! {
    /// A token, without its secret.
    pub struct TokenInfo {
        /// Its id.
        pub id: String = TOKEN_ID,
        /// Its user.
        pub user: String = "deploy",
        /// What it is for.
        pub name: Option<String> = "pipeline",
        /// The roles that narrow it. Null: it may all that its user may.
        pub roles: Option<Vec<String>> = ["operator"],
        /// The SSO session whose end revokes it.
        pub session: Option<SessionKind>,
        /// When it was created, if that is known.
        pub created_at: Option<Time>,
        /// When it expires.
        pub expires_at: Time,
        /// When it was last used, to within an hour.
        pub last_used_at: Option<Time>,
    }

    /// How a request came in.
    pub struct Arrival {
        /// How the request proved who sent it.
        pub proof: Proof,
        /// The address of the client.
        pub address?: Option<String> = ADDRESS,
        /// On the socket: the login name, also behind `sudo`.
        pub login?: Option<String> = "alice",
    }

    /// Who sends a request.
    pub struct Account {
        /// The user.
        pub user: String = "deploy",
        /// Whether it gets in by tokens only.
        #[serde(rename = "robot")]
        pub service_account: bool,
        /// The roles of the user.
        pub roles: Vec<String> = ["operator"],
        /// Whether the sender may do everything.
        pub administrator: bool,
        /// The rules of the roles that both the user and the token allow in full.
        pub rules: Vec<OpenFields>,
        /// Who the user is at a provider.
        pub identity?: Option<OpenFields>,
        /// The token of the request.
        pub token?: Option<TokenInfo>,
        /// How the request came in.
        #[serde(flatten)]
        pub arrival: Arrival,
    }

    /// All that the sender of a request may do now.
    pub struct AllowedVerbs {
        /// One item for each kind on which it has a permission.
        pub items: Vec<AllowedOn>,
    }

    /// The permissions on one kind. A verb that is limited to some fields is listed too.
    pub struct AllowedOn {
        /// The kind, as in the rules of a role. If `write` is limited to some fields, `KIND.*` says where whole objects
        /// may be written, and items such as `machines.labels` where a field may. The verbs of `pooled` are `offer`,
        /// `withdraw`, `release`, `extend`, `rebuild` and `transfer`, and its keys are the names of machines.
        pub kind: String = "machines",
        /// The verbs that are allowed on all things of this kind.
        pub on_all: Vec<String> = ["read"],
        /// The verbs that a selector, a list of names or a claim limits. Each has the keys of the objects on which it is
        /// allowed now. Leases are not listed.
        pub on_some: BTreeMap<String, Vec<String>> = json!({"install": ["m1"]}),
    }

    /// Whether a user may do something.
    pub struct Decision {
        /// The answer.
        pub allowed: bool,
        /// Why, for people.
        pub reason: String = "user `deploy` is disabled",
    }

    /// The providers with which people can log in (SSO).
    pub struct SignOnOffers {
        /// The providers.
        pub items: Vec<SignOnOffer>,
        /// Always null.
        pub next: Option<String> = "company",
    }
}

impl From<&journal::Origin> for Arrival {
    fn from(origin: &journal::Origin) -> Self {
        Self {
            proof: origin.proof.into(),
            address: origin.address.map(|it| it.to_string()),
            login: origin.login.clone(),
        }
    }
}
