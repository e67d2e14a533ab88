//! Stores the log and the rows in RocksDB. Each has its own database, so that a sync of
//! the log does not have to write the rows too.
//!
//! Each database has a single column family. So after a power cut, at most the last
//! writes are missing, and never one from the middle.

use std::fs::{self, File};
use std::io;
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{RwLock, RwLockWriteGuard};
use rocksdb::checkpoint::Checkpoint;
use rocksdb::{
    BlockBasedOptions, DB, DBCompressionType, DBRecoveryMode, Direction, IteratorMode,
    MemtableFactory, Options, ReadOptions, WriteBatch,
};

use super::{LogEngine, Pair, Rows};
use crate::blobs::sync_dir;
use muster_model::state::RowWrite;

/// The key of a log entry is this byte and the index, big endian.
const ENTRY: u8 = b'e';
/// The key of a note is this byte and the name. This byte sorts after those of all tables of rows.
const NOTE: u8 = 0xff;
/// The name of the note with the first index of the log. It is written with every purge, so that reads do not
/// have to skip the tombstones of deleted entries.
const FIRST: &str = "first";
/// The form of a stored entry: this byte, the CRC-32 of the rest (big endian), the rest.
const FRAME: u8 = 1;
/// The format of RocksDB's table files. The default rises with RocksDB's version, and the previous
/// release must still open these files after a downgrade, and in the snapshots that it is sent.
const TABLE_FORMAT: i32 = 7;

/// `make` may have pointed cargo at a RocksDB without optimisation, which is only for debug builds.
#[cfg(not(debug_assertions))]
const _: () = if let Some(dir) = option_env!("ROCKSDB_LIB_DIR") {
    assert!(
        !matches!(dir.as_bytes(), [.., b'-', b'O', b'0']),
        "this RocksDB is not optimised; run `make build`, or set ROCKSDB_LIB_DIR=$(deploy/build/rocksdb.sh release)"
    );
};

fn failed(error: rocksdb::Error) -> io::Error {
    let kind = match error.kind() {
        rocksdb::ErrorKind::Corruption => io::ErrorKind::InvalidData,
        // A file of the database is missing. Only the text of the error shows that.
        rocksdb::ErrorKind::IOError if error.as_ref().contains("No such file") => {
            io::ErrorKind::InvalidData
        }
        _ => io::ErrorKind::Other,
    };
    io::Error::new(kind, error)
}

fn note_key(name: &str) -> Vec<u8> {
    [&[NOTE], name.as_bytes()].concat()
}

fn entry_key(index: u64) -> [u8; 9] {
    let mut key = [ENTRY; 9];
    key[1..].copy_from_slice(&index.to_be_bytes());
    key
}

fn entry_index(key: &[u8]) -> io::Result<u64> {
    match key.split_first() {
        Some((&ENTRY, index)) if index.len() == 8 => Ok(index
            .iter()
            .fold(0, |sum, octet| sum << 8 | u64::from(*octet))),
        _ => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the log contains an unknown key: {}", hex::encode(key)),
        )),
    }
}

fn frame(bytes: &[u8]) -> Vec<u8> {
    let mut framed = Vec::with_capacity(bytes.len() + 5);
    framed.push(FRAME);
    framed.extend_from_slice(&crc32fast::hash(bytes).to_be_bytes());
    framed.extend_from_slice(bytes);
    framed
}

fn unframe(index: u64, framed: &[u8]) -> io::Result<Vec<u8>> {
    let damaged = |what: &str| {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("log entry {index} {what}"),
        )
    };
    let (version, rest) = framed
        .split_first()
        .ok_or_else(|| damaged("is empty; restore this node from its peers"))?;
    if *version != FRAME {
        return Err(damaged(
            "was written by a newer version of muster; start that one",
        ));
    }
    let (crc, bytes) = rest
        .split_first_chunk::<4>()
        .ok_or_else(|| damaged("is incomplete; restore this node from its peers"))?;
    if u32::from_be_bytes(*crc) != crc32fast::hash(bytes) {
        return Err(damaged(
            "is damaged (checksum); restore this node from its peers",
        ));
    }
    Ok(bytes.to_vec())
}

