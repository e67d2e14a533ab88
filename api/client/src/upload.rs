//! Uploading a file. The upload survives broken connections and restarts of the node that takes it. If that
//! node is gone, the upload starts again at another one.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_model::Sha256;
use muster_types::uploads::{self, Announcement, File};
use reqwest::Response;

use super::{ApiCall, ApiClient, ClientError, FilePart, Payload, no_endpoint};

/// How long to wait for a node that already has a part of the file, when there is no other node.
const PATIENCE: Duration = Duration::from_secs(60);

/// The same when there are other nodes.
const PATIENCE_AMONG_OTHERS: Duration = Duration::from_secs(10);

/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(250);

/// How many files are announced in one request.
const ANNOUNCED_MAX: usize = 5000;

const RESUMABLE: (&str, &str) = ("tus-resumable", uploads::TUS_VERSION);

/// A file to upload as an artifact.
pub struct Upload<'a> {
    /// Where it is.
    pub file: &'a Path,
    /// The path of the artifact.
    pub path: &'a str,
    /// Digest of its bytes.
    pub sha256: Sha256,
    /// Length in bytes.
    pub size: u64,
}

impl ApiClient {
    /// Announces files before their upload, by path and length. The cluster refuses now what it could not
    /// take. The uploads continue even if the login expires meanwhile.
    pub async fn announce(&self, files: &[(String, u64)]) -> Result<(), ClientError> {
        self.announce_with(files, false).await
    }

    /// As [`ApiClient::announce`], and each live node must have room for all files.
    pub async fn announce_everywhere(&self, files: &[(String, u64)]) -> Result<(), ClientError> {
        self.announce_with(files, true).await
    }

    async fn announce_with(
        &self,
        files: &[(String, u64)],
        everywhere: bool,
    ) -> Result<(), ClientError> {
        for part in files.chunks(ANNOUNCED_MAX) {
            let files = part
                .iter()
                .cloned()
                .map(|(path, size)| File { path, size })
                .collect();
            let call = ApiCall::to(&uploads::ANNOUNCE_UPLOADS, &[])
                .body(&Announcement { files, everywhere });
            self.send(call).await?;
        }
        Ok(())
    }

    /// Sends a file. `at` is called with the number of bytes that were sent.
    pub async fn upload(
        &self,
        upload: &Upload<'_>,
        at: impl Fn(u64) + Send + Sync + 'static,
    ) -> Result<(), ClientError> {
        let at: Arc<dyn Fn(u64) + Send + Sync> = Arc::new(at);
        let mut nodes = self.each();
        let (began, mut begun) = (Instant::now(), false);
        let mut untried = nodes.len();
        // A new upload starts at the first byte: at another node, or at one that has forgotten the last one.
        loop {
            let patience = match nodes.len() {
                1 => PATIENCE.max(self.timeout),
                _ => PATIENCE_AMONG_OTHERS,
            };
            let Some(node) = nodes.first() else {
                return Err(no_endpoint());
            };
            let done = match node.begin_upload(upload).await {
                Ok((id, offset)) => {
                    begun = true;
                    node.send_upload(&id, offset, upload, patience, &at).await
                }
                Err(error) => Err(error),
            };
            // Before the first upload has begun, the usual time limit applies.
            let patience = if begun { PATIENCE } else { Duration::ZERO };
            untried = untried.saturating_sub(1);
            let goes_on = begun && untried > 0 || began.elapsed() < patience.max(self.timeout);
            match done {
                Err(error) if may_pass(&error) && goes_on => {
                    nodes.rotate_left(1);
                    tokio::time::sleep(PAUSE).await;
                }
                done => return done,
            }
        }
    }

