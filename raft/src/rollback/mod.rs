//! A node whose disk was rolled back, as with the snapshot of a VM, has forgotten entries and votes that it promised to
//! keep (ADR 32).
//!
//! It cannot see that by itself, but its peers remember what it had. When it learns of the loss, it
//!
//! 1. refuses all calls of Raft, so that it counts for no quorum,
//! 2. finds out from its peers which leaders it may follow ([`floor`]), and takes entries from these,
//! 3. votes and stands for election again when it has caught up.
//!
//! If a majority was rolled back unnoticed, it has begun another history. [`crate::fork`] stops the nodes that have the old one.

mod floor;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tonic::Status;

use crate::node::{LocalNode, View};
use crate::reads::Reads;
use crate::wire::{Ballot, ballot_of, proto};
use floor::Floor;

/// Between two attempts to finish a recovery.
const RETRY: Duration = Duration::from_millis(100);

/// The way back of a node that was rolled back.
#[derive(Clone, Copy)]
struct Recovery {
    detected: Instant,
    /// None until enough peers have been heard.
    floor: Option<Floor>,
}

/// Detects that this node was rolled back, and keeps it harmless until it has caught up.
pub struct Rollback {
    node: Arc<LocalNode>,
    recovery: Mutex<Option<Recovery>>,
    detections: Notify,
    /// The most that each peer has said it had synced.
    durable_on_peers: Mutex<BTreeMap<u64, proto::Durable>>,
}

impl Rollback {
    /// `is_unfinished` says that the node was stopped during a recovery.
    pub fn new(node: &Arc<LocalNode>, is_unfinished: bool) -> Arc<Self> {
        let rollback = Arc::new(Self {
            node: Arc::clone(node),
            recovery: Mutex::default(),
            detections: Notify::new(),
            durable_on_peers: Mutex::default(),
        });
        if is_unfinished {
            rollback.begin_recovery();
        }
        rollback
    }

    /// What this node has synced, for its peers to remember.
    pub fn durable(&self, view: &View) -> Option<proto::Durable> {
        let flushed = self.node.raft.watch_log_progress().get()?;
        let last = flushed.last_log_id.map_or(0, |id| id.index());
        Some(proto::Durable {
            vote: Some((&flushed.vote).into()),
            // Only committed entries are never truncated.
            index: last.min(view.committed),
        })
    }

    /// What this node remembers of its peers.
    pub fn durable_on_peers(&self) -> BTreeMap<u64, proto::Durable> {
        self.durable_on_peers.lock().clone()
    }

    /// Forgets a peer that has left the cluster.
    pub fn forget(&self, peer: u64) {
        self.durable_on_peers.lock().remove(&peer);
    }

    /// Takes the status of a peer: remembers what the peer has, and checks what it remembers of this node.
    pub fn heard(&self, peer: u64, status: &proto::Status) {
        let Some(told) = &status.replication else {
            return;
        };
        if let Some(durable) = told.durable {
            let mut remembered = self.durable_on_peers.lock();
            let most = remembered.entry(peer).or_default();
            most.index = most.index.max(durable.index);
            if ballot_of(durable.vote) > ballot_of(most.vote) {
                most.vote = durable.vote;
            }
        }
        // Once a quorum has confirmed the log of this node, older memories do not count. A peer with a fault may
        // remember another history.
        if self.node.caught_up.load(Ordering::Acquire) || !status.fault.is_empty() {
            return;
        }
        if let Some(promised) = told.durable_on_peers.get(&self.node.id.0) {
            let (vote, highest) = self.position();
            if ballot_of(promised.vote) > vote || promised.index > highest {
                self.begin_recovery();
            }
        }
    }

    /// Checks a call of a leader before Raft gets it. `acknowledged` is the last entry that this node has acknowledged
    /// to that leader.
    pub fn admit_leader(&self, leader: Ballot, acknowledged: u64) -> Result<(), Status> {
        if acknowledged > 0 {
            let (vote, highest) = self.position();
            // Only a later leader can have removed the entry.
            if acknowledged > highest && leader >= vote {
                self.begin_recovery();
            }
        }
        match self.recovery() {
            Some(recovery) if recovery.floor.is_none_or(|floor| leader < floor.vote) => {
                Err(refusal())
            }
            _ => Ok(()),
        }
    }

