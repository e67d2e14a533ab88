//! Values with their line numbers, and with the text that was typed.

use std::collections::HashMap;

use serde_json::{Map, Value};

use super::InputFault;
use super::room::{MAP_BYTES, VALUE_BYTES};

/// A value, and its place in the text.
#[derive(Clone, Debug, PartialEq)]
pub struct InputNode {
    /// Its first line, counted from 1. 0 when it was not read from text.
    pub line: usize,
    /// What it is.
    pub content: Content,
}

/// What a [`InputNode`] is.
#[derive(Clone, Debug, PartialEq)]
pub enum Content {
    /// An explicit string: in quotes, or as a YAML block.
    Text(String),
    /// Any other single value.
    Plain {
        /// The text as it was typed, if that is known.
        typed: Option<String>,
        /// Its value if no particular type is expected.
        value: Value,
    },
    /// A list.
    List(Vec<InputNode>),
    /// A map, in the order of the text. Each name appears once.
    Map(Vec<Field>),
}

/// An entry of a map.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Its key.
    pub name: String,
    /// The line of the key.
    pub line: usize,
    /// Its value.
    pub value: InputNode,
}

impl InputNode {
    /// Whether it is null or missing.
    pub fn is_nothing(&self) -> bool {
        matches!(&self.content, Content::Plain { value, .. } if value.is_null())
    }

    /// The value of a field, if that is a string.
    pub fn text(&self, name: &str) -> Option<&str> {
        let Content::Map(fields) = &self.content else {
            return None;
        };
        match &fields
            .iter()
            .find(|field| field.name == name)?
            .value
            .content
        {
            Content::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Removes a field, and returns its value.
    pub fn take(&mut self, name: &str) -> Option<Self> {
        let Content::Map(fields) = &mut self.content else {
            return None;
        };
        let place = fields.iter().position(|field| field.name == name)?;
        Some(fields.remove(place).value)
    }

    /// The line of the field that a problem names, as in `classes[1].options.43`. If there is no such field, the
    /// line of the closest parent.
    pub fn line_of(&self, path: &str) -> usize {
        self.find(path, self.line)
    }

    /// About how many bytes a copy of it takes, and how deeply its values are nested.
    pub(super) fn extent(&self) -> (usize, usize) {
        let more = |(size, height): (usize, usize), inner: &Self| {
            let (inner_size, inner_height) = inner.extent();
            (size + inner_size, height.max(inner_height + 1))
        };
        match &self.content {
            Content::List(items) => items.iter().fold((VALUE_BYTES, 1), more),
            Content::Map(fields) => {
                let names: usize = fields.iter().map(|field| field.name.len()).sum();
                let own = (VALUE_BYTES + MAP_BYTES + names, 1);
                fields.iter().map(|field| &field.value).fold(own, more)
            }
            Content::Text(text) => (VALUE_BYTES + text.len(), 1),
            // It has its text twice: as it was typed, and as its value.
            Content::Plain { typed, .. } => {
                (VALUE_BYTES + 2 * typed.as_ref().map_or(0, String::len), 1)
            }
        }
    }

    fn find(&self, path: &str, known: usize) -> usize {
        let path = path.trim_start_matches(['.', '/', '[', ']']);
        match &self.content {
            Content::Map(fields) => {
                // Names may contain dots, so the longest match wins.
                let fits = |field: &&Field| {
                    path.strip_prefix(field.name.as_str())
                        .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '/', '[']))
                };
                let field = fields
                    .iter()
                    .filter(fits)
                    .max_by_key(|field| field.name.len());
                field.map_or(known, |field| {
                    let rest = path.get(field.name.len()..).unwrap_or_default();
                    field.value.find(rest, field.line)
                })
            }
            Content::List(items) => {
                let digits = path.find(|c: char| !c.is_ascii_digit());
                let (index, rest) = path.split_at(digits.unwrap_or(path.len()));
                let item = index.parse().ok().and_then(|index: usize| items.get(index));
                item.map_or(known, |item| item.find(rest, item.line))
            }
            Content::Text(_) | Content::Plain { .. } => known,
        }
    }
}

/// A value that was not read from text.
impl From<Value> for InputNode {
    fn from(value: Value) -> Self {
        let content = match value {
            Value::String(text) => Content::Text(text),
            Value::Array(items) => Content::List(items.into_iter().map(Self::from).collect()),
            Value::Object(fields) => {
                let field = |(name, value)| Field {
                    name,
                    line: 0,
                    value: Self::from(value),
                };
                Content::Map(fields.into_iter().map(field).collect())
            }
            // The typed text is lost: `1.10` has become `1.1`.
            value => Content::Plain {
                typed: (!value.is_f64()).then(|| value.to_string()),
                value,
            },
        };
        Self { line: 0, content }
    }
}

impl From<InputNode> for Value {
    fn from(node: InputNode) -> Self {
        match node.content {
            Content::Text(text) => Self::String(text),
            Content::Plain { value, .. } => value,
            Content::List(items) => Self::Array(items.into_iter().map(Self::from).collect()),
            Content::Map(fields) => {
                let entry = |field: Field| (field.name, Self::from(field.value));
                Self::Object(fields.into_iter().map(entry).collect::<Map<_, _>>())
            }
        }
    }
}

/// Removes fields that are defined twice, and reports them: otherwise one of the values would be lost silently.
/// `advice` says what may be the cause.
pub(super) fn each_once(fields: &mut Vec<Field>, advice: &str, faults: &mut Vec<InputFault>) {
    let mut names = Vec::from_iter(fields.iter().map(|field| &field.name));
    names.sort_unstable();
    if names.is_sorted_by(|one, next| one != next) {
        return;
    }
    let mut known: HashMap<String, usize> = HashMap::with_capacity(fields.len());
    let mut twice: Vec<(String, usize, usize)> = Vec::new();
    fields.retain(|field| match known.get(&field.name) {
        Some(first) => {
            twice.push((field.name.clone(), *first, field.line));
            false
        }
        None => {
            known.insert(field.name.clone(), field.line);
            true
        }
    });
    let Some((_, _, line)) = twice.first() else {
        return;
    };
    let named = twice
        .iter()
        .map(|(name, first, second)| match first == second {
            true => format!("`{name}`"),
            false => format!("`{name}` (first on line {first})"),
        });
    let named = named.collect::<Vec<_>>().join(", ");
    faults.push(InputFault::new(
        *line,
        format!("defined twice: {named}; {advice}"),
    ));
}
