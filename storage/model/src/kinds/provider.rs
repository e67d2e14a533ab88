use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, Reference, Role};
use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// An OpenID Connect provider with which people log in (SSO).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Provider {
    /// Unique name.
    #[schemars(extend("examples" = ["company"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The company's Keycloak"]))]
    pub description: Option<String>,
    /// Its URL, exactly as it stands in its tokens.
    #[schemars(extend("examples" = ["https://id.example.org/realms/main"]))]
    pub issuer: String,
    /// The id of Muster at the provider. Register it as a public (native) client.
    #[schemars(extend("examples" = ["muster-cli"]))]
    pub client_id: String,
    /// Only for providers that demand a secret from public clients too. Everybody who reaches the API can read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["not-confidential"]))]
    pub public_client_secret: Option<String>,
    /// The CA of its certificate, as PEM. Default: the CAs that the host trusts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [super::certificate::EXAMPLE]))]
    pub ca: Option<String>,
    /// The scopes to ask for besides `openid`. Default: those of `profile`, `email` and `groups` that it supports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["profile", "groups"]]))]
    pub scopes: Option<Vec<String>>,
    /// The algorithms with which its tokens may be signed. Default: `RS256` and `ES256`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["ES256"]]))]
    pub algorithms: Vec<String>,
    /// The claim that lists the groups of a person. Default: `groups`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["roles"]))]
    pub groups_claim: Option<String>,
    /// The roles that each group gives. Other groups give none.
    #[serde(default)]
    #[schemars(extend("examples" = [{"ops": ["operator"]}]))]
    pub groups: BTreeMap<String, Vec<String>>,
    /// Where the browser returns to, if the provider compares it exactly. Default: a free port of 127.0.0.1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["http://localhost:8250/callback"]))]
    pub redirect_url: Option<String>,
    /// How long a session lasts, in seconds. Default and limit: 12 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [28800]))]
    pub session_secs: Option<u32>,
}

impl Provider {
    /// The longest session. Somebody who has lost the account is out after this time.
    pub const SESSION_SECS_MAX: u32 = 12 * 3600;
}

impl KindOfObject for Provider {
    const ONE: &'static str = "provider";
    const MANY: &'static str = "providers";
    const GROUP: HelpGroup = HelpGroup::Access;
    const SUMMARY: &'static str = "OpenID Connect providers with which people log in (SSO)";
    const COLUMNS: &'static [&'static str] = &["name", "issuer", "client_id", "groups"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        Reference::to_roles(self.groups.values().flatten())
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let twin = state
            .all::<Self>()
            .find(|it| it.issuer == self.issuer && it.name != self.name);
        let secs = self
            .session_secs
            .filter(|it| !(1..=Self::SESSION_SECS_MAX).contains(it));
        let found = [
            check_name("name", &self.name).err(),
            twin.map(|it| {
                invalid(
                    "issuer",
                    &format!("provider `{}` has the same issuer", it.name),
                )
            }),
            self.client_id
                .is_empty()
                .then(|| invalid("client_id", "must not be empty")),
            secs.map(|_| {
                invalid(
                    "session_secs",
                    &format!("must be 1 to {}", Self::SESSION_SECS_MAX),
                )
            }),
        ];
        let roles = self.groups.iter().flat_map(|(group, roles)| {
            Role::against_names(state, &format!("groups.{group}"), roles)
        });
        found.into_iter().flatten().chain(roles).collect()
    }
}
