//! Facts that released schemas store only as part of a message. These texts belong to the stored format: rows must be
//! equal on nodes of two versions, and clients of 0.5.0 parse them. Do not reword them.

use crate::{Feature, JobStatus, Rejection, State};

/// Marks a conflict that lasts only until an install has ended.
pub const INSTALL_RUNS: &str = "whose install is running";

/// Precedes the failure of an `always` step in the status of a job.
pub const IN_CLEANUP: &str = "in the clean-up, ";

const EXIT_CODE: &str = "exit code ";

/// How an agent begins the message of a script that has failed with this exit code.
pub fn exit_message(code: i32) -> String {
    format!("{EXIT_CODE}{code}")
}

/// The exit code in the message of a failed script.
pub fn exit_code_in(message: &str) -> Option<u8> {
    let rest = message.strip_prefix(EXIT_CODE)?;
    let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next()?;
    digits.parse().ok()
}

impl State {
    /// A part of a message that jobs or power actions may store. It keeps its wording of 0.5.0 for as long as such nodes
    /// can be in the cluster.
    pub(crate) fn wording(
        &self,
        until_schema_6: &'static str,
        current: &'static str,
    ) -> &'static str {
        if !self.supports(Feature::PlainWording) {
            until_schema_6
        } else {
            current
        }
    }

    /// The word for a BMC in such a message.
    pub(crate) fn bmc_word(&self) -> &'static str {
        self.wording("controller", "BMC")
    }
}

impl Rejection {
    /// Whether a running install blocks the command.
    pub fn is_for_running_install(&self) -> bool {
        matches!(self, Self::Conflict(why) if why.contains(INSTALL_RUNS))
    }
}

impl JobStatus {
    /// Whether it already names a failed `always` step.
    pub(crate) fn names_failed_cleanup(&self) -> bool {
        self.why.contains(IN_CLEANUP)
    }
}
