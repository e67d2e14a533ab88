//! Stores in memory, for tests, the simulation and a cluster of one node that keeps nothing.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Bound, Range, RangeInclusive};
use std::path::Path;

use parking_lot::{Mutex, MutexGuard};
use serde_bytes::{ByteBuf, Bytes};

use super::{LogEngine, Pair, Rows};
use muster_model::state::RowWrite;

/// A [`LogEngine`] in memory.
#[derive(Default)]
pub struct MemoryLog {
    inner: Mutex<LogContents>,
}

#[derive(Default)]
struct LogContents {
    entries: BTreeMap<u64, Vec<u8>>,
    notes: BTreeMap<String, Vec<u8>>,
}

impl MemoryLog {
    fn lock(&self) -> MutexGuard<'_, LogContents> {
        self.inner.lock()
    }
}

impl LogEngine for MemoryLog {
    fn bounds(&self) -> io::Result<Option<RangeInclusive<u64>>> {
        let contents = self.lock();
        let first = contents.entries.first_key_value();
        let last = contents.entries.last_key_value();
        Ok(first
            .zip(last)
            .map(|((first, _), (last, _))| *first..=*last))
    }

    fn read(&self, range: Range<u64>, max_bytes: usize) -> io::Result<Vec<(u64, Vec<u8>)>> {
        if range.is_empty() {
            return Ok(Vec::new());
        }
        let mut size = 0usize;
        Ok(self
            .lock()
            .entries
            .range(range)
            .take_while(|(_, value)| {
                let first = size == 0;
                size = size.saturating_add(value.len().max(1));
                first || size <= max_bytes
            })
            .map(|(index, value)| (*index, value.clone()))
            .collect())
    }

    fn append(&self, entries: &[(u64, Vec<u8>)], note: Option<(&str, &[u8])>) -> io::Result<()> {
        let mut contents = self.lock();
        contents.entries.extend(entries.iter().cloned());
        let note = note.map(|(name, value)| (name.to_owned(), value.to_owned()));
        contents.notes.extend(note);
        Ok(())
    }

    fn truncate(&self, first: u64) -> io::Result<()> {
        self.lock().entries.split_off(&first);
        Ok(())
    }

    fn purge(&self, last: u64, (name, value): (&str, &[u8])) -> io::Result<()> {
        let mut contents = self.lock();
        contents.entries = contents.entries.split_off(&last.saturating_add(1));
        contents.notes.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.lock().notes.get(name).cloned())
    }

    fn set_note(&self, name: &str, value: &[u8]) -> io::Result<()> {
        self.lock().notes.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn close(&self) {}
}

/// [`Rows`] in memory.
#[derive(Default)]
pub struct MemoryRows {
    inner: Mutex<RowContents>,
}

type RowMap = BTreeMap<Vec<u8>, Vec<u8>>;
type NoteMap = BTreeMap<String, Vec<u8>>;
type RowContents = (RowMap, NoteMap);

const FILE: &str = "rows.msgpack";

impl MemoryRows {
    fn lock(&self) -> MutexGuard<'_, RowContents> {
        self.inner.lock()
    }

    /// Writes a checkpoint. Bytes go as byte strings, which is many times as fast as lists of numbers.
    pub fn write_checkpoint(dir: &Path, rows: &RowMap, notes: &NoteMap) -> io::Result<()> {
        let rows = Vec::from_iter(
            rows.iter()
                .map(|(key, value)| (Bytes::new(key), Bytes::new(value))),
        );
        let encoded = rmp_serde::to_vec(&(rows, notes)).map_err(io::Error::other)?;
        std::fs::create_dir(dir)?;
        std::fs::write(dir.join(FILE), encoded)
    }

    /// Reads the rows and the notes of a checkpoint.
    pub fn read_checkpoint(dir: &Path) -> io::Result<(RowMap, NoteMap)> {
        let encoded = std::fs::read(dir.join(FILE))?;
        let (rows, notes): (Vec<(ByteBuf, ByteBuf)>, NoteMap) = rmp_serde::from_slice(&encoded)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        let rows = rows
            .into_iter()
            .map(|(key, value)| (key.into_vec(), value.into_vec()));
        Ok((rows.collect(), notes))
    }
}

impl Rows for MemoryRows {
    fn write(&self, rows: &[RowWrite], notes: &[(&str, Vec<u8>)]) -> io::Result<()> {
        let mut contents = self.lock();
        for row in rows {
            match &row.value {
                Some(value) => contents.0.insert(row.key.clone(), value.clone()),
                None => contents.0.remove(&row.key),
            };
        }
        for (name, value) in notes {
            contents.1.insert((*name).to_owned(), value.clone());
        }
        Ok(())
    }

    fn page(&self, after: Option<&[u8]>, count: usize) -> io::Result<Vec<Pair>> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        Ok(self
            .lock()
            .0
            .range::<[u8], _>((from, Bound::Unbounded))
            .take(count)
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect())
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.lock().1.get(name).cloned())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn close(&self) {}

    fn checkpoint(&self, dir: &Path) -> io::Result<()> {
        let (rows, notes) = &*self.lock();
        Self::write_checkpoint(dir, rows, notes)
    }

    fn open_checkpoint(&self, dir: &Path) -> io::Result<Box<dyn Rows>> {
        Ok(Box::new(Self {
            inner: Mutex::new(Self::read_checkpoint(dir)?),
        }))
    }

    fn replace(&self, dir: &Path) -> io::Result<()> {
        *self.lock() = Self::read_checkpoint(dir)?;
        std::fs::remove_dir_all(dir)
    }

    fn set_aside(&self) -> io::Result<()> {
        *self.lock() = RowContents::default();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_contract_of_a_log() {
        super::super::rocks::tests::log_contract(&MemoryLog::default());
    }

    #[test]
    fn keeps_the_contract_of_rows() {
        super::super::rocks::tests::rows_contract(&MemoryRows::default());
    }
}
