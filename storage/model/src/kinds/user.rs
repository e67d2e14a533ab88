use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HIDDEN, HelpGroup, KindOfObject, Reference, Role};
use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// A person or program that may use the API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("examples" = [{"name": "deploy", "password": "correct horse battery staple"}]))]
pub struct User {
    /// Unique name.
    #[schemars(extend("examples" = ["deploy"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The deployment pipeline"]))]
    pub description: Option<String>,
    /// The password. The cluster stores only an Argon2id hash of it (PHC string format), and no answer shows it. A user
    /// that is created with `roles` and without a password is a service account, which uses tokens only.
    #[serde(default)]
    // An empty text is how a service account is stored, and no default that clients should send.
    #[schemars(skip_serializing_if = "String::is_empty")]
    #[schemars(rename = "password", extend("writeOnly" = true))]
    #[schemars(extend("examples" = ["correct horse battery staple"]))]
    pub password_hash: String,
    /// The names of its roles. No roles means no permissions. If you leave this out, the user keeps its roles, and a new user
    /// with a password gets the `default_roles` of the settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [["operator"]]))]
    pub roles: Option<Vec<String>>,
    /// Whether the user is locked out. Setting this revokes its tokens.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub disabled: bool,
    /// Who the user is at a provider. Only an SSO login sets this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("readOnly" = true))]
    #[schemars(extend("examples" = [{"issuer": "https://id.example.org/realms/main", "subject": "8f14e45f", "groups": ["ops"]}]))]
    pub identity: Option<Identity>,
}

/// A person at a provider. Names and e-mail addresses do not count, because others can get them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The URL of the provider.
    #[schemars(extend("examples" = ["https://id.example.org/realms/main"]))]
    pub issuer: String,
    /// The provider's id of the person.
    #[schemars(extend("examples" = ["8f14e45f"]))]
    pub subject: String,
    /// The person's groups at the last SSO login.
    #[serde(default)]
    #[schemars(extend("examples" = [["ops"]]))]
    pub groups: Vec<String>,
    /// When the provider last changed the groups or logged the person out, in seconds since 1970. Older ID tokens are refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [1797909240]))]
    pub changed_secs: Option<u64>,
}

impl User {
    /// Begins the names of people who sign on with a provider. No other user can have a `:` in its name.
    pub const PERSON: &'static str = "sso:";

    /// Begins the hash of a password that is from before a restore, as that of a locked account in `/etc/shadow`. So no
    /// password matches it, also on a node of an older version, and a new password takes the mark away.
    pub(crate) const SUSPENDED: char = '!';

    /// Whether its password waits for an administrator, because it may have been changed or revoked since a backup.
    pub fn is_password_suspended(&self) -> bool {
        self.password_hash.starts_with(Self::SUSPENDED)
    }

    /// The hash that it has once its password is confirmed.
    pub fn confirmed_hash(&self) -> &str {
        self.password_hash.trim_start_matches(Self::SUSPENDED)
    }

    /// Whether it can sign on with a password.
    pub fn has_password(&self) -> bool {
        !self.password_hash.is_empty()
    }

    /// Whether it gets in by tokens only.
    pub fn is_service_account(&self) -> bool {
        !self.has_password() && self.identity.is_none()
    }
}

impl KindOfObject for User {
    const ONE: &'static str = "user";
    const MANY: &'static str = "users";
    const GROUP: HelpGroup = HelpGroup::Access;
    const SUMMARY: &'static str = "who may use the API";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "roles",
        "robot",
        "disabled",
        "created_at",
        "updated_at",
        "roles_from",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn hide(&mut self) {
        // A user without the field `roles` is from an old event, or from a request. Its empty hash is hidden too.
        if self.has_password() || self.roles.is_none() {
            HIDDEN.clone_into(&mut self.password_hash);
        }
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        Reference::to_roles(self.roles.iter().flatten())
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let is_person = state
            .user(&self.name)
            .is_some_and(|it| it.identity.is_some());
        let password = (is_person && self.has_password()).then(|| {
            invalid(
                "password",
                "a person who logs in with SSO cannot have a password",
            )
        });
        let has_separator = !is_person && self.name.contains(['/', ':']);
        let separator =
            has_separator.then(|| invalid("name", "a user's name must not contain `/` or `:`"));
        check_name("name", &self.name)
            .err()
            .into_iter()
            .chain(separator)
            .chain(password)
            .chain(Role::against_names(
                state,
                "roles",
                self.roles.as_deref().unwrap_or_default(),
            ))
            .collect()
    }
}
