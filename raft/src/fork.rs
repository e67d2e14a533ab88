//! Stops a node whose committed writes the rest of the cluster has lost.
//!
//! If a majority is rolled back while no intact node can tell it so, it elects a leader and writes another history. Raft
//! assumes that this never happens, and would mix the two histories. So each call of a leader is checked against the
//! committed log before Raft gets it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Status;

use crate::digests::step_out;
use crate::drain::Drain;
use crate::node::LocalNode;
use crate::types::{LogId, TypeConfig};
use crate::wire::{ballot_of, proto};

/// A status can be older than an entry. So a leader has lost an entry only if so many of its statuses lack it, for so long.
const LACKING_STATUSES: u32 = 10;
const LACKING_FOR: Duration = Duration::from_secs(2);

/// A committed entry that its author has lacked in every status since.
#[derive(Clone, Copy)]
struct LackingEntry {
    entry: LogId,
    since: Instant,
    statuses: u32,
}

/// Tells a leader that has lost its own entries from one whose status was only late.
#[derive(Default)]
pub struct LossDetector(Option<LackingEntry>);

impl LossDetector {
    /// Takes a status of the author of the last committed entry. Returns an entry that the author has lost.
    pub fn observe(
        &mut self,
        committed: LogId,
        is_lacking: impl Fn(&LogId) -> bool,
        now: Instant,
    ) -> Option<LogId> {
        let first = is_lacking(&committed).then_some(LackingEntry {
            entry: committed,
            since: now,
            statuses: 0,
        });
        self.0 = self.0.filter(|known| is_lacking(&known.entry)).or(first);
        let known = self.0.as_mut()?;
        known.statuses = known.statuses.saturating_add(1);
        let is_lost = known.statuses >= LACKING_STATUSES && now - known.since > LACKING_FOR;
        is_lost.then_some(known.entry)
    }
}

/// Compares the history of leaders with the committed log of this node.
pub struct ForkGuard {
    node: Arc<LocalNode>,
    drain: Arc<Drain>,
    /// The last entry that was known to be committed when this node started.
    committed_at_start: Option<LogId>,
    loss_detector: Mutex<LossDetector>,
    has_forked: AtomicBool,
}

impl ForkGuard {
    /// `applied` is the last entry in the stored state.
    pub fn new(node: &Arc<LocalNode>, drain: &Arc<Drain>, applied: Option<LogId>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            drain: Arc::clone(drain),
            committed_at_start: applied.max(node.log.position().committed),
            loss_detector: Mutex::default(),
            has_forked: AtomicBool::new(false),
        })
    }

    /// Checks entries or a heartbeat.
    pub fn check_append(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(), Status> {
        let position = self.node.log.position();
        let Some(committed) = position.committed.max(self.committed_at_start) else {
            return Ok(());
        };
        let mut compared = [request.leader_commit, None, None];
        // A deposed leader may have other entries that were never committed.
        if position.vote.is_none_or(|own| request.vote >= own) {
            let entries = request.entries.iter().map(|entry| entry.log_id);
            let mut ids = request.prev_log_id.into_iter().chain(entries);
            compared[1] = ids.clone().rfind(|id| id.index() <= committed.index());
            compared[2] = ids.find(|id| id.index() > committed.index());
        }
        self.check(committed, compared.into_iter().flatten())
    }

    /// Checks a snapshot that ends with this entry.
    pub fn check_snapshot(&self, last: Option<LogId>) -> Result<(), Status> {
        match self.committed() {
            Some(committed) => self.check(committed, last.into_iter()),
            None => Ok(()),
        }
    }

    /// Checks the status of a peer. A majority that was rolled back can have the same leader in the same term again, above
    /// all if its VMs resume with their memory. Then the ids of its entries agree with the lost ones, and only its shorter
    /// log shows the loss.
    pub fn check_status(&self, peer: u64, status: &proto::Status) {
        let durable = status.replication.as_ref().and_then(|told| told.durable);
        let Some(durable) = durable.filter(|_| status.quorum) else {
            return;
        };
        let is_lacking = |entry: &LogId| {
            let id = proto::LogId::from(entry);
            let is_author = ballot_of(durable.vote) == (id.term, id.node) && id.node == peer;
            is_author && status.last_log < id.index
        };
        // The status was made after this node started, so it cannot be older than this entry.
        if let Some(entry) = self.committed_at_start.filter(is_lacking) {
            return self.stop(entry);
        }
        let is_by_peer = |entry: &LogId| proto::LogId::from(entry).node == peer;
        let Some(committed) = self.committed().filter(is_by_peer) else {
            return;
        };
        let now = Instant::now();
        let lost = self
            .loss_detector
            .lock()
            .observe(committed, is_lacking, now);
        if let Some(entry) = lost {
            self.stop(entry);
        }
    }

    /// The last entry that this node knows to be committed.
    fn committed(&self) -> Option<LogId> {
        self.node
            .log
            .position()
            .committed
            .max(self.committed_at_start)
    }

    fn check(&self, committed: LogId, mut ids: impl Iterator<Item = LogId>) -> Result<(), Status> {
        if ids.any(|id| contradicts(id, committed, |index| self.node.log.id_at(index))) {
            self.stop(committed);
        }
        if self.has_forked.load(Ordering::Acquire) {
            return Err(Status::unavailable(
                "this node has committed writes that the leader lacks",
            ));
        }
        Ok(())
    }

    fn stop(&self, committed: LogId) {
        if self.has_forked.swap(true, Ordering::AcqRel) {
            return;
        }
        let why = format!(
            "it has committed writes, up to log entry {}, that the other nodes have lost, as after the rollback of their \
             VMs. It has stopped in order to keep these writes. {} may be their only copy, so do not delete it: see `A \
             node was rolled back` in docs/operate/cluster.md",
            committed.index(),
            self.node.options.data_dir.display()
        );
        step_out(&self.node, &self.drain, why);
    }
}

/// Whether no log can hold both the entry `other` and the committed log that ends with `committed`.
pub fn contradicts(other: LogId, committed: LogId, own_at: impl Fn(u64) -> Option<LogId>) -> bool {
    let (other_leader, own_leader) = (other.committed_leader_id(), committed.committed_leader_id());
    if other_leader == own_leader {
        return false;
    }
    if other.index() > committed.index() {
        return other_leader < own_leader;
    }
    other_leader > own_leader
        || other.index() == committed.index()
        || own_at(other.index()).is_some_and(|own| own != other)
}
