//! The bodies in which receivers get an event.

use muster_storage::model::WebhookFormat;
use muster_types::values::json_len;
use serde_json::{Value, json};

use super::chat;
use super::target::Event;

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
        WebhookFormat::Slack => chat::for_slack(event),
        WebhookFormat::Teams => chat::for_teams(event),
    }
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
