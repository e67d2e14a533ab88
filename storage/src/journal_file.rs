//! The format of a sealed file of the journal.
//!
//! It is gzip. Unpacked, it has the line `muster journal 1` and then the entries. Each is its length in four bytes, big
//! endian, and its stored form. Entries are never encoded again, because their digests cover these very bytes.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write as _};

use bytes::{Buf as _, Bytes, BytesMut};
use flate2::Compression;
use flate2::bufread::{DeflateDecoder, GzDecoder};
use flate2::write::GzEncoder;
use muster_model::Sha256;
use muster_model::journal::JournalFile;

use crate::blobs::Blobs;

const FIRST_LINE: &[u8] = b"muster journal 1\n";

/// Higher levels take much longer and save little: most of what is left are digests.
const LEVEL: u32 = 2;

/// No file that a node has written comes near this size when it is unpacked.
const UNPACKED_MAX: u64 = 256 << 20;

/// How many bytes are unpacked at a time.
const STEP: usize = 64 << 10;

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
    entries_in(GzDecoder::new(packed), usize::MAX)
}

/// As [`unpack`], but stops after `count` entries. It skips gzip's checksum, so compare the file's SHA-256 first.
pub fn unpack_first(packed: &[u8], count: usize) -> io::Result<Vec<Bytes>> {
    let after_header = GzDecoder::new(packed).into_inner();
    entries_in(DeflateDecoder::new(after_header), count)
}

fn entries_in(decoder: impl Read, count: usize) -> io::Result<Vec<Bytes>> {
    let invalid = |why: &str| io::Error::new(ErrorKind::InvalidData, why);
    let mut decoder = decoder.take(UNPACKED_MAX);
    let mut plain = BytesMut::new();
    // Whether there are so many more bytes.
    let mut unpack_up_to = |plain: &mut BytesMut, length: usize| {
        while plain.len() < length {
            let filled = plain.len();
            plain.resize(filled + STEP, 0);
            let read = decoder.read(plain.split_at_mut(filled).1)?;
            plain.truncate(filled + read);
            if read == 0 {
                return Ok(false);
            }
        }
        io::Result::Ok(true)
    };
    if !unpack_up_to(&mut plain, FIRST_LINE.len())?
        || plain.split_to(FIRST_LINE.len()) != FIRST_LINE
    {
        return Err(invalid("this version of muster does not know its format"));
    }
    let mut entries = Vec::new();
    while entries.len() < count && (unpack_up_to(&mut plain, 4)? || !plain.is_empty()) {
        match plain.try_get_u32() {
            Ok(length) if unpack_up_to(&mut plain, length as usize)? => {
                entries.push(plain.split_to(length as usize).freeze())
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
