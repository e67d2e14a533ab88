//! Says in one sentence what is wrong with a value of a cloud-config, without quoting it.

use jsonschema::JsonType;
use jsonschema::paths::{Location, LocationSegment};
use muster_input::read::{Content, Field, InputFault, InputNode};
use muster_render::param_schemas::type_in_words;
use muster_types::nearest::nearest;
use serde_json::Value;

use super::schema::{self, Misfit, Reason};
use super::typing;

/// Cloud-init has set up the network before it reads user data.
pub const NETWORK: &str = "network";

/// The longest unknown key that a message names.
const NAMED_MAX: usize = 40;

/// A key at the top that cloud-init does not read.
pub fn ignored<'a>(field: &Field, known: impl Iterator<Item = &'a String>) -> InputFault {
    let problem = match field.name.as_str() {
        NETWORK => "cloud-init ignores `network` in user data; set the param `network`".to_owned(),
        _ => format!("cloud-init ignores {}", unknown_key(field, known)),
    };
    InputFault {
        line: field.line,
        problem,
    }
}

pub fn fault(misfit: &Misfit<'_>, root: &InputNode) -> InputFault {
    let (mut line, node) = schema::find(root, &misfit.path);
    let place = place(&misfit.path);
    let problem = match &misfit.reason {
        Reason::IsNot(types, values) => {
            let advice = advice(node, types);
            format!("{place} must be {}{advice}", choices(types, values))
        }
        Reason::UnknownKey(key, known) => match field_of(node, key) {
            Some(field) => {
                line = field.line;
                let key = unknown_key(field, schema::keys_of(known));
                format!("in {place}, cloud-init ignores {key}")
            }
            None => format!("{place} has a key that cloud-init ignores"),
        },
        Reason::MissingKey(key) => format!("{place} needs the key `{key}`"),
        Reason::Form => format!("{place} has the wrong form; see cloud-init's module reference"),
    };
    InputFault { line, problem }
}

fn field_of<'a>(node: &'a InputNode, key: &str) -> Option<&'a Field> {
    let Content::Map(fields) = &node.content else {
        return None;
    };
    fields.iter().find(|field| typing::key(&field.name) == key)
}

/// A comma or a colon can turn a piece of a value into a key. So only a word that has a value is named.
fn unknown_key<'a>(field: &Field, known: impl Iterator<Item = &'a String>) -> String {
    let name = &field.name;
    let is_word = name.len() <= NAMED_MAX
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
    let key = match is_word && !field.value.is_nothing() {
        true => format!("`{name}`"),
        false => "this key".to_owned(),
    };
    match nearest(name, known) {
        Some(meant) => format!("{key}; write `{meant}`, or remove it"),
        None => format!("{key}; check its indentation, or remove it"),
    }
}

/// Such as `users[0].groups`.
fn place(path: &Location) -> String {
    let steps = String::from_iter(path.segments().map(|segment| match segment {
        LocationSegment::Property(key) => format!(".{}", key.escape_debug()),
        LocationSegment::Index(index) => format!("[{index}]"),
    }));
    format!("`{}`", steps.trim_start_matches('.'))
}

fn choices(types: &[JsonType], values: &[Value]) -> String {
    let types = types.iter().filter(|kind| **kind != JsonType::Null);
    let types = types.map(|kind| type_in_words(*kind).to_owned());
    let values = values.iter().map(|value| match value {
        Value::String(text) => format!("`{text}`"),
        other => format!("`{other}`"),
    });
    let mut choices = Vec::new();
    for choice in types.chain(values) {
        if !choices.contains(&choice) {
            choices.push(choice);
        }
    }
    match choices.split_last() {
        None => "empty".to_owned(),
        Some((only, [])) => only.clone(),
        Some((last, others)) => format!("{} or {last}", others.join(", ")),
    }
}

fn advice(node: &InputNode, types: &[JsonType]) -> &'static str {
    let takes_text = types.contains(&JsonType::String);
    match &node.content {
        _ if node.is_nothing() => "; give it a value, or remove it",
        Content::Map(_) if takes_text => "; put a text that has `: ` or begins with `{` in quotes",
        Content::Plain { .. } if takes_text => "; put it in quotes",
        Content::Text(_) if matches!(types, [JsonType::Boolean | JsonType::Integer]) => {
            ", without quotes"
        }
        _ => "",
    }
}
