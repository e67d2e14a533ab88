//! The part of a node's data disk that is kept for its log and its state.
//!
//! A node whose disk is full leaves the quorum. So whatever writes large files on a node stops before that, also in
//! another directory of the same disk.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

/// Its size on any disk. RocksDB takes room in steps of 35 MiB for each of the two stores, and as much again for a flush.
pub const RESERVE: u64 = 256 << 20;

/// How many bytes pass between two checks.
const CHECK_EVERY: u64 = 1 << 20;

/// The bytes of the disk that a directory is on.
pub struct DiskSpace {
    /// Its size.
    pub all: u64,
    /// What is free, also for a process that is not root's.
    pub left: u64,
}

impl DiskSpace {
    /// Measures the disk of a directory.
    pub fn of(dir: &Path) -> io::Result<Self> {
        let found = rustix::fs::statvfs(dir)?;
        Ok(Self {
            all: found.f_blocks.saturating_mul(found.f_frsize),
            left: found.f_bavail.saturating_mul(found.f_frsize),
        })
    }
}

/// Keeps what is written into a directory out of the reserve of a data directory.
#[derive(Clone, Debug)]
pub struct ReserveGuard {
    /// The data directory. If it does not exist, this host has no node.
    pub data_dir: PathBuf,
    /// Where the files are written.
    pub target_dir: PathBuf,
}

impl ReserveGuard {
    /// Fails with `StorageFull` if so many more bytes would use the reserve.
    ///
    /// Subvolumes and datasets share their free space, but not their device. So the two directories count as one disk
    /// if both are nearly full.
    pub fn check(&self, more: u64) -> io::Result<()> {
        let (Ok(data), Ok(target)) = (
            DiskSpace::of(&self.data_dir),
            DiskSpace::of(&self.target_dir),
        ) else {
            return Ok(());
        };
        if data.left.max(target.left).saturating_sub(more) >= RESERVE {
            return Ok(());
        }
        Err(io::Error::new(
            io::ErrorKind::StorageFull,
            format!(
                "the disk is nearly full, and its last {} MiB are reserved for the node in {}; make room, or write to \
                 another disk",
                RESERVE >> 20,
                self.data_dir.display()
            ),
        ))
    }

    /// A writer into the directory, or a reader whose bytes are written there, that fails at the reserve.
    pub fn around<T>(&self, inner: T) -> Guarded<T> {
        Guarded {
            inner,
            guard: self.clone(),
            allowed: 0,
        }
    }
}

/// See [`ReserveGuard::around`].
pub struct Guarded<T> {
    /// The writer or the reader.
    pub inner: T,
    guard: ReserveGuard,
    /// How many more bytes may pass before the next check.
    allowed: u64,
}

impl<T> Guarded<T> {
    fn admit(&mut self, count: usize) -> io::Result<()> {
        let count = count as u64;
        if count > self.allowed {
            let next = count.max(CHECK_EVERY);
            self.guard.check(next)?;
            self.allowed = next;
        }
        self.allowed -= count;
        Ok(())
    }
}

impl<T: Write> Write for Guarded<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.admit(bytes.len())?;
        self.inner.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<T: Read> Read for Guarded<T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.admit(count).map(|()| count)
    }
}
