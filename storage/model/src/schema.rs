//! The stored form of log entries and rows, and the history of schemas.
//!
//! Every entry and row begins with the number of the smallest schema that can express it (two bytes, big endian). Then
//! follows MessagePack with named fields. A new field that may be absent needs nothing more. If a struct changes in any
//! other way, its old form is kept here in a module `v1`, `v2` …, with a conversion to the new one. `tests/golden` has
//! samples of each released schema. A released schema and its samples never change.
//!
//! What each schema added:
//!
//! 1. The first schema.
//! 2. Machines have labels. A boot is watched from the first offer to its firmware, and late reports about an older
//!    boot do not end this. A client's release is refused when it comes late.
//! 3. The cluster remembers which fields each set applied to an object. A machine cannot be deleted while an address is
//!    reserved for it. Steps of boots are events.
//! 4. Roles, named tokens, providers, certificates, webhooks and the journal.
//! 5. Power, discovery, jobs, setting the time back, imported leases, zones, and DHCP options of reservations and the site.
//! 6. Pools and claims. Conditions, delegates, clean-up and files in jobs, and corrected rules for their groups. What a
//!    right has started ends with it. Agents are bound to their hosts. Budgets of memory, the journal's stream of
//!    machines, PTR records, and further MACs, groups and classes of reservations.
//! 7. Purposes and the protection of machines in use, claims with an identity, and ranges in the selectors of workflows.
//!    Claims stay apart from the site, and a machine whose install has failed is set aside.
//!    Claims can expire and be transferred.
//!    Shutdowns, BIOS settings, firmware updates and virtual media.
//!    IPv6 subnets, and the IPv6 addresses of nodes and machines.
//!    Headers of webhooks.
//! 8. Reservations without a quorum, and the addresses that they block.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::Entry;

mod names;
mod needs;

pub use needs::needs;

/// The newest schema that this binary supports.
pub const CURRENT: u16 = 8;

/// The oldest schema that this binary supports. Clusters with an older one have to be upgraded in several steps.
pub const OLDEST: u16 = 1;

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
pub fn encode_entry(entry: &Entry) -> Result<Vec<u8>, Corrupt> {
    encode("log entry", entry)
}

/// Reads what [`encode_entry`] wrote.
pub fn decode_entry(bytes: &[u8]) -> Result<Entry, Corrupt> {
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
        OLDEST..=CURRENT => rmp_serde::from_slice(body).map_err(|problem| Corrupt::Undecodable {
            what,
            problem: problem.to_string(),
        }),
        found => Err(Corrupt::Newer { what, found }),
    }
}
