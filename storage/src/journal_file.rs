//! The format of a sealed file of the journal.
//!
//! It is gzip. Unpacked, it has the line `muster journal 1` and then the entries. Each is its length in four bytes, big
//! endian, and its stored form. Entries are never encoded again, because their digests cover these very bytes.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};

use bytes::{Buf as _, Bytes};
use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use muster_model::Sha256;
use muster_model::journal::JournalFile;

use crate::blobs::Blobs;

const FIRST_LINE: &[u8] = b"muster journal 1\n";

/// Higher levels take much longer and save little: most of what is left are digests.
const LEVEL: u32 = 2;

/// No file that a node has written comes near this size when it is unpacked.
const UNPACKED_MAX: u64 = 256 << 20;

/// The bytes of a file with these stored entries.
pub fn pack<'a>(entries: impl IntoIterator<Item = &'a [u8]>) -> io::Result<Vec<u8>> {
    let mut plain = FIRST_LINE.to_vec();
    for stored in entries {
        let length = u32::try_from(stored.len()).map_err(io::Error::other)?;
        plain.extend_from_slice(&length.to_be_bytes());
        plain.extend_from_slice(stored);
    }
    let mut packed = GzEncoder::new(Vec::new(), Compression::new(LEVEL));
    packed.write_all(&plain)?;
    packed.finish()
}

/// The stored entries in the bytes of a file.
pub fn unpack(packed: &[u8]) -> io::Result<Vec<Bytes>> {
    let invalid = |why: &str| io::Error::new(ErrorKind::InvalidData, why);
    let mut plain = Vec::new();
    GzDecoder::new(packed)
        .take(UNPACKED_MAX)
        .read_to_end(&mut plain)?;
    if !plain.starts_with(FIRST_LINE) {
        return Err(invalid("this version of muster does not know its format"));
    }
    let mut rest = Bytes::from(plain).split_off(FIRST_LINE.len());
    let mut entries = Vec::new();
    while !rest.is_empty() {
        match rest.try_get_u32() {
            Ok(length) if length as usize <= rest.len() => {
                entries.push(rest.split_to(length as usize))
            }
            _ => return Err(invalid("its last entry is incomplete")),
        }
    }
    Ok(entries)
}

/// What a node has of a file.
#[derive(Debug)]
pub enum OnDisk {
    /// The bytes that were sealed.
    Whole(Vec<u8>),
    /// Other bytes.
    Changed,
    /// Nothing.
    Missing,
}

/// Reads a file, and compares it with its row. Blocks.
pub fn read(blobs: &Blobs, file: &JournalFile) -> io::Result<OnDisk> {
    let opened = match File::open(blobs.path(&file.sha256)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(OnDisk::Missing),
        opened => opened?,
    };
    let mut packed = Vec::new();
    opened
        .take(file.size.saturating_add(1))
        .read_to_end(&mut packed)?;
    Ok(if Sha256::of(&packed) == file.sha256 {
        OnDisk::Whole(packed)
    } else {
        OnDisk::Changed
    })
}

/// Which entries a file has, for people.
pub fn describe(file: &JournalFile) -> String {
    let JournalFile {
        first,
        last,
        first_at,
        last_at,
        ..
    } = file;
    let stream = file.stream.word();
    format!("{stream}-{first} to {stream}-{last} ({first_at} to {last_at})")
}
