//! Encrypted secrets. All secrets are stored and replicated in this form.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Octets;

/// A key of the cluster's keyring, encrypted with a key that only members have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedKey {
    /// Its number, one more than that of the key before it.
    pub id: u32,
    /// The encrypted key.
    pub key: Octets,
}

/// A secret, encrypted with a key of the keyring. It can be decrypted only at the place where it is
/// stored, for example in a param of one machine.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sealed {
    /// The number of the key.
    pub key: u32,
    /// The nonce and the ciphertext.
    pub octets: Octets,
}

impl Sealed {
    /// How many more octets it has than its secret: the nonce and the tag.
    pub const OVERHEAD: usize = 40;

    /// Whether the secret is the JSON of an empty text. Its length tells that without a key.
    pub fn is_empty_text(&self) -> bool {
        self.octets.0.len() == Self::OVERHEAD + r#""""#.len()
    }
}

impl fmt::Debug for Sealed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sealed(by key {})", self.key)
    }
}
