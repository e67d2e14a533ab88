//! The passphrases that may open the disks of a machine.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::state::Owner;
use crate::{Lifecycle, ObjectKind, Revision, Sealed, Timestamp};

/// A passphrase that an installer has got. It is kept apart from its param, so that no write of the param loses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeptPassphrase {
    /// The kind of the object that had it, as in [`Owner`].
    pub kind: ObjectKind,
    /// The key that this object had then.
    pub key: String,
    /// The name of the param.
    pub param: String,
    /// The value, encrypted for [`KeptPassphrase::place`].
    pub sealed: Sealed,
    /// The serials of the disks that it may open. None if that can be any disk.
    pub disks: Option<BTreeSet<String>>,
    /// The last install that has got it. None if it is from a migration.
    pub order: Option<Revision>,
    /// When that install has got it.
    pub since: Timestamp,
    /// Whether it has come with a claim, and so goes with the release.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_holder: bool,
    /// Set if it has come back from a deleted machine. Whoever creates a machine with its MAC must not get its secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_machine: Option<Box<FormerMachine>>,
}

/// What decides who may read the secrets of a deleted machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FormerMachine {
    /// The name that it had.
    pub name: String,
    /// The labels that it had.
    pub labels: BTreeMap<String, String>,
}

impl KeptPassphrase {
    /// The object that it has come from.
    pub fn owner(&self) -> Owner<'_> {
        Owner {
            kind: self.kind,
            key: &self.key,
        }
    }

    /// The place for which it is encrypted. That stays when the object is renamed or deleted.
    pub fn place(&self) -> String {
        self.owner().place(&self.param)
    }

    /// Notes that it may open these disks too. None stands for any disk.
    pub(crate) fn add_disks(&mut self, more: Option<&BTreeSet<String>>) {
        let both = self.disks.as_ref().zip(more);
        self.disks = both.map(|(known, more)| known | more);
    }
}

impl Lifecycle {
    /// The lifecycle as events and exports have it.
    #[must_use]
    pub fn without_passphrases(&self) -> Self {
        Self {
            passphrases: Vec::new(),
            ..self.clone()
        }
    }
}
