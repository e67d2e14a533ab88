//! Says what an agent with nothing to do is told, after all that follows from its call is committed (invariant 17).

use std::net::IpAddr;

use muster_storage::command::JobCommand;
use muster_storage::journal::Origin;
use muster_storage::model::AgentProcess;
use muster_storage::state::AgentAction;
use muster_storage::{Actor, Proposal, Rejection, State};
use uuid::Uuid;

#[cfg(feature = "test-support")]
use crate::test_support::Defect;
use crate::{Cluster, ClusterError};

/// The most writes for one call: the end of a reboot, and the start of the next step, each perhaps twice.
const WRITES_MAX: usize = 4;

impl Cluster {
    /// What an agent is to do. It is never [`AgentAction::Propose`].
    ///
    /// `seen` is what the state of this node has said. It may be out of date, as that state itself may be.
    pub async fn errand(
        &self,
        machine: Uuid,
        by: &AgentProcess,
        seen: AgentAction,
    ) -> Result<AgentAction, ClusterError> {
        let errand = |state: &State| state.errand(machine, by);
        let mut due = seen;
        // This node may not know yet that the agent has done it.
        let is_in_doubt = matches!(due, AgentAction::Script(_) | AgentAction::Reboot);
        #[cfg(feature = "test-support")]
        let is_in_doubt =
            is_in_doubt && !Defect::ScriptFromOldState.is_in(self.parts.node.memory.host());
        if is_in_doubt {
            due = self.read_linear(errand).await?;
        }
        for _ in 0..=WRITES_MAX {
            let AgentAction::Propose(command) = due else {
                return Ok(due);
            };
            // After a refusal the state says what is due instead.
            let _ = self.write_for(machine, *command).await?;
            due = self.read(errand);
        }
        Err(ClusterError::Overloaded)
    }

    /// Writes in the name of a machine, and waits until this node has applied it.
    pub async fn write_for(
        &self,
        machine: Uuid,
        command: JobCommand,
    ) -> Result<Result<(), Rejection>, ClusterError> {
        self.write_from(machine, None, command).await
    }

    /// As [`Cluster::write_for`]. The audit record has the address of the agent, if there is one.
    pub async fn write_from(
        &self,
        machine: Uuid,
        address: Option<IpAddr>,
        command: JobCommand,
    ) -> Result<Result<(), Rejection>, ClusterError> {
        let actor = Actor(format!("machine:{machine}"));
        let origin = address.map(|address| Origin {
            node: self.node_name().to_owned(),
            address: Some(address.to_canonical()),
            ..Origin::default()
        });
        let outcome = self
            .propose(Proposal {
                actor,
                origin: origin.map(Box::new),
                ..self.own_proposal(command.into())
            })
            .await?;
        self.applied(outcome.revision).await;
        Ok(outcome.result.map(drop))
    }
}