fn options() -> Options {
    let mut options = Options::default();
    options.create_if_missing(true);
    options.set_keep_log_file_num(2);
    options.set_max_log_file_size(1 << 20);
    options.set_write_buffer_size(32 << 20);
    options.set_max_background_jobs(2);
    options.set_compression_type(DBCompressionType::Lz4);
    let mut tables = BlockBasedOptions::default();
    tables.set_format_version(TABLE_FORMAT);
    options.set_block_based_table_factory(&tables);
    options
}

/// A database that can be closed while other code still has a handle to it. If it is closed or
/// could not be opened, this has the error instead.
struct Closable(RwLock<io::Result<DB>>);

fn closed() -> io::Error {
    io::Error::other("the store is closed")
}

impl Closable {
    fn new(db: io::Result<DB>) -> Self {
        Self(RwLock::new(db))
    }

    fn with<T>(&self, f: impl FnOnce(&DB) -> io::Result<T>) -> io::Result<T> {
        let guard = self.0.read();
        match &*guard {
            Ok(db) => f(db),
            Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
        }
    }

    fn lock(&self) -> RwLockWriteGuard<'_, io::Result<DB>> {
        self.0.write()
    }

    fn close(&self) {
        *self.lock() = Err(closed());
    }
}

/// A [`LogEngine`] on RocksDB.
pub struct RocksLog {
    db: Closable,
    first: AtomicU64,
}

impl RocksLog {
    /// Opens or creates the log in `path`, and checks that no entries are missing.
    pub fn open(path: &Path) -> io::Result<Self> {
        Self::open_with(|options| DB::open(options, path), options())
    }

    /// Opens the log in `path`, but never creates one.
    pub fn open_existing(path: &Path) -> io::Result<Self> {
        let mut options = options();
        options.create_if_missing(false);
        if !path.join("CURRENT").exists() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("{} contains no log", path.display()),
            ));
        }
        Self::open_with(|options| DB::open(options, path), options)
    }

    /// Opens the log in `path`, and changes no file there.
    pub fn open_for_reading(path: &Path) -> io::Result<Self> {
        let mut options = options();
        options.create_if_missing(false);
        Self::open_with(
            |options| DB::open_for_read_only(options, path, false),
            options,
        )
    }

    fn open_with(
        open: impl FnOnce(&Options) -> Result<DB, rocksdb::Error>,
        mut options: Options,
    ) -> io::Result<Self> {
        // An incomplete write at the end of the log was never synced, so no client was told that it
        // is done. Any damage before that is an error.
        options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
        let db = open(&options).map_err(failed)?;
        let first = match db.get(note_key(FIRST)).map_err(failed)? {
            Some(value) => value
                .first_chunk::<8>()
                .map_or(0, |octets| u64::from_be_bytes(*octets)),
            None => 0,
        };
        check_contiguous(&db, first)?;
        Ok(Self {
            db: Closable::new(Ok(db)),
            first: AtomicU64::new(first),
        })
    }
}

fn check_contiguous(db: &DB, first: u64) -> io::Result<()> {
    let mut expected = None;
    for item in entries(db, first, u64::MAX) {
        let (key, _) = item.map_err(failed)?;
        let index = entry_index(&key)?;
        if expected.is_some_and(|expected| expected != index) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!(
                    "entries are missing in the log before entry {index}; restore this node from its peers"
                ),
            ));
        }
        expected = index.checked_add(1);
    }
    Ok(())
}

fn entries(db: &DB, start: u64, end: u64) -> rocksdb::DBIterator<'_> {
    let mut read = ReadOptions::default();
    read.set_iterate_upper_bound(entry_key(end).to_vec());
    // An entry that is already in a file is read at a start, or for a peer that lags. Neither comes back for it.
    read.fill_cache(false);
    db.iterator_opt(
        IteratorMode::From(&entry_key(start), Direction::Forward),
        read,
    )
}

