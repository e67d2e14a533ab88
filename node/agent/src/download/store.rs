//! The checked pieces of an image, in a file or in memory. Readers get them in order, while later ones still arrive.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use nix::sys::memfd::{MFdFlags, memfd_create};

use super::{DownloadError, lock};

pub struct PieceStore {
    file: File,
    size: u64,
    /// If this is less than the size, the file is a ring, and a multiple of a piece.
    capacity: u64,
    filling: Mutex<Filling>,
    changed: Condvar,
}

struct Filling {
    /// All bytes before this are there.
    checked: u64,
    checked_at: Instant,
    /// The starts and the ends of the pieces that are there although an earlier one is not.
    early: BTreeMap<u64, u64>,
    /// The reader needs no byte before this.
    consumed: u64,
    failure: Option<DownloadError>,
}

impl PieceStore {
    pub fn in_file(path: &Path, size: u64) -> io::Result<Self> {
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(true)
            .open(path)?;
        Ok(Self::new(file, size, size))
    }

    pub fn in_memory(size: u64, capacity: u64) -> io::Result<Self> {
        let file = memfd_create("image", MFdFlags::MFD_CLOEXEC)?;
        Ok(Self::new(file.into(), size, capacity))
    }

    fn new(file: File, size: u64, capacity: u64) -> Self {
        let filling = Filling {
            checked: 0,
            checked_at: Instant::now(),
            early: BTreeMap::new(),
            consumed: 0,
            failure: None,
        };
        Self {
            file,
            size,
            capacity,
            filling: Mutex::new(filling),
            changed: Condvar::new(),
        }
    }

    pub fn file(&self) -> &File {
        &self.file
    }

    /// Adds a piece that has passed its check. In a ring it waits until the reader has made room.
    pub fn put(&self, start: u64, piece: &[u8]) -> Result<(), DownloadError> {
        let end = start + piece.len() as u64;
        drop(self.wait(|filling| end <= filling.consumed + self.capacity)?);
        self.file.write_all_at(piece, start % self.capacity)?;
        let filling = &mut *lock(&self.filling);
        filling.early.insert(start, end);
        while let Some(end) = filling.early.remove(&filling.checked) {
            (filling.checked, filling.checked_at) = (end, Instant::now());
        }
        self.changed.notify_all();
        Ok(())
    }

    /// Ends all waits. The first failure counts.
    pub fn fail(&self, error: DownloadError) {
        lock(&self.filling).failure.get_or_insert(error);
        self.changed.notify_all();
    }

    pub fn failure(&self) -> Option<DownloadError> {
        lock(&self.filling).failure.clone()
    }

    /// How many bytes are there, and since when.
    pub fn progress(&self) -> (u64, Instant) {
        let filling = lock(&self.filling);
        (filling.checked, filling.checked_at)
    }

    /// How many bytes the reader has taken.
    pub fn consumed(&self) -> u64 {
        lock(&self.filling).consumed
    }

    /// Waits for the byte at an offset. Returns how many bytes are there.
    pub fn wait_for(&self, offset: u64) -> Result<u64, DownloadError> {
        Ok(self.wait(|filling| filling.checked > offset)?.checked)
    }

    pub fn wait_until_whole(&self) -> Result<(), DownloadError> {
        self.wait(|filling| filling.checked == self.size).map(drop)
    }

    /// There must be only one.
    pub fn reader(&self) -> impl Read + Send + '_ {
        StoreReader {
            store: self,
            offset: 0,
        }
    }

    fn wait(
        &self,
        is_ready: impl Fn(&Filling) -> bool,
    ) -> Result<MutexGuard<'_, Filling>, DownloadError> {
        let waits = |filling: &mut Filling| filling.failure.is_none() && !is_ready(filling);
        let filling = self.changed.wait_while(lock(&self.filling), waits);
        let filling = filling.unwrap_or_else(PoisonError::into_inner);
        filling.failure.clone().map_or(Ok(filling), Err)
    }
}

struct StoreReader<'a> {
    store: &'a PieceStore,
    offset: u64,
}

impl Read for StoreReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let store = self.store;
        if self.offset == store.size {
            return Ok(0);
        }
        let there = store.wait_for(self.offset).map_err(io::Error::other)? - self.offset;
        let place = self.offset % store.capacity;
        let length = there.min(store.capacity - place).min(buffer.len() as u64);
        store
            .file
            .read_exact_at(&mut buffer[..length as usize], place)?;
        self.offset += length;
        lock(&store.filling).consumed = self.offset;
        if store.capacity < store.size {
            store.changed.notify_all();
        }
        Ok(length as usize)
    }
}
