//! The bodies in which receivers get an event.

use muster_storage::model::WebhookFormat;
use muster_types::values::json_len;
use serde_json::{Value, json};

use super::target::Event;

/// The most characters of a line for people, and the most changed fields that it names.
const LINE_MAX: usize = 600;
const FIELDS_MAX: usize = 10;

/// The body of a request to a webhook. Its data has at most `room` bytes.
pub fn of_webhook(
    format: Option<WebhookFormat>,
    cluster: Value,
    event: &Event,
    room: usize,
) -> Value {
    match format.unwrap_or(WebhookFormat::Standard) {
        WebhookFormat::Standard => json!({
            "id": event.id,
            "type": event.name,
            "timestamp": event.at.to_string(),
            "cluster": cluster,
            "data": fitted(event.data.clone(), room, json_len),
        }),
        WebhookFormat::Slack => {
            // Inside of code, no name mentions anybody or becomes a link.
            let text = line(event).replace('`', "'").replace('&', "&amp;");
            let text = text.replace('<', "&lt;").replace('>', "&gt;");
            json!({"text": format!("Muster: `{text}`")})
        }
        WebhookFormat::Teams => {
            // A `TextRun` reads no Markdown.
            let text = json!({"type": "TextRun", "text": format!("Muster: {}", line(event))});
            let card = json!({"type": "AdaptiveCard", "version": "1.2", "body": [{"type": "RichTextBlock", "inlines": [text]}]});
            let attached =
                json!({"contentType": "application/vnd.microsoft.card.adaptive", "content": card});
            json!({"type": "message", "attachments": [attached]})
        }
    }
}

/// An event in one line.
fn line(Event { name, data, .. }: &Event) -> String {
    let changes = data["changes"].as_array().into_iter().flatten();
    let fields = Vec::from_iter(
        changes
            .filter_map(|it| it["field"].as_str())
            .take(FIELDS_MAX),
    )
    .join(", ");
    let parts = [
        (" ", data["key"].as_str()),
        (" by ", data["actor"].as_str()),
        (": ", Some(fields.as_str())),
        (": ", data["detail"].as_str()),
    ];
    let mut line = name.clone();
    for (before, part) in parts {
        line.extend(
            part.filter(|it| !it.is_empty())
                .into_iter()
                .flat_map(|it| [before, it]),
        );
    }
    line.chars()
        .take(LINE_MAX)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

/// An entry whose `length` is at most `room`. The largest fields are left out until it fits, and `omitted` names them.
pub fn fitted(mut data: Value, room: usize, length: impl Fn(&Value) -> usize) -> Value {
    let mut omitted = Vec::new();
    while length(&data) > room
        && let Some(fields) = data.as_object_mut()
    {
        let others = fields.iter().filter(|(name, _)| *name != "omitted");
        let Some((_, name)) = others.map(|(name, it)| (length(it), name.clone())).max() else {
            break;
        };
        fields.remove(&name);
        omitted.push(name);
        fields.insert("omitted".to_owned(), omitted.clone().into());
    }
    data
}
