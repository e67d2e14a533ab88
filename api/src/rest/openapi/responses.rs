//! The statuses of each operation, with their headers and media types.

use std::collections::BTreeSet;

use muster_types::problem::CODES;
use serde_json::{Value, json};

use super::components::{Components, named};
use super::operations::Operation;
use super::parameters::header;
use super::requests::{Body, file};
use crate::rest::routes::Route;

/// The headers of all answers.
const COMMON: &[&str] = &[
    "Muster-Node",
    "Muster-Leader",
    "Muster-Version",
    "Muster-Revision",
    "Muster-Stale",
];

/// The body of a successful answer.
pub enum Content {
    Nothing,
    /// JSON or YAML, by the schema with this name.
    Schema(String),
    /// Text of this media type.
    Text(&'static str),
    /// Bytes of this media type.
    File(&'static str),
    Stream,
    StreamOrHistory,
}

/// The statuses of the problems that follow from a route.
pub fn usual_refusals(route: &Route, operation: &Operation) -> BTreeSet<u16> {
    let (path, writes) = (operation.path, operation.writes());
    let rules: [(bool, &[u16]); 7] = [
        (true, &[400, 401, 403, 429, 503]),
        (path.contains('{'), &[404]),
        (writes, &[409, 422, 504]),
        (route.conditional && operation.has_conditions(), &[412]),
        (operation.body.is_some(), &[408, 413]),
        (
            !matches!(operation.body, None | Some(Body::Bytes(_))),
            &[415],
        ),
        // A param that becomes secure changes the machines that set it.
        (
            writes && (path.contains("/machines/") || path.starts_with("/params")),
            &[423],
        ),
    ];
    let applying = rules.into_iter().filter(|(applies, _)| *applies);
    applying
        .flat_map(|(_, statuses)| statuses)
        .copied()
        .collect()
}

/// All answers of an operation, by status.
pub fn all(
    components: &mut Components,
    operation: &Operation,
    mut refusals: BTreeSet<u16>,
) -> Value {
    let other = problem(
        components,
        "A problem that any request can have: a fault of the node, or a web page that may not call the API",
        &[],
    );
    let mut responses = json!({"default": components.share("responses", "Problem", other)});
    for status in operation.statuses {
        responses[status.to_string()] = success(components, operation, *status);
    }
    refusals.extend(operation.refusals);
    for status in refusals {
        responses[status.to_string()] = refusal(components, status);
    }
    responses
}

fn success(components: &mut Components, operation: &Operation, status: u16) -> Value {
    let (about, added, content): (_, &[&str], _) = match status {
        201 => ("Created", &["Location"], &operation.content),
        304 => ("The object still has this ETag", &[], &Content::Nothing),
        _ => ("Done", &[], &operation.content),
    };
    let mut response = response(
        components,
        about,
        &[operation.answer_headers, added].concat(),
    );
    if let Some(media_types) = content.media_types() {
        response["content"] = media_types;
    }
    match content {
        Content::Schema(name) => {
            components.share("responses", &format!("{name}{status}"), response)
        }
        Content::Nothing => components.share("responses", &format!("Empty{status}"), response),
        _ => response,
    }
}

impl Content {
    fn media_types(&self) -> Option<Value> {
        let stream = || {
            json!({
                "schema": {"type": "string", "description": "Server-sent events. Each `data` is an `Event` as JSON. \
                    Resume after the last `id`. An event of the type `gone` ends a stream that fell too far behind."},
                "x-data-schema": named("Event"),
                "example": "id: 4352\ndata: {\"action\":\"synced\",\"revision\":4352}\n\n",
            })
        };
        Some(match self {
            Self::Nothing => return None,
            Self::Schema(name) => {
                json!({"application/json": {"schema": named(name)}, "application/yaml": {"schema": named(name)}})
            }
            Self::Text(media_type) => json!({*media_type: {"schema": {"type": "string"}}}),
            Self::File(media_type) => file(media_type),
            Self::Stream => json!({"text/event-stream": stream()}),
            Self::StreamOrHistory => {
                json!({"text/event-stream": stream(), "application/json": {"schema": named("EventPage")}})
            }
        })
    }
}

fn refusal(components: &mut Components, status: u16) -> Value {
    let codes = CODES.iter().filter(|(_, known, _)| *known == status);
    let codes: Vec<String> = codes
        .map(|(code, _, title)| format!("`{code}`: {title}."))
        .collect();
    let headers: &[&str] = match status {
        401 => &["WWW-Authenticate"],
        415 => &["Accept", "Accept-Patch", "Accept-Encoding"],
        429 | 503 => &["Retry-After"],
        _ => &[],
    };
    let response = problem(components, &codes.join(" "), headers);
    components.share("responses", &format!("Problem{status}"), response)
}

fn problem(components: &mut Components, about: &str, headers: &[&str]) -> Value {
    let mut response = response(components, about, headers);
    response["content"] = json!({"application/problem+json": {"schema": named("Problem")}});
    response
}

fn response(components: &mut Components, about: &str, headers: &[&str]) -> Value {
    let headers = COMMON
        .iter()
        .chain(headers)
        .map(|name| (*name, components.share("headers", name, header(name))));
    json!({"description": about, "headers": Value::from_iter(headers)})
}
