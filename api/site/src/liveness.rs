//! Whether agents live. Each node remembers the calls that it has got, and nodes ask each other. Nothing is written.
//!
//! An agent counts as silent only if no node can have missed its call.

use std::collections::BTreeMap;

use muster_raft::Cluster;
use muster_storage::listing::some_of;
use muster_storage::model::{Machine, Run};
use muster_storage::{State, Timestamp};
use muster_types::jobs::Agent;
use muster_types::liveness::AgentState;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::node::Question;

/// An agent that lives calls within this time. A node holds its call for 50 s, or tells it to pause for up to 60 s.
pub const SILENCE_SECS: u64 = 75;

/// How many machines a warning names.
const NAMED_MAX: usize = 10;

/// The answer of a node to [`Question::Agents`]. It has ages and no times, so that clocks do not matter.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Heard {
    /// For how many seconds the node has had a quorum and the same live peers.
    pub calm_secs: u64,
    /// How many milliseconds ago the agent of each machine last called it.
    pub millis_ago: BTreeMap<Uuid, u64>,
}

/// What all nodes together have heard.
#[derive(Debug)]
pub struct AgentLiveness {
    now: Timestamp,
    last_calls: BTreeMap<Uuid, Timestamp>,
    /// Whether it has the last call of every agent that lives.
    is_complete: bool,
}

impl AgentLiveness {
    /// Asks all live nodes, about one machine or about all.
    pub async fn gather(cluster: &Cluster, machine: Option<Uuid>) -> Self {
        let now = cluster.now();
        let answers = Question::Agents { machine }
            .ask_live_nodes::<Heard>(cluster)
            .await;
        let is_calm = |answer: &Option<Heard>| {
            answer
                .as_ref()
                .is_some_and(|it| it.calm_secs >= SILENCE_SECS)
        };
        let is_complete = answers.iter().all(is_calm);
        let mut last_calls = BTreeMap::new();
        for (machine, millis) in answers.into_iter().flatten().flat_map(|it| it.millis_ago) {
            let at = Timestamp(now.0.saturating_sub(millis));
            let last = last_calls.entry(machine).or_insert(at);
            *last = at.max(*last);
        }
        Self {
            now,
            last_calls,
            is_complete,
        }
    }

    /// The agents of a machine. They have no `state` if there is none.
    pub fn agent(&self, state: &State, machine: &Machine) -> Agent {
        let agents = state.agents_of(machine.uuid);
        let in_os = agents.and_then(|it| it.os).map(|it| it.since);
        let in_memory = agents.and_then(|it| it.memory).map(|it| it.since);
        let last_call = self.last_calls.get(&machine.uuid).copied();
        Agent {
            machine: machine.name.clone(),
            state: in_os.or(in_memory).map(|_| self.judge(last_call)),
            last_heard_at: last_call.map(Into::into),
            enrolled_at: in_os.map(Into::into),
            enrolled_in_memory_at: in_memory.map(Into::into),
            job: state.open_run(machine.uuid).map(|it| it.job),
        }
    }

    fn judge(&self, last_call: Option<Timestamp>) -> AgentState {
        match last_call {
            Some(at) if self.now.secs_since(at) < SILENCE_SECS => AgentState::Live,
            _ if self.is_complete => AgentState::Silent,
            _ => AgentState::Unknown,
        }
    }
}

/// The warning of an order that has machines with silent agents.
pub async fn warning(cluster: &Cluster, runs: &[Run]) -> Option<String> {
    let hearing = AgentLiveness::gather(cluster, None).await;
    let silent = cluster.read(|state| {
        let busy = runs.iter().filter(|run| !run.groups.is_empty());
        let machines = busy.filter_map(|run| state.machine_with_uuid(run.machine));
        let agents = machines.map(|machine| hearing.agent(state, machine));
        Vec::from_iter(agents.filter(|it| it.state == Some(AgentState::Silent)))
    });
    if silent.is_empty() {
        return None;
    }
    let named = silent.iter().map(|agent| match &agent.last_heard_at {
        Some(at) => format!("{} (last heard {at})", agent.machine),
        None => agent.machine.clone(),
    });
    Some(format!(
        "the agent is silent on {}; see `muster agent list`",
        some_of(named, NAMED_MAX)
    ))
}
