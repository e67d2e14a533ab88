//! What a node does when its disk is nearly full. If a store fills the disk, it is broken until it
//! is opened again, and opening it may need room. So a node stops writing to its log earlier, and
//! goes on when there is room again. It stops storing artifacts long before that: they are large,
//! and nothing waits for them.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use muster_common::reserve::{DiskSpace, RESERVE};
use tokio::sync::watch;

use crate::ClusterError;

/// With less free space than this, the node writes no more entries. Running writes and the next
/// start need the rest.
const LOW: u64 = 48 << 20;
/// With this much free space, the node goes on.
pub const ENOUGH: u64 = 64 << 20;
/// What opening a store needs beside the room for what its write-ahead log holds.
const FOR_START: u64 = 8 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Level {
    Enough,
    /// Octets left.
    Low(u64),
    Closed,
}

/// Whether there is room on a disk; there is until something else is seen. Clones share it.
#[derive(Clone)]
pub struct Room(Arc<watch::Sender<Level>>);

impl Default for Room {
    fn default() -> Self {
        Self(Arc::new(watch::Sender::new(Level::Enough)))
    }
}

/// Bytes as whole MiB.
pub fn mebibytes(octets: u64) -> u64 {
    octets >> 20
}

impl Room {
    /// Looks how much there is.
    pub fn look(&self, dir: &Path) -> io::Result<()> {
        let DiskSpace { all, left } = DiskSpace::of(dir)?;
        metrics::gauge!("muster_raft_disk_size_bytes").set(all as f64);
        metrics::gauge!("muster_raft_disk_free_bytes").set(left as f64);
        self.note(left);
        Ok(())
    }

    /// Notes how many bytes are free.
    pub fn note(&self, left: u64) {
        self.0.send_if_modified(|level| {
            let next = match level {
                Level::Closed => Level::Closed,
                Level::Enough if left < LOW => Level::Low(left),
                Level::Low(_) if left < ENOUGH => Level::Low(left),
                _ => Level::Enough,
            };
            std::mem::replace(level, next) != next
        });
    }

    /// Nobody waits any more.
    pub fn close(&self) {
        self.0.send_replace(Level::Closed);
    }

    /// Waits until there is room; false when the node stops before.
    pub async fn wait(&self) -> bool {
        let mut level = self.0.subscribe();
        let settled = level.wait_for(|level| !matches!(level, Level::Low(_)));
        settled.await.is_ok_and(|level| *level == Level::Enough)
    }

    /// What is wrong and what to do, while the disk is full.
    pub fn fault(&self) -> Option<String> {
        match *self.0.borrow() {
            Level::Low(left) => Some(format!(
                "its disk is full: {} MiB are free, and below {} MiB the node writes nothing; make room on the \
                 disk of its data directory. The node goes on by itself when {} MiB are free",
                mebibytes(left),
                mebibytes(LOW),
                mebibytes(ENOUGH)
            )),
            Level::Enough | Level::Closed => None,
        }
    }
}

/// How many more bytes of artifacts fit on a disk with so many free bytes.
pub fn room_for_artifacts(free: u64) -> u64 {
    free.saturating_sub(RESERVE)
}

/// Checks that `more` bytes of an artifact fit on the disk without using the space that is reserved for the log.
///
/// # Errors
/// Returns `StorageFull` if they do not fit, or the I/O error if the free space cannot be read.
pub fn check_for_artifact(dir: &Path, more: u64) -> io::Result<()> {
    let left = DiskSpace::of(dir)?.left;
    if left.saturating_sub(more) >= RESERVE {
        return Ok(());
    }
    Err(io::Error::new(
        io::ErrorKind::StorageFull,
        format!(
            "the disk has {} MiB left, and the last {} MiB are not available for artifacts; make room on the \
             disk of the data directory",
            mebibytes(left),
            mebibytes(RESERVE)
        ),
    ))
}

/// Refuses to open the stores of a data directory when there is no room for it: what their
/// write-ahead logs hold is written once more then.
pub fn check_for_start(dir: &Path) -> Result<(), ClusterError> {
    let doing = || {
        ClusterError::io(format!(
            "cannot read how much space is free on the disk of {}",
            dir.display()
        ))
    };
    let mut needed = FOR_START;
    for store in ["log", "state"].map(|store| dir.join(store)) {
        // There is none before the first start.
        for file in fs::read_dir(store).into_iter().flatten() {
            let path = file.map_err(doing())?.path();
            if path.extension().is_some_and(|extension| extension == "log") {
                needed = needed.saturating_add(fs::metadata(path).map_err(doing())?.len());
            }
        }
    }
    let left = DiskSpace::of(dir).map_err(doing())?.left;
    if left >= needed {
        return Ok(());
    }
    Err(ClusterError::Io {
        doing: format!("cannot open {}", dir.display()),
        source: io::Error::new(
            io::ErrorKind::StorageFull,
            format!(
                "its disk is full: {} MiB are free, but {} MiB are needed. Nothing was changed; make room on the \
                 disk, then start the node again",
                mebibytes(left),
                mebibytes(needed)
            ),
        ),
    })
}
