//! Handing leadership over, and taking it over from a leader that has ended.

mod disk_fault;
pub(crate) mod election_timer;
pub(crate) mod ended_leader;
mod step_down;
mod witness;

pub use disk_fault::leave_with_faulty_disk;
pub use election_timer::time_elections;
pub use ended_leader::{ended_leader, succeed_ended_leader};
pub use step_down::step_down_when_stuck;
pub use witness::hand_over_as_witness;

use std::sync::Arc;
use std::time::Duration;

use openraft::errors::Fatal;
use tokio::sync::{Mutex, MutexGuard};

use crate::ClusterError;
use crate::health::health_of_peer;
use crate::node::{HealthState, LocalNode, View};

/// For a change of the voters to end before leadership is handed over.
const SETTLING: Duration = Duration::from_secs(3);
/// For another node to be elected.
const ELECTION: Duration = Duration::from_secs(3);

/// Who leads in this node's place.
pub struct Leadership {
    node: Arc<LocalNode>,
    /// Held while the voters change and while leadership is handed over. Otherwise a leader could
    /// leave in the middle of a change.
    handover: Mutex<()>,
    /// Held while this witness takes leadership in order to hand it to a certain node.
    pub relay: Mutex<()>,
}

impl Leadership {
    /// Nothing is handed over yet.
    pub fn new(node: &Arc<LocalNode>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            handover: Mutex::default(),
            relay: Mutex::default(),
        })
    }

    fn settling_time(&self) -> Duration {
        SETTLING + self.node.latency().for_write()
    }

    /// Keeps leadership here, for a change of the voters, for as long as what is returned lives.
    pub async fn keep(&self) -> MutexGuard<'_, ()> {
        self.handover.lock().await
    }

    /// Hands leadership over, and waits until another node leads.
    ///
    /// # Errors
    /// [`ClusterError::NoLeader`] when a certain node is asked for and this one does not lead, or another one
    /// was elected: the request is then for the present leader.
    pub async fn transfer(&self, to: Option<u64>) -> Result<(), ClusterError> {
        if to.is_some_and(|to| to != self.node.id.0 && self.node.is_witness(to)) {
            return Err(ClusterError::Refused(
                "that node is a witness, which leads only while no other node can".into(),
            ));
        }
        self.transfer_to_any(to).await
    }

    /// The same, also to a witness.
    pub async fn transfer_to_any(&self, to: Option<u64>) -> Result<(), ClusterError> {
        let node = &self.node;
        if to == Some(node.id.0) {
            return Ok(());
        }
        let turn = tokio::time::timeout(self.settling_time(), self.handover.lock());
        let _turn = turn.await.map_err(|_| {
            ClusterError::Refused("the voters are still being changed; try again".into())
        })?;
        let view = node.exact_view();
        if !view.leading {
            return to.map_or(Ok(()), |_| Err(ClusterError::NoLeader));
        }
        let asked = to;
        let to = match to {
            Some(to) if !view.is_voter(to) => {
                return Err(ClusterError::Refused("that node is not a voter".into()));
            }
            Some(to) if !node.peers.is_live(to) => {
                let has_witness = node
                    .members()
                    .iter()
                    .any(|member| node.is_witness(member.0));
                let advice =
                    "; if only the link between the rooms is down, run this command on the witness";
                let advice = if has_witness { advice } else { "" };
                return Err(ClusterError::Refused(format!(
                    "that node is not live{advice}"
                )));
            }
            Some(to) if !self.takes_work(to) => {
                return Err(ClusterError::Refused("that node is draining".into()));
            }
            Some(to) if !self.can_lead(to) => {
                let reason = health_of_peer(node, to).reason;
                return Err(ClusterError::Refused(format!(
                    "that node is not healthy: {reason}"
                )));
            }
            Some(to) => {
                self.wait_caught_up(to, view.last_log).await?;
                to
            }
            None => self.best_voter(&view).ok_or_else(|| {
                ClusterError::Refused(
                    "no other voter is live and healthy, or all of them are draining".into(),
                )
            })?,
        };
        let stopped = |error: Fatal<_>| ClusterError::Stopped(error.to_string());
        let trigger = node.raft.trigger();
        trigger.transfer_leader(to).await.map_err(stopped)?;
        let mut view = node.view.clone();
        let other =
            |view: &Arc<View>| !view.leading && view.leader.is_some_and(|now| now != node.id.0);
        let election = ELECTION + node.latency().for_election();
        let leader = match tokio::time::timeout(election, view.wait_for(other)).await {
            Ok(Ok(view)) => view.leader,
            _ => return Err(ClusterError::Timeout),
        };
        match asked {
            Some(asked) if leader != Some(asked) => Err(ClusterError::NoLeader),
            _ => Ok(()),
        }
    }

    /// Waits until a voter has the entry `newest`, and nearly all that came after it. Once the hand-over has begun, it has
    /// only a lease to get the rest. If it misses that, writes pause until the next election.
    async fn wait_caught_up(&self, to: u64, newest: u64) -> Result<(), ClusterError> {
        let mut view = self.node.view.clone();
        let has_newest = |view: &View| view.matched.get(&to) >= Some(&newest);
        let close =
            |view: &Arc<View>| !view.leading || (has_newest(view) && view.has_caught_up(to));
        match tokio::time::timeout(self.settling_time(), view.wait_for(close)).await {
            Ok(Ok(view)) if view.leading => Ok(()),
            Ok(_) => Err(ClusterError::NoLeader),
            Err(_) => Err(ClusterError::Refused(
                "that node is still catching up; try again when `muster cluster status` shows it \
                 without a lag"
                    .into(),
            )),
        }
    }

    /// Whether leadership may be handed to a peer. One that is catching up is waited for.
    pub fn can_lead(&self, peer: u64) -> bool {
        let state = self.node.peers.health_state(peer);
        state == HealthState::CatchingUp || !state.is_left_behind()
    }

    /// A peer that is draining still does what no other node can, and a witness cannot do the leader's work.
    fn takes_work(&self, peer: u64) -> bool {
        self.node.options.witness || !self.node.peers.is_draining(peer)
    }

    /// The voter that can lead and has most of the log, except for this node, witnesses and nodes that are draining.
    fn best_voter(&self, view: &View) -> Option<u64> {
        let node = &self.node;
        let others = view.nodes.keys().copied().filter(|id| {
            *id != node.id.0
                && view.is_voter(*id)
                && !node.is_witness(*id)
                && self.can_lead(*id)
                && self.takes_work(*id)
        });
        others.max_by_key(|id| (!node.peers.is_draining(*id), view.matched.get(id)))
    }

    /// Hands leadership over if another node can lead. If no other voter is live and stays, this node
    /// keeps it.
    pub async fn hand_over(&self) -> Result<(), ClusterError> {
        let view = self.node.view();
        if !view.leading || self.best_voter(&view).is_none() {
            return Ok(());
        }
        self.transfer(None).await
    }

    /// Waits until a change of the voters has ended. During a change the old voters need a majority
    /// too, and without this node they may not have one. Without a quorum the change does not end: this
    /// then gives up after a while, without an error.
    pub async fn settle(&self) -> Result<(), ClusterError> {
        let mut view = self.node.view.clone();
        let settled = view.wait_for(|view| !view.voters_change());
        match tokio::time::timeout(self.settling_time(), settled).await {
            Err(_) if self.node.has_quorum() => Err(ClusterError::Refused(
                "the voters are still being changed; try again when `muster cluster status` shows every node as voter"
                    .into(),
            )),
            _ => Ok(()),
        }
    }
}
