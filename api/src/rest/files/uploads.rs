//! Resumable uploads, by the protocol of tus.io (1.0.0, with its extensions creation, termination and expiration).
//! An upload stays on the node where it was started. With its last byte it becomes an artifact, as after a PUT.

use std::time::SystemTime;

use axum::body::{Body, HttpBody as _};
use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_raft::{UPLOAD_KEPT, Upload, UploadNote};
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{ObjectKind, Sha256};
use muster_types::uploads::{self as api, TUS_MEDIA_TYPE, TUS_VERSION};
use muster_types::{Code, Problem};
use uuid::Uuid;

use super::announced;
use super::artifacts::{check_upload, publish};
use super::incoming::{Sink, disk, pour, thread_failed};
use crate::rest::DONE;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::{KeyInPath, text};
use crate::rest::write::{AuthenticatedCaller, Caller};
use crate::{App, SharedApp};

const RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const UPLOAD_METADATA: HeaderName = HeaderName::from_static("upload-metadata");
const UPLOAD_EXPIRES: HeaderName = HeaderName::from_static("upload-expires");

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_UPLOAD_CAPABILITIES, capabilities);
    handlers.on(&api::BEGIN_UPLOAD, begin);
    handlers.on(&api::GET_UPLOAD, look);
    handlers.on(&api::CONTINUE_UPLOAD, append);
    handlers.on(&api::ABORT_UPLOAD, give_up);
}

/// The supported parts of the protocol.
async fn capabilities(State(app): State<SharedApp>) -> Response {
    let most = app
        .cluster
        .read(|state| state.settings().artifacts.max_bytes);
    let headers = [
        ("tus-resumable", TUS_VERSION.to_owned()),
        ("tus-version", TUS_VERSION.to_owned()),
        (
            "tus-extension",
            "creation,termination,expiration".to_owned(),
        ),
        ("tus-max-size", most.to_string()),
    ];
    (DONE, headers).into_response()
}

/// Refuses another version of the protocol.
fn check_version(headers: &HeaderMap) -> Result<(), Problem> {
    match text(headers, RESUMABLE)? {
        Some(TUS_VERSION) => Ok(()),
        _ => Err(Problem::new(
            Code::Malformed,
            format!("send the header `Tus-Resumable: {TUS_VERSION}`"),
        )),
    }
}

/// Reads a number from a header.
fn number(headers: &HeaderMap, name: HeaderName) -> Result<u64, Problem> {
    let number = text(headers, name.clone())?.and_then(|text| text.parse().ok());
    number.ok_or_else(|| {
        Problem::new(
            Code::Malformed,
            format!("the header {name} must be a number"),
        )
    })
}

/// A value from `Upload-Metadata`. The header has pairs of a name and a Base64 value, separated by commas.
pub fn metadata(headers: &HeaderMap, name: &str) -> Result<String, Problem> {
    let bad = || {
        let detail = format!(
            "cannot read `{name}` from the header Upload-Metadata; write it as `path BASE64,sha256 BASE64`"
        );
        Problem::new(Code::Malformed, detail)
    };
    let pairs = text(headers, UPLOAD_METADATA)?.ok_or_else(bad)?;
    // A value may be empty. Then the space before it may be missing.
    let mut pairs = pairs
        .split(',')
        .map(|pair| pair.trim().split_once(' ').unwrap_or((pair.trim(), "")));
    let (_, value) = pairs.find(|(found, _)| *found == name).ok_or_else(bad)?;
    let value = STANDARD.decode(value.trim()).map_err(|_| bad())?;
    String::from_utf8(value).map_err(|_| bad())
}

/// Begins an upload. With `resume` in its metadata, an interrupted upload of the same file and user is continued.
async fn begin(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    check_version(&headers)?;
    let sha256 = metadata(&headers, "sha256")?;
    let sha256: Sha256 = sha256
        .parse()
        .map_err(|_| Problem::invalid("sha256", "must have 64 hexadecimal digits"))?;
    let note = UploadNote {
        path: metadata(&headers, "path")?,
        sha256,
        size: number(&headers, UPLOAD_LENGTH)?,
        actor: caller.access.actor.0.clone(),
    };
    check_upload(&app, &caller, &note.path, note.size)?;
    announced::keep_going(&app, &caller, [note.path.as_str()]).await?;
    let cluster = app.cluster.clone();
    let resumes = metadata(&headers, "resume").is_ok();
    let begin = move || match cluster.interrupted_upload(|it| resumes && *it == note) {
        Some(interrupted) => Ok(interrupted),
        None => cluster.begin_upload(note).map(|id| (id, 0)),
    };
    let begun = tokio::task::spawn_blocking(begin).await;
    let begun = begun.map_err(|_| thread_failed())?;
    let (id, offset) = begun.map_err(|error| disk(&error))?;
    let location = format!("/api/v1/uploads/{id}");
    let mut response = (StatusCode::CREATED, [(header::LOCATION, location)]).into_response();
    describe(response.headers_mut(), offset, None);
    Ok(response)
}

