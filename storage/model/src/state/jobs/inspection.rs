//! `muster exec` on a machine whose step has failed: the only case in which a machine is in two jobs.
//!
//! Only a user's decision moves a failed machine on, and that is refused until the command has ended. So the machine
//! never has two steps at a time. An interrupted machine cannot be inspected, because a late result may move it on.

use crate::command::Rejection;
use crate::state::State;
use crate::{Job, Run, RunPhase};

impl State {
    /// Whether a new job may have a machine that is still in this run.
    pub(super) fn may_inspect(&self, new: &Job, run: &Run) -> bool {
        new.is_inline
            && run.phase == RunPhase::Failed
            && self.open_runs_of(run.machine).count() == 1
    }

    /// Refuses a decision about a machine while a command inspects it.
    pub(super) fn check_not_inspected(&self, run: &Run) -> Result<(), Rejection> {
        match self.open_run(run.machine) {
            Some(Run { job, name, .. }) if *job != run.job => Err(Rejection::Conflict(format!(
                "machine `{name}` is running a command in job {job}; wait for that, or run `muster jobs cancel {job} {name}`"
            ))),
            _ => Ok(()),
        }
    }
}
