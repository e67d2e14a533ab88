//! The bytes of an image. No number in them is trusted: every read and every field is checked against its bounds.

use std::cell::Cell;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use super::error::{IsoError, Result, damaged};

/// The bytes in a sector.
pub(super) const SECTOR: u64 = 2048;

/// The largest folder. It is read in one piece.
const FOLDER_MAX: u64 = 64 << 20;

/// The bytes that are read for one table at most. Folders that overlap could otherwise take hours.
const READ_MAX: u64 = 2 << 30;

/// Where the bytes of an image come from.
pub trait ReadAt {
    /// Fills the buffer with the bytes from `offset` on.
    fn fill(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
}

impl ReadAt for File {
    fn fill(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.read_exact_at(buffer, offset)
    }
}

/// A range of an image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extent {
    /// Its first byte.
    pub offset: u64,
    /// Its length in bytes.
    pub size: u64,
}

impl Extent {
    fn end(self) -> u64 {
        self.offset.saturating_add(self.size)
    }

    /// Both as one, if `next` follows without a gap.
    pub(super) fn join(self, next: Self) -> Option<Self> {
        let size = self.size.saturating_add(next.size);
        match self.size {
            0 => Some(next),
            _ => (next.size == 0 || self.end() == next.offset).then_some(Self { size, ..self }),
        }
    }
}

/// An image whose table is being read.
pub(super) struct Image<'a> {
    source: &'a dyn ReadAt,
    size: u64,
    read: Cell<u64>,
}

impl<'a> Image<'a> {
    pub fn new(source: &'a dyn ReadAt, size: u64) -> Self {
        let read = Cell::new(0);
        Self { source, size, read }
    }

    /// The number of its whole sectors.
    pub fn sectors(&self) -> u64 {
        self.size / SECTOR
    }

    /// Refuses a range that is not inside the image. An empty file may be anywhere.
    pub fn check(&self, extent: Extent) -> Result<()> {
        let (size, needed) = (self.size, extent.end());
        match extent.size == 0 || needed <= size {
            true => Ok(()),
            false => Err(IsoError::CutShort { size, needed }),
        }
    }

    pub fn sector(&self, number: u64) -> Result<Vec<u8>> {
        let offset = number.saturating_mul(SECTOR);
        self.read(&[Extent {
            offset,
            size: SECTOR,
        }])
    }

    /// The bytes of these ranges, one after the other.
    pub fn read(&self, extents: &[Extent]) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for extent in extents {
            let start = bytes.len();
            self.read.set(self.read.get().saturating_add(extent.size));
            if extent.size > FOLDER_MAX - start as u64 || self.read.get() > READ_MAX {
                return Err(IsoError::Limit(format!(
                    "a folder has more than {FOLDER_MAX} bytes, or all together more than {READ_MAX}"
                )));
            }
            self.check(*extent)?;
            bytes.resize(start + extent.size as usize, 0);
            self.source.fill(&mut bytes[start..], extent.offset)?;
        }
        Ok(bytes)
    }
}

/// The fields of a record.
pub(super) trait RecordFields {
    fn field(&self, at: usize, length: usize) -> Result<&[u8]>;

    /// A little-endian number of up to 8 bytes.
    fn number(&self, at: usize, length: usize) -> Result<u64> {
        let bytes = self.field(at, length)?.iter().rev();
        Ok(bytes.fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// A number of up to 4 bytes that is the length of another field.
    fn length(&self, at: usize, length: usize) -> Result<usize> {
        Ok(self.number(at, length)? as usize)
    }
}

impl RecordFields for [u8] {
    fn field(&self, at: usize, length: usize) -> Result<&[u8]> {
        let field = self.get(at..at.saturating_add(length));
        field.ok_or_else(|| damaged("a record is shorter than its fields"))
    }
}

/// Text whose encoding the image does not name: UTF-8 if it is valid, else Latin-1.
pub(super) fn text(bytes: &[u8]) -> String {
    std::str::from_utf8(bytes).map_or_else(|_| latin1(bytes), str::to_owned)
}

pub(super) fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// Big-endian UTF-16.
pub(super) fn utf16(bytes: &[u8]) -> String {
    let (pairs, _) = bytes.as_chunks();
    let units = pairs.iter().copied().map(u16::from_be_bytes);
    String::from_utf16_lossy(&units.collect::<Vec<_>>())
}
