//! What an install or an erase may destroy. It is fixed at the request, so no later write can change it (invariant 19).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Sha256;

/// The disks that an install or an erase takes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GrantedDisks {
    /// Those with these serials.
    Serials(BTreeSet<String>),
    /// Any, because only the installer can tell. With the digest of all that it chooses them by.
    ChosenByInstaller(Sha256),
    /// Any that no layout keeps, because an earlier step of the job changes the disks or their params.
    ChosenAtStep,
}

/// What one install or erase may do to its machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskGrant {
    /// The disks that it may write.
    pub disks: GrantedDisks,
    /// Whether it may erase an OS or other known data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reinstall: bool,
    /// The kept disks and those of other owners that it may erase: their serials, or else the names of their machines.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub given_up: BTreeSet<String>,
    /// The marks of the purposes that the machine had at the request, each with the digest of its value.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub purposes: BTreeMap<String, Sha256>,
    /// Whether it is an erase that leaves the data readable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_clears: bool,
}

impl DiskGrant {
    /// The consent that it stands for.
    pub(crate) fn consent(&self) -> DiskConsent {
        DiskConsent {
            reinstall: self.reinstall,
            give_up: self.given_up.clone(),
            reviewed: BTreeSet::new(),
        }
    }
}

/// Why an install was cancelled at its boot, as its record has it. See [`GrantLapse`](crate::state::GrantLapse).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallLapse {
    /// The params or the inventory gave other disks.
    OtherDisks,
    /// It would have destroyed something that the request had not accepted.
    NewLoss,
    /// The machine had got the purpose that the param with this name marks.
    NewPurpose(String),
    /// The machine had not booted in time.
    Expired,
}

/// Which losses the sender of a request accepts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskConsent {
    /// An OS or other known data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reinstall: bool,
    /// See [`DiskGrant::given_up`].
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub give_up: BTreeSet<String>,
    /// The digests of the plans that the sender has seen. If there are any, no other plan is carried out.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reviewed: BTreeSet<String>,
}

impl DiskConsent {
    /// That of a write without a sender.
    pub const NONE: &'static Self = &Self {
        reinstall: false,
        give_up: BTreeSet::new(),
        reviewed: BTreeSet::new(),
    };

    /// Whether it accepts no loss, and names no plan.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
