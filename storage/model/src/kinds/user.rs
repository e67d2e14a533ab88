use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HIDDEN, Kind};
use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// A person or program that may use the API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// Unique name.
    #[schemars(extend("examples" = ["deploy"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The deployment pipeline"]))]
    pub description: Option<String>,
    /// The password. The cluster stores only an Argon2id hash of it (PHC string format), and no answer shows it.
    #[schemars(rename = "password", extend("writeOnly" = true))]
    #[schemars(extend("examples" = ["correct horse battery staple"]))]
    pub password_hash: String,
}

impl Kind for User {
    const ONE: &'static str = "user";
    const MANY: &'static str = "users";
    const SUMMARY: &'static str = "who may use the API";
    const COLUMNS: &'static [&'static str] = &["name", "created_at", "updated_at"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn hide(&mut self) {
        HIDDEN.clone_into(&mut self.password_hash);
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let has_separator = self.name.contains(['/', ':']);
        let separator =
            has_separator.then(|| invalid("name", "a user's name must not contain `/` or `:`"));
        check_name("name", &self.name)
            .err()
            .into_iter()
            .chain(separator)
            .collect()
    }
}
