//! A backup of the cluster. It is written while it is sent.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{OriginalUri, State};
use axum::http::{HeaderMap, HeaderName, Method, header};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::StreamExt as _;
use muster_site::cluster_error::OrProblem as _;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::journal::Act;
use muster_storage::model::Artifact;
use muster_types::cluster::{self as api, BackupQuery};
use muster_types::{Code, Problem};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::{Params, text};
use crate::{App, SharedApp, audit, auth};

/// The passphrase in Base64, so that it may have any characters.
pub const PASSPHRASE: HeaderName = HeaderName::from_static("muster-passphrase");

/// How many bytes are sent at a time.
const PIECE: usize = 256 << 10;

/// How many pieces may wait for the client.
const PIECES_MAX: usize = 8;

/// How many backups may run at the same time. Each keeps a copy of the rows until its client has everything.
pub const BACKUPS_MAX: usize = 2;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_BACKUP, get);
}

/// Everything that this node has applied, as one file. It includes all writes that were confirmed before. A file
/// without its end is incomplete, so check it.
async fn get(
    State(app): State<SharedApp>,
    access: Access,
    OriginalUri(uri): OriginalUri,
    Params(BackupQuery { artifacts }): Params<BackupQuery>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    auth::informed_for(&app, &access).await?;
    access
        .permissions
        .require(Verb::Secrets, &AccessTarget::all(Scope::Backups))?;
    let passphrase = passphrase(&headers)?;
    if artifacts {
        app.refuse_on_witness("stores no artifacts")?;
        check_artifacts(&app)?;
    }
    let permit = Arc::clone(&app.backups).try_acquire_owned().map_err(|_| {
        Problem::new(
            Code::Unavailable,
            "too many backups are running; try again later",
        )
    })?;
    let detail = if artifacts { "with artifacts" } else { "" }.to_owned();
    let act = Act {
        detail,
        ..access.act("created", "backup", "")
    };
    audit::record(&app, act).await?;
    tracing::info!(actor = access.actor.0, artifacts, "making a backup");
    let (sender, mut pieces) = mpsc::channel(PIECES_MAX);
    let runtime = tokio::runtime::Handle::current();
    tokio::task::spawn_blocking(move || {
        let _permit = permit;
        let out = BufWriter::with_capacity(PIECE, Pieces(sender.clone()));
        match app.cluster.backup(&passphrase, artifacts, out) {
            // The answer ends only afterwards, so that `doctor` knows when the command has returned.
            Ok(header) => runtime.block_on(app.cluster.note_backup(header.revision)),
            Err(error) => {
                tracing::warn!(%error, "a backup was not finished");
                let problem = Problem::new(Code::Unavailable, error.to_string())
                    .with("kind", Scope::Backups.word());
                audit::refusal(&app, &access, &problem, &Method::GET, uri.path());
                // The client may be gone: that may be the error.
                let _ = sender.blocking_send(Err(error));
            }
        }
    });
    // An error before the first byte becomes a normal answer. A later one breaks off the answer.
    let first = match pieces.recv().await {
        Some(Err(muster_raft::ClusterError::Refused(detail))) => {
            return Err(Problem::invalid("passphrase", detail));
        }
        Some(first) => first.or_problem()?,
        None => return Err(Problem::new(Code::Internal, "a worker thread failed")),
    };
    let rest = ReceiverStream::new(pieces).map(|piece| piece.map_err(io::Error::other));
    let body = futures::stream::once(std::future::ready(Ok(first))).chain(rest);
    let headers = [
        (header::CONTENT_TYPE, "application/x-tar"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"muster-backup.tar\"",
        ),
    ];
    Ok((headers, Body::from_stream(body)).into_response())
}

fn passphrase(headers: &HeaderMap) -> Result<String, Problem> {
    let encoded = text(headers, PASSPHRASE)?.ok_or_else(|| {
        Problem::invalid(
            "passphrase",
            format!(
                "send the header {PASSPHRASE} in Base64; it encrypts the backup, and you need it for a \
                 restore"
            ),
        )
    })?;
    let decoded = STANDARD.decode(encoded.trim()).ok();
    decoded
        .and_then(|bytes| String::from_utf8(bytes).ok())
        .ok_or_else(|| Problem::invalid("passphrase", "must be text in Base64"))
}

/// Refuses when this node does not have an artifact yet that a live node has. The client would wait in silence for
/// the copy.
fn check_artifacts(app: &App) -> Result<(), Problem> {
    let lacking = app.cluster.read(|state| {
        let mut artifacts = state.all::<Artifact>();
        let lacking = |sha256| {
            app.cluster.blobs().size(sha256).is_none() && app.cluster.is_on_live_peer(sha256)
        };
        artifacts
            .find(|artifact| lacking(&artifact.sha256))
            .map(|artifact| artifact.path.clone())
    });
    match lacking {
        None => Ok(()),
        Some(path) => Err(Problem::new(
            Code::Unavailable,
            format!(
                "this node does not have artifact `{path}` yet; use another node, or try again later"
            ),
        )),
    }
}

/// Passes on what is written.
struct Pieces(mpsc::Sender<Result<Bytes, muster_raft::ClusterError>>);

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = Ok(Bytes::copy_from_slice(bytes));
        match self.0.blocking_send(piece) {
            Ok(()) => Ok(bytes.len()),
            Err(_) => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
