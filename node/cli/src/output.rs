//! Printing answers: tables for people, JSON and YAML for programs.

mod sheet;
pub mod style;

pub use muster_input::yaml::yaml;

use std::io::{self, IsTerminal as _, Write};

use clap::ValueEnum;
use muster_types::fields::ADDRESSES6;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::Value;
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use super::{Error, terminal};

/// Widest cell of a table, in columns of a terminal.
const CELL_MAX: usize = 48;

/// How answers are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Text for people.
    Table,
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
    pub fn text(self, text: &str) -> Result<(), Error> {
        write(&terminal::harmless(text))
    }

    /// The contents of a file. A pipe gets them as they are.
    pub fn file(self, text: &str) -> Result<(), Error> {
        match io::stdout().is_terminal() {
            true => self.text(text),
            false => write(text),
        }
    }

    /// One object.
    pub fn object(self, value: &Value) -> Result<(), Error> {
        match self.0 {
            Format::Json => self.text(&format!("{value:#}\n")),
            Format::Yaml => self.text(&yaml(value)),
            Format::Table | Format::Csv => {
                let mut value = value.clone();
                style::localise("", &mut value);
                self.text(&yaml(&value))
            }
        }
    }

    /// As [`Printer::list`], but a table does not cut its last column, which has a message.
    pub fn list_with_message(self, items: Vec<Value>, columns: &[&str]) -> Result<(), Error> {
        let (Format::Table, [first @ .., message]) = (self.0, columns) else {
            return self.list(items, columns);
        };
        let header = Vec::from_iter(columns.iter().map(|name| name.to_uppercase()));
        let rows = items.iter().map(|item| {
            let cells = first.iter().map(|name| cell(item, name));
            Vec::from_iter(cells.chain([plain(&item[message])]))
        });
        self.text(&with_header(
            &Vec::from_iter(header.iter().map(String::as_str)),
            rows,
        ))
    }

    /// A list. A table has these columns, named by their fields.
    pub fn list(self, items: Vec<Value>, columns: &[&str]) -> Result<(), Error> {
        let columns = &with_ipv6_columns(&items, columns);
        match self.0 {
            Format::Table => self.text(&table(&items, columns)),
            Format::Csv => self.file(&sheet::csv(&items, columns)),
            Format::Json | Format::Yaml => self.object(&Value::Array(items)),
        }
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
    pub fn event(self, value: &Value) -> Result<(), Error> {
        match self.0 {
            Format::Json => self.text(&format!("{value}\n")),
            Format::Yaml => self.text(&format!("---\n{}", yaml(value))),
            Format::Table | Format::Csv if value["action"] == "synced" => Ok(()),
            Format::Table | Format::Csv => {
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
    pub fn done(self, text: &str) -> Result<(), Error> {
        match self.0 {
            Format::Table | Format::Csv => self.text(&format!("{text}\n")),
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

fn write(text: &str) -> Result<(), Error> {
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

/// A table with a header.
pub fn table(items: &[impl Serialize], columns: &[&str]) -> String {
    let header = columns
        .iter()
        .map(|name| name.to_uppercase().replace('_', " "))
        .collect();
    let rows = items
        .iter()
        .map(to_json)
        .map(|item| columns.iter().map(|name| cell(&item, name)).collect());
    aligned(std::iter::once(header).chain(rows).collect())
}

/// Rows below a header, with aligned columns.
pub fn with_header(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let header = header.iter().map(|it| (*it).to_owned()).collect();
    aligned(std::iter::once(header).chain(rows).collect())
}

/// Rows with aligned columns. No cell can begin another row.
pub fn aligned(mut rows: Vec<Vec<String>>) -> String {
    for cell in rows.iter_mut().flatten() {
        *cell = cell.replace(terminal::is_obeyed, " ");
    }
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column));
        cells.map(|cell| cell.width()).max().unwrap_or_default()
    };
    let columns = rows.first().map_or(0, Vec::len);
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let mut text = String::new();
    for row in &rows {
        let cells: Vec<String> = row
            .iter()
            .zip(&widths)
            .zip(rows.first().into_iter().flatten())
            .map(|((cell, width), heading)| {
                let padding = " ".repeat(width.saturating_sub(cell.width()));
                style::painted(style::of_cell(heading, cell), cell) + &padding
            })
            .collect();
        text.push_str(cells.join("  ").trim_end());
        text.push('\n');
    }
    text
}

/// A field as a table shows it.
pub fn cell(item: &Value, name: &str) -> String {
    shown(name, &item.get(name))
}

/// The value of a field with this name, as a table shows it.
pub fn shown(name: &str, value: &impl Serialize) -> String {
    let mut value = match to_json(value) {
        Value::Object(_) if name == "locked" => true.into(),
        value => value,
    };
    style::localise(name, &mut value);
    let text = plain(&value).replace(char::is_control, " ");
    // A reason usually ends with the command that fixes it.
    if text.width() <= CELL_MAX || name == "why" {
        return text;
    }
    let mut width = 0;
    let start = text.chars().take_while(|character| {
        width += character.width().unwrap_or_default();
        width < CELL_MAX
    });
    start.chain(['…']).collect()
}

/// A value as people read it.
pub fn plain(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => items.iter().map(plain).collect::<Vec<_>>().join(","),
        Value::Object(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::table;

    #[test]
    fn wide_characters_take_two_columns() {
        let items = [
            json!({"a": "東京", "b": 1}),
            json!({"a": "e\u{301}", "b": "東".repeat(30)}),
        ];
        let expected = format!("A     B\n東京  1\ne\u{301}     {}…\n", "東".repeat(23));
        assert_eq!(table(&items, &["a", "b"]), expected);
    }

    #[test]
    fn a_table_is_as_wide_as_it_needs_to_be() {
        let items = [
            json!({"name": "m1", "macs": ["a", "b"], "available": true}),
            json!({"name": "machine-2", "macs": [], "available": false}),
        ];
        let expected = "NAME       MACS  AVAILABLE\nm1         a,b   yes\nmachine-2  -     no\n";
        assert_eq!(table(&items, &["name", "macs", "available"]), expected);
    }
}
