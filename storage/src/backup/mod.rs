//! The format of a backup: a tar archive. Its files are called sections, and each has a checksum.
//!
//! | section | contents |
//! |---|---|
//! | `backup.json` | [`Header`]: the cluster and the revision of the backup |
//! | `keys.json` | the key to the cluster's secrets and the [`DataKey`], encrypted with a passphrase |
//! | `encrypted/000000` … | a second archive, encrypted with the data key in pieces of 1 MiB; see `cipher.rs` |
//! | `SHA256SUMS` | the checksums of all sections before this one, in the format of `sha256sum` |
//! | `END` | the checksum of `SHA256SUMS`; a backup without this section is not complete |
//!
//! The second archive has the site's data, and ends like the first:
//!
//! | section | contents |
//! |---|---|
//! | `rows/000000` … | the rows of the state in the order of their keys, some MiB in each section |
//! | `artifacts.json` | an [`ArtifactNote`] for each artifact |
//! | `artifacts/SHA256` … | the bytes of the artifacts, if the backup includes them, and the files of the journal |
//!
//! A backup of format 1 has these sections in the place of the encrypted ones, and no data key.
//!
//! In the sections with rows, each row begins with the lengths of its key and of its value, four bytes each, big
//! endian. Then follow the key and the value, as they are stored.

mod cipher;
mod read;
mod sections;
mod write;

use std::io;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use muster_model::state::Digest;
use muster_model::{Revision, Sha256, Timestamp};

pub use cipher::{DataKey, Encrypting};
pub use read::{Reader, rows};
pub use sections::whole;
pub use tar::Archive;
pub use write::Writer;

/// The format that this version writes.
pub const FORMAT: u32 = 2;
/// The format of the versions up to 0.8.0, which encrypted only the key.
const PLAIN_FORMAT: u32 = 1;

/// The name of the first section.
pub const HEADER: &str = "backup.json";
/// The name of the section with the encrypted keys.
pub const KEYS: &str = "keys.json";
/// The directory of the sections with rows.
pub const ROWS: &str = "rows/";
/// The name of the section that lists artifacts.
pub const ARTIFACTS: &str = "artifacts.json";
/// The directory of the sections with the bytes of artifacts.
pub const BLOBS: &str = "artifacts/";
const ENCRYPTED: &str = "encrypted/";
const SUMS: &str = "SHA256SUMS";
const END: &str = "END";

/// The first section of a backup. It is not encrypted, so it must have no data of the site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The format of the backup.
    pub format: u32,
    /// The version of Muster that wrote it.
    pub version: String,
    /// The id of the cluster.
    pub cluster_id: Uuid,
    /// The revision of the state in the backup.
    pub revision: Revision,
    /// The index of the last log entry that was applied to this state.
    pub applied: u64,
    /// The time of this log entry.
    pub at: Timestamp,
    /// The digest of all rows.
    pub digest: Digest,
}

impl Header {
    /// Whether the site's data in the backup is encrypted.
    pub fn is_encrypted(&self) -> bool {
        self.format != PLAIN_FORMAT
    }
}

/// An artifact of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArtifactNote {
    /// Its path, which is its key.
    pub path: String,
    /// The digest of its bytes.
    pub sha256: Sha256,
    /// Its size in bytes.
    pub size: u64,
    /// Whether the backup includes its bytes.
    pub included: bool,
    /// Whether its bytes were to be included, but no live node had them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unavailable: bool,
}

/// Why a backup cannot be written or read.
#[derive(Debug, thiserror::Error)]
pub enum BackupFileError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] io::Error),
    /// A section is damaged.
    #[error("section `{section}` of the backup is damaged: {problem}; use another backup")]
    Damaged {
        /// The name of the section.
        section: String,
        /// What is wrong with it.
        problem: String,
    },
    /// The end of the backup is missing.
    #[error("the backup ends early, after section `{0}`; use another backup")]
    Truncated(String),
    /// The checksums are right, but there is no key to read more than this header.
    #[error("the backup is encrypted; give its passphrase with --passphrase-file")]
    Encrypted(Box<Header>),
    /// The file is not a backup.
    #[error("the file is not a backup: {0}")]
    Other(String),
    /// A newer version wrote the backup.
    #[error(
        "the backup has format {0}, but this version of muster reads only up to {FORMAT}; use a newer one"
    )]
    Newer(u32),
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests;
