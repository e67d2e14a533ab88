//! Adapts three lists for the command line and the provider up to 0.5.0, and content packs for their clusters.
//!
//! That command line refuses content packs and bootenvs with unknown fields. That provider waits until its timeout for an
//! install in an unknown phase.

use axum::extract::Request;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use muster_site::compat::{adapt_bootenv, adapt_content, items_of};
use muster_storage::Feature;
use muster_storage::model::Content;
use muster_types::{Code, Problem};
use serde_json::Value;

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

/// Leaves nothing to wait for, without calling the machine installed. It has booted, even if its power action failed.
fn adapt_claim(claim: &mut Value) {
    for machine in items_of(claim, "machines") {
        if machine.pointer("/install/phase").and_then(Value::as_str) == Some("unconfirmed") {
            machine["install"] = Value::Null;
            machine["power"] = Value::Null;
        }
    }
}

/// Makes content fit the schema of a cluster. Returns a warning for each ability that it loses.
pub fn remove_newer_fields(content: &mut Content, schema: u16) -> Vec<String> {
    let had_disk_fields = !Feature::DiskStates.is_in(schema) && content.fit_schema_8();
    let (mut had_purposes, mut had_locks) = (false, false);
    if !Feature::MachineUses.is_in(schema) {
        for param in &mut content.declares {
            had_purposes |= param.purpose.take().is_some();
        }
        for task in &mut content.tasks {
            had_locks |= std::mem::take(&mut task.locks_profile);
        }
    }
    let losses = [
        had_disk_fields.then_some("declare what it does with disks yet"),
        had_purposes.then_some("mark machines as in use yet"),
        had_locks.then_some("lock profiles yet, so run its jobs one at a time"),
    ];
    let warning = |loss| {
        format!(
            "content pack `{}` cannot {loss}; run `muster cluster finalize`, then `muster content upgrade`",
            content.name
        )
    };
    losses.into_iter().flatten().map(warning).collect()
}
