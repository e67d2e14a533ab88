//! Reads request bodies. Errors become problems.

use std::io::Read as _;
use std::marker::PhantomData;

use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, Request};
use axum::http::request::Parts;
use axum::http::{Extensions, HeaderMap, HeaderName, Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use flate2::read::MultiGzDecoder;
use muster_input::read::{self, Content, InputNode};
use muster_types::limits::BODY_MAX;
use muster_types::routes::Route;
use muster_types::{Code, Problem};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

use crate::server::{BodyError, read_limited};

/// How many errors of a YAML body an answer names.
const FAULTS_MAX: usize = 20;

/// A body that is longer, is packed or is YAML can take long. It is parsed on a thread that may block.
const QUICK_BYTES: usize = 1 << 20;

/// How many such bodies are parsed at the same time. Each may take all of its room.
static SLOW_TURNS: Semaphore = Semaphore::const_new(2);

/// How many bytes of memory the values of a body may take, for each byte that its route allows.
const ROOM_PER_BYTE: usize = 8;

/// The media types of bodies.
const ACCEPTED: &str = "application/json, application/yaml";
const ACCEPTED_PATCHES: &str =
    "application/merge-patch+json, application/json-patch+json, application/json, application/yaml";

/// A body of JSON or YAML that is meant to be a `B`. Several YAML documents become a list.
pub struct Document<B> {
    pub node: InputNode,
    meant: PhantomData<fn() -> B>,
}

impl<B: DeserializeOwned + JsonSchema> Document<B> {
    /// Reads it as people write it: a number may stand for a text, and so on.
    pub fn read(self) -> Result<B, Problem> {
        muster_input::read_as(self.node)
    }

    /// Reads it as it is.
    pub fn parse(self) -> Result<B, Problem> {
        muster_input::parse(self.node.into())
    }
}

impl<S: Send + Sync, B> FromRequest<S> for Document<B> {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        let (parts, body) = request.into_parts();
        let read = match whole(body, limit(&parts.extensions)).await {
            Ok(body) if is_quick(&parts.headers, &body) => document(&parts, body),
            Ok(body) => slow_document(parts.clone(), body).await,
            Err(problem) => Err(problem),
        };
        let meant = PhantomData;
        read.map(|node| Self { node, meant })
            .map_err(|problem| match problem.status {
                StatusCode::UNSUPPORTED_MEDIA_TYPE => {
                    ([accepted(&parts), ("accept-encoding", "gzip")], problem).into_response()
                }
                _ => problem.into_response(),
            })
    }
}

/// The header that says which media types a request may have (RFC 9110 §15.5.16, RFC 5789 §2.2).
fn accepted(parts: &Parts) -> (&'static str, &'static str) {
    match parts.method {
        Method::PATCH => ("accept-patch", ACCEPTED_PATCHES),
        _ => ("accept", ACCEPTED),
    }
}

fn is_quick(headers: &HeaderMap, body: &[u8]) -> bool {
    body.len() <= QUICK_BYTES
        && !headers.contains_key(header::CONTENT_ENCODING)
        && !word(headers, header::CONTENT_TYPE).ends_with("yaml")
}

async fn slow_document(parts: Parts, body: Bytes) -> Result<InputNode, Problem> {
    let turn = SLOW_TURNS.acquire().await;
    // The thread holds the turn, because it goes on when the client has left.
    let read = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        document(&parts, body)
    });
    read.await
        .unwrap_or_else(|error| Err(Problem::new(Code::Internal, error.to_string())))
}

