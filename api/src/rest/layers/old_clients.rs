//! Adapts three lists for the command line and the provider up to 0.5.0.
//!
//! That command line refuses content packs and bootenvs with unknown fields. That provider waits until its timeout for an
//! install in an unknown phase.

use axum::extract::Request;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use muster_types::{Code, Problem};
use serde_json::Value;

/// The fields of a bootenv that 0.5.0 does not know.
const BOOTENV_FIELDS: &[&str] = &["named_initrds", "final_file"];

/// The same for each list in a content pack.
const CONTENT_FIELDS: [(&str, &[&str]); 3] = [
    ("bootenvs", BOOTENV_FIELDS),
    ("declares", &["purpose"]),
    ("tasks", &["locks_profile"]),
];

/// Rewrites the items of these lists, if an old client asks.
pub async fn adapt(request: Request, next: Next) -> Result<Response, Problem> {
    let applies = request.method() == Method::GET && is_old_client(request.headers());
    let adapter = adapter_for(request.uri().path()).filter(|_| applies);
    let response = next.run(request).await;
    let Some(adapter) = adapter.filter(|_| response.status() == StatusCode::OK) else {
        return Ok(response);
    };
    let (mut parts, body) = response.into_parts();
    // The handler has limited the size of the page.
    let json = axum::body::to_bytes(body, usize::MAX).await.ok();
    let mut page = json
        .and_then(|json| serde_json::from_slice::<Value>(&json).ok())
        .ok_or_else(|| Problem::new(Code::Internal, "the answer could not be encoded"))?;
    items_of(&mut page, "items").for_each(adapter);
    parts.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(parts, page.to_string().into()))
}

/// Old clients send no version. But unlike browsers, curl and newer clients, they send no `User-Agent` either.
fn is_old_client(headers: &HeaderMap) -> bool {
    let accepted = headers.get(header::ACCEPT);
    !headers.contains_key(header::USER_AGENT)
        && accepted.is_some_and(|media_type| media_type == "application/json")
}

fn adapter_for(path: &str) -> Option<fn(&mut Value)> {
    match path {
        "/content" => Some(adapt_content),
        "/bootenvs" => Some(adapt_bootenv),
        "/claims" => Some(adapt_claim),
        _ => None,
    }
}

fn adapt_content(content: &mut Value) {
    for (list, fields) in CONTENT_FIELDS {
        for object in items_of(content, list) {
            remove(object, fields);
        }
    }
    for workflow in items_of(content, "workflows") {
        for list in ["steps", "always"] {
            items_of(workflow, list).for_each(adapt_step);
        }
    }
}

/// A newer step stays as an empty one, so that a copy of its pack is refused and cannot run without it.
fn adapt_step(step: &mut Value) {
    remove(step, &["firmware"]);
    if step["power"] == "shutdown" {
        remove(step, &["power"]);
    }
}

/// The site's own bootenvs stay whole, or an export would silently lose their fields.
fn adapt_bootenv(bootenv: &mut Value) {
    if bootenv.get("owned_by").is_some_and(Value::is_string) {
        remove(bootenv, BOOTENV_FIELDS);
    }
}

/// Leaves nothing to wait for, without calling the machine installed. It has booted, even if its power action failed.
fn adapt_claim(claim: &mut Value) {
    for machine in items_of(claim, "machines") {
        if machine.pointer("/install/phase").and_then(Value::as_str) == Some("unconfirmed") {
            machine["install"] = Value::Null;
            machine["power"] = Value::Null;
        }
    }
}

fn items_of<'a>(object: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> {
    let items = object.get_mut(list).and_then(Value::as_array_mut);
    items.into_iter().flatten()
}

fn remove(object: &mut Value, names: &[&str]) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}