    /// Checks a request for a vote before Raft gets it.
    pub fn admit_candidate(&self, request: &proto::VoteRequest) -> Result<(), Status> {
        let Some(recovery) = self.recovery() else {
            return Ok(());
        };
        let has_everything = |floor: Floor| {
            ballot_of(request.vote) >= floor.vote
                && request
                    .last
                    .is_some_and(|last| last.index >= floor.committed)
        };
        if floor::is_majority_rolled_back(&self.node) && recovery.floor.is_some_and(has_everything)
        {
            return Ok(());
        }
        Err(refusal())
    }

    /// Checks a request to take over leadership before Raft gets it.
    pub fn admit_handover(&self) -> Result<(), Status> {
        self.recovery().map_or(Ok(()), |_| Err(refusal()))
    }

    /// What this node waits for, if it was rolled back.
    pub fn explain(&self) -> Option<String> {
        let next = match self.recovery()?.floor {
            Some(_) if self.node.has_quorum() => "it is catching up",
            Some(_) => "it waits for a leader that has all committed writes",
            None => {
                "it waits until the other nodes have a quorum without it, or until all of them are live"
            }
        };
        Some(format!(
            "its data directory is older than what it has acknowledged, as after the rollback of a VM, so it does not \
             vote; {next}"
        ))
    }

    /// Carries each recovery to its end. Runs as long as the node.
    pub async fn run(self: Arc<Self>, reads: Arc<Reads>) {
        loop {
            self.detections.notified().await;
            self.save(true).await;
            while !self.has_caught_up(&reads).await {
                sleep(RETRY).await;
            }
            self.save(false).await;
            self.node.caught_up.store(true, Ordering::Release);
            let mut recovery = self.recovery.lock();
            *recovery = None;
            self.node
                .change_abstentions(|abstentions| abstentions.rolled_back = false);
            tracing::info!("this node has caught up after its rollback, and votes again");
        }
    }

    async fn has_caught_up(&self, reads: &Reads) -> bool {
        let Some(floor) = self.recovery().and_then(|recovery| recovery.floor) else {
            return false;
        };
        reads.barrier().await.is_ok() && self.position().0 >= floor.vote
    }

    /// Saves whether a recovery is under way, so that a restart does not end it.
    async fn save(&self, is_rolled_back: bool) {
        if let Err(error) = self.node.log.set_rolled_back(is_rolled_back).await {
            tracing::error!(%error, "cannot save whether this node was rolled back");
        }
    }

    fn begin_recovery(&self) {
        #[cfg(feature = "test-support")]
        if crate::test_support::Defect::IgnoreRollback.is_in(self.node.memory.host()) {
            return;
        }
        let mut recovery = self.recovery.lock();
        if recovery.is_some() {
            return;
        }
        *recovery = Some(Recovery {
            detected: Instant::now(),
            floor: None,
        });
        self.node
            .change_abstentions(|abstentions| abstentions.rolled_back = true);
        self.detections.notify_one();
        metrics::counter!("muster_raft_rollbacks_total").increment(1);
        tracing::error!(
            "this node has lost log entries or votes that it had synced, so its disk was rolled back or does not keep \
             what it syncs; it does not vote until it has caught up"
        );
    }

    /// The recovery that is under way, with its floor if that can be known by now.
    fn recovery(&self) -> Option<Recovery> {
        let mut current = self.recovery.lock();
        let recovery = current.as_mut()?;
        if recovery.floor.is_none() {
            recovery.floor = floor::find(&self.node, recovery.detected);
        }
        Some(*recovery)
    }

    /// The vote of this node, and the highest index that it has had since it started.
    fn position(&self) -> (Ballot, u64) {
        let position = self.node.log.position();
        let vote = ballot_of(position.vote.as_ref().map(Into::into));
        (vote, position.highest.max(self.node.memory.reach()))
    }
}

fn refusal() -> Status {
    Status::unavailable("this node was rolled back, and has not caught up yet")
}
