//! A copy of what openraft last reported. openraft's own watch must not be borrowed for long,
//! because its core would stop meanwhile.
//!
//! Who leads and who votes is copied at once. The positions in the log change several times for each
//! entry, so their copy may be a moment old.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::Fatal;
use openraft::{Instant as _, ServerState};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::store::Raft;

/// Entries by which a node may be behind to become a voter, or the leader.
const CAUGHT_UP: u64 = 256;

/// A leader whose quorum has been silent for as long as this has none. It allows for round trips of 450 ms.
const QUORUM_SILENCE: Duration = Duration::from_millis(1000);

/// Between two copies, while only the positions in the log change.
const PAUSE: Duration = Duration::from_millis(50);

/// The fault of a node that was told to stop.
const STOPPED: &str = "it is shutting down";

/// The fault of a node whose Raft ended by itself.
const ENDED: &str = "Raft has crashed, and the log says why. Restart the node";

/// What to do about a node that cannot read or write what it stores.
const MEND: &str = "check the disk of its data directory, then restart the node";

/// A node's own view of Raft.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View {
    /// The leader that this node follows.
    pub leader: Option<u64>,
    /// Whether this node leads.
    pub leading: bool,
    /// When a quorum last answered this leader.
    pub quorum_acked: Option<Instant>,
    /// The voters. While they change, there are two sets, the old and the new one, and an election
    /// or a commit may need a majority of each.
    pub voters: Vec<BTreeSet<u64>>,
    /// Everyone in Raft's membership, with an address.
    pub nodes: BTreeMap<u64, String>,
    /// Index of the last entry in this node's log.
    pub last_log: u64,
    /// Index of the last entry known to be committed.
    pub committed: u64,
    /// As leader: what each follower has.
    pub matched: BTreeMap<u64, u64>,
    /// Why this node has stopped taking part.
    pub fault: Option<String>,
}

impl View {
    /// Everyone who votes, the new ones and those about to lose their vote among them.
    pub fn all_voters(&self) -> BTreeSet<u64> {
        self.voters.iter().flatten().copied().collect()
    }

    /// Whether a node's vote counts, before and after a change that is under way.
    pub fn is_voter(&self, node: u64) -> bool {
        !self.voters.is_empty() && self.voters.iter().all(|voters| voters.contains(&node))
    }

    /// Whether the voters are being changed. If a node stops now, the old voters may lose their
    /// majority.
    pub fn voters_change(&self) -> bool {
        self.voters.len() > 1
    }

    /// Whether these nodes are enough to elect and to commit.
    pub fn is_quorum(&self, of: impl Fn(u64) -> bool) -> bool {
        let majority =
            |voters: &BTreeSet<u64>| voters.iter().filter(|id| of(**id)).count() > voters.len() / 2;
        !self.voters.is_empty() && self.voters.iter().all(majority)
    }

    /// Whether this node leads and a quorum has answered it lately.
    pub fn leads_quorum(&self, me: u64) -> bool {
        let alone = self.all_voters() == BTreeSet::from([me]);
        let answered = self
            .quorum_acked
            .is_some_and(|at| at.elapsed() < QUORUM_SILENCE);
        self.leading && (alone || answered)
    }

    /// As leader: whether a node has so much of the log that it can vote, or lead, without being waited
    /// for.
    pub fn has_caught_up(&self, node: u64) -> bool {
        let matched = self.matched.get(&node).copied().unwrap_or(0);
        matched > 0 && matched.saturating_add(CAUGHT_UP) >= self.last_log
    }

    /// Whether this node has stopped taking part by itself.
    fn failed(&self) -> bool {
        self.fault.as_deref().is_some_and(|fault| fault != STOPPED)
    }

