//! What people see of an apply: the result for each object, and where others changed the same
//! objects.

use muster_model::ObjectKind;
use muster_types::apply::{AppliedObject, Became};

use crate::output::{Printer, with_header};
use crate::requests::Sent;
use crate::{Error, confirm};

/// Objects for which changes by others are printed; the rest is only counted.
const OTHERS_MAX: usize = 50;

/// Prints the result for each object that was applied.
pub fn print(printer: Printer, items: Vec<Sent<AppliedObject>>) -> Result<(), Error> {
    if printer.for_programs() {
        return printer.list(Sent::json_of(items), &[]);
    }
    let rows = items
        .iter()
        .map(|item| vec![item.kind.clone(), item.key.clone(), result(item)]);
    printer.text(&with_header(&["KIND", "KEY", "RESULT"], rows))
}

/// Fails if `--skip-protected` has left out machines.
pub fn check_none_skipped(items: &[Sent<AppliedObject>]) -> Result<(), Error> {
    let skipped = items
        .iter()
        .filter(|item| item.skipped == Some(true) && item.kind == ObjectKind::Machine.singular());
    let names = Vec::from_iter(skipped.map(|item| item.key.clone()));
    if names.is_empty() {
        return Ok(());
    }
    Err(Error::Skipped(format!(
        "skipped because of `protect_in_use`: {}; apply again when the machines are no longer in use, or add --override-in-use",
        confirm::some_of(&names)
    )))
}

/// The result for one object, in words.
fn result(item: &AppliedObject) -> String {
    match &item.result {
        Became::Changed => {
            let mut changed = format!("changed: {}", item.fields.join(", "));
            if let Some(old) = &item.renamed_from {
                changed += &format!("; renamed from {old}");
            }
            match item.taken_back.as_slice() {
                [] => changed,
                names => format!("{changed}; no longer in the file: {}", names.join(", ")),
            }
        }
        Became::Kept if item.skipped == Some(true) => {
            format!("skipped: {}", item.reason.as_deref().unwrap_or("-"))
        }
        Became::Kept => format!("kept: {}", item.reason.as_deref().unwrap_or("-")),
        // A node of 0.2.0 says only whether the object is new.
        Became::Other(word) if word.is_empty() => {
            if item.created { "created" } else { "written" }.to_owned()
        }
        result => result.to_string(),
    }
}

/// Says on standard error which fields others had changed, and which fields the file does not name.
pub fn tell_of_others(items: &[AppliedObject]) {
    let mut told = 0;
    for AppliedObject {
        kind,
        key,
        over,
        left,
        ..
    } in items
    {
        let object = format!("{kind} `{key}`");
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
