//! What the cluster stores besides objects: nodes, leases, installs, timelines, tokens and keys.

mod alert;
mod applied;
mod install;
mod lease;
mod member;
mod sealed;
mod timeline;
mod token;

pub use alert::{Alert, Trouble};
pub use applied::{Applied, AppliedBootenv, AppliedField, AppliedFields, SetName};
pub use install::{
    Attempt, BootReport, Ended, Install, InstallPhase, Lock, Served, Status, Verdict,
};
pub use lease::{ClientKey, Lease, LeaseRule, LeaseState};
pub use member::{Identifier, JoinToken, Member};
pub use sealed::{Sealed, SealedKey};
pub use timeline::{BootStep, FACTS_MAX, Fact, Seen, Step, Timeline, UnderWay};
pub use token::{ProviderKeys, Session, Token};

use serde::{Deserialize, Serialize};

use crate::values::{Revision, Timestamp};

/// An object, a lease or a member, with its revision and its times.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record<T> {
    /// The revision of the last change.
    pub revision: Revision,
    /// When it was created.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
    /// The object itself.
    pub object: T,
}
