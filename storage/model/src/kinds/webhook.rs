use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HIDDEN, HelpGroup, KindOfObject, SecretField, User};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::records::Sealed;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// The most webhooks of a cluster. The leader has a connection for each.
const WEBHOOKS_MAX: usize = 256;

/// Begins the name of the encrypted value of a header, so that a header `secret` is not taken for the secret.
const SEALED_HEADER: &str = "header ";

/// A URL to which Muster sends what happens.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("examples" = [{"name": "cmdb", "url": "https://cmdb.example.org/muster", "secret": "a long random text"}]))]
pub struct Webhook {
    /// Unique name.
    #[schemars(extend("examples" = ["cmdb"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Keeps the inventory up to date"]))]
    pub description: Option<String>,
    /// Where events are posted. To change it, you must give the secret and the values of the headers again. Only who may
    /// change it sees its path.
    #[schemars(extend("examples" = ["https://cmdb.example.org/muster"]))]
    pub url: String,
    /// The events to send: `KIND` or `KIND.ACTION`, as in the audit log. Default: all but those of `lease`.
    #[serde(default)]
    #[schemars(extend("examples" = [["machine", "install.failed"]]))]
    pub events: Vec<String>,
    /// The key with which requests are signed. A new webhook needs one. It is stored encrypted, and no answer shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["a long random text"]))]
    pub secret: Option<String>,
    /// The secret, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub secret_sealed: Option<Sealed>,
    /// The CA of the receiver's certificate, as PEM. Default: the CAs that the nodes' hosts trust.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [super::certificate::EXAMPLE]))]
    pub ca: Option<String>,
    /// The webhook gets only what this user may read, and is deleted with the user. Default: who creates it.
    #[serde(default)]
    #[schemars(skip_serializing_if = "String::is_empty", extend("examples" = ["admin"]))]
    pub owner: String,
    /// The body of the requests. Default: `standard`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["slack"]))]
    pub format: Option<WebhookFormat>,
    /// More headers for each request, such as a token. Their values are stored encrypted, and no answer shows them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"Authorization": "Bearer a-long-random-text"}]))]
    #[schemars(transform = kept_by_put)]
    pub headers: BTreeMap<String, String>,
    /// The values of the headers, encrypted, by [`Webhook::sealed_name`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub headers_sealed: BTreeMap<String, Sealed>,
}

impl Webhook {
    /// The name of the encrypted value of a header in [`KindOfObject::sealed`].
    pub fn sealed_name(header: &str) -> String {
        format!("{SEALED_HEADER}{header}")
    }

    /// Its encrypted headers, by their own names.
    pub fn sealed_headers(&self) -> impl Iterator<Item = (&str, &Sealed)> {
        let all = self.headers_sealed.iter();
        all.filter_map(|(name, sealed)| Some((name.strip_prefix(SEALED_HEADER)?, sealed)))
    }
}

/// What the receiver of a webhook takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookFormat {
    /// The whole event as JSON, for programs.
    Standard,
    /// A line for people, as Slack, Mattermost, Rocket.Chat and Google Chat take it.
    Slack,
    /// The same as a card, for a workflow of Microsoft Teams.
    Teams,
}

impl KindOfObject for Webhook {
    const ONE: &'static str = "webhook";
    const MANY: &'static str = "webhooks";
    const GROUP: HelpGroup = HelpGroup::Changes;
    const SUMMARY: &'static str = "URLs to which Muster sends what happens";
    const COLUMNS: &'static [&'static str] =
        &["name", "url", "events", "owner", "available", "problems"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        let secret = self.secret_sealed.iter().map(|sealed| ("secret", sealed));
        let headers = self.headers_sealed.iter();
        let headers = headers.map(|(name, sealed)| (name.as_str(), sealed));
        secret.chain(headers).collect()
    }

    fn sealed_mut(&mut self) -> Vec<(String, &mut Sealed)> {
        let secret = self.secret_sealed.iter_mut();
        let secret = secret.map(|sealed| ("secret".to_owned(), sealed));
        let headers = self.headers_sealed.iter_mut();
        let headers = headers.map(|(name, sealed)| (name.clone(), sealed));
        secret.chain(headers).collect()
    }

    fn hide(&mut self) {
        let sealed = self.sealed_headers().map(|(name, _)| name.to_owned());
        let names = sealed.chain(self.headers.keys().cloned());
        let hidden = names.map(|name| (name, HIDDEN.to_owned())).collect();
        self.headers = hidden;
        self.headers_sealed.clear();
    }

    fn secret(&mut self) -> Option<SecretField<'_>> {
        Some(SecretField {
            name: "secret",
            belongs_to: &["url"],
            plain: &mut self.secret,
            sealed: &mut self.secret_sealed,
        })
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let others = state
            .all::<Self>()
            .filter(|it| it.name != self.name)
            .count();
        let is_unknown = !self.owner.is_empty() && state.user(&self.owner).is_none();
        let found = [
            check_name("name", &self.name).err(),
            self.owner.starts_with(User::PERSON).then(|| {
                invalid("owner", "must be a service account or a local user, because Muster does not learn when a person leaves the provider")
            }),
            is_unknown.then(|| invalid("owner", &format!("user `{}` does not exist", self.owner))),
            (others >= WEBHOOKS_MAX).then(|| {
                Rejection::Conflict(format!(
                    "a cluster can have at most {WEBHOOKS_MAX} webhooks"
                ))
            }),
        ];
        found.into_iter().flatten().collect()
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let delivery = state.delivery(&crate::journal::Receiver::Webhook(self.name.clone()));
        delivery
            .and_then(|it| it.problem.clone())
            .into_iter()
            .collect()
    }
}
