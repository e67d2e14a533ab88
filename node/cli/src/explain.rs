//! `muster explain`: what a kind of object or a field is. It needs no server.

use std::fmt::Write as _;

use muster_input::yaml::yaml;
use muster_types::nearest::advice;
use muster_types::resource::Resource;
use muster_types::resource_schemas::resource_schema;
use serde_json::Value;

use super::CliError;
use super::fields::{Field, fields, said};
use super::output::{Printer, aligned};

/// Prints what is at a path such as `subnet.classes.match`. Without a path, prints all kinds.
pub fn run(printer: Printer, path: Option<&str>) -> Result<(), CliError> {
    let Some(path) = path else {
        let rows = Resource::all().map(|it| vec![it.singular().to_owned(), summary(it).to_owned()]);
        return printer.text(&aligned(rows.collect()));
    };
    let mut names = path.split('.');
    let first = names.next().unwrap_or_default();
    let word = first.to_lowercase();
    let resource = Resource::all().find(|it| it.singular() == word || it.plural() == word);
    let resource = resource.ok_or_else(|| {
        let known: Vec<&str> = Resource::all().map(Resource::singular).collect();
        unknown(&format!("`{first}` is not a kind of object"), first, &known)
    })?;
    let (kind, schema) = (resource.singular(), resource_schema(resource));
    let (mut place, mut key) = (&schema, resource.key_field());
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
    printer.text(&match found {
        Some(field) => about_field(path, &field) + &list(place, key),
        None => format!(
            "{kind}: {}\n{}{}",
            said(&schema),
            list(place, key),
            example(kind, &schema)
        ),
    })
}

fn summary(resource: Resource) -> &'static str {
    match resource {
        Resource::Objects(kind) => kind.summary(),
        Resource::Leases => "addresses that DHCP has given to clients (read-only)",
        Resource::Nodes => "the members of the cluster (read-only)",
    }
}

/// A small object, as a file that `muster apply` takes.
fn example(kind: &str, schema: &Value) -> String {
    let example = schema.pointer("/examples/0");
    example.map_or_else(String::new, |it| {
        format!("\nExample:\nkind: {kind}\n{}", yaml(it))
    })
}

/// The fields of an object, one on each line.
fn list(schema: &Value, key: &str) -> String {
    let (read_only, written): (Vec<_>, Vec<_>) = fields(schema, key)
        .into_iter()
        .partition(Field::is_read_only);
    let mut text = String::new();
    for (title, fields) in [
        ("Fields", written),
        (
            "Read-only fields, for --where, --sort and --fields",
            read_only,
        ),
    ] {
        if !fields.is_empty() {
            let rows = fields
                .iter()
                .map(|field| vec![format!("  {}", field.name), value(field), field.meaning()]);
            let _ = write!(text, "\n{title}:\n{}", aligned(rows.collect()));
        }
    }
    text
}

fn value(field: &Field<'_>) -> String {
    let is_required = field.is_required && !field.is_read_only();
    field.value().replace('`', "") + if is_required { ", required" } else { "" }
}

fn about_field(path: &str, field: &Field<'_>) -> String {
    let mut text = format!("{path}: {}\n\n", field.meaning());
    let access = if field.is_read_only() {
        ", read-only"
    } else {
        ""
    };
    let _ = writeln!(text, "Value:   {}{access}", value(field));
    if let Some(default) = field.when_absent() {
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

fn unknown(problem: &str, written: &str, known: &[&str]) -> CliError {
    CliError::Usage(format!("{problem}; {}", advice(written, known)))
}
