//! Artifacts. Their metadata is an object like others, their bytes are uploaded as a stream.

use std::io;

use axum::body::{Body, HttpBody as _};
use axum::extract::State;
use muster_raft::ArtifactWriter;
use muster_storage::command::PutMode;
use muster_storage::model::{Artifact, Listed as _, Object, ObjectKind, Sha256};
use muster_storage::{Command, Effect, Revision, State as Remembered};
use muster_types::objects::Item;
use muster_types::uploads::{self as api, UploadQuery};
use muster_types::{Code, Problem};
use tokio::sync::Semaphore;

use super::announced;
use super::incoming::{Sink, disk, pour, thread_failed};
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::rest::objects;
use crate::rest::request::extract::{KeyInPath, Params, created};
use crate::rest::write::conditions::Conditions;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, busy, permit, write};
use crate::{App, SharedApp};

/// How many uploads may run at the same time. More are refused, and can be tried again.
const UPLOADS_MAX: usize = 16;

static UPLOADS: Semaphore = Semaphore::const_new(UPLOADS_MAX);

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::UPLOAD_ARTIFACT, upload);
}

/// Takes a file. Answers once a quorum of nodes has the verified bytes and the record is committed.
async fn upload(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(path): KeyInPath,
    Params(expected): Params<UploadQuery>,
    conditions: Conditions,
    body: Body,
) -> Result<Encoded<Item>, Problem> {
    // The length that the client announced, if it did.
    let length = body.size_hint().lower();
    check_upload(&app, &caller, &path, length)?;
    let _permit = UPLOADS.try_acquire().map_err(|_| {
        Problem::new(
            Code::Unavailable,
            "too many uploads are running; try again later",
        )
    })?;
    announced::keep_going(&app, &caller, [path.as_str()]).await?;
    let room = app.cluster.read(|state| state.artifact_room(&path));
    let writer = app.cluster.artifact_writer(length);
    let writer = writer.map_err(|error| disk(&error))?;
    let (writer, ended) = pour(body, room, writer).await?;
    if ended
        .as_ref()
        .is_err_and(|problem| problem.code == Code::TooLarge)
    {
        // Find out which limit that was.
        let more = room.saturating_add(1);
        app.cluster
            .read(|state| state.check_artifact(&path, more))?;
    }
    ended?;
    let cluster = app.cluster.clone();
    let finishing = tokio::task::spawn_blocking(move || {
        let (sha256, size) = writer.finish(expected.sha256)?;
        Ok::<_, io::Error>((cluster.keep_blob(sha256), sha256, size))
    });
    let finished = finishing.await.map_err(|_| thread_failed())?;
    let (_kept, sha256, size) = finished.map_err(|error| disk(&error))?;
    let new = publish(
        &app,
        caller.clone(),
        conditions.revision,
        conditions.mode(),
        &path,
        sha256,
        size,
    )
    .await?;
    let told = objects::Told::default();
    objects::show(
        caller.permissions(),
        &app,
        ObjectKind::Artifact,
        &path,
        created(new),
        &told,
    )
    .await
}

/// Refuses a file before its bytes arrive, if the caller may not write it, it is too large, or too few nodes can store it.
pub fn check_upload(app: &App, caller: &Caller, path: &str, size: u64) -> Result<(), Problem> {
    let known = app.cluster.read(|state| state.artifact(path).cloned());
    let other = Artifact {
        path: path.to_owned(),
        sha256: Sha256::default(),
        size,
        ..known.unwrap_or_default()
    };
    permit::objects(
        app,
        caller.permissions(),
        [&Object::Artifact(other)],
        PutMode::Apply,
    )?;
    app.cluster.read(|state| state.check_artifact(path, size))?;
    app.refuse_on_witness("stores no artifacts")?;
    let storable = app.cluster.check_copies(caller.accepts_single_copy);
    storable.map_err(muster_site::cluster_error::problem)
}

/// Copies a complete file to other nodes, and writes the record. Returns whether the artifact is new.
pub async fn publish(
    app: &App,
    caller: Caller,
    if_match: Option<Revision>,
    mode: PutMode,
    path: &str,
    sha256: Sha256,
    size: u64,
) -> Result<bool, Problem> {
    let spread = app
        .cluster
        .spread_artifact(sha256, size, caller.accepts_single_copy)
        .await;
    let holders = spread.map_err(|error| match error {
        // Too few nodes can take it now.
        muster_raft::ClusterError::Refused(detail) => Problem::new(Code::Unavailable, detail),
        other => muster_site::cluster_error::problem(other),
    })?;
    let caller = announced::continued(app, caller, path);
    for _ in 0..ATTEMPTS {
        let known = |state: &Remembered| state.object(ObjectKind::Artifact, path).cloned();
        let known = app.cluster.read(known);
        let read = known.as_ref().map(|record| record.revision);
        // The description stays, also when somebody changes it at the same time.
        let description =
            known.and_then(|record| Artifact::of(&record.object)?.description.clone());
        let object = Object::Artifact(Artifact {
            path: path.to_owned(),
            description,
            sha256,
            size,
        });
        let command = Command::Put { object, mode };
        let expected = if_match.or(read);
        match write(app, caller.clone().without_key(), expected, command).await {
            Err(problem) if problem.code == Code::Stale && if_match.is_none() => {}
            outcome => {
                let outcome = outcome?;
                tracing::info!(path, %sha256, bytes = size, nodes = holders.len(), "artifact uploaded");
                let new = matches!(outcome.result, Ok(Effect::Stored { created: true, .. }));
                return Ok(new);
            }
        }
    }
    Err(busy())
}

impl Sink for ArtifactWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        ArtifactWriter::write(self, bytes)
    }
}
