//! Finds values without quotes that people may have meant differently. They are accepted, with a
//! warning.

use muster_input::read::{Content, InputNode};
use serde_json::Value;

/// Words that are text here, and what people may mean by them: they mean something else in older
/// YAML or in other programs, or lack a letter.
const WORDS: [(&str, &str); 13] = [
    ("yes", "true"),
    ("on", "true"),
    ("y", "true"),
    ("no", "false"),
    ("off", "false"),
    ("n", "false"),
    ("none", "null"),
    ("nil", "null"),
    ("nan", "null"),
    ("undefined", "null"),
    ("tru", "true"),
    ("fals", "false"),
    ("nul", "null"),
];

/// Maps whose values are texts. An empty value there is not an empty text.
const OF_TEXTS: [&str; 2] = ["labels.", "options."];

/// The path of a field, and the warning about it.
pub type Warning = (String, String);

/// Warnings about the ambiguous values of an object. The fields of the object must have been
/// fitted to its kind. Then the only values left without quotes are those that may be of any type.
pub fn warnings(object: &InputNode) -> Vec<Warning> {
    let mut found = Vec::new();
    look("", object, &mut found);
    found
}

fn look(path: &str, node: &InputNode, found: &mut Vec<Warning>) {
    match &node.content {
        Content::Text(_) => {}
        Content::Plain { typed, value } => {
            let warning = typed.as_ref().and_then(|typed| warning(path, typed, value));
            found.extend(warning.map(|warning| (path.to_owned(), warning)));
        }
        Content::List(items) => {
            for (index, item) in items.iter().enumerate() {
                look(&format!("{path}[{index}]"), item, found);
            }
        }
        Content::Map(fields) => {
            for field in fields {
                let name = &field.name;
                let path = match path {
                    "" => name.clone(),
                    path => format!("{path}.{name}"),
                };
                look(&path, &field.value, found);
            }
        }
    }
}

fn warning(path: &str, typed: &str, value: &Value) -> Option<String> {
    match value {
        // `1.10` loses its last digit. `1.0e+21` can only be a number. The warning does not quote
        // the value, because it may be a secret.
        Value::Number(number) if number.to_string() != typed && !typed.contains("e+") => Some(
            "this is read as a number, so that 1.10 becomes 1.1; put it in quotes if it is text"
                .to_owned(),
        ),
        Value::String(_) => {
            let mut words = WORDS.iter();
            let (_, meant) = words.find(|(word, _)| typed.eq_ignore_ascii_case(word))?;
            Some(format!(
                "`{typed}` is read as text; write {meant} if you mean that, or put it in quotes"
            ))
        }
        Value::Null if typed.is_empty() && OF_TEXTS.iter().any(|map| path.starts_with(map)) => {
            Some(
                "there is no value, so the present one is removed; write \"\" for an empty text"
                    .to_owned(),
            )
        }
        _ => None,
    }
}
