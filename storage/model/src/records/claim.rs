//! Machines in pools, and the claims that hold them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::state::Owner;
use crate::{Actor, Mac, Revision, Sealed, Sha256, Timestamp, UnerasedDisks};

const DAY_SECS: u64 = 24 * 3600;

/// The least time between the warning about a claim and its expiry.
const WARNING_SECS_MIN: u64 = 300;

/// A machine that was offered. It has one such row, so it has at most one holder (invariant 18).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pooled {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// The name of its pool.
    pub pool: String,
    /// Whether it can be claimed.
    pub phase: PoolPhase,
    /// Since when it has this phase.
    pub since: Timestamp,
    /// The revision of its offer, of its claim or the transfer of that, or of the start of its release.
    pub revision: Revision,
    /// For whom it was claimed. This stays until it is free.
    pub holder: Option<String>,
    /// The user who has claimed it.
    pub user: Option<Actor>,
    /// The job of its release, or that of its claim workflow.
    pub job: Option<u64>,
    /// Why that job has failed, or why it is withdrawn.
    pub why: String,
    /// Set in place of `why` if its release waits or has failed because of its disks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unerased: Option<Box<UnerasedDisks>>,
    /// Whether it was withdrawn before its release had succeeded, or by a restore.
    pub is_withdrawn: bool,
    /// Jobs with a lower number were ordered before its claim.
    pub first_job: u64,
    /// The params that jobs have added to the machine during its claim.
    pub kept: BTreeSet<String>,
    /// Those of them that have come from a delegate which is not the holder's. The secrets among them are the site's.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub kept_for_site: BTreeSet<String>,
    /// Whether its offer, claim or release is from before a restore.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restored: bool,
    /// The bootenv in which a job of its pool has left it, or that a diskless claim has given it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_in: Option<String>,
    /// The bootenv whose install had failed when a claim ended, or the claim workflow that had failed.
    /// An offer clears it, as does a later claim that ends installed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_install: Option<String>,
    /// Set while it is held, and the claim workflow of its pool has not succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
    /// Whether an install was requested for it after its release had failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_reused: bool,
    /// Whether its holder waits for an operator after a restore. An upgrade stops no holder of an earlier restore.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_confirmation: bool,
}

/// What a claim still has to do for a machine when the claim workflow has succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Handover {
    /// Whether it powers the machine on.
    pub power: bool,
    /// If the claim was held to a plan: the digest of the disks that this has shown for the install.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disks: Option<Sha256>,
}

/// A machine that was deleted before its release had succeeded. If it comes back, its row in the pool does too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnerasedMachine {
    /// Its last row. The UUID in it is the key.
    pub pooled: Pooled,
    /// Its MACs, by which it is recognised if it is created anew.
    pub macs: Vec<Mac>,
}

/// The run of a program that creates a claim for itself alone, as the provider does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClaimCreation {
    /// The program chooses it at random, and keeps it when it repeats the request.
    pub id: Uuid,
    /// A keyed digest of all that the request asks for.
    pub inputs: u64,
}

/// Whether a machine in a pool can be claimed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PoolPhase {
    /// Nobody has it.
    #[default]
    Free,
    /// A claim has it.
    Held,
    /// The workflow of its pool runs on it.
    Releasing,
    /// That workflow has not succeeded.
    Failed,
}

/// What a holder has asked of a pool. It is deleted with the release of its last machine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MachineClaim {
    /// For whom the machines are. With `pool` this is the key.
    pub holder: String,
    /// The name of the pool.
    pub pool: String,
    /// The user who has made it.
    pub user: Actor,
    /// Its identity: the revision at which it was made, transferred, or taken over by a creation.
    pub id: Revision,
    /// When it was made.
    pub since: Timestamp,
    /// The bootenv that installs its machines.
    pub bootenv: Option<String>,
    /// Params that come before those of its machines.
    pub params: BTreeMap<String, Value>,
    /// Those of them that are secret, encrypted for [`MachineClaim::place`].
    pub sealed: BTreeMap<String, Sealed>,
    /// The creation that has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<ClaimCreation>,
    /// Whether that creation has not said yet that it has stored the claim. Until then another one can take it over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unfinished: bool,
    /// When it ends by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiry: Option<ClaimExpiry>,
    /// The revision at which it last got new inputs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inputs_changed: Option<Revision>,
    /// Whether a transfer has taken its disk passphrase away. Its installs then need another one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_passphrase: bool,
}

