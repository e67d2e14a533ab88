//! Proposing, on any node: a proposal is repeated until there is an answer or no time left.

use std::time::Duration;

use muster_storage::schema;
use muster_storage::{Command, Proposal, ProposalOutcome};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::ticket::{FailedProposal, PROPOSAL_BYTES_MAX, Ticket, Why, octets};
use super::{DEADLINE, Proposals};
use crate::ClusterError;

/// Between two looks for a leader.
const RETRY: Duration = Duration::from_millis(25);
/// Between two looks whether there is a quorum, while an answer is awaited.
const LOOK: Duration = Duration::from_millis(500);

impl Proposals {
    /// Proposes, and waits for the outcome.
    pub async fn propose(&self, mut proposal: Proposal) -> Result<ProposalOutcome, ClusterError> {
        let deadline = Instant::now() + DEADLINE;
        let may_repeat = proposal.remember.is_some() || repeatable(&proposal.command);
        let bytes = octets(&proposal)?;
        if bytes > PROPOSAL_BYTES_MAX {
            return Err(too_large());
        }
        // The leader may be of a version that cannot read it.
        if schema::needs(&proposal.command) > schema::OLDEST {
            let known = self
                .node
                .memory
                .read(|state| state.check_needs(&proposal.command));
            known.map_err(|rejection| ClusterError::Refused(rejection.to_string()))?;
        }
        // Whether an attempt may have been committed.
        let mut open = false;
        loop {
            self.node
                .check_running()
                .map_err(|error| if open { ClusterError::Timeout } else { error })?;
            let (ticket, reply) = Ticket::new(proposal, bytes);
            // A leader has nothing to forward.
            let queue = if self.node.view().leading {
                &self.log_queue
            } else {
                &self.local
            };
            queue.try_send(ticket).map_err(|error| {
                metrics::counter!("muster_raft_proposals_shed_total").increment(1);
                if open {
                    ClusterError::Timeout
                } else {
                    ClusterError::of_queue(error)
                }
            })?;
            let setback = match self.answer(reply, deadline).await {
                // This copy was refused, but an earlier copy may still be accepted.
                Some(Ok(outcome)) if open && outcome.result.is_err() => {
                    return Err(ClusterError::Timeout);
                }
                Some(Ok(outcome)) => return Ok(outcome),
                Some(Err(setback)) => setback,
                None => return Err(ClusterError::Timeout),
            };
            open |= setback.why == Why::Unknown;
            match setback.why {
                Why::Unknown if !may_repeat => return Err(ClusterError::Timeout),
                Why::Unknown | Why::NotLeader => {}
                _ if open => return Err(ClusterError::Timeout),
                Why::Overloaded => return Err(ClusterError::Overloaded),
                Why::TooLarge => return Err(too_large()),
            }
            proposal = setback.proposal;
            // A leader that lost its quorum refuses at once: without the pause this would spin.
            let mut view = self.node.view.clone();
            view.mark_unchanged();
            let _ = tokio::time::timeout(RETRY, view.changed()).await;
            if Instant::now() >= deadline || self.node.is_in_minority() {
                return Err(if open {
                    ClusterError::Timeout
                } else {
                    ClusterError::NoLeader
                });
            }
        }
    }

    /// Waits for the answer to a ticket; nothing when that takes too long.
    async fn answer(
        &self,
        mut reply: oneshot::Receiver<Result<ProposalOutcome, FailedProposal>>,
        deadline: Instant,
    ) -> Option<Result<ProposalOutcome, FailedProposal>> {
        loop {
            let look = deadline.min(Instant::now() + LOOK);
            match tokio::time::timeout_at(look, &mut reply).await {
                Ok(Ok(answered)) => return Some(answered),
                // The node is stopping.
                Ok(Err(_)) => return None,
                Err(_) if Instant::now() >= deadline || self.node.is_in_minority() => return None,
                Err(_) => {}
            }
        }
    }
}

/// Whether a command does no harm if it is carried out twice, even though the cluster does not
/// remember the first one.
fn repeatable(command: &Command) -> bool {
    matches!(
        command,
        Command::Bind(_)
            | Command::Expire
            | Command::Reclaim { .. }
            | Command::CorrectTime { .. }
            | Command::UpdateMember(_)
            | Command::RaiseSchema { .. }
            | Command::AddJoinToken(_)
            | Command::AddToken(_)
            | Command::Report { .. }
            | Command::OpenAttempt { .. }
            | Command::LockMachine { .. }
            | Command::UnlockMachine { .. }
            | Command::LabelMachine { .. }
            | Command::BootStalled { .. }
    )
}

fn too_large() -> ClusterError {
    ClusterError::Refused(format!(
        "the write is larger than {} MiB; split it into several",
        PROPOSAL_BYTES_MAX >> 20
    ))
}
