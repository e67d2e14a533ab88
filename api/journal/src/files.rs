//! Gets and stores the bytes of sealed files.

use std::io;

use muster_raft::Cluster;
use muster_storage::journal::JournalFile;
use muster_storage::journal_file::{self, OnDisk, describe};
use muster_storage::model::Sha256;
use muster_types::{Code, Problem};
use tokio::sync::Semaphore;

/// How many threads work for readers at a time. However many people search, DHCP keeps its share of the processors.
static READING: Semaphore = Semaphore::const_new(2);

/// Does a piece of a reader's work on another thread.
pub async fn in_turn<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let _turn = READING.acquire().await;
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| Problem::new(Code::Internal, "a worker thread failed"))
}

/// What this node has of a file.
pub async fn on_disk(cluster: &Cluster, file: &JournalFile) -> Result<OnDisk, Problem> {
    let (blobs, row) = (cluster.blobs().clone(), file.clone());
    let read = in_turn(move || journal_file::read(&blobs, &row)).await?;
    read.map_err(|error| unavailable(file, &error))
}

/// The bytes of a file, from the disk or from a peer. None if it is certain that no member has them.
pub async fn anywhere(cluster: &Cluster, file: &JournalFile) -> Result<Option<Vec<u8>>, Problem> {
    let own = on_disk(cluster, file).await;
    if let Ok(OnDisk::Whole(packed)) = own {
        return Ok(Some(packed));
    }
    match cluster.fetch_journal_file(file).await {
        Ok(Some(packed)) => Ok(Some(packed)),
        Ok(None) => own.map(|_| None),
        Err(error) => Err(unavailable(file, &error)),
    }
}

fn unavailable(file: &JournalFile, error: &dyn std::error::Error) -> Problem {
    Problem::new(
        Code::Unavailable,
        format!("this node cannot read {}: {error}", describe(file)),
    )
}

/// Whether the state still names a file. It may be trimmed while somebody reads.
pub fn is_kept(cluster: &Cluster, file: &JournalFile) -> bool {
    cluster.read(|state| {
        state
            .journal_files(file.stream)
            .next()
            .is_some_and(|it| it.first <= file.first)
    })
}

/// Puts a file on this node's disk, and returns its digest and length. Blocks.
pub fn store(cluster: &Cluster, packed: &[u8]) -> io::Result<(Sha256, u64)> {
    let mut writer = cluster.artifact_writer(packed.len() as u64)?;
    writer.write(packed)?;
    writer.finish(None)
}
