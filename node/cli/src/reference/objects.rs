//! The page about objects: the fields of every kind, written from the schemas. Fields that occur in several places
//! are listed once.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use muster_model::ObjectKind;
use serde_json::Value;

use crate::fields::{Field, fields, of_kind, said};

/// The mark that takes the place of [`KEPT_SENTENCE`], which very many fields have.
pub const KEPT: &str = "kept";
const KEPT_SENTENCE: &str = " A PUT that leaves this out keeps it.";

/// The link to each table of the page, by [`all_rows`] of the table.
type Links = BTreeMap<String, String>;

/// The page, without its title.
pub fn text() -> String {
    let mut links = Links::new();
    for kind in ObjectKind::ALL {
        links.insert(all_rows(&of_kind(kind)), format!("[`{kind}`](#{kind})"));
    }
    let mut text = String::new();
    for kind in ObjectKind::ALL {
        let schema = of_kind(kind);
        let about = said(&schema);
        let _ = write!(text, "\n## `{kind}`\n\n{about}\n");
        table(&mut text, &mut links, "", &schema, kind.key_field());
    }
    text
}

/// The fields of an object, and then those of the objects in them that have no table yet.
fn table(text: &mut String, links: &mut Links, path: &str, schema: &Value, key: &str) {
    let fields = fields(schema, key);
    let mut below: Vec<(String, &Value)> = Vec::new();
    text.push_str("\n| field | value | meaning |\n|---|---|---|\n");
    for field in &fields {
        let mut inside = String::new();
        if let Some(inner) = field.inside() {
            let rows = all_rows(inner);
            if let Some(link) = links.get(&rows) {
                let _ = write!(inside, " with the fields of {link}");
            } else {
                let path = format!("{path}{}", field.name);
                let anchor = path.replace('.', "");
                links.insert(rows, format!("[`{path}`](#fields-of-{anchor})"));
                inside.push_str(", see below");
                below.push((path, inner));
            }
        }
        text.push_str(&row(field, &inside));
    }
    for (path, inner) in below {
        let _ = write!(text, "\n### Fields of `{path}`\n");
        table(text, links, &format!("{path}."), inner, "name");
    }
}

/// The rows of an object and of all objects in it. If two objects have the same rows, one table serves both.
fn all_rows(schema: &Value) -> String {
    let mut rows = String::new();
    for field in fields(schema, "name") {
        let inside = field.inside().map(all_rows).unwrap_or_default();
        rows.push_str(&row(&field, &inside));
    }
    rows
}

/// `inside` says where the fields of the field's value are.
fn row(field: &Field<'_>, inside: &str) -> String {
    let mut value = field.value();
    value.push_str(inside);
    if field.is_required {
        value.push_str(", required");
    } else if let Some(default) = field.default() {
        let _ = write!(value, "; default `{default}`");
    }
    let meaning = meaning(field).replace('|', "\\|");
    if meaning.contains(KEPT_SENTENCE) {
        let _ = write!(value, "; *{KEPT}*");
    }
    let meaning = meaning.replace(KEPT_SENTENCE, "");
    format!("| `{}` | {value} | {meaning} |\n", field.name)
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
