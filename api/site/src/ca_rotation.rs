//! Who has the next CA of the cluster, and who would be locked out without the present one (ADR 49).

use std::collections::BTreeSet;

use muster_raft::Cluster;
use muster_storage::access::{Rights, Target};
use muster_storage::command::Admission;
use muster_storage::listing::some_of;
use muster_storage::model::{Machine, Sha256};
use muster_storage::{State, Timestamp};
use muster_types::agent::{Authorities, report_pause_secs};
use muster_types::cluster::CaRotation;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::node::Question;

/// How many machines a sentence names.
const NAMED_MAX: usize = 20;

/// One agent of a machine: that of its OS, or that of a system in memory.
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

/// The answer of a node to [`Question::AgentsWithCa`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentsWithCa {
    /// The agents that have said that they have saved the CA.
    pub having: BTreeSet<AgentId>,
    /// The others that have called lately.
    pub lacking: BTreeSet<AgentId>,
}

/// The CAs that agents are to trust.
pub fn authorities(state: &State) -> Option<Authorities> {
    let cluster = state.cluster()?;
    Some(Authorities {
        ca_sha256: cluster.ca_sha256().to_string(),
        next_ca_sha256: cluster.next_ca_sha256().map(|next| next.to_string()),
    })
}

/// The rotation as it stands. It asks all live nodes.
pub async fn status(cluster: &Cluster, rights: &Rights) -> CaRotation {
    let (identity, now) = (
        cluster.read(|state| state.cluster().cloned()),
        cluster.now(),
    );
    let Some(identity) = identity else {
        return CaRotation::default();
    };
    let mut status = CaRotation {
        ca_sha256: identity.ca_sha256().to_string(),
        ..CaRotation::default()
    };
    let Some((next, next_sha256)) = identity.next_ca.clone().zip(identity.next_ca_sha256()) else {
        return status;
    };
    let question = Question::AgentsWithCa {
        ca_sha256: next_sha256.to_string(),
    };
    let (nodes, answers) = tokio::join!(
        cluster.nodes_with_old_keys(),
        question.ask_live_nodes::<AgentsWithCa>(cluster)
    );
    let mut agents = AgentsWithCa::default();
    for answer in answers.into_iter().flatten() {
        agents.having.extend(answer.having);
        agents.lacking.extend(answer.lacking);
    }
    cluster.read(|state| {
        for (node, why) in nodes {
            let name = state.member(node).map(|member| member.name.clone());
            status.nodes_not_ready.extend(name);
            status.obstacles.push(why.to_string());
        }
        let machines = state.all::<Machine>();
        let lacking = machines.filter(|machine| lacks_ca(state, &agents, machine.uuid, now));
        status.agents_not_ready = lacking.map(|machine| name(rights, machine)).collect();
        status.obstacles.extend(of_agents(&status.agents_not_ready));
        status.obstacles.extend(of_installs(state, rights));
        status
            .obstacles
            .extend(of_discovery(state, next.since, now));
    });
    CaRotation {
        next_ca_sha256: Some(next_sha256.to_string()),
        next_ca_pem: Some(next.pem),
        began_at: Some(next.since.into()),
        ..status
    }
}

/// An agent in memory counts only while it calls. At its next boot, it is given the CA of that time.
fn lacks_ca(state: &State, heard: &AgentsWithCa, machine: Uuid, now: Timestamp) -> bool {
    let agents = state.agents_of(machine);
    let id = |credential| AgentId {
        machine,
        credential,
    };
    let installed = agents.and_then(|agents| Some(id(agents.system?.hash)));
    let in_memory = agents.and_then(|agents| Some(id(agents.memory?.hash)));
    let in_memory = in_memory.filter(|agent| heard.lacking.contains(agent));
    // The installer has left it only the old CA.
    let is_still_to_enroll = state.install(machine).is_some_and(|install| {
        state.admits_agent(machine, Admission::Install(install.present()), now)
    });
    let mut known = installed.into_iter().chain(in_memory);
    is_still_to_enroll || known.any(|agent| !heard.having.contains(&agent))
}

fn name(rights: &Rights, machine: &Machine) -> String {
    match rights.sees(&Target::machine(machine)) {
        true => machine.name.clone(),
        false => "<hidden>".to_owned(),
    }
}

fn of_agents(machines: &[String]) -> Option<String> {
    (!machines.is_empty()).then(|| {
        format!(
            "the agents of these machines lack the new CA, because they are off, busy, not enrolled yet or too old: {}",
            some_of(machines.iter(), NAMED_MAX)
        )
    })
}

fn of_installs(state: &State, rights: &Rights) -> Option<String> {
    let machine = state.machine_with_uuid(state.open_install()?.machine)?;
    Some(format!(
        "machine `{}` is being installed, and its installer knows only the old CA",
        name(rights, machine)
    ))
}

/// Machines that wait in the discovery system get the CA with the answer to their next report.
fn of_discovery(state: &State, since: Timestamp, now: Timestamp) -> Option<String> {
    let left = (3 * report_pause_secs(state.agents())).saturating_sub(now.secs_since(since));
    (left > 0 && state.agents() > 0).then(|| {
        format!(
            "machines that wait in the discovery system need up to {left} s more to get the new CA"
        )
    })
}
