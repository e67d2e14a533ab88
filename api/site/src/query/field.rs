//! What can be searched, and the names of its fields.

use std::sync::LazyLock;

use muster_input::{Form, shapes};
use muster_types::fields::ADDRESSES6;
use muster_types::nearest::advice;
use muster_types::resource::Resource;
use muster_types::resource_schemas::searchable;
use muster_types::schema::has_type;
use serde_json::Value;

/// For each resource, the schema of the fields that nobody writes.
static ADDED: LazyLock<Vec<(Resource, Value)>> =
    LazyLock::new(|| Resource::all().map(|it| (it, searchable(it))).collect());

/// A field that a resource has, such as `bootenv`, `labels.rack` or `install.phase`.
#[derive(Clone, Debug)]
pub struct Field {
    /// The whole name.
    pub path: String,
    pub(super) holds: Holds,
}

/// The most parts of the name of a field.
const PARTS_MAX: usize = 32;

/// Which values a field can have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Holds {
    Anything,
    /// True or false. A part such as the lock counts as true if it is there.
    Flag,
    Number,
    Time,
    Address,
    Address6,
    Mac,
    Words(Vec<String>),
}

impl Field {
    /// Checks a name. A misspelled one must not count as an absent field, or `!=` would select everything.
    ///
    /// # Errors
    /// When the resource has no such field. The text names the most similar one.
    pub fn new(resource: Resource, path: &str) -> Result<Self, String> {
        let unknown = |name: &str, known: &[&str]| {
            let problem = format!("{} have no field `{path}`", resource.plural());
            match known {
                [] => problem,
                known => format!("{problem}; {}", advice(name, known)),
            }
        };
        let mut names = path.split('.');
        let top = names.next().unwrap_or_default();
        let written = match resource {
            Resource::Objects(kind) => shapes(kind),
            _ => &[],
        };
        let written = written.iter().filter(|(name, _)| name != "password");
        let added = ADDED
            .iter()
            .find(|(it, _)| *it == resource)
            .map_or(&Value::Null, |(_, schema)| schema);
        if names.clone().count() >= PARTS_MAX {
            return Err(format!(
                "the name of a field can have at most {PARTS_MAX} parts"
            ));
        }
        let holds = if let Some((_, shape)) = written.clone().find(|(name, _)| name == top) {
            let inside = names.try_fold(&shape.form, |form, name| {
                enter(form, name).map_err(|known| unknown(name, &known))
            });
            match inside? {
                Form::Word(choices) => Holds::Words(choices.clone()),
                Form::Bool => Holds::Flag,
                Form::Number => Holds::Number,
                _ => Holds::Anything,
            }
        } else {
            let outer = enter_added(added, top).map_err(|known| {
                unknown(
                    top,
                    &Vec::from_iter(written.map(|(name, _)| name.as_str()).chain(known)),
                )
            })?;
            let inside = names.try_fold(outer, |schema, name| {
                enter_added(schema, name).map_err(|known| unknown(name, &known))
            })?;
            match inside["enum"].as_array() {
                Some(words) => Holds::Words(
                    words
                        .iter()
                        .filter_map(Value::as_str)
                        .map(str::to_owned)
                        .collect(),
                ),
                None if has_type(inside, "boolean") || has_type(inside, "object") => Holds::Flag,
                None if has_type(inside, "integer") => Holds::Number,
                None if inside["format"] == "date-time" => Holds::Time,
                None => Holds::Anything,
            }
        };
        let is_of_names = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c);
        if top == "labels" && !path.chars().all(is_of_names) {
            return Err(format!(
                "no label can have the name in `{path}`; write labels.NAME=VALUE, or -l NAME=VALUE"
            ));
        }
        let holds = match top {
            "address" if resource != Resource::Nodes => Holds::Address,
            ADDRESSES6 => Holds::Address6,
            "mac" | "macs" => Holds::Mac,
            _ => holds,
        };
        let path = path.to_owned();
        Ok(Self { path, holds })
    }

    /// The first part of the name, and the rest.
    pub fn split(&self) -> (&str, &str) {
        self.path.split_once('.').unwrap_or((&self.path, ""))
    }
}

/// The form of what is inside a value under this name. The error has the names that exist there.
fn enter<'a>(form: &'a Form, name: &str) -> Result<&'a Form, Vec<&'a str>> {
    match form {
        _ if name.is_empty() => Err(Vec::new()),
        Form::List(item) if name.parse::<usize>().is_ok() => Ok(&item.form),
        Form::List(item) => enter(&item.form, name),
        Form::Fields(fields) => match fields.iter().find(|(known, _)| known == name) {
            Some((_, shape)) => Ok(&shape.form),
            None => Err(fields.iter().map(|(known, _)| known.as_str()).collect()),
        },
        Form::Map(key, _) => match &key.form {
            Form::Word(known) if known.iter().all(|it| it != name) => {
                Err(known.iter().map(String::as_str).collect())
            }
            // Names in a map may contain dots.
            _ => Ok(&Form::Any),
        },
        Form::TextOr(other) => enter(other, name),
        Form::Any => Ok(form),
        Form::Text | Form::Number | Form::Bool | Form::Word(_) => Err(Vec::new()),
    }
}

/// As [`enter`], for a field that nobody writes.
fn enter_added<'a>(schema: &'a Value, name: &str) -> Result<&'a Value, Vec<&'a str>> {
    if let Some(item) = schema.get("items") {
        return if name.parse::<usize>().is_ok() {
            Ok(item)
        } else {
            enter_added(item, name)
        };
    }
    let fields = schema["properties"].as_object().ok_or_else(Vec::new)?;
    fields
        .get(name)
        .ok_or_else(|| fields.keys().map(String::as_str).collect())
}
