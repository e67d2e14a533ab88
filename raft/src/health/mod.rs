//! The one health verdict: whether this node takes and commits log entries (ADR 31).
//!
//! Each node judges itself, from its own log and from the status messages of its peers, and tells them the result.
//! Nothing is written for that. The checks stand in [`HealthMonitor::judge`], the most specific cause first.

mod paths;
pub(crate) mod progress;
mod unreachable;

pub use paths::{BrokenPath, Paths};
pub use unreachable::health_of_peer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::node::{Health, HealthState, LocalNode, View};
use crate::rollback::Rollback;
use crate::wire::proto;
use progress::{LogSample, ProgressTracker, STALL};

/// Between two verdicts.
const LOOK: Duration = Duration::from_millis(100);

/// A large entry gets more time to commit: as much as a link of this speed needs.
const SLOW_LINK_BYTES_PER_MS: usize = 1000;

/// Keeps the health verdict of this node up to date.
pub struct HealthMonitor {
    node: Arc<LocalNode>,
    rollback: Arc<Rollback>,
    pub paths: Arc<Paths>,
    tracker: Mutex<ProgressTracker>,
    /// Has one more owner for each snapshot that is being received.
    snapshots: Arc<()>,
}

impl HealthMonitor {
    pub fn new(node: &Arc<LocalNode>, rollback: &Arc<Rollback>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            rollback: Arc::clone(rollback),
            paths: Paths::new(node),
            tracker: Mutex::new(ProgressTracker::new(Instant::now())),
            snapshots: Arc::default(),
        })
    }

    /// Renews the verdict for as long as the node runs.
    pub async fn run(self: Arc<Self>) {
        let mut ticks = interval(LOOK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.refresh();
        }
    }

    /// This node counts as making progress for as long as the returned value lives.
    pub fn receive_snapshot(&self) -> impl Sized + use<> {
        Arc::clone(&self.snapshots)
    }

    /// Judges this node now. If the state has changed, peers are told at once. Never waits for the replicated state.
    pub fn refresh(&self) -> Health {
        // Held to the end, so that an older verdict cannot replace a newer one.
        let mut tracker = self.tracker.lock();
        let view = self.node.exact_view();
        tracker.note(self.sample(&view), Instant::now());
        let health = self.judge(&view, &tracker).unwrap_or(Health::HEALTHY);
        self.node.health.send_if_modified(|known| {
            let has_changed = known.state != health.state;
            if has_changed {
                log_change(&health);
            }
            known.clone_from(&health);
            has_changed
        });
        health
    }

    /// What this node tells its peers about replication.
    pub fn report(&self, view: &View) -> proto::Replication {
        let health = self.node.health.borrow().clone();
        proto::Replication {
            health: health.state.name().to_owned(),
            reason: health.reason,
            committed: view.committed,
            progressing: self.tracker.lock().is_progressing(Instant::now()),
            in_quorum: self.node.has_quorum(),
            rolled_back: self.node.abstentions().rolled_back,
            durable: self.rollback.durable(view),
            durable_on_peers: self.rollback.durable_on_peers(),
            broken_paths: self.paths.report(),
            peer_addresses: addresses_of_live_peers(&self.node, view),
        }
    }

    fn sample(&self, view: &View) -> LogSample {
        let node = &self.node;
        let peers = view
            .nodes
            .keys()
            .filter_map(|peer| node.peers.live_contact(*peer));
        LogSample {
            leading: view.leading,
            last_log: view.last_log,
            committed: view.committed,
            cluster_committed: peers.map(|contact| contact.committed()).max().unwrap_or(0),
            leader_contact: node.last_leader_contact(),
            receiving_snapshot: Arc::strong_count(&self.snapshots) > 1,
            latency: node.latency(),
        }
    }

    /// What is wrong with this node, if anything.
    fn judge(&self, view: &View, tracker: &ProgressTracker) -> Option<Health> {
        let node = &self.node;
        #[cfg(feature = "test-support")]
        if crate::test_support::Defect::HealthyWhileLive.is_in(node.memory.host()) {
            return None;
        }
        if let Some(fault) = node.fault() {
            return Some(Health::new(HealthState::Fault, fault));
        }
        if let Some(reason) = self.rollback.explain() {
            return Some(Health::new(HealthState::RolledBack, reason));
        }
        if let Some(path) = self.paths.blocking_replication(view) {
            return Some(path.health(node));
        }
        // An election is over within a moment, and changes no verdict.
        if !node.has_quorum() && (node.is_in_minority() || !node.has_caught_up()) {
            return Some(unreachable::no_quorum(node, view));
        }
        if view.leading {
            self.judge_leader(view, tracker)
        } else {
            self.judge_follower(tracker)
        }
    }

    fn judge_leader(&self, view: &View, tracker: &ProgressTracker) -> Option<Health> {
        let usual = STALL + self.node.latency().for_commit();
        let beyond_usual = tracker.commit_wait(Instant::now()).checked_sub(usual)?;
        let bytes = self.node.log.bytes_after(view.committed);
        if beyond_usual < Duration::from_millis((bytes / SLOW_LINK_BYTES_PER_MS) as u64) {
            return None;
        }
        let reason = "it leads, but no quorum acknowledges its log entries; check the disks of the other nodes, and that \
                      all NICs and switch ports between the nodes have the same MTU";
        Some(Health::new(HealthState::CannotCommit, reason))
    }

    fn judge_follower(&self, tracker: &ProgressTracker) -> Option<Health> {
        let node = &self.node;
        if let (_, Some(leader)) = node.leadership()
            && node.peers.health_state(leader) == HealthState::CannotCommit
        {
            let reason = format!("its leader {} commits no writes", node.name_of(leader));
            return Some(Health::new(HealthState::CannotCommit, reason));
        }
        let state = match tracker.follower_state(Instant::now()) {
            HealthState::Healthy if node.has_caught_up() => return None,
            HealthState::Healthy => HealthState::CatchingUp,
            state => state,
        };
        let reason = if state == HealthState::Stalled {
            format!(
                "it gets no log entries from the leader; check its disk, that the leader can connect to its port {}, \
                 and that all NICs and switch ports between them have the same MTU",
                node.options.peer_port
            )
        } else {
            "it is catching up with the leader".to_owned()
        };
        Some(Health::new(state, reason))
    }
}

/// Where the live peers of this node say that they listen.
fn addresses_of_live_peers(node: &LocalNode, view: &View) -> BTreeMap<u64, String> {
    let told = |peer: &u64| Some((*peer, node.peers.live_contact(*peer)?.status.address));
    let addresses = view.nodes.keys().filter_map(told);
    addresses
        .filter(|(_, address)| !address.is_empty())
        .collect()
}

fn log_change(health: &Health) {
    let (state, reason) = (health.state.name(), &health.reason);
    match health.state {
        HealthState::Healthy => tracing::info!("this node is healthy"),
        HealthState::CatchingUp => tracing::info!(state, reason, "this node is not healthy yet"),
        _ => tracing::warn!(state, reason, "this node is not healthy"),
    }
}
