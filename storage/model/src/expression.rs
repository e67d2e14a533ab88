//! The small languages in workflows: conditions, selectors and placeholders. Rules depend on them, so they change only
//! with a schema.

mod lexer;
mod placeholders;
mod selector;
mod value_pattern;
mod when;

pub(crate) use lexer::is_in_name;
pub use placeholders::{check_placeholders, fill_in};
pub(crate) use selector::{FORMS, is_label_name};
pub use selector::{LabelTest, LabelValue, Selector, Term};
pub use value_pattern::ValuePattern;
pub use when::{When, outputs_in};

use std::fmt;

use serde_json::Value;

/// What a condition or a placeholder can ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Variable {
    Param(String),
    Output(String),
    Label(String),
    MachineName,
    HasAgent,
    HasBmc,
    HasOs,
    JobFailed,
}

/// What is known of a variable.
#[derive(Clone, Debug, PartialEq)]
pub enum KnownVariable {
    Undefined,
    /// It has a value, which rules cannot read.
    Secret,
    Value(Value),
}

/// Gives the values of variables.
pub type Lookup<'a> = &'a dyn Fn(&Variable) -> KnownVariable;

impl KnownVariable {
    pub fn text(text: &str) -> Self {
        Self::Value(text.into())
    }
}

/// A value as people write it. Outputs are texts, so all values are compared as texts.
fn as_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.trim().to_owned(),
        Value::Array(items) => Vec::from_iter(items.iter().map(as_text)).join(", "),
        other => other.to_string(),
    }
}

impl fmt::Display for Variable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Param(name) => write!(f, "param `{name}`"),
            Self::Output(name) => write!(f, "output `{name}`"),
            Self::Label(name) => write!(f, "label `{name}`"),
            Self::MachineName => f.write_str("`machine.name`"),
            Self::HasAgent => f.write_str("`machine.has_agent`"),
            Self::HasBmc => f.write_str("`machine.has_controller`"),
            Self::HasOs => f.write_str("`machine.has_os`"),
            Self::JobFailed => f.write_str("`job.failed`"),
        }
    }
}
