//! What only people get: colours on a terminal, and times in their own zone.

use std::io::{self, IsTerminal as _};
use std::sync::LazyLock;

use clap::builder::styling::{Ansi256Color, AnsiColor, Color, Style};
use comfy_table::Cell;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::Value;

use crate::terminal::own;

pub const BOLD: Style = Style::new().bold();
pub const GOOD: Style = AnsiColor::Green.on_default();
pub const NOTABLE: Style = AnsiColor::Yellow.on_default();
pub const BAD: Style = AnsiColor::Red.on_default();

static HAS_COLOURS: LazyLock<bool> = LazyLock::new(|| {
    let variable = |name| std::env::var_os(name).unwrap_or_default();
    io::stdout().is_terminal() && variable("NO_COLOR").is_empty() && variable("TERM") != "dumb"
});

static ZONE: LazyLock<TimeZone> = LazyLock::new(TimeZone::system);

/// A text for the printer.
pub fn painted(style: Style, text: &str) -> String {
    match *HAS_COLOURS {
        true => own(&format!("{style}")) + text + &own(&format!("{style:#}")),
        false => text.to_owned(),
    }
}

/// As [`painted`], for a cell that is wrapped.
pub fn painted_cell(style: Style, cell: Cell) -> Cell {
    match style.get_fg_color() {
        Some(Color::Ansi(colour)) if *HAS_COLOURS => cell.fg(comfy_table::Color::AnsiValue(
            Ansi256Color::from(colour).index(),
        )),
        _ => cell,
    }
}

/// The colour of a cell in the column with this heading.
pub fn of_cell(heading: &str, text: &str) -> Style {
    let word = text.split(':').next().unwrap_or_default();
    match (heading, word) {
        ("RESULT", "created" | "done" | "requested") | ("PHASE" | "STATUS", "installed") => GOOD,
        ("RESULT", "changed" | "kept" | "left")
        | ("PHASE" | "STATUS", "pending" | "installing" | "maintenance")
        | ("HEALTH" | "STATUS", "warning") => NOTABLE,
        ("RESULT", "deleted" | "refused")
        | ("PHASE" | "STATUS", "failed" | "critical")
        | ("VALID" | "LIVE", "no") => BAD,
        ("HEALTH", state) if !["HEALTH", "healthy", "ok", "-", ""].contains(&state) => BAD,
        _ => Style::new(),
    }
}

/// Whether the field with this name has a time.
pub fn is_time(field: &str) -> bool {
    matches!(
        field.rsplit(['_', '.']).next(),
        Some("at" | "until" | "since" | "seen")
    )
}

/// A local time, with its date unless that is today.
pub fn short_time(time: Timestamp) -> String {
    let local = ZONE.to_datetime(time);
    let is_today = local.date() == ZONE.to_datetime(Timestamp::now()).date();
    local
        .strftime(if is_today {
            "%H:%M:%S"
        } else {
            "%Y-%m-%d %H:%M"
        })
        .to_string()
}

/// Rewrites the times in the value of a field in the local zone, with its offset. What people wrote stays as it is.
pub fn localise(field: &str, value: &mut Value) {
    if matches!(
        field.split('.').next(),
        Some("labels" | "params" | "options" | "default" | "schema")
    ) {
        return;
    }
    match value {
        Value::Object(fields) => fields
            .iter_mut()
            .for_each(|(name, value)| localise(name, value)),
        Value::String(text) if is_time(field) => {
            // The steps of a boot are milliseconds apart.
            let form = if field == "at" {
                "%Y-%m-%dT%H:%M:%S%.3f%:z"
            } else {
                "%Y-%m-%dT%H:%M:%S%:z"
            };
            if let Ok(time) = text.parse::<Timestamp>() {
                *text = time
                    .to_zoned_datetime(ZONE.clone())
                    .strftime(form)
                    .to_string();
            }
        }
        _ => {}
    }
}