fn document(parts: &Parts, body: Bytes) -> Result<InputNode, Problem> {
    let room = ROOM_PER_BYTE * limit(&parts.extensions);
    let encoding = word(&parts.headers, header::CONTENT_ENCODING);
    let body = if encoding == "gzip" {
        unpacked(&body, limit(&parts.extensions))?
    } else {
        body
    };
    // JSON is read whatever type the client gives, as it always was. `curl -d` calls it a form.
    let fault = match read::json_within(&body, room) {
        Ok(node) => return Ok(node),
        Err(fault) => fault,
    };
    let unreadable =
        |why: String| Problem::new(Code::Malformed, format!("the body cannot be read: {why}"));
    let unsupported = |given: &str, known: &str| {
        let detail = format!("the API does not read `{given}`; use one of {known}");
        Problem::new(Code::UnsupportedMediaType, detail)
            .with("accepted", Vec::from_iter(known.split(", ")))
    };
    if !matches!(encoding.as_str(), "" | "gzip" | "identity") {
        return Err(unsupported(&encoding, "gzip, identity"));
    }
    match word(&parts.headers, header::CONTENT_TYPE).as_str() {
        yaml if yaml.ends_with("yaml") => {
            let mut documents = read::documents_within(&body, room).map_err(|faults| {
                let faults: Vec<String> = faults
                    .iter()
                    .take(FAULTS_MAX)
                    .map(ToString::to_string)
                    .collect();
                unreadable(faults.join("; "))
            })?;
            documents.retain(|document| !document.is_nothing());
            Ok(match <[InputNode; 1]>::try_from(documents) {
                Ok([one]) => one,
                Err(none) if none.is_empty() => return Err(unreadable("it is empty".to_owned())),
                Err(all) => InputNode {
                    line: 1,
                    content: Content::List(all.into_iter().flat_map(items).collect()),
                },
            })
        }
        "" | "application/x-www-form-urlencoded" => Err(unreadable(format!(
            "{fault}; for YAML, send `Content-Type: application/yaml`"
        ))),
        json if json.ends_with("json") => Err(unreadable(fault.to_string())),
        other => Err(unsupported(other, accepted(parts).1)),
    }
}

fn items(document: InputNode) -> Vec<InputNode> {
    match document.content {
        Content::List(items) => items,
        _ => vec![document],
    }
}

/// The value of a header in lower case, without its parameters. Empty if there is none.
pub fn word(headers: &HeaderMap, name: HeaderName) -> String {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    let first = value.and_then(|value| value.split(';').next());
    first.unwrap_or_default().trim().to_ascii_lowercase()
}

fn unpacked(packed: &[u8], limit: usize) -> Result<Bytes, Problem> {
    let mut bytes = Vec::new();
    match MultiGzDecoder::new(packed)
        .take(limit as u64 + 1)
        .read_to_end(&mut bytes)
    {
        Ok(length) if length <= limit => Ok(bytes.into()),
        Ok(_) => Err(too_large(limit)),
        Err(error) => Err(Problem::new(
            Code::Malformed,
            format!("the body is not valid gzip: {error}"),
        )),
    }
}

fn too_large(limit: usize) -> Problem {
    Problem::new(
        Code::TooLarge,
        format!("the body has more than {limit} bytes"),
    )
}

/// Refuses a body if the request takes none. It may ask for something, such as `{"dryRun": ["All"]}`.
pub async fn without_wishes(body: Body) -> Result<Bytes, Problem> {
    let bytes = whole(body, BODY_MAX).await?;
    match bytes.trim_ascii() {
        b"" | b"{}" | b"null" => Ok(bytes),
        _ => Err(Problem::new(
            Code::Malformed,
            "this request takes no body, so nothing was done; send it without one",
        )),
    }
}

/// The longest body that the route of a request takes.
pub fn limit(request: &Extensions) -> usize {
    request.get::<&Route>().map_or(BODY_MAX, |it| it.body_max)
}

/// Reads the whole body of a request that is not an upload.
pub async fn whole(body: Body, limit: usize) -> Result<Bytes, Problem> {
    read_limited(body, limit)
        .await
        .map_err(|error| match error {
            BodyError::TooLong => too_large(limit),
            BodyError::Broken(error) => {
                Problem::new(Code::Malformed, format!("the body cannot be read: {error}"))
            }
        })
}
