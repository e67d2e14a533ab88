//! Reads the messages in errors, tasks and jobs (DSP0266, "Message object").

use muster_model::HealthLevel;
use serde_json::Value;

use super::health::level_of;
use super::items;

/// Whether a message has this id, in any registry.
pub fn has_id(message: &Value, id: &str) -> bool {
    let full = message["MessageId"].as_str();
    full.and_then(|full| full.rsplit('.').next()) == Some(id)
}

/// `MessageSeverity` has replaced `Severity`.
fn severity(message: &Value) -> Option<HealthLevel> {
    level_of(
        message["MessageSeverity"]
            .as_str()
            .or(message["Severity"].as_str())?,
    )
}

/// Whether a message about the result of a request is no good news.
pub fn is_refusal(message: &Value) -> bool {
    let is_harmless = ["Success", "ResetRequired", "SystemResetRequired"]
        .iter()
        .any(|id| has_id(message, id));
    !is_harmless && severity(message) != Some(HealthLevel::Ok)
}

pub fn text_of(message: &Value) -> Option<&str> {
    message["Message"]
        .as_str()
        .or(message["MessageId"].as_str())
}

/// The messages of a task, a job, or the answer of an operation.
pub fn messages_in(body: &Value) -> &[Value] {
    let places = [
        &body["Messages"],
        &body["error"]["@Message.ExtendedInfo"],
        &body["@Message.ExtendedInfo"],
    ];
    places
        .into_iter()
        .map(items)
        .find(|list| !list.is_empty())
        .unwrap_or_default()
}

/// The message that best explains a failure. Those of the registry `TaskEvent` only repeat the state of the task.
pub fn reason_in(body: &Value) -> Option<&str> {
    let error = &body["error"];
    let of_error = text_of(&error["@Message.ExtendedInfo"][0]).or(error["message"].as_str());
    of_error.or_else(|| {
        let bad = messages_in(body)
            .iter()
            .filter(|message| severity(message) != Some(HealthLevel::Ok));
        let worst = bad.rev().max_by_key(|message| {
            let id = message["MessageId"].as_str().unwrap_or_default();
            (!id.starts_with("TaskEvent."), severity(message))
        });
        text_of(worst?)
    })
}
