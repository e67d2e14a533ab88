//! The stored form of log entries and rows.
//!
//! Every entry and row begins with the number of the smallest schema that can express it (two bytes, big endian). Then
//! follows MessagePack with named fields. A new field that may be absent needs nothing more. If a struct changes in any
//! other way, its old form is kept here in a module `v1`, `v2` …, with a conversion to the new one. `tests/golden` has
//! samples of each released schema. A released schema and its samples never change.
//!
//! `schema/names/` lists the stored names that each schema added, and [`Feature`](crate::Feature) the rules that the newest one changes.

use std::io::{self, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::CommandEntry;

mod names;
mod needs;

pub use needs::needs;

/// The newest schema that this binary supports.
pub const CURRENT: u16 = 10;

/// The oldest schema whose rules this binary has. A state with an older one is migrated before anything is applied to it.
pub const OLDEST: u16 = 9;

/// The oldest schema that this binary reads.
pub const OLDEST_READ: u16 = 1;

/// An entry or a row that cannot be decoded. The node stops there, because it would have
/// another state without it than the other nodes.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Corrupt {
    /// Too short to hold a schema number.
    #[error("the {what} is damaged: it has only {length} bytes")]
    Short {
        /// The kind of data, for example `row`.
        what: &'static str,
        /// Its length in bytes.
        length: usize,
    },
    /// Written by a newer binary.
    #[error(
        "the {what} has schema {found}, but this version supports schemas only up to {CURRENT}; \
         install and start a newer muster on this node"
    )]
    Newer {
        /// The kind of data, for example `row`.
        what: &'static str,
        /// Its schema.
        found: u16,
    },
    /// An entry that was decided by rules which this binary does not have.
    #[error(
        "the log entry was decided by the rules of schema {found}, but this version has only those from schema {OLDEST} on"
    )]
    Older {
        /// The schema of the cluster at this entry.
        found: u16,
    },
    /// Damaged, or of an unknown form.
    #[error("the {what} cannot be decoded: {problem}")]
    Undecodable {
        /// The kind of data, for example `row`.
        what: &'static str,
        /// The error of the decoder.
        problem: String,
    },
}

/// Encodes a log entry for the disk and the network.
pub fn encode_entry(entry: &CommandEntry) -> Result<Vec<u8>, Corrupt> {
    encode("log entry", entry)
}

/// Reads what [`encode_entry`] wrote.
pub fn decode_entry(bytes: &[u8]) -> Result<CommandEntry, Corrupt> {
    decode("log entry", bytes)
}

/// The initial size of a buffer. Most rows and small entries fit into it.
const TYPICAL_OCTETS: usize = 512;

pub(crate) fn encode(what: &'static str, value: &impl Serialize) -> Result<Vec<u8>, Corrupt> {
    let mut bytes = Vec::with_capacity(TYPICAL_OCTETS);
    bytes.extend_from_slice(&needs(value).to_be_bytes());
    rmp_serde::encode::write_named(&mut bytes, value).map_err(|problem| Corrupt::Undecodable {
        what,
        problem: problem.to_string(),
    })?;
    Ok(bytes)
}

pub(crate) fn decode<T: DeserializeOwned>(what: &'static str, bytes: &[u8]) -> Result<T, Corrupt> {
    let (number, body) = bytes.split_first_chunk::<2>().ok_or(Corrupt::Short {
        what,
        length: bytes.len(),
    })?;
    match u16::from_be_bytes(*number) {
        OLDEST_READ..=CURRENT => {
            rmp_serde::from_slice(body).map_err(|problem| Corrupt::Undecodable {
                what,
                problem: problem.to_string(),
            })
        }
        found => Err(Corrupt::Newer { what, found }),
    }
}

/// The bytes of a value in MessagePack.
pub fn encoded_size(value: &impl Serialize) -> Result<usize, rmp_serde::encode::Error> {
    let mut counted = Counted(0);
    rmp_serde::encode::write_named(&mut counted, value).map(|()| counted.0)
}

struct Counted(usize);

impl Write for Counted {
    fn write(&mut self, octets: &[u8]) -> io::Result<usize> {
        self.0 = self.0.saturating_add(octets.len());
        Ok(octets.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
