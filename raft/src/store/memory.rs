//! The state of this node in memory, with what is needed to keep it: the rows on the disk, snapshots
//! of them, and the clock.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use muster_storage::engine::Rows;
use muster_storage::state::Digest;
use muster_storage::{Revision, State, Timestamp};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::task::TaskTracker;

use super::marks::Marks;
use super::roster::Roster;
use super::shared::SharedState;
use super::{RaftSnapshot, Snapshot};
use crate::clock::Clock;
use crate::host::NodeHost;
use crate::types::LogId;

/// How far this node has applied the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ApplyProgress {
    /// Index of the last applied log entry.
    pub applied: u64,
    /// Revision of the state.
    pub revision: Revision,
    /// Digest of the state.
    pub digest: Digest,
}

/// The state of this node, shared by everyone who reads it.
pub struct NodeMemory {
    pub(super) state: SharedState,
    pub(super) progress: watch::Sender<ApplyProgress>,
    /// Marked when an entry has changed something other than leases.
    pub(super) urgent: watch::Sender<()>,
    pub(super) rows: Arc<dyn Rows>,
    pub(super) clock: Clock,
    pub(super) host: NodeHost,
    pub(super) marks: Marks,
    /// Work on snapshots, outside of openraft's own tasks.
    pub(super) jobs: TaskTracker,
    pub(super) snapshots: PathBuf,
    /// The last entry that other rules may have decided.
    pub(super) rules_changed: AtomicU64,
    /// The latest snapshot on the disk.
    pub(super) current: Mutex<Option<Arc<Snapshot>>>,
}

impl NodeMemory {
    /// Reads the state as of now. `f` must be short: entries wait for it.
    pub fn read<T>(&self, f: impl FnOnce(&State) -> T) -> T {
        f(&self.state.read())
    }

    /// The same, unless that means to wait for a large entry or a large read.
    pub fn read_unless_busy<T>(&self, f: impl FnOnce(&State) -> T) -> Option<T> {
        self.state.read_unless_busy().map(|state| f(&state))
    }

    /// Reads who the members are, without waiting for the state. Raft's own calls must read nothing else.
    pub fn roster<T>(&self, f: impl FnOnce(&Roster) -> T) -> T {
        f(&self.state.roster())
    }

    /// Applies a proposal to this node's state alone, as a fault of memory or program would.
    #[cfg(feature = "test-support")]
    pub fn tamper(&self, proposal: muster_storage::Proposal) {
        let digest = self.state.write(|state| {
            let (at, revision) = (state.time(), state.revision());
            let proposals = vec![proposal];
            state.apply(revision, &muster_storage::CommandEntry { at, proposals });
            state.digest()
        });
        self.progress
            .send_modify(|progress| progress.digest = digest);
    }

    /// How far this node has applied the log, and a way to wait for more.
    pub fn progress(&self) -> watch::Receiver<ApplyProgress> {
        self.progress.subscribe()
    }

    /// A way to wait for changes of anything other than leases.
    pub fn urgent(&self) -> watch::Receiver<()> {
        self.urgent.subscribe()
    }

    /// Store of the rows, for snapshots that arrive.
    pub fn rows(&self) -> &Arc<dyn Rows> {
        &self.rows
    }

    /// Work on snapshots, for which a node that stops has to wait.
    pub fn jobs(&self) -> &TaskTracker {
        &self.jobs
    }

    /// The cluster's time as this node knows it.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// The host that this node runs on.
    pub fn host(&self) -> &NodeHost {
        &self.host
    }

    /// The cluster's time. Until this node has heard it, the time of its own clock.
    pub fn now(&self) -> Timestamp {
        self.read(|state| {
            let wall = || Timestamp(self.clock.wall()).max(state.time());
            self.time_of(state).unwrap_or_else(wall)
        })
    }

    /// The cluster's time as it goes with this state. Absent until this node has heard it.
    pub fn time_of(&self, state: &State) -> Option<Timestamp> {
        let count = self.clock.now()?;
        Some(Timestamp(count.saturating_sub(state.time_set_back())).max(state.time()))
    }

    /// The digests of the state at agreed entries.
    pub fn marks(&self) -> &Marks {
        &self.marks
    }

    /// Directory of the snapshots.
    pub fn snapshots(&self) -> &PathBuf {
        &self.snapshots
    }

    /// The last log entry that the rows hold, or that the snapshot on disk holds, if that is later.
    pub fn reach(&self) -> u64 {
        let current = self.current();
        let snapshot = current.and_then(|snapshot| snapshot.manifest().last);
        snapshot
            .map_or(0, |last| last.index)
            .max(self.progress.borrow().applied)
    }

    /// The last entry that other rules may have decided. The log must not keep it.
    pub fn rules_changed(&self) -> u64 {
        self.rules_changed.load(Ordering::Relaxed)
    }

    /// The latest snapshot on the disk.
    pub(super) fn current(&self) -> Option<Arc<Snapshot>> {
        let current = self.current.lock();
        current.clone()
    }

    /// Tells those who wait that everything up to an entry is applied.
    pub(super) fn advance(&self, applied: LogId) {
        let (revision, digest) = self.read(|state| (state.revision(), state.digest()));
        self.progress.send_replace(ApplyProgress {
            applied: applied.index(),
            revision,
            digest,
        });
        metrics::gauge!("muster_raft_applied_index").set(applied.index() as f64);
    }

    fn set_current(&self, snapshot: Arc<Snapshot>) {
        let mut current = self.current.lock();
        if let Some(old) = current.replace(snapshot) {
            old.retire();
        }
    }

    /// Makes a snapshot of the rows.
    pub(super) fn build(&self) -> io::Result<RaftSnapshot> {
        let start = Instant::now();
        let snapshot = Arc::new(Snapshot::build(&*self.rows, &self.snapshots)?);
        self.set_current(Arc::clone(&snapshot));
        metrics::histogram!("muster_raft_snapshot_build_seconds").record(start.elapsed());
        Ok(RaftSnapshot {
            meta: snapshot.meta()?,
            snapshot,
        })
    }
}