    pub(super) fn read(raft: &Raft) -> Self {
        let metrics = raft.metrics().borrow_watched().clone();
        let leading = metrics.state == ServerState::Leader && metrics.running_state.is_ok();
        let membership = metrics.membership_config.membership();
        // openraft adds or removes one voter in a single entry. Until that is committed, it can be undone.
        let mut voters = metrics
            .committed_membership_config
            .get_joint_config()
            .clone();
        voters.retain(|old| !membership.get_joint_config().contains(old));
        voters.extend(membership.get_joint_config().iter().cloned());
        Self {
            leader: metrics.current_leader,
            leading: leading && metrics.current_leader == Some(metrics.id),
            quorum_acked: metrics
                .last_quorum_acked
                .and_then(|at| Instant::now().checked_sub(at.elapsed())),
            voters,
            nodes: membership
                .nodes()
                .map(|(id, address)| (*id, address.0.clone()))
                .collect(),
            last_log: metrics.last_log_index.unwrap_or(0),
            committed: metrics.local_committed.map_or(0, |id| id.index()),
            matched: metrics
                .replication
                .unwrap_or_default()
                .into_iter()
                .map(|(id, matched)| (id, matched.map_or(0, |id| id.index())))
                .collect(),
            fault: metrics.running_state.err().map(|fatal| match fatal {
                Fatal::Stopped => STOPPED.to_owned(),
                Fatal::StorageError(error) => format!("{error}; {MEND}"),
                fatal @ Fatal::Panicked => fatal.to_string(),
            }),
        }
    }
}

impl super::LocalNode {
    /// When the present leader last sent this node a heartbeat or entries. It changes too often to be in the view.
    pub fn last_leader_contact(&self) -> Option<Instant> {
        let contact = self.raft.metrics().borrow_watched().last_leader_contact?;
        Instant::now().checked_sub(contact.elapsed())
    }
}

fn measure(before: &View, now: &View) {
    if before.leader != now.leader {
        // The time without a leader belongs to the change that ends it.
        metrics::counter!("muster_raft_leader_changes_total")
            .increment(now.leader.is_some().into());
        tracing::info!(
            leader = now.leader,
            leading = now.leading,
            "the leader changed"
        );
    }
    metrics::gauge!("muster_raft_is_leader").set(f64::from(u8::from(now.leading)));
    metrics::gauge!("muster_raft_log_last_index").set(now.last_log as f64);
    metrics::gauge!("muster_raft_committed_index").set(now.committed as f64);
    metrics::gauge!("muster_raft_voters").set(now.all_voters().len() as f64);
    metrics::gauge!("muster_raft_members").set(now.nodes.len() as f64);
    metrics::gauge!("muster_raft_fault").set(f64::from(u8::from(now.failed())));
}

/// Keeps the view up to date.
pub async fn follow(raft: Raft, sender: watch::Sender<Arc<View>>) {
    let mut changes = raft.metrics();
    let mut roles = raft.server_metrics();
    let me = changes.borrow_watched().id;
    let mut roles_changed = false;
    loop {
        let view = Arc::new(View::read(&raft));
        if view.failed() {
            tracing::error!(
                error = view.fault,
                "this node has stopped taking part in the cluster"
            );
        }
        measure(&sender.borrow(), &view);
        let stopped = view.fault.is_some();
        sender.send_if_modified(|known| {
            let changed = *known != view;
            *known = Arc::clone(&view);
            changed
        });
        if stopped {
            return;
        }
        // openraft reports new roles before the rest, so this copy may still have the old ones. And
        // writes wait until a leader is seen to have its quorum.
        let is_settled = !roles_changed && (!view.leading || view.leads_quorum(me));
        roles_changed = is_settled && tokio::time::timeout(PAUSE, roles.changed()).await.is_ok();
        if changes.changed().await.is_err() {
            // Raft's own task is gone, and did not say why: it panicked.
            let last = View::read(&raft).fault;
            let fault = last.unwrap_or_else(|| ENDED.to_owned());
            sender.send_modify(|view| Arc::make_mut(view).fault = Some(fault));
            let view = sender.borrow();
            if view.failed() {
                tracing::error!(
                    error = view.fault,
                    "this node has stopped taking part in the cluster"
                );
            }
            measure(&view, &view);
            return;
        }
    }
}
