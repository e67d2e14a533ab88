use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind};

/// A text that is rendered for each machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Template {
    /// Unique name.
    #[schemars(extend("examples" = ["preseed"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Answers for the Debian installer"]))]
    pub description: Option<String>,
    /// The text, with placeholders in the syntax of the template engine Tera.
    #[schemars(extend("examples" = ["d-i netcfg/hostname string {{ machine.name }}"]))]
    pub contents: String,
}

impl Template {
    /// The characters that can enclose a string.
    pub const QUOTES: [char; 3] = ['"', '\'', '`'];

    /// The quoted strings of a text. They include the name of each template that the text includes or extends,
    /// because names contain no quotes.
    pub fn quoted(text: &str) -> impl Iterator<Item = &str> {
        text.split(Self::QUOTES).skip(1)
    }
}

impl KindOfObject for Template {
    const ONE: &'static str = "template";
    const MANY: &'static str = "templates";
    const GROUP: HelpGroup = HelpGroup::Boot;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Template];
    const SUMMARY: &'static str = "texts that are rendered for each machine";
    const COLUMNS: &'static [&'static str] = &["name", "available", "problems", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }
}
