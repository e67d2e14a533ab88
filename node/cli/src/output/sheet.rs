//! Lists as CSV (RFC 4180), for spreadsheets.

use muster_types::fields::lookup;
use serde_json::Value;

/// A header and a row for each item. `machines import` reads it again.
pub fn csv(items: &[Value], columns: &[&str]) -> String {
    let header = columns.iter().map(|it| guarded((*it).to_owned())).collect();
    let rows = items
        .iter()
        .map(|item| Vec::from_iter(columns.iter().map(|name| cell(&lookup(item, name)))));
    let mut writer = csv::Writer::from_writer(Vec::new());
    for row in std::iter::once(header)
        .chain(rows)
        .skip(super::Layout::chosen().omits_header.into())
    {
        // All rows have the same length, and memory takes every byte.
        let _ = writer.write_record(row);
    }
    String::from_utf8_lossy(&writer.into_inner().unwrap_or_default()).into_owned()
}

fn cell(value: &Value) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        other => guarded(text(other)),
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.replace(char::is_control, " "),
        Value::Array(items) => Vec::from_iter(items.iter().map(text)).join(" "),
        Value::Object(fields) => Vec::from_iter(
            fields
                .iter()
                .map(|(name, it)| format!("{name}={}", text(it))),
        )
        .join("|"),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Puts `'` before whatever a spreadsheet would take for a formula. One that expects semicolons begins a cell after each.
fn guarded(text: String) -> String {
    let is_formula = |it: &str| {
        it.trim_start_matches([' ', '"', '\''])
            .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
    };
    let parts = text.split(';').map(|it| {
        if is_formula(it) {
            format!("'{it}")
        } else {
            it.to_owned()
        }
    });
    Vec::from_iter(parts).join(";")
}
