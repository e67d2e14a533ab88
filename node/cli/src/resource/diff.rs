//! Prints what a write would change, line by line.

use clap::builder::styling::Style;
use muster_input::secrets;
use muster_model::{HIDDEN, ObjectKind};
use muster_types::fields::lookup;
use muster_types::values::to_json;
use muster_types::writes::{Difference, Sides, WriteChange};
use serde_json::Value;
use similar::TextDiff;

use crate::CliError;
use crate::output::style::{BAD, BOLD, GOOD, painted};
use crate::output::{Printer, yaml};
use crate::requests::read;

/// Prints the items of a dry run.
pub fn print(printer: Printer, changes: Vec<Value>) -> Result<(), CliError> {
    match printer.for_programs() {
        true => printer.list(changes, &[]),
        false => printer.text(
            &read::<Vec<_>>(&changes.into())?
                .iter()
                .map(lines)
                .collect::<String>(),
        ),
    }
}

/// The lines of an object that change.
pub fn lines(item: &Difference) -> String {
    let name = format!("{} {}", item.kind, item.key);
    let Sides { before, after } = item.sides.clone().unwrap_or_default();
    let [before, after] = &without_credentials(&item.kind, [to_json(&before), to_json(&after)]);
    let note = match item.result {
        WriteChange::Created => " (created)",
        WriteChange::Deleted => " (deleted)",
        WriteChange::Changed | WriteChange::Other(_) => "",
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
    let fields = item.fields.iter();
    for field in fields.filter(|field| lookup(before, field) == lookup(after, field)) {
        text += &format!(" changed: {field}\n");
    }
    text
}

/// Hides in the JSON of a change what its [`lines`] hide.
pub fn hide_secrets(change: &mut Value) {
    const SIDES: [&str; 2] = ["before", "after"];
    let kind = change["kind"].as_str().unwrap_or_default();
    let hidden = without_credentials(kind, SIDES.map(|side| change[side].clone()));
    secrets::hide_inside("", change);
    for (side, hidden) in SIDES.into_iter().zip(hidden) {
        if let Some(shown) = change.get_mut(side) {
            *shown = hidden;
        }
    }
}

/// A diff often ends up in the log of a pipeline, so it shows no more than an export.
fn without_credentials(kind: &str, mut sides: [Value; 2]) -> [Value; 2] {
    let Ok(kind) = kind.parse::<ObjectKind>() else {
        return sides;
    };
    for fields in sides.iter_mut().filter_map(Value::as_object_mut) {
        secrets::hide(kind, fields);
    }
    // The URL of a chat stays its credential if the `format` of the webhook changes.
    if sides.iter().any(|side| side["url"] == HIDDEN) {
        for url in sides.iter_mut().filter_map(|side| side.get_mut("url")) {
            *url = HIDDEN.into();
        }
    }
    sides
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
