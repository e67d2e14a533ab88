use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{HIDDEN, HelpGroup, KindOfObject};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::records::Sealed;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// The declaration of a param. A param is a named value that templates use. Its declaration has the default, and says
/// which values are allowed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Param {
    /// Unique name.
    #[schemars(extend("examples" = ["timezone"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Time zone of the installed OS"]))]
    pub description: Option<String>,
    /// A JSON Schema. Muster refuses values that do not fit it.
    #[serde(default)]
    #[schemars(extend("examples" = [{"type": "string"}]))]
    pub schema: Option<Value>,
    /// The value if no machine or profile sets one.
    #[serde(default)]
    #[schemars(extend("examples" = ["UTC"]))]
    pub default: Option<Value>,
    /// The default of a secure param, encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub default_sealed: Option<Sealed>,
    /// Whether its values are secrets. Muster encrypts secrets, and only templates can read them.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub secure: bool,
    /// Makes it the mark of a purpose: a machine is in use while it has a value of its own that is not empty or false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{"text": "a server of database"}]), transform = kept_by_put)]
    pub purpose: Option<Box<Purpose>>,
}

/// What a machine is used for while it has a param.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Purpose {
    /// The words that stand between "the machine is" and the value, in warnings and lists.
    #[schemars(extend("examples" = ["a server of database"]))]
    pub text: String,
    /// The labels that the release of a machine removes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["database"]]))]
    pub labels: Vec<String>,
    /// The params that a release removes, besides this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["database-role"]]))]
    pub params: Vec<String>,
    /// The workflows that look after such machines. Their steps need no `override_in_use` for this purpose.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["database-replace"]]))]
    pub workflows: Vec<String>,
}

impl Purpose {
    /// The longest `text`, in bytes.
    const TEXT_MAX: usize = 100;

    /// The most names in each list. Each release looks at all of them.
    const NAMES_MAX: usize = 64;

    fn against(&self) -> Vec<Rejection> {
        let is_valid_text = (1..=Self::TEXT_MAX).contains(&self.text.trim().len())
            && !self.text.contains(char::is_control);
        let wrong_text = (!is_valid_text).then(|| {
            let problem = format!("must have 1 to {} bytes, on one line", Self::TEXT_MAX);
            invalid("purpose.text", &problem)
        });
        let lists = [
            ("labels", &self.labels),
            ("params", &self.params),
            ("workflows", &self.workflows),
        ];
        let too_long = lists
            .into_iter()
            .filter(|(_, names)| names.len() > Self::NAMES_MAX);
        let too_long = too_long.map(|(field, _)| {
            invalid(
                &format!("purpose.{field}"),
                &format!("can have at most {} names", Self::NAMES_MAX),
            )
        });
        wrong_text.into_iter().chain(too_long).collect()
    }
}

impl KindOfObject for Param {
    const ONE: &'static str = "param";
    const MANY: &'static str = "params";
    const GROUP: HelpGroup = HelpGroup::Install;
    const SUMMARY: &'static str =
        "named values that templates use, with their schemas and defaults";
    const COLUMNS: &'static [&'static str] = &["name", "schema", "default", "secure"];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn sealed(&self) -> Vec<(&str, &Sealed)> {
        let default = self.default_sealed.iter();
        default.map(|it| (self.name.as_str(), it)).collect()
    }

    fn sealed_mut(&mut self) -> Vec<(String, &mut Sealed)> {
        let default = self.default_sealed.iter_mut();
        default.map(|it| (self.name.clone(), it)).collect()
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let mut found = Vec::from_iter(check_name("name", &self.name).err());
        if let Some(purpose) = &self.purpose {
            found.extend(purpose.against());
            let is_shown = "its values are shown, so the param cannot be secure";
            found.extend(self.secure.then(|| invalid("purpose", is_shown)));
        }
        found
    }

    fn hide(&mut self) {
        if self.secure {
            let has_secret = self.default_sealed.take().is_some();
            let has_value = self.default.take().is_some();
            self.default = (has_secret || has_value).then(|| HIDDEN.into());
        }
    }
}
