//! The fields of the API as people read them: headings, words and ages.

use jiff::Timestamp;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::Value;

use super::style;
use super::table::Layout;

/// The heading of the column with this field.
pub fn heading(field: &str) -> String {
    let words = match field {
        "available" => "valid",
        "held" => "claimed",
        "last_seen" => "seen",
        "promised_until" | "valid_until" => "expires",
        "robot" => "service account",
        "system" => "OS",
        _ => field.trim_end_matches("_at"),
    };
    words.to_uppercase().replace('_', " ")
}

/// A field of an item, as a table shows it.
pub fn cell(item: &Value, field: &str) -> String {
    friendly(field, &item.get(field))
}

/// As [`shown`], with ages in place of times, and with the manual's words for phases.
pub fn friendly(field: &str, value: &impl Serialize) -> String {
    let (value, layout) = (to_json(value), Layout::chosen());
    let text = value.as_str().unwrap_or_default();
    let time = text
        .parse::<Timestamp>()
        .ok()
        .filter(|_| style::is_time(field) && !layout.is_wide);
    match (field, text, time) {
        ("phase", "armed", _) => "pending".to_owned(),
        ("phase", "open", _) => "installing".to_owned(),
        ("phase", "held", _) => "claimed".to_owned(),
        // The entries of a log keep their times.
        ("at", _, Some(time)) if layout.width.is_some() => style::short_time(time),
        ("at", ..) | (.., None) => shown(field, &value),
        (.., Some(time)) => age(time, Timestamp::now()),
    }
}

/// The exact value of a field with this name, on one line.
pub fn shown(field: &str, value: &impl Serialize) -> String {
    let mut value = match to_json(value) {
        Value::Object(_) if field == "locked" => true.into(),
        value => value,
    };
    style::localise(field, &mut value);
    plain(&value).replace(char::is_control, " ")
}

/// A past time for a sentence, as in `2m ago`.
pub fn ago(time: &muster_types::values::Time) -> String {
    let now = Timestamp::now();
    match time.0.parse::<Timestamp>() {
        Ok(past) if !Layout::chosen().is_wide => format!("{} ago", age(past.min(now), now)),
        _ => shown("since", time),
    }
}

/// As in `2m`, or `in 3h` for the future. The clocks of two hosts may differ by a few seconds.
pub fn age(time: Timestamp, now: Timestamp) -> String {
    let (prefix, secs) = match now.as_second() - time.as_second() {
        secs @ ..-5 => ("in ", -secs),
        secs => ("", secs.max(0)),
    };
    let units = [(365 * 86_400, 'y'), (86_400, 'd'), (3600, 'h'), (60, 'm')];
    let (length, unit) = units
        .into_iter()
        .find(|(length, _)| secs >= 2 * length)
        .unwrap_or((1, 's'));
    format!("{prefix}{}{unit}", secs / length)
}

/// A count with its noun, as in `1 disk` and `2 disks`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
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