impl LogEngine for RocksLog {
    fn bounds(&self) -> io::Result<Option<RangeInclusive<u64>>> {
        self.db.with(|db| {
            let first = self.first.load(Ordering::Acquire);
            let Some(item) = entries(db, first, u64::MAX).next() else {
                return Ok(None);
            };
            let first = entry_index(&item.map_err(failed)?.0)?;
            let mut read = ReadOptions::default();
            read.set_iterate_lower_bound(entry_key(first).to_vec());
            let end = entry_key(u64::MAX);
            let mode = IteratorMode::From(&end, Direction::Reverse);
            match db.iterator_opt(mode, read).next() {
                Some(last) => Ok(Some(first..=entry_index(&last.map_err(failed)?.0)?)),
                None => Ok(None),
            }
        })
    }

    fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Vec<u8>)>> {
        let start = range.start.max(self.first.load(Ordering::Acquire));
        if start >= range.end {
            return Ok(Vec::new());
        }
        self.db.with(|db| {
            let mut found = Vec::new();
            let mut size = 0usize;
            for item in entries(db, start, range.end) {
                let (key, value) = item.map_err(failed)?;
                size = size.saturating_add(value.len());
                if size > max_bytes && !found.is_empty() {
                    break;
                }
                let index = entry_index(&key)?;
                found.push((index, unframe(index, &value)?));
            }
            Ok(found)
        })
    }

    fn append(&self, entries: &[(u64, Vec<u8>)], note: Option<(&str, &[u8])>) -> io::Result<()> {
        let mut batch = WriteBatch::default();
        for (index, value) in entries {
            batch.put(entry_key(*index), frame(value));
        }
        if let Some((name, value)) = note {
            batch.put(note_key(name), value);
        }
        self.db.with(|db| db.write(batch).map_err(failed))
    }

    fn truncate(&self, first: u64) -> io::Result<()> {
        let mut batch = WriteBatch::default();
        batch.delete_range(entry_key(first), entry_key(u64::MAX));
        self.db.with(|db| db.write(batch).map_err(failed))
    }

    fn purge(&self, last: u64, (name, value): (&str, &[u8])) -> io::Result<()> {
        let first = last.saturating_add(1);
        let mut batch = WriteBatch::default();
        batch.delete_range(entry_key(0), entry_key(first));
        batch.put(note_key(FIRST), first.to_be_bytes());
        batch.put(note_key(name), value);
        self.db.with(|db| {
            db.write(batch).map_err(failed)?;
            self.first.fetch_max(first, Ordering::AcqRel);
            // This frees the space of whole files at once. The rest is freed by compaction.
            db.delete_file_in_range(entry_key(0), entry_key(last))
                .map_err(failed)
        })
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.db.with(|db| db.get(note_key(name)).map_err(failed))
    }

    fn set_note(&self, name: &str, value: &[u8]) -> io::Result<()> {
        self.db
            .with(|db| db.put(note_key(name), value).map_err(failed))
    }

    fn sync(&self) -> io::Result<()> {
        self.db.with(|db| db.flush_wal(true).map_err(failed))
    }

    fn close(&self) {
        self.db.close();
    }
}

/// [`Rows`] on RocksDB.
pub struct RocksRows {
    path: PathBuf,
    db: Closable,
}

impl RocksRows {
    /// Opens or creates the rows in `path`, and finishes a replacement that was interrupted by a crash. This succeeds
    /// even if the rows are damaged. All calls then return the error, until the rows are replaced or set aside.
    pub fn open(path: &Path) -> io::Result<Self> {
        let rows = Self {
            path: path.to_owned(),
            db: Closable::new(Err(closed())),
        };
        rows.finish_replacement()?;
        *rows.db.lock() = match Self::open_db(path) {
            Err(error) if error.kind() != io::ErrorKind::InvalidData => return Err(error),
            opened => opened,
        };
        Ok(rows)
    }

    /// Opens the rows that [`RocksRows::open`] would open, and changes no file. If they cannot be read, all calls return the error.
    pub fn open_for_reading(path: &Path) -> Self {
        let rows = Self {
            path: path.to_owned(),
            db: Closable::new(Err(closed())),
        };
        let replacement = rows.beside(".new");
        let path = if replacement.exists() {
            &replacement
        } else {
            path
        };
        *rows.db.lock() = DB::open_for_read_only(&Options::default(), path, false).map_err(failed);
        rows
    }

