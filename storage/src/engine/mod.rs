//! The two stores of a node: the Raft log, and the rows of the state.
//!
//! The [`LogEngine`] is the durable copy. A node syncs it to disk before it confirms a write. The [`Rows`] are
//! written without a sync, because a node can rebuild them from its log after a power cut. Both are traits, so
//! that tests and the simulation can run in memory.

mod decoder;
mod memory;
mod rocks;

use std::io;
use std::ops::{Range, RangeInclusive};
use std::path::Path;
use std::sync::Arc;

use muster_model::schema::Corrupt;
use muster_model::state::{Digest, PartialState, RowWrite, State};

pub use decoder::{DecodedPage, Decoder};
pub use memory::{MemoryLog, MemoryRows};
pub use rocks::{RocksLog, RocksRows};

/// A stored key with its value.
pub type Pair = (Vec<u8>, Vec<u8>);

/// The Raft log. It does not look into its entries. It also has a few named notes, such as the vote of the node.
///
/// Writes can be read at once, and are durable after the next [`LogEngine::sync`]. They become
/// durable in the order in which they were made.
pub trait LogEngine: Send + Sync + 'static {
    /// The indexes of the first and the last entry. None if the log is empty.
    fn bounds(&self) -> io::Result<Option<RangeInclusive<u64>>>;

    /// The existing entries of a range, in order. Returns fewer if they have more than `max_bytes`, but at least one.
    fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Vec<u8>)>>;

    /// Adds or overwrites entries, and can write a note together with them.
    fn append(&self, entries: &[(u64, Vec<u8>)], note: Option<(&str, &[u8])>) -> io::Result<()>;

    /// Deletes the entry `first` and all entries after it.
    fn truncate(&self, first: u64) -> io::Result<()>;

    /// Deletes the entry `last` and all entries before it, and writes a note together with that.
    fn purge(&self, last: u64, note: (&str, &[u8])) -> io::Result<()>;

    /// Reads a named note.
    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Writes a named note.
    fn set_note(&self, name: &str, value: &[u8]) -> io::Result<()>;

    /// Makes all writes so far durable. After an error, the node must not confirm any more writes with this log.
    fn sync(&self) -> io::Result<()>;

    /// Closes the files. All later calls fail.
    fn close(&self);
}

/// The stored rows of [`State`], and a few named notes.
pub trait Rows: Send + Sync + 'static {
    /// Writes rows and notes, either all or none. Does not sync.
    fn write(&self, rows: &[RowWrite], notes: &[(&str, Vec<u8>)]) -> io::Result<()>;

    /// Up to `count` rows in the order of their keys, beginning after the key `after`.
    fn page(&self, after: Option<&[u8]>, count: usize) -> io::Result<Vec<Pair>>;

    /// Reads a named note.
    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Makes all writes so far durable.
    fn sync(&self) -> io::Result<()>;

    /// Makes a consistent copy in the new directory `dir`.
    fn checkpoint(&self, dir: &Path) -> io::Result<()>;

    /// Opens a copy that [`Rows::checkpoint`] made, for reading.
    fn open_checkpoint(&self, dir: &Path) -> io::Result<Box<dyn Rows>>;

    /// Replaces all rows by the copy in `dir`. The directory `dir` is moved and no longer exists afterwards. After a
    /// crash, the store has either the old rows or the new ones.
    fn replace(&self, dir: &Path) -> io::Result<()>;

    /// Moves damaged rows to another directory, and begins with an empty store.
    fn set_aside(&self) -> io::Result<()>;

    /// Closes the files. All later calls fail.
    fn close(&self);
}

/// Both stores of a node.
#[derive(Clone)]
pub struct Engine {
    /// The Raft log.
    pub log: Arc<dyn LogEngine>,
    /// The state after the last applied entry.
    pub rows: Arc<dyn Rows>,
}

impl Engine {
    /// Opens or creates `dir/log` and `dir/state`.
    pub fn open(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            log: Arc::new(RocksLog::open(&dir.join("log"))?),
            rows: Arc::new(RocksRows::open(&dir.join("state"))?),
        })
    }

    /// Opens `dir/log`, which must exist, and opens or creates `dir/state`, which can be rebuilt from the log.
    pub fn open_existing(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            log: Arc::new(RocksLog::open_existing(&dir.join("log"))?),
            rows: Arc::new(RocksRows::open(&dir.join("state"))?),
        })
    }

    /// Closes the files of both stores. All later calls fail.
    pub fn close(&self) {
        self.rows.close();
        self.log.close();
    }

    /// Stores in memory. Their data is lost when the process ends.
    pub fn memory() -> Self {
        Self {
            log: Arc::new(MemoryLog::default()),
            rows: Arc::new(MemoryRows::default()),
        }
    }
}

/// The number of rows to read at a time.
const PAGE: usize = 4096;

/// Computes the digest of all stored rows, without loading the state into memory.
pub fn digest_of(rows: &dyn Rows) -> io::Result<Digest> {
    let (mut digest, mut after) = (Digest::default(), None::<Vec<u8>>);
    loop {
        let page = rows.page(after.as_deref(), PAGE)?;
        let pairs = page.iter().map(|(key, value)| (&key[..], &value[..]));
        digest = digest.plus(Digest::of(pairs));
        match page.into_iter().next_back() {
            Some((last, _)) => after = Some(last),
            None => return Ok(digest),
        }
    }
}

/// Loads the state from stored rows.
pub fn load_state(rows: &dyn Rows) -> Result<State, LoadError> {
    let mut state = PartialState::default();
    let mut add =
        |page: DecodedPage| page.map(|rows| rows.into_iter().for_each(|row| state.add(row)));
    let mut decoder = Decoder::default();
    let mut after: Option<Vec<u8>> = None;
    loop {
        let page = rows.page(after.as_deref(), PAGE)?;
        let Some((last, _)) = page.last() else { break };
        after = Some(last.clone());
        decoder.push(page).map(&mut add).transpose()?;
    }
    std::iter::from_fn(|| decoder.pop()).try_for_each(add)?;
    Ok(state.finish()?)
}

/// Why the state could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] io::Error),
    /// A row cannot be decoded.
    #[error(transparent)]
    Corrupt(#[from] Corrupt),
}

impl From<LoadError> for io::Error {
    /// Data of a newer schema is not damaged, so it gets another error kind: `Unsupported`.
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Disk(error) => error,
            LoadError::Corrupt(error @ Corrupt::Newer { .. }) => {
                Self::new(io::ErrorKind::Unsupported, error)
            }
            LoadError::Corrupt(error) => Self::new(io::ErrorKind::InvalidData, error),
        }
    }
}
