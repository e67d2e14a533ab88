//! What people see of an apply: the result for each object, and where others changed the same
//! objects.

use muster_model::ObjectKind;
use muster_model::listing::shortened;
use muster_types::apply::{AppliedObject, Became};

use crate::output::{Printer, grouped, with_header};
use crate::requests::Sent;
use crate::{CliError, confirm};

/// How many remarks on changes by others are printed; the rest is only counted.
const OTHERS_MAX: usize = 50;

/// Prints the result for each object that was applied.
pub fn print(printer: Printer, items: Vec<Sent<AppliedObject>>) -> Result<(), CliError> {
    if printer.for_programs() {
        return printer.list(Sent::json_of(items), &[]);
    }
    let rows = items
        .iter()
        .map(|item| vec![item.kind.clone(), item.key.clone(), result(item)]);
    printer.text(&with_header(&["KIND", "KEY", "RESULT"], rows))
}

/// Fails if `--skip-protected` has left out machines.
pub fn check_none_skipped(items: &[Sent<AppliedObject>]) -> Result<(), CliError> {
    let skipped = items
        .iter()
        .filter(|item| item.skipped == Some(true) && item.kind == ObjectKind::Machine.singular());
    let names = Vec::from_iter(skipped.map(|item| item.key.clone()));
    if names.is_empty() {
        return Ok(());
    }
    Err(CliError::Skipped(format!(
        "skipped because they are in use: {}; apply again when that use has ended, or add --override-in-use",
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
        result => result.to_string(),
    }
}

/// Says on standard error which fields others had changed, and which fields the file does not name.
pub fn tell_of_others(items: &[AppliedObject]) {
    let mut remarks = Vec::new();
    for AppliedObject {
        kind,
        key,
        over,
        left,
        ..
    } in items
    {
        let mut remark =
            |text: String| remarks.push((key.clone(), format!("{kind} `{key}`: {text}")));
        if !over.is_empty() {
            remark(format!(
                "others had changed {} since the last apply; it is now as the file says",
                over.join(", ")
            ));
        }
        if !left.is_empty() {
            remark(format!(
                "the file does not name {}, which is left as it was",
                left.join(", ")
            ));
        }
    }
    let more = " such remarks: `over` and `left` in the output of -o json";
    for remark in shortened(grouped::sentences(remarks), OTHERS_MAX, more) {
        eprintln!("muster: {remark}");
    }
}
