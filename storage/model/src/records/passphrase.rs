//! The passphrases that may open the disks of a machine.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::state::Owner;
use crate::{DeletedMachine, Hardware, Lifecycle, ObjectKind, Revision, Sealed, Timestamp};

/// The most bytes of an encrypted passphrase. Each machine has a copy, and a site's own param may have no schema.
const OCTETS_MAX: usize = 4 << 10;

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

    /// Whether it is short enough to be kept.
    pub(crate) fn is_small(&self) -> bool {
        self.sealed.octets.0.len() <= OCTETS_MAX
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

    pub(crate) fn has_passphrase(&self, other: &KeptPassphrase) -> bool {
        let mut all = self.passphrases.iter();
        all.any(|kept| kept.sealed == other.sealed)
    }

    /// A value that is kept already stays one entry, with the disks of both.
    pub(crate) fn add_passphrase(&mut self, mut new: KeptPassphrase) {
        let mut all = self.passphrases.iter_mut();
        let Some(known) = all.find(|kept| kept.sealed == new.sealed) else {
            return self.passphrases.push(new);
        };
        if new.order > known.order {
            std::mem::swap(known, &mut new);
        }
        known.add_disks(new.disks.as_ref());
    }

    /// Ends the passphrases on those of these disks that an erase has just made unreadable.
    pub(crate) fn end_erased_passphrases(
        &mut self,
        serials: &[String],
        hardware: Option<&Hardware>,
    ) {
        let erased = serials.iter().filter(|serial| self.is_erased(serial));
        let erased = BTreeSet::from_iter(erased.cloned());
        self.end_passphrases_on(&erased, hardware, None);
    }

    /// No passphrase opens these disks any more, except those of the install that has written them.
    pub(crate) fn end_passphrases_on(
        &mut self,
        serials: &BTreeSet<String>,
        hardware: Option<&Hardware>,
        written_by: Option<Revision>,
    ) {
        let candidates = self.disks_of_any_install(hardware);
        self.passphrases.retain_mut(|kept| {
            if serials.is_empty() || written_by.is_some() && kept.order == written_by {
                return true;
            }
            let before = kept.disks.as_ref().or(candidates.as_ref());
            kept.disks = before.map(|before| before - serials);
            kept.disks.as_ref().is_none_or(|left| !left.is_empty())
        });
    }

    /// The disks that an install can have taken. None unless the inventory shows them all.
    fn disks_of_any_install(&self, hardware: Option<&Hardware>) -> Option<BTreeSet<String>> {
        let hardware = hardware
            .filter(|hardware| !hardware.disks.is_empty() && hardware.driverless.is_empty())?;
        let fixed = hardware.disks.iter().filter(|disk| !disk.removable);
        let fixed = fixed.map(|disk| disk.key().to_owned());
        Some(fixed.chain(self.disks.keys().cloned()).collect())
    }
}

impl DeletedMachine {
    /// Its passphrases as a machine gets them that comes back.
    pub(crate) fn passphrases_to_take_back(&self) -> Vec<KeptPassphrase> {
        let mut passphrases = self.lifecycle.passphrases.clone();
        for kept in &mut passphrases {
            kept.former_machine.get_or_insert_with(|| {
                Box::new(FormerMachine {
                    name: self.name.clone(),
                    labels: self.labels.clone(),
                })
            });
        }
        passphrases
    }
}
