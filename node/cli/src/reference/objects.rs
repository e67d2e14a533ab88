//! The page about objects: the fields of every kind, written from the schemas.

use std::fmt::Write as _;

use muster_model::ObjectKind;
use serde_json::Value;

use crate::fields::{Field, fields, of_kind, said};

/// The page, without its title.
pub fn text() -> String {
    let mut text = String::new();
    for kind in ObjectKind::ALL {
        let schema = of_kind(kind);
        let about = said(&schema);
        let _ = write!(text, "\n## `{kind}`\n\n{about}\n");
        table(&mut text, "", &schema, kind.key_field());
    }
    text
}

/// The fields of an object, and then those of the objects in them.
fn table(text: &mut String, path: &str, schema: &Value, key: &str) {
    let fields = fields(schema, key);
    text.push_str("\n| field | value | meaning |\n|---|---|---|\n");
    for field in &fields {
        let mut value = field.value();
        if field.inside().is_some() {
            value.push_str(", see below");
        }
        if field.is_required {
            value.push_str(", required");
        } else if let Some(default) = field.default() {
            let _ = write!(value, "; default `{default}`");
        }
        let meaning = meaning(field).replace('|', "\\|");
        let _ = writeln!(text, "| `{}` | {value} | {meaning} |", field.name);
    }
    for field in fields {
        if let Some(inner) = field.inside() {
            let path = format!("{path}{}", field.name);
            let _ = write!(text, "\n### Fields of `{path}`\n");
            table(text, &format!("{path}."), inner, "name");
        }
    }
}

fn meaning(field: &Field<'_>) -> String {
    let choices = field.choices().into_iter();
    let choices = choices.map(|(word, said)| format!("`{word}`: {said}"));
    let mut parts = vec![field.meaning()];
    parts.extend(choices);
    let names = field.names();
    if !names.is_empty() {
        parts.push(format!("Possible names: `{}`.", names.join("`, `")));
    }
    parts.join(" ")
}
