//! Prints what a write would change, line by line.

use clap::builder::styling::Style;
use muster_types::fields::lookup;
use serde_json::Value;
use similar::TextDiff;

use super::super::Error;
use super::super::output::style::{BAD, BOLD, GOOD, painted};
use super::super::output::{Printer, plain, yaml};

/// Prints the items of a dry run.
pub fn print(printer: Printer, changes: Vec<Value>) -> Result<(), Error> {
    match printer.for_programs() {
        true => printer.list(changes, &[]),
        false => printer.text(&changes.iter().map(lines).collect::<String>()),
    }
}

/// The lines of an object that change.
pub fn lines(item: &Value) -> String {
    let name = format!("{} {}", plain(&item["kind"]), plain(&item["key"]));
    let (before, after) = (&item["before"], &item["after"]);
    let note = match item["result"].as_str() {
        Some("created") => " (created)",
        Some("deleted") => " (deleted)",
        _ => "",
    };
    let [old, new] = [before, after].map(|side| {
        if side.is_null() {
            String::new()
        } else {
            yaml(side)
        }
    });
    let mut text = of_texts(&name, note, &old, &new);
    // Secrets are hidden, so their lines are the same.
    let fields = item["fields"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str);
    for field in fields.filter(|field| lookup(before, field) == lookup(after, field)) {
        text += &format!(" changed: {field}\n");
    }
    text
}

/// The lines in which two versions of a text differ, below its name.
pub fn of_texts(name: &str, note: &str, old: &str, new: &str) -> String {
    let mut text = painted(BOLD, &format!("--- {name}\n+++ {name}{note}")) + "\n";
    for line in TextDiff::from_lines(old, new)
        .unified_diff()
        .to_string()
        .lines()
    {
        let style = match line.chars().next() {
            Some('+') => GOOD,
            Some('-') => BAD,
            _ => Style::new(),
        };
        text += &(painted(style, line) + "\n");
    }
    text
}
