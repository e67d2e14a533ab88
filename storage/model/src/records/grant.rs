//! What an install or an erase may destroy. It is fixed at the request, so no later write can change it (invariant 19).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Sha256, StepWork};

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
    /// For how many days an install that erases known data waits for its machine.
    pub const REINSTALL_DAYS: u64 = 7;

    /// The consent that it stands for.
    pub(crate) fn consent(&self) -> DiskConsent {
        DiskConsent {
            reinstall: self.reinstall,
            give_up: self.given_up.clone(),
            reviewed: BTreeSet::new(),
        }
    }
}

/// Why a grant no longer holds, so that its install or erase must not begin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GrantLapse {
    /// The params or the inventory now give other disks.
    OtherDisks,
    /// It was requested without a grant, and nothing proves that it still takes the same disks.
    UnknownDisks,
    /// The erase would now use another method.
    OtherMethod,
    /// It would destroy something that the request has not accepted.
    NewLoss,
    /// The machine has got a purpose since, which its declaration calls so.
    NewPurpose(String),
    /// The plan of its job did not have this step, because its condition was false.
    Unplanned,
    /// The machine has not booted within [`DiskGrant::REINSTALL_DAYS`].
    Expired,
    /// The passphrase that the installer would get is too long to be kept.
    LongPassphrase,
    /// The machine has no room to keep another passphrase.
    TooManyPassphrases,
    /// The claim had a passphrase before its transfer, and has none now.
    NoPassphraseSinceTransfer,
}

/// A step that has failed because its grant had lapsed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LapsedStep {
    /// What it would have done.
    pub work: StepWork,
    /// The name of its machine.
    pub machine: String,
    /// Why.
    pub lapse: GrantLapse,
    /// Whether it was a step of `always` after a failure or a cancel.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cleanup: bool,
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
    /// The digests of the plans that the sender has seen. If there are any, no other plan is carried out, not even an empty one.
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
