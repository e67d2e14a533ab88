//! Objects of JSON and YAML files. Each field is taken once, so that those that nobody has taken can be reported.
//!
//! [`SourceObject::enter`] puts an object and its fields into the ledger. Then they are reported even if the importer drops
//! the object.

use std::collections::BTreeMap;

use muster_input::read::{self, Content, Field, InputNode};
pub use muster_input::typed as text_of;

use super::files::Text;
use super::report::{MigrationReport, SourcePlace};
use crate::ImportError;

/// An object, with the fields that are not taken yet.
#[derive(Clone, Debug)]
pub struct SourceObject {
    pub place: SourcePlace,
    pub fields: Vec<Field>,
    /// The places of its fields in the ledger.
    entered: BTreeMap<String, SourcePlace>,
    /// The fields whose values were taken without their places. [`SourceObject::finish`] marks them.
    read: Vec<SourcePlace>,
}

/// The fields of an export that say nothing about the site. A server exports all fields of all objects, and these would
/// hide the few that matter.
pub struct Idle {
    /// Those by which the server keeps its books, separated by spaces. `*_id` stands for all that end with `_id`.
    pub books: &'static str,
    /// Those that have a default, as `name=value`, separated by spaces.
    pub defaults: &'static str,
}

impl Idle {
    pub fn has(&self, field: &Field) -> bool {
        let names_it = |pattern: &str| match pattern.strip_prefix('*') {
            Some(end) => field.name.ends_with(end),
            None => field.name == pattern,
        };
        if self.books.split_whitespace().any(names_it) {
            return true;
        }
        let Some(value) = text_of(&field.value) else {
            return false;
        };
        let setting = format!("{}={value}", field.name);
        self.defaults.split_whitespace().any(|it| it == setting)
    }
}

/// All documents of a file.
pub fn documents(file: &Text) -> Result<Vec<InputNode>, ImportError> {
    read::documents(file.text.as_bytes()).map_err(|faults| {
        let mut lines = Vec::new();
        for fault in faults.iter() {
            lines.push(format!("{}: {}", file.at(fault.line), fault.problem));
        }
        ImportError::Usage(muster_input::file::lines(&lines))
    })
}

/// The items of a list. Anything else but null is one item.
pub fn items_of(node: InputNode) -> Vec<InputNode> {
    match node.content {
        Content::List(items) => items,
        _ if node.is_nothing() => Vec::new(),
        _ => vec![node],
    }
}

/// Whether a value says nothing.
pub fn is_empty(node: &InputNode) -> bool {
    match &node.content {
        Content::Text(text) => text.is_empty(),
        Content::Plain { value, .. } => value.is_null(),
        Content::List(items) => items.is_empty(),
        Content::Map(fields) => fields.is_empty(),
    }
}

impl SourceObject {
    pub fn new(place: SourcePlace, fields: Vec<Field>) -> Self {
        Self {
            place,
            fields,
            entered: BTreeMap::new(),
            read: Vec::new(),
        }
    }

    /// None if the value is no object. `file` is any place in its file.
    pub fn of(node: InputNode, file: &SourcePlace) -> Option<Self> {
        match node.content {
            Content::Map(fields) => Some(Self::new(file.at(node.line), fields)),
            _ => None,
        }
    }

    /// Enters the object, and each field that is not empty, into the ledger. `subject` names the object. Values are not
    /// entered, because they may be secrets.
    pub fn enter(&mut self, subject: &str, report: &mut MigrationReport) {
        self.place = report.statement(&self.place, subject);
        for field in self.fields.iter().filter(|it| !is_empty(&it.value)) {
            let statement = format!("{subject}: {}", field.name);
            let place = report.statement(&self.place.at(field.line), &statement);
            self.entered.insert(field.name.clone(), place);
        }
    }

    /// As [`SourceObject::enter`], for one of many objects that a server has exported. Idle fields are not entered. The others
    /// are entered by their names alone, so that the report names each once for all objects.
    pub fn enter_export(&mut self, subject: &str, idle: &Idle, report: &mut MigrationReport) {
        self.place = report.statement(&self.place, subject);
        for field in self.fields.iter().filter(|it| !is_empty(&it.value)) {
            let mut place = self.place.at(field.line);
            if !idle.has(field) {
                place = report.plain_field(&place, &field.name);
            }
            self.entered.insert(field.name.clone(), place);
        }
    }

    pub fn has(&self, name: &str) -> bool {
        self.fields.iter().any(|it| it.name == name)
    }

    /// Whether it has one of these fields, which are separated by spaces.
    pub fn has_any(&self, names: &str) -> bool {
        names.split(' ').any(|name| self.has(name))
    }

