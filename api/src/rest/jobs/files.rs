//! Gives out a file that a script has sent back. It counts as a secret, so each read is in the audit record before it is
//! answered.

use axum::body::Body;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use muster_site::view;
use muster_storage::Revision;
use muster_storage::journal::Act;
use muster_storage::model::ReturnedFile;
use muster_types::jobs::{self as api, JobFileQuery};
use muster_types::{Code, Problem};
use tokio_util::io::ReaderStream;

use super::{find, run_in};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::machines::secrets::NO_STORE;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{App, SharedApp, audit, auth};

/// How many bytes are sent at a time.
const PIECE: usize = 256 << 10;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_JOB_FILE, fetch);
}

async fn fetch(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<JobFileQuery>,
) -> Result<Response, Problem> {
    auth::informed_for(&app, &access).await?;
    let (file, act) = app
        .cluster
        .read(|state| asked(&access, state, &key, &query))?;
    let body = bytes_of(&app, &file).await.ok_or_else(|| {
        let detail = format!(
            "the file `{}` is on no node that is live; see `muster cluster status`",
            file.name
        );
        Problem::new(Code::Unavailable, detail)
    })?;
    audit::record(&app, act).await?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_LENGTH, file.size.to_string()),
    ];
    Ok((NO_STORE, headers, body).into_response())
}

/// The file, if the sender may have it, and the act of reading it.
fn asked(
    access: &Access,
    state: &muster_storage::State,
    key: &str,
    query: &JobFileQuery,
) -> Result<(ReturnedFile, Act), Problem> {
    let job = find(&access.permissions, state, key)?.0.id;
    let run = run_in(&access.permissions, state, job, &query.machine)?;
    let attempt = query.attempt.map(Revision);
    let newest_first = run.results.iter().rev();
    let mut meant = newest_first.filter(|it| attempt.is_none() || it.start == attempt);
    let found = meant.find_map(|result| {
        let file = result.files.iter().find(|it| it.name == query.name)?;
        Some((result, file))
    });
    let (result, file) = found.ok_or_else(|| {
        let detail = format!(
            "machine `{}` has sent back no such file; see `muster jobs files {job}`",
            run.name
        );
        Problem::new(Code::NotFound, detail)
    })?;
    view::check_fetch(&access.permissions, state, run, result)?;
    let machine = state.machine_with_uuid(run.machine);
    let act = Act {
        detail: format!("file {} of job {job}", file.name),
        labels: machine.map(|it| it.labels.clone()).unwrap_or_default(),
        ..access.act("read", "secret", &run.name)
    };
    Ok((file.clone(), act))
}

/// From the disk of this node, or else from its peers. An empty file has no blob.
async fn bytes_of(app: &App, file: &ReturnedFile) -> Option<Body> {
    if file.size == 0 {
        return Some(Body::empty());
    }
    let blobs = app.cluster.blobs();
    if blobs.size(&file.sha256) == Some(file.size)
        && let Ok(opened) = tokio::fs::File::open(blobs.path(&file.sha256)).await
    {
        return Some(Body::from_stream(ReaderStream::with_capacity(
            opened, PIECE,
        )));
    }
    let pieces = app.cluster.fetch_blob(file.sha256, 0..file.size).await;
    pieces.ok().map(Body::from_stream)
}
