//! The parameters of paths and queries, and the headers of requests and answers.

use muster_types::objects::WAIT_SECS_MAX;
use muster_types::query::{Form, Parameter};
use muster_types::resource::Resource;
use muster_types::routes::Route;
use muster_types::uploads::TUS_VERSION;
use serde_json::{Value, json};

use super::components::Components;
use super::kinds::example_key;
use super::tag;

const REQUIRED: bool = true;
const OPTIONAL: bool = false;

/// Name, whether it must be there, example, meaning. The example also tells the type.
#[rustfmt::skip]
const HEADERS: &[(&str, bool, &str, &str)] = &[
    ("If-Match", OPTIONAL, "*", "Only if the object has one of these ETags. `*`: only if it exists"),
    ("If-None-Match", OPTIONAL, "*",
        "In a read: answer 304 if the object still has this ETag. In a write, `*`: only if it does not exist"),
    ("Idempotency-Key", OPTIONAL, "deploy-4711",
        "A write that is sent again with the same key within a day is applied only once"),
    ("Last-Event-ID", OPTIONAL, "4352", "Resume a stream after the event with this id, on any node"),
    ("Muster-Passphrase", REQUIRED, "Y29ycmVjdCBob3JzZSBiYXR0ZXJ5", "The passphrase that encrypts a backup, in Base64"),
    ("Muster-Accept-Single-Copy", OPTIONAL, "true", "Store the file even if only one node or one room can take it now"),
    ("Muster-Exclusive-Creation", OPTIONAL, "true", "With `creation`: never take over a claim, and let no other creation take over this one"),
    ("Muster-Node", OPTIONAL, "n1", "The node that answers, once it belongs to a cluster"),
    ("Muster-Leader", OPTIONAL, "n2", "The leader, if this node knows it"),
    ("Muster-Version", OPTIONAL, "0.3.0", "The version of Muster on this node"),
    ("Muster-Revision", OPTIONAL, "4352", "The last revision that this node has applied"),
    ("Muster-Stale", OPTIONAL, "true", "Set if a read may be out of date, because this node has no quorum"),
    ("ETag", REQUIRED, "\"4352\"", "This state of the object, for If-Match and If-None-Match"),
    ("Location", OPTIONAL, "/api/v1/machines/m1", "The path of what was created, unless it is gone again"),
    ("Retry-After", REQUIRED, "1", "Try again after this many seconds"),
    ("WWW-Authenticate", REQUIRED, "Bearer realm=\"muster\"", "The ways to sign in"),
    ("Accept", OPTIONAL, "application/json", "The media types that this request can have"),
    ("Accept-Patch", OPTIONAL, "application/merge-patch+json", "The media types that a patch can have"),
    ("Accept-Encoding", REQUIRED, "gzip", "The encodings that a body can have"),
    ("Content-Disposition", REQUIRED, "attachment; filename=\"muster-backup.tar\"", "A name for the file"),
    ("Tus-Resumable", REQUIRED, TUS_VERSION, "The version of the protocol"),
    ("Tus-Version", REQUIRED, TUS_VERSION, "The supported versions of the protocol"),
    ("Tus-Extension", REQUIRED, "creation,termination,expiration", "The supported extensions"),
    ("Tus-Max-Size", REQUIRED, "1073741824", "How many bytes a file may have"),
    ("Upload-Length", REQUIRED, "6", "The length of the whole file, in bytes"),
    ("Upload-Offset", REQUIRED, "0", "How many bytes of the file the node has"),
    ("Upload-Expires", REQUIRED, "Sat, 14 Mar 2026 09:26:53 GMT", "When the node forgets an unfinished upload"),
    ("Upload-Metadata",
        REQUIRED, "path YS5pbWc=,sha256 \
              NjkyM2RkMWJjMDQ2MDA4MmM1ZDU1YTgzMTkwOGMyNGEyODI4NjBiN2YxY2Q2YzJiNzljZjFiYzg4NTdjNjM5Yw==",
        "The path of the artifact and its hexadecimal SHA-256, as `path BASE64,sha256 BASE64`. With `,resume` the \
         answer can name an interrupted upload of the same file, and its Upload-Offset"),
];