/// When a claim expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClaimExpiry {
    /// The earliest time of its release.
    pub at: Timestamp,
    /// How long before the release the warning comes.
    pub warning_secs: u64,
    /// Whether an alert has announced this time.
    pub is_warned: bool,
}

impl ClaimExpiry {
    /// The lifetimes that a claim can have. A shorter one would leave no time to react to the warning.
    pub const TTL_SECS: RangeInclusive<u64> = 600..=366 * DAY_SECS;

    /// The expiry of a claim that lasts so long from now.
    pub fn after(now: Timestamp, ttl_secs: u64) -> Self {
        Self {
            at: now.plus_secs(ttl_secs),
            warning_secs: (ttl_secs / 4).clamp(WARNING_SECS_MIN, DAY_SECS),
            is_warned: false,
        }
    }

    /// What is wrong with a lifetime, if anything.
    pub fn ttl_problem(ttl_secs: u64) -> Option<&'static str> {
        (!Self::TTL_SECS.contains(&ttl_secs)).then_some("must be between 10 minutes and 366 days")
    }
}

/// A machine that has left its pool. Without this row, boot tokens from before its offer would be valid again, and a
/// holder may have found one on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PoolExit {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// The revision at which it last left a pool.
    pub revision: Revision,
}

impl Pooled {
    /// Whether its release has no job yet, because a firmware update runs.
    pub fn is_release_deferred(&self) -> bool {
        self.phase == PoolPhase::Releasing && self.job.is_none()
    }

    /// Keeps such a release from starting by itself.
    pub(crate) fn stop_deferred_release(&mut self) {
        if self.is_release_deferred() {
            self.phase = PoolPhase::Failed;
            "it was stopped while it waited for a firmware update".clone_into(&mut self.why);
        }
    }

    /// Whether a claim has it.
    pub fn is_held(&self) -> bool {
        self.phase == PoolPhase::Held
    }

    /// Whether it is free, but a claim gets it only if no other machine fits.
    pub fn is_set_aside(&self) -> bool {
        self.phase == PoolPhase::Free && !self.is_withdrawn && self.failed_install.is_some()
    }

    /// Whether the machine keeps the report of its failed install, so that an operator can find the cause.
    pub fn keeps_report(&self) -> bool {
        self.failed_install.is_some() && !self.is_held()
    }

    /// Its phase for people, or `withdrawn`.
    pub fn word(&self) -> &'static str {
        match self.is_withdrawn {
            true => "withdrawn",
            false => self.phase.word(),
        }
    }
}

impl PoolPhase {
    /// Every phase.
    pub const ALL: [Self; 4] = [Self::Free, Self::Held, Self::Releasing, Self::Failed];

    /// Its word for people.
    pub fn word(self) -> &'static str {
        match self {
            Self::Free => "free",
            Self::Held => "held",
            Self::Releasing => "releasing",
            Self::Failed => "release_failed",
        }
    }
}

impl std::fmt::Display for PoolPhase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.word())
    }
}

impl MachineClaim {
    /// The param with the SSH keys of a claim.
    pub const SSH_KEYS: &str = "ssh_authorized_keys";

    /// The param with the user data of a claim.
    pub const USER_DATA: &str = "user-data";

    /// The most machines of a claim, and of a release. Each gets its orders in the same write.
    pub const COUNT_MAX: u32 = 1000;

    /// The most that a claim may [`cost`](crate::cost()). Clouds allow 16 to 256 KiB of user data.
    pub const COST_MAX: u64 = 1 << 20;

    /// The place for which a secret of a claim is encrypted.
    pub fn place(holder: &str, param: &str) -> String {
        Owner::of_claim(holder).place(param)
    }
}
