//! Entries of the audit record for people, one on each line.

use muster_model::listing;
use muster_types::audit::{AuditEntry, FieldChange};

use crate::output::{friendly, plain, shown};
use crate::{CliError, Printer};

/// The most characters of a changed value. `-o yaml` has all of them.
const VALUE_MAX: usize = 40;
/// How many equal characters stand before the first difference of two long values.
const LEAD: usize = 10;
/// The most changed fields on a line.
const FIELDS_MAX: usize = 8;

pub fn print(printer: Printer, entries: &[AuditEntry]) -> Result<(), CliError> {
    let header = [
        "AT", "ACTOR", "FROM", "ACTION", "KIND", "KEY", "RESULT", "DETAIL",
    ];
    printer.table(header, entries.iter().map(row))
}

fn row(entry: &AuditEntry) -> Vec<String> {
    let origin = entry.origin.clone().unwrap_or_default();
    let token = origin.token_name.or(origin.token);
    let by = match (origin.arrival.login, token) {
        (Some(login), _) => format!(" ({login})"),
        (None, Some(token)) => format!(" (token {token})"),
        (None, None) => String::new(),
    };
    let count = entry.count.filter(|count| *count > 1);
    let times = count
        .map(|count| format!(": {count} times"))
        .unwrap_or_default();
    let cells = [
        friendly("at", &entry.at),
        shown("actor", &entry.actor) + &by,
        shown("from", &origin.arrival.address.unwrap_or(origin.node)),
        shown("action", &entry.action),
        shown("kind", &entry.kind),
        shown("key", &entry.key),
        shown("outcome", &entry.outcome) + &times,
        summary(entry),
    ];
    cells.iter().map(|it| harmless(it)).collect()
}

/// What an entry changed, or else its detail, on one line.
fn summary(entry: &AuditEntry) -> String {
    let changes = entry.changes.as_deref().unwrap_or_default();
    let mut parts = listing::shortened(changes.iter().map(change), FIELDS_MAX, "");
    parts.extend(Some(entry.detail.clone()).filter(|it| !it.is_empty()));
    harmless(&parts.join("; "))
}

fn change(change: &FieldChange) -> String {
    let (field, before, after) = (&change.field, plain(&change.before), plain(&change.after));
    // Secrets are hidden, so they look the same.
    if before == after {
        return format!("{field} changed");
    }
    let equal = before
        .chars()
        .zip(after.chars())
        .take_while(|(old, new)| old == new)
        .count();
    let is_long = [&before, &after]
        .iter()
        .any(|it| it.chars().count() > VALUE_MAX);
    let start = if is_long {
        equal.saturating_sub(LEAD)
    } else {
        0
    };
    format!(
        "{field}: {} -> {}",
        excerpt(&before, start),
        excerpt(&after, start)
    )
}

fn excerpt(text: &str, start: usize) -> String {
    let dots = |is_cut| if is_cut { "…" } else { "" };
    let mut rest = text.chars().skip(start);
    let middle: String = rest.by_ref().take(VALUE_MAX).collect();
    format!("{}{middle}{}", dots(start > 0), dots(rest.next().is_some()))
}

/// Nobody can forge or hide a line with what a terminal obeys: control characters, and changes of the direction.
fn harmless(text: &str) -> String {
    text.replace(crate::terminal::is_obeyed, " ")
}
