//! An event as one line for a chat: `TYPE SUBJECT by ACTOR: CAUSE`. The line is made of the data that the owner of the
//! webhook may read. Any part of it can be a user's text, so none of it may become markup.

use muster_storage::listing::some_of;
use serde_json::{Value, json};

use super::target::Event;

/// The most characters of a line, and the most changed fields that it names.
const LINE_MAX: usize = 600;
const FIELDS_MAX: usize = 10;

/// The message for Slack, and for the services that take its format.
pub fn for_slack(event: &Event) -> Value {
    // Inside of code, no name mentions anybody or becomes a link.
    let text = line(event).replace('`', "'").replace('&', "&amp;");
    let text = text.replace('<', "&lt;").replace('>', "&gt;");
    json!({"text": format!("Muster: `{text}`")})
}

/// The message for a workflow of Microsoft Teams.
pub fn for_teams(event: &Event) -> Value {
    // A `TextRun` reads no Markdown, but Adaptive Cards replace these two functions with a local date or time.
    let text = line(event)
        .replace("{{DATE(", "{{ DATE(")
        .replace("{{TIME(", "{{ TIME(");
    let run = json!({"type": "TextRun", "text": format!("Muster: {text}")});
    let card = json!({"type": "AdaptiveCard", "version": "1.2", "body": [{"type": "RichTextBlock", "inlines": [run]}]});
    let attached =
        json!({"contentType": "application/vnd.microsoft.card.adaptive", "content": card});
    json!({"type": "message", "attachments": [attached]})
}

fn line(event: &Event) -> String {
    let (kind, action) = event.name.split_once('.').unwrap_or((&event.name, ""));
    let data = &event.data;
    let line = joined(&[
        ("", &event.name),
        (" ", &subject(kind, action, data)),
        (" by ", &actor(kind, data)),
        (": ", &changed_fields(data)),
        (": ", &cause(kind, action, data)),
    ]);
    let ellipsis = line.chars().nth(LINE_MAX).map(|_| '…');
    let breaks_line = |letter: char| letter.is_control() || letter.is_whitespace();
    let kept = line.chars().take(LINE_MAX).chain(ellipsis);
    kept.map(|letter| if breaks_line(letter) { ' ' } else { letter })
        .collect()
}

fn subject(kind: &str, action: &str, data: &Value) -> String {
    let key = text(&data["key"]);
    match (kind, data["object"]["name"].as_str()) {
        // The detail of a request for a job begins with its name.
        ("job", Some(name)) if action != "ordered" => format!("{key} ({name})"),
        ("request", _) => joined(&[("", text(&data["kind"])), (" ", key)]),
        ("gap", _) => {
            let (stream, first, last) = (text(&data["stream"]), &data["first"], &data["last"]);
            format!("{stream}-{first} to {stream}-{last}")
        }
        _ => key.to_owned(),
    }
}

/// Empty where the author of the write says nothing: that of an alert, and the UUID of a machine that has reported.
fn actor(kind: &str, data: &Value) -> String {
    let actor = text(&data["actor"]);
    let address = text(&data["origin"]["address"]);
    let is_machine = actor.starts_with("machine:");
    match kind {
        "request" => joined(&[("", actor), (" from ", address)]),
        "secret" if is_machine => joined(&[("", "the machine"), (" from ", address)]),
        _ if is_machine || kind == "alert" => String::new(),
        _ => actor.to_owned(),
    }
}

fn changed_fields(data: &Value) -> String {
    let changes = data["changes"].as_array().map_or(&[][..], Vec::as_slice);
    let fields = changes.iter().map(|change| text(&change["field"]));
    some_of(fields, FIELDS_MAX)
}

fn cause(kind: &str, action: &str, data: &Value) -> String {
    let (detail, object) = (text(&data["detail"]), &data["object"]);
    let why = text(&object["why"]);
    match (kind, action) {
        ("install", _) => joined(&[("", detail), (": ", why)]),
        ("job", "paused" | "done" | "failed" | "deleted") if object.is_object() => why.to_owned(),
        ("lease", _) if object.is_object() => joined(&[
            (
                "client ",
                object["mac"].as_str().unwrap_or(text(&object["client"])),
            ),
            (", host name ", text(&object["hostname"])),
            (", machine ", text(&object["machine"])),
            (", subnet ", text(&object["subnet"])),
        ]),
        _ => match data["count"].as_u64() {
            Some(count @ 2..) => format!("{detail} ({count} times)"),
            _ => detail.to_owned(),
        },
    }
}

/// The parts that are not empty, each after its prefix.
fn joined(parts: &[(&str, &str)]) -> String {
    let present = parts.iter().filter(|(_, part)| !part.is_empty());
    present
        .flat_map(|(prefix, part)| [*prefix, *part])
        .collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