/// Describes a header of a request or an answer.
pub fn header(name: &str) -> Value {
    let Some((_, required, example, about)) = HEADERS.iter().find(|(known, ..)| *known == name)
    else {
        return Value::Null;
    };
    let mut schema = match example.parse() {
        Ok(Value::Bool(flag)) => json!({"type": "boolean", "examples": [flag]}),
        Ok(Value::Number(number)) if name != "Last-Event-ID" => {
            json!({"type": "integer", "format": "int64", "examples": [number]})
        }
        _ if name == "Tus-Resumable" => {
            json!({"type": "string", "enum": [example], "examples": [example]})
        }
        _ => json!({"type": "string", "examples": [example]}),
    };
    schema["description"] = format!("{about}.").into();
    json!({"description": about, "required": required, "schema": schema})
}

/// All parameters of a request.
pub fn all(components: &mut Components, route: &Route) -> Value {
    let keys = route
        .path
        .split('/')
        .filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let owner = if is_of_discovered(route) {
        "discovered"
    } else {
        tag(route)
    };
    let keys = keys.map(|name| (format!("{owner}_{name}"), in_path(name, route)));
    let query = route
        .parameters()
        .map(|it| (it.id().to_owned(), in_query(it)));
    let conditional = route.is_conditional;
    let usual = [
        ("If-Match", conditional),
        ("If-None-Match", conditional || route.creates),
        ("Idempotency-Key", route.method != "get"),
    ];
    let usual = usual
        .into_iter()
        .filter_map(|(name, applies)| applies.then_some(name));
    let headers = route
        .request_headers
        .iter()
        .copied()
        .chain(usual)
        .map(|name| {
            let mut parameter = header(name);
            parameter["name"] = name.into();
            parameter["in"] = "header".into();
            (name.to_owned(), parameter)
        });
    keys.chain(query)
        .chain(headers)
        .map(|(id, parameter)| components.share("parameters", &id, parameter))
        .collect()
}

/// These routes have the tag of machines, but other keys.
fn is_of_discovered(route: &Route) -> bool {
    route.path.contains("/discovered/")
}

fn in_path(name: &str, route: &Route) -> Value {
    let resource = route.resource;
    let about = match resource {
        Some(Resource::MACHINES) => "The name, UUID, MAC or address of the machine".to_owned(),
        Some(Resource::Objects(kind)) => format!("The {} of the {kind}", kind.key_field()),
        Some(Resource::Leases) => "The address of the lease".to_owned(),
        Some(Resource::Nodes) => "The name or id of the node".to_owned(),
        None if is_of_discovered(route) => {
            "The MAC, serial, address or suggested name of the machine".to_owned()
        }
        None if tag(route) == "jobs" => "The number of the job".to_owned(),
        None => format!("The {name} of the {}", tag(route).trim_end_matches('s')),
    };
    let example = match (resource, name) {
        (Some(resource), _) => example_key(resource),
        (None, _) if tag(route) == "tokens" => "3fa85f6457174562".into(),
        (None, _) if tag(route) == "jobs" => "7".into(),
        (None, _) if tag(route) == "profiles" => "web".into(),
        (None, _) if tag(route) == "content" => "debian-12".into(),
        (None, _) if is_of_discovered(route) => "52:54:00:00:00:57".into(),
        (None, "id") => "9d3f6b20-51c8-4e7a-b2d4-7a0c8e5f1936".into(),
        (None, _) => "default".into(),
    };
    json!({"name": name, "in": "path", "required": true, "description": about,
        "schema": {"type": "string", "minLength": 1, "examples": [example]}})
}

fn in_query(parameter: &Parameter) -> Value {
    let mut schema = match parameter.form {
        Form::Flag => json!({"type": "boolean"}),
        Form::Number => json!({"type": "integer", "format": "int64", "minimum": 0}),
        Form::Text => json!({"type": "string"}),
        Form::Word(words) => json!({"type": "string", "enum": words}),
    };
    if parameter.name() == "timeout_secs" {
        schema["maximum"] = WAIT_SECS_MAX.into();
    }
    if !parameter.examples.is_empty() {
        schema["examples"] = parameter.examples.into();
    }
    json!({"name": parameter.name(), "in": "query", "required": parameter.is_required,
        "description": parameter.summary(), "schema": schema})
}
