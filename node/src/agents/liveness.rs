//! When each agent last called this node. This is only in memory, and other nodes ask for it.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use muster_raft::Cluster;
use muster_site::agents_with_ca::{AgentId, AgentsWithCa};
use muster_site::liveness::{Heard, SILENCE_SECS};
use muster_storage::NodeId;
use muster_storage::model::Sha256;
use muster_types::agent::Authorities;
use parking_lot::Mutex;
use uuid::Uuid;

/// How often the node looks at its peers.
const LOOK: Duration = Duration::from_secs(1);

/// How often it forgets the machines that were deleted.
const TIDY: Duration = Duration::from_secs(600);

/// The last calls of agents. Cheap to clone.
#[derive(Clone, Default)]
pub struct Calls(Arc<Mutex<LivenessMemory>>);

#[derive(Default)]
struct LivenessMemory {
    last: HashMap<Uuid, Instant>,
    next_cas: BTreeMap<AgentId, SavedCa>,
    /// The live peers. None without a quorum.
    peers: Option<Vec<NodeId>>,
    /// Since when they are the same. After a change, agents need time to find another node.
    calm_since: Option<Instant>,
}

/// What an agent has said of its CAs in its last call.
struct SavedCa {
    at: Instant,
    /// The digest of the next CA.
    next: Option<Sha256>,
}

impl Calls {
    /// Notes that the agent of a machine has called.
    pub fn note(&self, machine: Uuid) {
        self.0.lock().last.insert(machine, Instant::now());
    }

    /// Notes which CA an agent has saved beside the present one.
    pub fn note_next_ca(&self, agent: AgentId, told: Option<&Authorities>) {
        let saved = SavedCa {
            at: Instant::now(),
            next: told.and_then(|told| told.next_ca_sha256.as_ref()?.parse().ok()),
        };
        self.0.lock().next_cas.insert(agent, saved);
    }

    /// The agents that have saved a CA, and the others that have called lately.
    pub fn with_ca(&self, ca_sha256: &str) -> AgentsWithCa {
        let (wanted, mut agents) = (ca_sha256.parse().ok(), AgentsWithCa::default());
        for (agent, saved) in &self.0.lock().next_cas {
            if saved.next.is_some() && saved.next == wanted {
                agents.having.insert(*agent);
            } else if saved.at.elapsed().as_secs() < SILENCE_SECS {
                agents.lacking.insert(*agent);
            }
        }
        agents
    }

    /// What this node has heard, of one machine or of all.
    pub fn heard(&self, machine: Option<Uuid>) -> Heard {
        let memory = self.0.lock();
        let age = |(machine, at): (&Uuid, &Instant)| {
            let millis = u64::try_from(at.elapsed().as_millis());
            (*machine, millis.unwrap_or(u64::MAX))
        };
        let millis_ago = match machine {
            Some(machine) => {
                let only = memory.last.get_key_value(&machine);
                only.into_iter().map(age).collect()
            }
            None => memory.last.iter().map(age).collect(),
        };
        Heard {
            calm_secs: memory.calm_since.map_or(0, |at| at.elapsed().as_secs()),
            millis_ago,
        }
    }

    /// Follows the peers, and forgets deleted machines. It never ends.
    pub async fn keep(self, cluster: Cluster) {
        let mut tidied_at = Instant::now();
        loop {
            let live = cluster.peers().into_iter().filter(|it| it.live);
            let peers = Vec::from_iter(live.map(|it| it.id));
            self.see(cluster.has_quorum().then_some(peers));
            if tidied_at.elapsed() > TIDY {
                tidied_at = Instant::now();
                self.tidy(&cluster);
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    fn see(&self, peers: Option<Vec<NodeId>>) {
        let mut memory = self.0.lock();
        if memory.peers != peers {
            memory.calm_since = peers.is_some().then(Instant::now);
            memory.peers = peers;
        }
    }

    fn tidy(&self, cluster: &Cluster) {
        cluster.read(|state| {
            let exists = |machine: Uuid| state.machine_with_uuid(machine).is_some();
            let mut memory = self.0.lock();
            memory.last.retain(|machine, _| exists(*machine));
            memory.next_cas.retain(|agent, _| agent.is_enrolled(state));
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_calm_ends_when_a_peer_or_the_quorum_goes() {
        let both = Some(vec![NodeId(1), NodeId(2)]);
        let one = Some(vec![NodeId(1)]);
        for (then, is_calm) in [(both.clone(), true), (one, false), (None, false)] {
            let calls = Calls::default();
            calls.see(both.clone());
            calls.0.lock().calm_since = Instant::now().checked_sub(Duration::from_secs(100));
            calls.see(then.clone());
            assert_eq!(calls.heard(None).calm_secs >= 100, is_calm, "{then:?}");
        }
    }
}