/// Adds the headers that all answers about uploads have.
fn describe(headers: &mut HeaderMap, offset: u64, size: Option<u64>) {
    let expires = jiff::Timestamp::try_from(SystemTime::now() + UPLOAD_KEPT).unwrap_or_default();
    let expires = expires.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string();
    let mut set = |name: HeaderName, value: &str| {
        // Always succeeds for digits and dates.
        if let Ok(value) = HeaderValue::from_str(value) {
            headers.insert(name, value);
        }
    };
    set(RESUMABLE, TUS_VERSION);
    set(UPLOAD_OFFSET, &offset.to_string());
    set(UPLOAD_EXPIRES, &expires);
    set(header::CACHE_CONTROL, "no-store");
    if let Some(size) = size {
        set(UPLOAD_LENGTH, &size.to_string());
    }
}

/// The problem that this node has no such upload of this caller.
fn unknown(id: &str) -> Problem {
    let detail = format!(
        "this node has no upload `{id}`: it is complete, was aborted, or is on another node; start the \
         upload again"
    );
    Problem::new(Code::NotFound, detail)
}

/// Takes over an upload of this caller. A request that still writes to it is interrupted.
async fn take(
    app: &App,
    caller: &Caller,
    id: &str,
    headers: &HeaderMap,
) -> Result<Upload, Problem> {
    check_version(headers)?;
    let parsed: Uuid = id.parse().map_err(|_| unknown(id))?;
    let upload = app
        .cluster
        .take_upload(parsed, &caller.access.actor.0)
        .await;
    upload.ok_or_else(|| unknown(id))
}

/// How far an upload has got.
async fn look(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(id): KeyInPath,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let upload = take(&app, &caller, &id, &headers).await?;
    let mut response = StatusCode::OK.into_response();
    let size = upload.note().size;
    describe(response.headers_mut(), upload.length(), Some(size));
    Ok(response)
}

/// Adds bytes to the end of an upload. With the last one it becomes an artifact. If that fails because too few nodes
/// are available, the client can try again with an empty body.
async fn append(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(id): KeyInPath,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    if text(&headers, header::CONTENT_TYPE)? != Some(TUS_MEDIA_TYPE) {
        let detail = format!("send the bytes of an upload with `Content-Type: {TUS_MEDIA_TYPE}`");
        return Err(Problem::new(Code::Malformed, detail));
    }
    let offset = number(&headers, UPLOAD_OFFSET)?;
    let upload = take(&app, &caller, &id, &headers).await?;
    caller.permissions().require(
        Verb::Write,
        &AccessTarget::named(ObjectKind::Artifact, &upload.note().path).any_field(),
    )?;
    if offset != upload.length() {
        let detail = format!(
            "the upload is at offset {}, not at {offset}; continue from there",
            upload.length()
        );
        return Err(Problem::new(Code::Conflict, detail).with("offset", upload.length()));
    }
    let left = upload.left();
    if body.size_hint().lower() > left {
        let detail = format!("the body is too long: only {left} bytes of the upload are missing");
        return Err(Problem::new(Code::TooLarge, detail));
    }
    let taken_over = upload.taken_over();
    let poured = tokio::select! {
        poured = pour(body, left, upload) => poured?,
        () = taken_over.cancelled() => {
            return Err(Problem::new(Code::Conflict, "another request has taken over this upload"));
        }
    };
    let (mut upload, ended) = poured;
    ended?;
    if upload.left() == 0 {
        upload = complete(&app, caller, upload).await?;
    }
    let mut response = DONE.into_response();
    describe(response.headers_mut(), upload.length(), None);
    Ok(response)
}

/// Turns a complete upload into an artifact.
async fn complete(app: &App, caller: Caller, mut upload: Upload) -> Result<Upload, Problem> {
    let note = upload.note().clone();
    // Keep the blob until the artifact refers to it.
    let _kept = app.cluster.keep_blob(note.sha256);
    let finishing = tokio::task::spawn_blocking(move || {
        let finished = upload.finish();
        (upload, finished)
    });
    let (upload, finished) = finishing.await.map_err(|_| thread_failed())?;
    let id = upload.id();
    let published = match finished {
        Ok(()) => {
            let publishing = publish(
                app,
                caller,
                None,
                PutMode::Apply,
                &note.path,
                note.sha256,
                note.size,
            );
            publishing.await.map(drop)
        }
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Err(unknown(&id.to_string())),
        Err(error) => Err(disk(&error)),
    };
    // The client can try again later if nodes or disk space were missing. Other errors would stay the same.
    let again = |problem: &Problem| {
        matches!(
            problem.code,
            Code::Unavailable | Code::Timeout | Code::NoSpace | Code::SingleCopy
        )
    };
    if !published.as_ref().is_err_and(again) {
        forget(app, id).await;
    }
    published.map(|()| upload)
}

async fn forget(app: &App, id: Uuid) {
    let cluster = app.cluster.clone();
    let removed = tokio::task::spawn_blocking(move || cluster.remove_upload(id)).await;
    if let Ok(Err(error)) = removed {
        tracing::warn!(upload = %id, %error, "cannot remove an upload that has ended");
    }
}

/// Aborts an upload.
async fn give_up(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(id): KeyInPath,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let upload = take(&app, &caller, &id, &headers).await?;
    forget(&app, upload.id()).await;
    Ok((DONE, [(RESUMABLE, TUS_VERSION)]).into_response())
}

impl Sink for Upload {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        Upload::write(self, bytes)
    }
}
