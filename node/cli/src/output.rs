//! Printing answers: tables for people, JSON and YAML for programs.

pub(crate) mod cells;
pub mod grouped;
mod sheet;
pub mod style;
pub(crate) mod table;

pub use cells::{ago, cell, counted, friendly, plain, shown};
pub use muster_input::yaml::yaml;
pub use table::{Layout, aligned, with_header};

use std::io::{self, IsTerminal as _, Write};

use clap::ValueEnum;
use muster_types::fields::ADDRESSES6;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::Value;

use super::{CliError, terminal};

/// How answers are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Text for people.
    Table,
    /// As `table`, with more columns and exact times, and not fitted to the terminal.
    Wide,
    /// Only the first column of a list, without a header.
    Name,
    /// JSON: a list as an array, a single item as an object.
    Json,
    /// YAML with the same structure as the JSON.
    Yaml,
    /// A list as a spreadsheet, with the columns of its table. All else is printed as for people.
    Csv,
}

/// Prints in the form that was asked for.
#[derive(Clone, Copy, Debug)]
pub struct Printer(Format);

impl Printer {
    /// A printer for this format.
    pub fn new(format: Format) -> Self {
        Self(format)
    }

    /// Whether the output is for programs: JSON or YAML.
    pub fn for_programs(self) -> bool {
        matches!(self.0, Format::Json | Format::Yaml)
    }

    /// A text, with all spelled out that a terminal would obey.
    pub fn text(self, text: &str) -> Result<(), CliError> {
        write(&terminal::harmless(text))
    }

    /// The contents of a file. A pipe gets them as they are.
    pub fn file(self, text: &str) -> Result<(), CliError> {
        match io::stdout().is_terminal() {
            true => self.text(text),
            false => write(text),
        }
    }

    /// One object.
    pub fn object(self, value: &Value) -> Result<(), CliError> {
        match self.0 {
            Format::Json => self.text(&format!("{value:#}\n")),
            Format::Yaml => self.text(&yaml(value)),
            Format::Table | Format::Wide | Format::Name | Format::Csv => {
                let mut value = value.clone();
                style::localise("", &mut value);
                self.text(&yaml(&value))
            }
        }
    }

    /// A list. A table has these columns, named by their fields.
    pub fn list(self, items: Vec<Value>, columns: &[&str]) -> Result<(), CliError> {
        let columns = &with_ipv6_columns(&items, columns);
        match self.0 {
            Format::Csv => self.file(&sheet::csv(&items, columns)),
            Format::Json | Format::Yaml => self.object(&Value::Array(items)),
            Format::Table | Format::Wide | Format::Name => {
                let rows = items
                    .iter()
                    .map(|item| columns.iter().map(|field| cell(item, field)).collect());
                self.table(columns.iter().map(|field| cells::heading(field)), rows)
            }
        }
    }

    /// As [`Printer::list`], for fields that the user has asked for. They keep their names and their exact values.
    pub fn fields(self, items: Vec<Value>, fields: &[&str]) -> Result<(), CliError> {
        if !self.is_table() {
            return self.list(items, fields);
        }
        let rows = items.iter().map(|item| {
            fields
                .iter()
                .map(|field| shown(field, &item.get(field)))
                .collect()
        });
        self.table(
            fields
                .iter()
                .map(|field| field.to_uppercase().replace('_', " ")),
            rows,
        )
    }

    /// A list for people.
    pub fn table(
        self,
        header: impl IntoIterator<Item = impl AsRef<str>>,
        rows: impl IntoIterator<Item = Vec<String>>,
    ) -> Result<(), CliError> {
        let mut rows = rows.into_iter().peekable();
        if self.0 == Format::Name {
            let names = rows.filter_map(|row| Some(terminal::one_line(row.first()?) + "\n"));
            return self.text(&names.collect::<String>());
        }
        if rows.peek().is_none() && io::stdout().is_terminal() {
            return self.text("None found.\n");
        }
        let header: Vec<_> = header.into_iter().collect();
        self.text(&with_header(
            &header.iter().map(AsRef::as_ref).collect::<Vec<_>>(),
            rows,
        ))
    }

