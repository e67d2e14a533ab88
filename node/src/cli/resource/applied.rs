//! What people see of an apply: the result for each object, and where others changed the same
//! objects.

use serde_json::Value;

use super::super::Error;
use super::super::output::{Printer, aligned, plain};

/// Objects for which changes by others are printed; the rest is only counted.
const OTHERS_MAX: usize = 50;

/// Prints the result for each object that was applied.
pub fn print(printer: Printer, items: Vec<Value>) -> Result<(), Error> {
    if printer.for_programs() {
        return printer.list(items, &[]);
    }
    let header = ["KIND", "KEY", "RESULT"].map(str::to_owned).to_vec();
    let of = |item: &Value, name| item.get(name).map(plain).unwrap_or_default();
    let rows = items
        .iter()
        .map(|item| vec![of(item, "kind"), of(item, "key"), result(item)]);
    printer.text(&aligned(std::iter::once(header).chain(rows).collect()))
}

/// The result for one object, in words.
fn result(item: &Value) -> String {
    match item.get("result").and_then(Value::as_str) {
        Some("changed") => {
            let changed = format!("changed: {}", names(item, "fields").join(", "));
            match names(item, "taken_back").as_slice() {
                [] => changed,
                names => format!("{changed}; no longer in the file: {}", names.join(", ")),
            }
        }
        Some("kept") => format!("kept: {}", plain(&item["reason"])),
        Some(result) => result.to_owned(),
        // A node of 0.2.0 says only whether the object is new.
        None if item.get("created") == Some(&Value::Bool(true)) => "created".to_owned(),
        None => "written".to_owned(),
    }
}

fn names<'a>(item: &'a Value, name: &str) -> Vec<&'a str> {
    let names = item.get(name).and_then(Value::as_array);
    let names = names.into_iter().flatten();
    names.filter_map(Value::as_str).collect()
}

/// Says on standard error which fields others had changed, and which fields the file does not name.
pub fn tell_of_others(answer: &Value) {
    let items = answer.get("items").and_then(Value::as_array);
    let mut told = 0;
    for item in items.into_iter().flatten() {
        let of = |name| item.get(name).map(plain).unwrap_or_default();
        let object = format!("{} `{}`", of("kind"), of("key"));
        let (over, left) = (names(item, "over"), names(item, "left"));
        if over.is_empty() && left.is_empty() {
            continue;
        }
        told += 1;
        if told > OTHERS_MAX {
            continue;
        }
        if !over.is_empty() {
            let over = over.join(", ");
            eprintln!(
                "muster: {object}: others had changed {over} since the last apply; it is now as the \
                 file says"
            );
        }
        if !left.is_empty() {
            let left = left.join(", ");
            eprintln!("muster: {object}: the file does not name {left}, which is left as it was");
        }
    }
    if told > OTHERS_MAX {
        let more = told - OTHERS_MAX;
        eprintln!(
            "muster: {more} more objects have such fields: `over` and `left` in the output of -o json"
        );
    }
}
