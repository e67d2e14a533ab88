//! Facts that released schemas store only as part of a message. These texts belong to the stored format: rows must be
//! equal on nodes of two versions, and readers parse them. Do not reword them.

use crate::{JobStatus, Rejection};
pub use muster_agent_protocol::messages::{exit_code_in, exit_message};

/// Marks a conflict that lasts only until an install has ended.
pub const INSTALL_RUNS: &str = "whose install is running";

/// Precedes the failure of an `always` step in the status of a job.
pub const IN_CLEANUP: &str = "in the clean-up, ";

/// Begins the status of a job that a restore has paused.
pub const RESTORED: &str = "the cluster was restored";

impl Rejection {
    /// Whether a running install blocks the command.
    pub fn is_for_running_install(&self) -> bool {
        matches!(self, Self::Conflict(why) if why.contains(INSTALL_RUNS))
    }
}

impl JobStatus {
    /// Whether it is still paused as a restore has left it.
    pub(crate) fn is_paused_by_restore(&self) -> bool {
        self.why.starts_with(RESTORED)
    }

    /// Whether it already names a failed `always` step.
    pub(crate) fn names_failed_cleanup(&self) -> bool {
        self.why.contains(IN_CLEANUP) || self.lapsed.iter().any(|step| step.is_cleanup)
    }
}
