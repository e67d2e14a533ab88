//! The commands that replace the keyring and the CA (ADR 49).

use serde::{Deserialize, Serialize};

use crate::{Octets, Revision, SealedKey, Sha256};

/// A change of the cluster's keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum KeyCommand {
    /// Encrypts all keys with a new key of the members, and adds a key for secrets.
    ReplaceKeyring {
        /// The generation of the members' new key: one more than the present one.
        generation: u32,
        /// The digest of the certificates of the CAs whose keys follow.
        trusted_sha256: Sha256,
        /// The key of the CA.
        ca_key_sealed: Octets,
        /// The key of the next CA, during a rotation.
        next_ca_key_sealed: Option<Octets>,
        /// The present keys for secrets, and a new one.
        keyring: Vec<SealedKey>,
    },
    /// Adds a second CA, which is trusted but signs nothing yet. Revokes the join tokens.
    BeginCaRotation {
        /// The generation of the members' key that encrypts its key.
        generation: u32,
        /// Its certificate.
        pem: String,
        /// Its private key.
        key_sealed: Octets,
        /// See [`NextAuthority::succession`](crate::state::NextAuthority::succession).
        #[serde(default, skip_serializing_if = "String::is_empty")]
        succession: String,
    },
    /// Makes the second CA the only one. Revokes the join tokens.
    FinishCaRotation {
        /// The digest of its certificate.
        ca_sha256: Sha256,
    },
    /// Drops the second CA.
    CancelCaRotation,
    /// Notes a complete backup, which has the present keys unless they have changed since.
    NoteBackup {
        /// The revision of the state in the backup.
        revision: Revision,
    },
}

impl From<KeyCommand> for super::Command {
    fn from(command: KeyCommand) -> Self {
        Self::Keys(Box::new(command))
    }
}
