//! openraft's storage traits on [`muster_storage::engine`].

mod check;
mod end;
mod inspect;
mod log;
pub(crate) mod marks;
mod memory;
mod open;
mod roster;
mod rules_change;
mod shared;
pub(crate) mod snapshot;
mod state_machine;
mod sync;

pub use check::{Damage, damages};
pub use end::{check_end, forget_end, note_end};
pub use inspect::{Inspection, Unapplied};
pub use log::{LogStore, Size, claim};
pub use memory::{ApplyProgress, NodeMemory};
pub use open::{OpenStores, join_anew, load, open};
pub use rules_change::{RulesChange, founds_older_cluster};
pub use snapshot::{Receiver, Snapshot};
pub use state_machine::StateMachine;
#[cfg(feature = "test-support")]
pub use sync::{SyncWorker, Waiter};

use std::sync::Arc;

use crate::types::TypeConfig;

/// openraft on these stores.
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;
/// A snapshot with openraft's description of it.
pub type RaftSnapshot = openraft::alias::SnapshotOf<TypeConfig, Arc<Snapshot>>;

/// Notes beside rows and log entries.
pub mod note {
    /// Whose log it is.
    pub const IDENTITY: &str = "identity";
    /// Last vote.
    pub const VOTE: &str = "vote";
    /// Last log entry known to be committed.
    pub const COMMITTED: &str = "committed";
    /// Last log entry that was purged.
    pub const PURGED: &str = "purged";
    /// Not empty: the node was rolled back, and has not caught up yet.
    pub const ROLLED_BACK: &str = "rolled_back";
    /// Last log entry whose rows are written.
    pub const APPLIED: &str = "applied";
    /// Membership as of that entry.
    pub const MEMBERSHIP: &str = "membership";
    /// Digest of the state as of that entry.
    pub const DIGEST: &str = "digest";
    /// The schema of the rows, and the last entry that other rules may have decided.
    pub const RULES_CHANGE: &str = "rules_change";
    /// Beside the rows of a node that was stopped in good order: how its log ended.
    pub const LOG_END: &str = "log_end";
}
