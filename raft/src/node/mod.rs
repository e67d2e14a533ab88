//! What every subject needs to know about this node: who it is, its state, what Raft last reported,
//! which peers are live, and the tasks that end with the node.

mod candidacy;
mod echo;
mod health;
mod measurements;
mod peer_status;
mod quorum;
pub(crate) mod view;

pub use candidacy::Abstentions;
pub use health::{Health, HealthState};
pub use peer_status::{Contact, ForeignCaller, PeerStatus};
pub use quorum::Minority;
pub use view::{View, follow};

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use muster_storage::model::Member;
use muster_storage::{Actor, NodeId};
use openraft::errors::Fatal;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use uuid::Uuid;

use crate::ClusterError;
use crate::disk::DataDisk;
use crate::latency::Latency;
use crate::options::NodeOptions;
use crate::peer::Links;
use crate::store::{ApplyProgress, LogStore, NodeMemory, OpenStores, Raft, note_end};

/// How long a node that stops waits for snapshots that are being made.
const JOBS: Duration = Duration::from_secs(10);

/// This node, as all subjects know it.
pub struct LocalNode {
    pub id: NodeId,
    pub cluster_id: Uuid,
    pub options: NodeOptions,
    pub raft: Raft,
    /// Only for reading: Raft writes the entries and the votes.
    pub log: LogStore,
    /// What Raft last reported.
    pub view: watch::Receiver<Arc<View>>,
    /// The state.
    pub memory: Arc<NodeMemory>,
    /// How far the log is applied to the state.
    pub progress: watch::Receiver<ApplyProgress>,
    pub disk: DataDisk,
    /// The ways to peers.
    pub links: Arc<Links>,
    pub peers: PeerStatus,
    pub latency: Mutex<Latency>,
    /// Since when this node has had no quorum.
    pub minority: Minority,
    /// The latest health verdict of this node.
    pub health: watch::Sender<Health>,
    /// Whether this node has once since its start been as far as a leader's commit.
    pub caught_up: AtomicBool,
    pub abstentions: Mutex<Abstentions>,
    /// Whether this node is about to stop.
    pub draining: watch::Sender<bool>,
    /// Why this node does not belong to the cluster any more.
    pub removed: OnceLock<String>,
    /// Why the answers of this node cannot be trusted.
    pub diverged: watch::Sender<Option<String>>,
    /// Cancelled when the node stops.
    pub stop: CancellationToken,
    pub tasks: TaskTracker,
    pub engine: OpenStores,
    /// The directory of a node in memory, which is removed with it.
    pub _scratch: Option<tempfile::TempDir>,
}

impl LocalNode {
    /// What Raft last reported. This is a copy, not a borrow: two borrows at the same time could
    /// block each other when somebody wants to write the view in between.
    pub fn view(&self) -> Arc<View> {
        Arc::clone(&self.view.borrow())
    }

    /// The view with the present positions in the log. It costs more than [`LocalNode::view`], in which they
    /// may be a moment old.
    pub fn exact_view(&self) -> View {
        View::read(&self.raft)
    }

    /// Runs a task until the node stops.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = task => {}
            }
        });
    }

    /// The author of what this node writes by itself.
    pub fn actor(&self) -> Actor {
        Actor(format!("node:{}", self.options.node_name))
    }

    /// Whether this node has caught up since it started, and has not been rolled back since.
    pub fn has_caught_up(&self) -> bool {
        self.caught_up.load(Ordering::Acquire) && !self.abstentions().rolled_back
    }

    /// The name of a member, in backticks, for messages. It never waits for the state.
    pub fn name_of(&self, id: u64) -> String {
        let name = self
            .memory
            .roster(|roster| Some(roster.member(NodeId(id))?.name.clone()));
        format!("`{}`", name.unwrap_or_else(|| id.to_string()))
    }

    /// Refuses when this node does not take part any more.
    pub fn check_running(&self) -> Result<(), ClusterError> {
        match self.fault() {
            Some(fault) => Err(ClusterError::Stopped(fault)),
            None => Ok(()),
        }
    }

    /// Why this node has stopped taking part.
    pub fn fault(&self) -> Option<String> {
        let diverged = self.diverged.borrow().clone();
        diverged
            .or_else(|| self.removed.get().cloned())
            .or_else(|| self.view().fault.clone())
            .or_else(|| self.disk.fault())
    }

    /// The cluster told this node that it does not belong any more.
    pub fn note_removal(&self, why: String) {
        // Told once already.
        let _ = self.removed.set(why);
    }

    /// Waits until an entry is applied here; false when the node stops.
    pub async fn wait_applied(&self, index: u64) -> bool {
        let mut progress = self.progress.clone();
        let reached = progress.wait_for(|progress| progress.applied >= index);
        reached.await.is_ok()
    }

    /// All members by the state; until this node has a state, those that Raft knows.
    pub fn members(&self) -> Vec<NodeId> {
        let mut members: Vec<NodeId> = self
            .memory
            .roster(|roster| roster.members().map(|member| member.id).collect());
        if members.is_empty() {
            members.extend(self.view().nodes.keys().map(|id| NodeId(*id)));
        }
        members
    }

    /// Whether a member is a witness.
    pub fn is_witness(&self, id: u64) -> bool {
        let is_witness = |member: &Member| member.witness;
        self.memory
            .roster(|roster| roster.member(NodeId(id)).is_some_and(is_witness))
    }

    /// Whether Raft answers within this time. If it does not, but the node itself says why and a
    /// restart would not help, that counts as an answer.
    pub async fn answers(&self, within: Duration) -> bool {
        let asked = self.raft.with_raft_state(|_| ());
        match tokio::time::timeout(within, asked).await {
            Ok(Err(Fatal::Panicked)) => false,
            Ok(_) => true,
            Err(_) => self.fault().is_some(),
        }
    }

    /// Ends everything that this node does, and closes its stores.
    pub async fn shut_down(&self) {
        self.stop.cancel();
        self.disk.close();
        let ended_well = self.raft.shutdown().await;
        if let Err(error) = &ended_well {
            tracing::warn!(%error, "Raft did not stop cleanly");
        }
        self.tasks.close();
        let ended = tokio::time::timeout(Duration::from_secs(5), self.tasks.wait()).await;
        if ended.is_err() {
            tracing::warn!("some tasks did not stop in time");
        }
        // Snapshots have stores open, and must not be writing when the process ends.
        let jobs = self.memory.jobs();
        jobs.close();
        if tokio::time::timeout(JOBS, jobs.wait()).await.is_err() {
            tracing::warn!("a snapshot was not finished in time");
        }
        if ended_well.is_ok()
            && let Err(error) = note_end(&self.engine.0)
        {
            tracing::warn!(%error, "cannot save how the log ends");
        }
        // Others may still have handles to this node. Its disk must be free for the next start anyway.
        self.engine.0.close();
    }

    /// Gives up a node that was just started, without waiting for anything.
    pub fn abandon(&self) {
        self.stop.cancel();
        self.engine.0.close();
    }
}
