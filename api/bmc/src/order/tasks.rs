//! Follows the long task of a change, and tells the next leader where it is.

use std::time::Duration;

use muster_model::{BmcCause, BmcProblem, ChangeNote};
use tokio::time::sleep;

use super::{Fence, Flasher, NoTurn, Notes, OrderWork, Stop, failed};

/// How often a note is proposed, and the pause after each try. Together they outlast an election.
const NOTES: (u32, Duration) = (10, Duration::from_secs(1));

/// How far a task, a task monitor or a job of a BMC has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskState {
    /// It has not ended, or its state is not understood.
    Running,
    /// It begins its work at the next restart of the machine.
    Staged,
    /// It has stopped, and asks for a reset of the machine. It may still say so afterwards.
    NeedsReset,
    /// It asks for the reset with this URI, such as that of the BMC, which Muster does not send.
    NeedsOtherReset(String),
    /// It has ended with success.
    Completed,
    /// It has ended with this message.
    Failed(String),
    /// The BMC has stopped following it, with this message. Its work may go on: bmcweb cancels a task after five
    /// minutes without progress.
    Abandoned(String),
    /// The BMC has no such task. Many forget their tasks when they restart.
    Unknown,
}

/// Whether a BMC that restarts can have this problem.
pub(super) fn may_pass(problem: &BmcProblem) -> bool {
    matches!(problem.cause, BmcCause::Unreachable | BmcCause::Answer)
}

impl<C: Flasher, F: Fence> OrderWork<'_, C, F> {
    /// Reads the machine, and its task if it has one.
    pub(super) async fn look_at_task(&mut self) -> Result<TaskState, BmcProblem> {
        self.look().await?;
        match &mut self.task {
            Some(path) => self.bmc.task(path).await,
            None => Ok(TaskState::Unknown),
        }
    }
}

impl<C: Flasher, F: Notes> OrderWork<'_, C, F> {
    pub(super) async fn note(&mut self, note: ChangeNote) -> Result<(), Stop> {
        for _ in 0..NOTES.0 {
            match self.fence.note(note.clone()).await {
                Ok(()) => return Ok(()),
                Err(NoTurn::Never(why)) => return Err(failed(why)),
                Err(NoTurn::NotNow) => sleep(NOTES.1).await,
            }
        }
        Err(Stop::Lost)
    }

    /// If the note is lost, this node is the only one that knows the task, so it goes on.
    pub(super) async fn note_task(&mut self) {
        if let Some(path) = self.task.clone() {
            let _ = self.note(ChangeNote::Task(path)).await;
        }
    }

    /// As [`Self::look_at_task`], and notes where a task has moved to.
    pub(super) async fn follow_task(&mut self) -> Result<TaskState, BmcProblem> {
        let known = self.task.clone();
        let state = self.look_at_task().await;
        if self.task != known {
            self.note_task().await;
        }
        state
    }
}
