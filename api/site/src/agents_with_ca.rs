//! Which agents have saved the next CA, as the nodes have heard it from them (ADR 49).

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::model::Sha256;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// One agent of a machine: that of its OS, or that of an OS in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AgentId {
    /// Its machine.
    pub machine: Uuid,
    /// The hash of its credential. After a new install or boot, the machine has another agent.
    pub credential: Sha256,
}

impl AgentId {
    /// Whether its credential is still valid.
    pub fn is_enrolled(&self, state: &State) -> bool {
        let agents = state.agents_of(self.machine);
        agents.is_some_and(|agents| agents.environment_of(&self.credential).is_some())
    }
}

/// The answer of a node to [`crate::node::Question::AgentsWithCa`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentsWithCa {
    /// The agents that have said that they have saved the CA.
    pub having: BTreeSet<AgentId>,
    /// The others that have called lately.
    pub lacking: BTreeSet<AgentId>,
}

impl AgentsWithCa {
    /// What all these nodes have heard together.
    pub fn merged(answers: impl Iterator<Item = Self>) -> Self {
        answers.fold(Self::default(), |mut all, answer| {
            all.having.extend(answer.having);
            all.lacking.extend(answer.lacking);
            all
        })
    }
}
