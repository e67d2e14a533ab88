//! `muster explain`: what a kind of object or a field is. It needs no server.

use std::fmt::Write as _;

use muster_api::nearest::advice;
use muster_storage::model::ObjectKind;
use serde_json::Value;

use super::Error;
use super::fields::{Field, fields, of_kind, said};
use super::output::{Printer, aligned};

/// Prints what is at a path such as `subnet.classes.match`. Without a path, prints all kinds.
pub fn run(printer: Printer, path: Option<&str>) -> Result<(), Error> {
    let Some(path) = path else {
        let kinds = ObjectKind::ALL.into_iter().rev();
        let rows = kinds.map(|kind| vec![kind.to_string(), kind.summary().to_owned()]);
        return printer.text(&aligned(rows.collect()));
    };
    let mut names = path.split('.');
    let first = names.next().unwrap_or_default();
    let kind = first.to_lowercase().parse::<ObjectKind>();
    let kind = kind.map_err(|error| {
        let known = ObjectKind::ALL.map(ObjectKind::singular);
        unknown(&error.to_string(), first, &known)
    })?;
    let schema = of_kind(kind);
    let (mut place, mut key) = (&schema, kind.key_field());
    let mut found = None;
    for name in names {
        let inside: Vec<Field<'_>> = fields(place, key);
        let known: Vec<&str> = inside.iter().map(|field| field.name).collect();
        let Some(field) = inside.into_iter().find(|field| field.name == name) else {
            let problem = format!("`{path}`: there is no field `{name}`");
            return Err(unknown(&problem, name, &known));
        };
        place = field.schema.get("items").unwrap_or(field.schema);
        key = "name";
        found = Some(field);
    }
    if printer.for_programs() {
        return printer.object(found.map_or(&schema, |field| field.schema));
    }
    let text = match found {
        Some(field) => about_field(path, &field),
        None => format!("{kind}: {}\n", said(&schema)),
    };
    printer.text(&(text + &list(place, key)))
}

/// The fields of an object, one on each line.
fn list(schema: &Value, key: &str) -> String {
    let fields = fields(schema, key);
    if fields.is_empty() {
        return String::new();
    }
    let rows = fields.iter().map(|field| {
        let mut value = field.value().replace('`', "");
        if field.is_required {
            value.push_str(", required");
        }
        vec![format!("  {}", field.name), value, field.meaning()]
    });
    format!("\nFields:\n{}", aligned(rows.collect()))
}

fn about_field(path: &str, field: &Field<'_>) -> String {
    let mut text = format!("{path}: {}\n\n", field.meaning());
    let required = if field.is_required { ", required" } else { "" };
    let _ = writeln!(
        text,
        "Value:   {}{required}",
        field.value().replace('`', "")
    );
    if let Some(default) = field.default() {
        let _ = writeln!(text, "Default: {default}");
    }
    let examples = field.schema.get("examples").and_then(Value::as_array);
    for example in examples.into_iter().flatten() {
        let _ = writeln!(text, "Example: {}: {example}", field.name);
    }
    let choices = field.choices();
    if !choices.is_empty() {
        let rows = choices
            .into_iter()
            .map(|(word, said)| vec![format!("  {word}"), said]);
        let _ = write!(text, "\nChoices:\n{}", aligned(rows.collect()));
    }
    let names = field.names();
    if !names.is_empty() {
        let _ = writeln!(text, "Names:   {}", names.join(", "));
    }
    text
}

fn unknown(problem: &str, written: &str, known: &[&str]) -> Error {
    Error::Usage(format!("{problem}; {}", advice(written, known)))
}