    /// Sends a file to the only node of this client.
    async fn send_upload(
        &self,
        id: &str,
        mut offset: u64,
        upload: &Upload<'_>,
        patience: Duration,
        at: &Arc<dyn Fn(u64) + Send + Sync>,
    ) -> Result<(), ClientError> {
        // Counted from the first failure, because sending a large file takes longer than any patience.
        let mut stuck_since = None;
        loop {
            let error = match self.append(id, upload, offset, at).await {
                Ok(()) => return Ok(()),
                Err(error) if may_pass(&error) => error,
                Err(error) => return Err(error),
            };
            // A node that answers gets less time than one that may be restarting.
            let patience = match error {
                ClientError::Problem { .. } => self.timeout,
                _ => patience,
            };
            // Ask how much the node has, as soon as it answers.
            loop {
                if stuck_since.get_or_insert_with(Instant::now).elapsed() >= patience {
                    return Err(error);
                }
                tokio::time::sleep(PAUSE).await;
                match self.offset(id).await {
                    Ok(reached) => {
                        if reached > offset {
                            stuck_since = None;
                        }
                        offset = reached;
                        break;
                    }
                    // The node has forgotten the upload.
                    Err(error @ ClientError::Problem { status: 404, .. }) => return Err(error),
                    Err(error) if may_pass(&error) => {}
                    Err(error) => return Err(error),
                }
            }
        }
    }

    /// The id of the upload, and how many bytes the node has from an earlier attempt.
    async fn begin_upload(&self, upload: &Upload<'_>) -> Result<(String, u64), ClientError> {
        let path = STANDARD.encode(upload.path);
        let sha256 = STANDARD.encode(upload.sha256.to_string());
        let call = ApiCall::to(&uploads::BEGIN_UPLOAD, &[])
            .header(RESUMABLE.0, RESUMABLE.1)
            .header("upload-length", upload.size.to_string())
            .header(
                "upload-metadata",
                format!("path {path},sha256 {sha256},resume"),
            )
            .once();
        let response = self.send(call).await?;
        let location = header(&response, "location").unwrap_or_default();
        match location.rsplit('/').next() {
            Some(id) if !id.is_empty() => {
                Ok((id.to_owned(), offset_in(&response).unwrap_or_default()))
            }
            _ => Err(ClientError::Setup(
                "the node did not say where to send the file".to_owned(),
            )),
        }
    }

    async fn append(
        &self,
        id: &str,
        upload: &Upload<'_>,
        offset: u64,
        at: &Arc<dyn Fn(u64) + Send + Sync>,
    ) -> Result<(), ClientError> {
        let reached = std::sync::atomic::AtomicU64::new(offset);
        let at = Arc::clone(at);
        at(offset);
        let sent = move |more| {
            at(reached.fetch_add(more, std::sync::atomic::Ordering::Relaxed) + more);
        };
        let call = ApiCall::to(&uploads::CONTINUE_UPLOAD, &[id])
            .header(RESUMABLE.0, RESUMABLE.1)
            .header("upload-offset", offset.to_string())
            .header("content-type", uploads::TUS_MEDIA_TYPE)
            .payload(Payload::Part(FilePart {
                path: upload.file.to_owned(),
                from: offset,
                sent: Arc::new(sent),
            }))
            .once();
        self.send(call).await.map(drop)
    }

    async fn offset(&self, id: &str) -> Result<u64, ClientError> {
        let call = ApiCall::to(&uploads::GET_UPLOAD, &[id])
            .header(RESUMABLE.0, RESUMABLE.1)
            .query("consistency", "local")
            .once();
        let response = self.send(call).await?;
        offset_in(&response).ok_or_else(|| {
            ClientError::Setup("the node did not say how much of the file it has".to_owned())
        })
    }
}

fn offset_in(response: &Response) -> Option<u64> {
    header(response, "upload-offset")?.parse().ok()
}

fn header<'r>(response: &'r Response, name: &str) -> Option<&'r str> {
    response.headers().get(name)?.to_str().ok()
}

/// Whether another attempt may succeed, a moment later or at another node.
fn may_pass(error: &ClientError) -> bool {
    match error {
        ClientError::Unreachable { .. } | ClientError::Unknown { .. } => true,
        ClientError::Problem { status, .. } => matches!(status, 404 | 408 | 409 | 503 | 504),
        ClientError::OlderNode(_)
        | ClientError::Unreadable(_)
        | ClientError::Setup(_)
        | ClientError::File { .. } => false,
    }
}