    /// Whether lists are printed for people. Only then may their columns differ from the released ones.
    pub fn is_table(self) -> bool {
        matches!(self.0, Format::Table | Format::Wide | Format::Name)
    }

    /// Whether a person reads the output as it is printed, and has not asked for everything.
    pub fn is_brief(self) -> bool {
        self.0 == Format::Table && io::stdout().is_terminal()
    }

    /// The answer to a write: `done` on a terminal. A pipe gets the whole object, because scripts read it.
    pub fn written(self, answer: &Value, done: &str) -> Result<(), CliError> {
        if answer.is_null() || (self.is_brief() && !done.is_empty()) {
            self.done(done)
        } else {
            self.object(answer)
        }
    }

    /// Whether only the keys of a list are printed.
    pub fn is_names(self) -> bool {
        self.0 == Format::Name
    }

    /// Whether lists are printed as sheets.
    pub fn is_sheet(self) -> bool {
        self.0 == Format::Csv
    }

    /// Whether the output is JSON.
    pub fn is_json(self) -> bool {
        self.0 == Format::Json
    }

    /// One line of a stream: compact JSON, a YAML document, or a line for people.
    pub fn event(self, value: &Value) -> Result<(), CliError> {
        match self.0 {
            Format::Json => self.text(&format!("{value}\n")),
            Format::Yaml => self.text(&format!("---\n{}", yaml(value))),
            _ if value["action"] == "synced" => Ok(()),
            Format::Table | Format::Wide | Format::Name | Format::Csv => {
                let cell = |name| cell(value, name);
                self.text(&format!(
                    "{} {:>12} {:8} {} {} ({})\n",
                    cell("at"),
                    cell("revision"),
                    cell("action"),
                    cell("kind"),
                    subject(value),
                    cell("actor"),
                ))
            }
        }
    }

    /// What was done, for people only.
    pub fn done(self, text: &str) -> Result<(), CliError> {
        match self.0 {
            Format::Table | Format::Wide | Format::Name | Format::Csv => {
                self.text(&format!("{text}\n"))
            }
            Format::Json | Format::Yaml => Ok(()),
        }
    }
}

/// Adds the columns with IPv6 addresses after `address`, if an item has such an address.
fn with_ipv6_columns<'a>(items: &[Value], columns: &[&'a str]) -> Vec<&'a str> {
    let mut shown = columns.to_vec();
    let Some(position) = columns.iter().position(|column| *column == "address") else {
        return shown;
    };
    for field in ["address6", ADDRESSES6] {
        let has_address = |item: &Value| item[field].is_string() || item[field].get(0).is_some();
        if !columns.contains(&field) && items.iter().any(has_address) {
            shown.insert(position + 1, field);
        }
    }
    shown
}

fn write(text: &str) -> Result<(), CliError> {
    crate::progress::before_output(text);
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    Ok(out.flush()?)
}

/// What an event is about. For a step of a boot: the machine, and what happened.
fn subject(event: &Value) -> String {
    if event["kind"] != "step" {
        return cell(event, "key");
    }
    let parts = [
        "machine", "fact", "address", "address6", "name", "boots", "path", "phase",
    ]
    .into_iter();
    let parts = parts.filter(|name| event["object"].get(name).is_some());
    parts
        .map(|name| cell(&event["object"], name))
        .collect::<Vec<_>>()
        .join(" ")
}

/// A table with a header, as part of a longer text.
pub fn table(items: &[impl Serialize], columns: &[&str]) -> String {
    let header: Vec<String> = columns.iter().map(|field| cells::heading(field)).collect();
    let rows = items
        .iter()
        .map(to_json)
        .map(|item| columns.iter().map(|field| cell(&item, field)).collect());
    with_header(&header.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}
