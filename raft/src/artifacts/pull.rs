//! Pulling an artifact onto this node's disk. All who ask for it at the same time share one pull, and can
//! read what has arrived already.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use muster_storage::model::Sha256;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::fetch::PeerDownload;
use super::{ArtifactWriter, Artifacts};
use crate::node::LocalNode;
use crate::wire::proto::PartialCopy;

/// Artifacts pulled at a time, for whatever reason. What is asked for beyond that is streamed and not
/// stored.
const PULLS_MAX: usize = 64;

/// Artifacts that are being pulled, so that nobody pulls one twice.
#[derive(Default)]
pub struct Pulls {
    running: Mutex<BTreeMap<Sha256, Arriving>>,
}

impl Pulls {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Sha256, Arriving>> {
        self.running.lock()
    }

    /// How far each pull is.
    pub(super) fn partial_copies(&self) -> Vec<PartialCopy> {
        let partial = |(sha, arriving): (&Sha256, &Arriving)| PartialCopy {
            sha256: sha.0.to_vec().into(),
            written: arriving.written(),
        };
        self.lock().iter().map(partial).collect()
    }
}

/// How far a pull has got; an error in a form that many can be told.
#[derive(Clone, Debug)]
enum PullProgress {
    /// So many octets are in the file.
    Written(u64),
    /// All of them, verified.
    Whole,
    Failed(ErrorKind, String),
}

/// A file that is being pulled. What of it is there can be read by offset; it is verified when it is
/// whole.
#[derive(Clone, Debug)]
pub struct Arriving {
    file: Arc<File>,
    progress: watch::Receiver<PullProgress>,
}

impl Arriving {
    /// The file, as far as it goes.
    pub fn file(&self) -> &Arc<File> {
        &self.file
    }

    /// Octets that can be read now.
    pub fn written(&self) -> u64 {
        match *self.progress.borrow() {
            PullProgress::Written(octets) => octets,
            PullProgress::Whole => u64::MAX,
            PullProgress::Failed(..) => 0,
        }
    }

    /// Waits until so many octets can be read.
    pub async fn wait(&mut self, octets: u64) -> io::Result<()> {
        self.settled(|progress| match progress {
            PullProgress::Written(written) => *written >= octets,
            PullProgress::Whole | PullProgress::Failed(..) => true,
        })
        .await
    }

    /// Waits until the file is whole, verified and in its place.
    async fn whole(mut self) -> io::Result<()> {
        self.settled(|progress| !matches!(progress, PullProgress::Written(_)))
            .await
    }

    async fn settled(&mut self, settled: impl FnMut(&PullProgress) -> bool) -> io::Result<()> {
        let progress = self.progress.wait_for(settled).await;
        match progress.as_deref() {
            Ok(PullProgress::Failed(kind, why)) => Err(io::Error::new(*kind, why.clone())),
            Ok(_) => Ok(()),
            Err(_) => Err(io::Error::other("fetching the artifact was given up")),
        }
    }
}

impl Artifacts {
    /// Has the artifact of `size` octets on this node's disk, pulling it if need be; `first` is asked
    /// first.
    ///
    /// # Errors
    /// Of kind `StorageFull` when the disk has no room for it; and when no peer could give it.
    pub async fn hold(
        self: &Arc<Self>,
        sha: Sha256,
        size: u64,
        first: Option<u64>,
    ) -> io::Result<()> {
        if self.blobs.size(&sha) == Some(size) {
            return Ok(());
        }
        self.arriving(sha, size, first)?.whole().await
    }

    /// The pull of an artifact of `size` octets, begun if nobody has; `first` is asked first.
    ///
    /// # Errors
    /// Of kind `StorageFull` when the disk has no room for it, `ResourceBusy` when too many are being
    /// pulled; else when the disk fails.
    pub fn arriving(
        self: &Arc<Self>,
        sha: Sha256,
        size: u64,
        first: Option<u64>,
    ) -> io::Result<Arriving> {
        let mut running = self.pulls.lock();
        if let Some(arriving) = running.get(&sha) {
            return Ok(arriving.clone());
        }
        if running.len() >= PULLS_MAX {
            return Err(io::Error::new(
                ErrorKind::ResourceBusy,
                "this node is fetching too many artifacts already",
            ));
        }
        let writer = self.writer(size)?;
        let (progress, seen) = watch::channel(PullProgress::Written(0));
        let arriving = Arriving {
            file: Arc::new(writer.file()?),
            progress: seen,
        };
        running.insert(sha, arriving.clone());
        drop(running);
        let artifacts = Arc::clone(self);
        self.node.spawn(async move {
            let pulled = pull(&artifacts.node, writer, sha, size, first, &progress).await;
            artifacts.pulls.lock().remove(&sha);
            progress.send_replace(match pulled {
                Ok(()) => {
                    metrics::counter!("muster_raft_artifact_pulled_bytes_total").increment(size);
                    PullProgress::Whole
                }
                Err(error) => {
                    tracing::debug!(sha256 = %sha, %error, "cannot fetch an artifact");
                    PullProgress::Failed(error.kind(), error.to_string())
                }
            });
        });
        Ok(arriving)
    }
}

/// Writes what peers give, and verifies it.
async fn pull(
    node: &Arc<LocalNode>,
    mut writer: ArtifactWriter,
    sha: Sha256,
    size: u64,
    first: Option<u64>,
    progress: &watch::Sender<PullProgress>,
) -> io::Result<()> {
    let host = node.memory.host();
    let mut download = PeerDownload::new(node, sha, 0..size, first);
    let mut written = 0;
    while let Some(bytes) = download.next_piece().await? {
        written += bytes.len() as u64;
        writer = host
            .blocking(None, move || writer.write(&bytes).map(|()| writer))
            .await?;
        progress.send_replace(PullProgress::Written(written));
    }
    host.blocking(None, move || writer.finish(Some(sha)))
        .await?;
    Ok(())
}
