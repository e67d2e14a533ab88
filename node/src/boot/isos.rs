//! The tables of the ISOs that this node serves (ADR 21).
//!
//! A table is valid only together with the file that it was read from. So when a damaged ISO is replaced, its table is
//! read again. While the node lacks an ISO, it reads the table from a peer.

mod remote;

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{Medium, Sha256};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::disk;
use super::tree::{Problem, ResponseSource};
use muster_iso::{IsoError, Table};

/// How often the node looks for media that were added or removed.
const SCAN_INTERVAL: Duration = Duration::from_secs(2);

/// The bytes of an artifact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Blob {
    pub sha256: Sha256,
    pub size: u64,
}

impl Blob {
    /// The ISO of a medium.
    pub fn of(state: &State, medium: &Medium) -> Option<Self> {
        let artifact = state.artifact(medium.iso.as_ref()?)?;
        let (sha256, size) = (artifact.sha256, artifact.size);
        Some(Self { sha256, size })
    }

    /// Where its bytes from `offset` on can be read now.
    pub async fn source(self, cluster: &Cluster, offset: u64) -> ResponseSource {
        let Self { sha256, size } = self;
        match self.file(cluster).await {
            Some(file) => ResponseSource::Open { file, offset },
            None => ResponseSource::Peers {
                sha256,
                size,
                offset,
            },
        }
    }

    /// Its file on this node. A file that cannot be opened or has the wrong length counts as missing.
    async fn file(self, cluster: &Cluster) -> Option<Arc<File>> {
        let blobs = cluster.blobs();
        let open = blobs.kept_open(&self.sha256);
        if open.is_some() || !blobs.held().contains(&self.sha256) {
            return open;
        }
        let blobs = blobs.clone();
        disk::on_thread(move || blobs.keep_open(&self.sha256, self.size))
            .await
            .ok()
    }
}

/// The tables of all ISOs. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Isos(Arc<Mutex<BTreeMap<Blob, Arc<Slot>>>>);

#[derive(Debug)]
struct Slot {
    /// The file from which the table is read. None means from the peers.
    file: Option<Arc<File>>,
    /// The table, or what is wrong with the image. A failure of the disk or the network is not remembered.
    table: OnceCell<Result<Arc<Table>, String>>,
}

impl Isos {
    /// The table of an ISO. Concurrent callers share one read.
    pub(super) async fn table(&self, cluster: &Cluster, iso: Blob) -> Result<Arc<Table>, Problem> {
        let slot = self.slot(iso, iso.file(cluster).await);
        let table = match slot.table.get() {
            Some(table) => table,
            None => {
                Box::pin(
                    slot.table
                        .get_or_try_init(|| read(cluster, iso, slot.file.clone())),
                )
                .await?
            }
        };
        table.clone().map_err(Problem::Iso)
    }

    fn slot(&self, iso: Blob, file: Option<Arc<File>>) -> Arc<Slot> {
        let mut slots = self.0.lock();
        let is_current =
            |it: &&Arc<Slot>| it.file.as_ref().map(Arc::as_ptr) == file.as_ref().map(Arc::as_ptr);
        if let Some(slot) = slots.get(&iso).filter(is_current) {
            return Arc::clone(slot);
        }
        let table = OnceCell::new();
        let slot = Arc::new(Slot { file, table });
        slots.insert(iso, Arc::clone(&slot));
        slot
    }

    /// Drops the tables that no medium needs, and reads the others before anybody asks: firmware does not wait long
    /// for the size of a file. Never ends.
    pub(super) async fn refresh(&self, cluster: &Cluster) {
        loop {
            let needed: Vec<Blob> = cluster.read(|state| {
                state
                    .all::<Medium>()
                    .filter_map(|it| Blob::of(state, it))
                    .collect()
            });
            self.0.lock().retain(|iso, _| needed.contains(iso));
            for iso in needed {
                // A request for a file reports the error.
                let _ = self.table(cluster, iso).await;
            }
            tokio::time::sleep(SCAN_INTERVAL).await;
        }
    }
}

async fn read(
    cluster: &Cluster,
    iso: Blob,
    file: Option<Arc<File>>,
) -> Result<Result<Arc<Table>, String>, Problem> {
    let is_local = file.is_some();
    let table = match file {
        Some(file) => disk::on_thread(move || Ok(Table::of(&*file, iso.size))).await,
        None => remote::table(cluster, iso).await,
    };
    match table.map_err(Problem::Disk)? {
        Ok(table) => Ok(Ok(Arc::new(table))),
        Err(IsoError::Io(error)) if is_local => Err(Problem::Disk(error)),
        Err(IsoError::Io(_)) => Err(Problem::Peers),
        Err(error) => {
            tracing::error!(sha256 = %iso.sha256, %error, "cannot serve the files in the ISO of an installer image");
            Ok(Err(error.to_string()))
        }
    }
}
