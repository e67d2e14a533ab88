//! What the cluster remembers of a machine apart from its requests, also for a while after its deletion.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{
    Actor, Bmc, DiskState, DisklessBoot, KeptPassphrase, KeptPassword, Mac, Machine, Revision,
    Sealed, Sha256, Timestamp,
};

/// What is on the disks of a machine, and whether it is in service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lifecycle {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// What is on the disks of an install that Muster cannot tell.
    pub disk: DiskState,
    /// What is on the disks that an install or an erase has had, by serial.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub disks: BTreeMap<String, DiskState>,
    /// If the layout of its last install keeps disks: the digest of how that install has chosen them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<Sha256>,
    /// The disks that another machine has taken since its last inventory. What they have is not its own.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub taken_disks: BTreeSet<String>,
    /// Whether its RAID volumes have been changed since its last inventory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_changed_volumes: bool,
    /// Whether a RAID volume of it was ever deleted. That erases nothing, so a new volume may only seem blank.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_volumes: bool,
    /// Whether its last installer was booted from virtual media.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_installed_by_virtual_media: bool,
    /// The public SSH host keys that its OS has reported, each as its type and its data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub host_keys: Vec<String>,
    /// The passphrases that may open its disks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub passphrases: Vec<KeptPassphrase>,
    /// Its last diskless boot, until it boots something else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diskless: Option<Box<DisklessBoot>>,
    /// Set while it is in maintenance.
    pub maintenance: Option<ServiceNote>,
    /// Set if it is retired.
    pub retired: Option<ServiceNote>,
}

/// Who has taken a machine out of service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServiceNote {
    /// Why. Can be empty.
    pub reason: String,
    /// When.
    pub at: Timestamp,
    /// The user.
    pub by: Actor,
}

impl ServiceNote {
    /// Whether this reason, or none to clear the note, changes it. A repeat without a text keeps the first one.
    pub fn changes(known: Option<&Self>, reason: Option<&str>) -> bool {
        match (known, reason) {
            (Some(known), Some(reason)) => !reason.is_empty() && known.reason != reason,
            _ => known.is_some() || reason.is_some(),
        }
    }
}

/// What is kept of a deleted machine for a grace period, because the history does not have it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeletedMachine {
    /// Its last row. With `revision`, the UUID in it is the key.
    pub lifecycle: Lifecycle,
    /// The revision of the deletion. A machine that comes back without its secrets can be deleted again.
    pub revision: Revision,
    /// When it was deleted.
    pub at: Timestamp,
    /// Whether a prune has deleted it, and it has not come back yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pruned: bool,
    /// Its name, for which the secrets are encrypted.
    pub name: String,
    /// Its MACs, by which it is recognised if it is created anew.
    pub macs: Vec<Mac>,
    /// Its labels, for the check of permissions.
    pub labels: BTreeMap<String, String>,
    /// Its secure params.
    pub sealed: BTreeMap<String, Sealed>,
    /// Its BMC, with the password.
    pub bmc: Option<Box<Bmc>>,
    /// The passwords that were kept for its BMC.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bmc_passwords: Vec<KeptPassword>,
}

impl DeletedMachine {
    /// Its encrypted values.
    pub fn secrets(&self) -> impl Iterator<Item = &Sealed> {
        let password = self.bmc.iter().flat_map(|bmc| &bmc.password_sealed);
        let kept = self.bmc_passwords.iter().filter_map(KeptPassword::sealed);
        let passphrases = self.lifecycle.passphrases.iter().map(|kept| &kept.sealed);
        self.sealed
            .values()
            .chain(password)
            .chain(kept)
            .chain(passphrases)
    }

    /// Whether a machine has its UUID or one of its MACs.
    pub fn is_hardware_of(&self, machine: &Machine) -> bool {
        self.lifecycle.machine == machine.uuid
            || self.macs.iter().any(|mac| machine.macs.contains(mac))
    }

    /// A machine that has only what is kept.
    pub fn machine(&self) -> Machine {
        Machine {
            uuid: self.lifecycle.machine,
            name: self.name.clone(),
            macs: self.macs.clone(),
            labels: self.labels.clone(),
            sealed: self.sealed.clone(),
            bmc: self.bmc.clone(),
            ..Machine::default()
        }
    }
}