    fn open_db(path: &Path) -> io::Result<DB> {
        let mut options = options();
        // A power cut can remove the last writes. The node repeats them from its log.
        options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
        // Rows are written all the time, but read only when a node starts or makes a copy. So
        // the rows in memory do not have to be sorted.
        options.set_memtable_factory(MemtableFactory::Vector);
        options.set_allow_concurrent_memtable_write(false);
        DB::open(&options, path).map_err(failed)
    }

    fn beside(&self, suffix: &str) -> PathBuf {
        let mut name = self.path.as_os_str().to_owned();
        name.push(suffix);
        name.into()
    }

    /// Finishes a replacement after any of its steps. A complete copy in `.new` means that a replacement was
    /// begun, so this always leads to the new rows.
    fn finish_replacement(&self) -> io::Result<()> {
        let (new, old) = (self.beside(".new"), self.beside(".old"));
        if new.exists() {
            if self.path.exists() {
                if old.exists() {
                    fs::remove_dir_all(&old)?;
                }
                fs::rename(&self.path, &old)?;
            }
            fs::rename(&new, &self.path)?;
            if let Some(parent) = self.path.parent() {
                sync_dir(parent)?;
            }
        }
        if old.exists() {
            fs::remove_dir_all(&old)?;
        }
        Ok(())
    }
}

impl Rows for RocksRows {
    fn write(&self, rows: &[RowWrite], notes: &[(&str, Vec<u8>)]) -> io::Result<()> {
        let mut batch = WriteBatch::default();
        for row in rows {
            match &row.value {
                Some(value) => batch.put(&row.key, value),
                None => batch.delete(&row.key),
            }
        }
        for (name, value) in notes {
            batch.put(note_key(name), value);
        }
        self.db.with(|db| db.write(batch).map_err(failed))
    }

    fn page(&self, after: Option<&[u8]>, count: usize) -> io::Result<Vec<Pair>> {
        self.db.with(|db| {
            let mut read = ReadOptions::default();
            read.set_iterate_upper_bound(vec![NOTE]);
            // Each row is read once.
            read.fill_cache(false);
            // The next possible key after `after` is `after` with a zero byte at the end.
            let start = after
                .map(|after| [after, &[0]].concat())
                .unwrap_or_default();
            db.iterator_opt(IteratorMode::From(&start, Direction::Forward), read)
                .take(count)
                .map(|item| {
                    let (key, value) = item.map_err(failed)?;
                    Ok((key.into_vec(), value.into_vec()))
                })
                .collect()
        })
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.db.with(|db| db.get(note_key(name)).map_err(failed))
    }

    fn sync(&self) -> io::Result<()> {
        self.db.with(|db| db.flush_wal(true).map_err(failed))
    }

    fn checkpoint(&self, dir: &Path) -> io::Result<()> {
        self.db.with(|db| {
            Checkpoint::new(db)
                .and_then(|checkpoint| checkpoint.create_checkpoint(dir))
                .map_err(failed)
        })
    }

    fn open_checkpoint(&self, dir: &Path) -> io::Result<Box<dyn Rows>> {
        let copy = Self::open_for_reading(dir);
        copy.db.with(|_| Ok(()))?;
        Ok(Box::new(copy))
    }

    fn replace(&self, dir: &Path) -> io::Result<()> {
        let mut guard = self.db.lock();
        // The copy has to be durable before it is renamed, because its new name says that it is complete.
        for file in fs::read_dir(dir)? {
            File::open(file?.path())?.sync_all()?;
        }
        sync_dir(dir)?;
        *guard = Err(closed());
        fs::rename(dir, self.beside(".new"))?;
        if let Some(parent) = self.path.parent() {
            sync_dir(parent)?;
        }
        self.finish_replacement()?;
        *guard = Ok(Self::open_db(&self.path)?);
        Ok(())
    }

    fn set_aside(&self) -> io::Result<()> {
        let mut guard = self.db.lock();
        *guard = Err(closed());
        let aside = self.beside(".damaged");
        if aside.exists() {
            fs::remove_dir_all(&aside)?;
        }
        fs::rename(&self.path, &aside)?;
        if let Some(parent) = self.path.parent() {
            sync_dir(parent)?;
        }
        *guard = Ok(Self::open_db(&self.path)?);
        Ok(())
    }

    fn close(&self) {
        self.db.close();
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub(super) mod tests;