    /// The objects that are the values of its fields, each with the name of its field.
    pub fn into_members(self) -> Vec<(String, Self)> {
        let mut members = Vec::new();
        for field in self.fields {
            if let Some(member) = Self::of(field.value, &self.place) {
                members.push((field.name, member));
            }
        }
        members
    }

    /// Takes a field with its place, unless it is empty. The place must go along with what the value becomes.
    pub fn take(&mut self, name: &str) -> Option<(SourcePlace, InputNode)> {
        let at = self.fields.iter().position(|it| it.name == name)?;
        let field = self.fields.remove(at);
        let place = self.entered.remove(name);
        let place = place.unwrap_or_else(|| self.place.at(field.line));
        (!is_empty(&field.value)).then_some((place, field.value))
    }

    /// Takes a field that goes into what the object itself becomes.
    fn read(&mut self, name: &str) -> Option<InputNode> {
        let (place, node) = self.take(name)?;
        self.read.push(place);
        Some(node)
    }

    /// Takes a field of which it only counts whether it has a value.
    pub fn is_set(&mut self, name: &str) -> bool {
        self.read(name).is_some()
    }

    /// A text or a number. The field stays.
    pub fn peek(&self, name: &str) -> Option<String> {
        text_of(&self.fields.iter().find(|it| it.name == name)?.value)
    }

    /// Takes a text or a number. A list or an object stays, and is reported.
    pub fn text(&mut self, name: &str) -> Option<String> {
        let text = self.peek(name)?;
        self.read(name).map(|_| text)
    }

    /// Takes a value that can be parsed. Another stays, and is reported.
    pub fn parsed<T: std::str::FromStr>(&mut self, name: &str) -> Option<T> {
        let value = self.peek(name)?.trim().parse().ok()?;
        self.read(name).map(|_| value)
    }

    pub fn flag(&mut self, name: &str) -> Option<bool> {
        let word = self.text(name)?.to_lowercase();
        Some(["true", "1", "yes", "y", "on"].contains(&word.as_str()))
    }

    pub fn texts(&mut self, name: &str) -> Vec<String> {
        let items = self.read(name).map(items_of).unwrap_or_default();
        items.iter().filter_map(text_of).collect()
    }

    /// Takes a list of objects, or one object. They are not in the ledger yet.
    pub fn records(&mut self, name: &str) -> Vec<Self> {
        let items = self.read(name).map(items_of).unwrap_or_default();
        let records = items
            .into_iter()
            .filter_map(|item| Self::of(item, &self.place));
        records.collect()
    }

    /// As [`SourceObject::records`], and enters each into the ledger, as `name[0]`. An item that is no object is reported.
    pub fn children(&mut self, name: &str, report: &mut MigrationReport) -> Vec<Self> {
        let Some((place, list)) = self.take(name) else {
            return Vec::new();
        };
        report.used(&place);
        let mut children = Vec::new();
        for (at, item) in items_of(list).into_iter().enumerate() {
            let subject = format!("{name}[{at}]");
            let line = place.at(item.line);
            match Self::of(item, &place) {
                Some(mut child) => {
                    child.enter(&subject, report);
                    children.push(child);
                }
                None => report.left_out(&line, &subject, "This is no object, so it is not read."),
            }
        }
        children
    }

    /// Takes the fields with these names, which are separated by spaces, as being without effect.
    pub fn skip(&mut self, names: &str, report: &mut MigrationReport) {
        for name in names.split_whitespace() {
            if let Some((place, _)) = self.take(name) {
                report.no_effect(&place, name);
            }
        }
    }

    /// Marks the fields that were read of an object that is in the ledger. The ledger reports the others.
    pub fn close(self, report: &mut MigrationReport) {
        for place in &self.read {
            report.used(place);
        }
    }

    /// Marks an object with all its fields, after a finding has said what becomes of it as a whole.
    pub fn discard(self, report: &mut MigrationReport) {
        report.used(&self.place);
        for place in self.entered.values() {
            report.used(place);
        }
        self.close(report);
    }

    /// Marks the fields that were read, and reports those that are left, in one finding. `subject` names the object.
    ///
    /// The object itself is marked through its `place`.
    pub fn finish(self, subject: &str, report: &mut MigrationReport) {
        for place in &self.read {
            report.used(place);
        }
        // The ledger reports each of its own at its line.
        let is_left =
            |field: &&Field| !is_empty(&field.value) && !self.entered.contains_key(&field.name);
        let mut names = Vec::from_iter(
            self.fields
                .iter()
                .filter(is_left)
                .map(|it| it.name.as_str()),
        );
        names.sort_unstable();
        if !names.is_empty() {
            let text = format!(
                "Muster has no use for these fields, or cannot read them: `{}`.",
                names.join("`, `")
            );
            report.left_out(&self.place.at(self.place.line), subject, text);
        }
    }
}
