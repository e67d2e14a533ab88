//! Who leads, and whether there is a quorum, as far as this node knows.

use std::time::Duration;

use muster_storage::NodeId;
use openraft::ReadPolicy;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::LocalNode;

/// Longer than an election takes on fast disks and links: without a quorum for as long as this nobody waits any more.
const ELECTION: Duration = Duration::from_secs(2);
/// Between two looks for a quorum.
const RETRY: Duration = Duration::from_millis(25);

/// Since when a node has had no quorum.
#[derive(Default)]
pub struct Minority(Mutex<Option<Instant>>);

impl Minority {
    /// Notes whether there is a quorum now; called often.
    pub fn note(&self, quorum: bool) {
        let mut since = self.0.lock();
        if quorum {
            *since = None;
        } else if since.is_none() {
            *since = Some(Instant::now());
        }
    }

    /// Whether there has been no quorum for longer than this.
    pub fn has_lasted(&self, duration: Duration) -> bool {
        let since = self.0.lock();
        since.is_some_and(|since| since.elapsed() > duration)
    }
}

impl LocalNode {
    /// Whether there has been no quorum for longer than an election takes. A slow site gets more time, if enough voters are
    /// live to elect at all.
    pub fn is_in_minority(&self) -> bool {
        let can_elect = || {
            self.view()
                .is_quorum(|voter| voter == self.id.0 || self.peers.is_live(voter))
        };
        self.minority.has_lasted(ELECTION)
            && (!can_elect()
                || self
                    .minority
                    .has_lasted(ELECTION + self.latency().for_election()))
    }

    /// Whether this node leads, or else which node does, if that is known. A node that the leader
    /// does not reach yet learns about it from its peers.
    pub fn leadership(&self) -> (bool, Option<u64>) {
        let view = self.view();
        if view.leading {
            return (true, None);
        }
        let followed = view
            .leader
            .filter(|leader| *leader != self.id.0 && !self.peers.is_dead(*leader));
        let claims = || {
            let live = self.peers.live().borrow().clone();
            live.into_iter().find(|peer| {
                self.peers
                    .contact(*peer)
                    .is_some_and(|contact| contact.status.quorum)
            })
        };
        (false, followed.or_else(claims))
    }

    /// The leader, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        match self.leadership() {
            (true, _) => Some(self.id),
            (false, leader) => leader.map(NodeId),
        }
    }

    /// As leader: the index through which a read must have been applied.
    pub async fn own_read_index(&self) -> Option<u64> {
        let linearizer = self
            .raft
            .get_read_linearizer(ReadPolicy::ReadIndex)
            .await
            .ok()?;
        Some(linearizer.read_log_id().index())
    }

    /// Whether this node leads with a quorum, or follows a live leader that says it has one.
    pub fn has_quorum(&self) -> bool {
        if self.fault().is_some() {
            return false;
        }
        let view = self.view();
        if view.leading {
            return view.leads_quorum(self.id.0);
        }
        let (_, leader) = self.leadership();
        leader
            .and_then(|leader| self.peers.contact(leader))
            .is_some_and(|contact| contact.live() && contact.status.quorum)
    }

    /// Waits until there is a quorum; false when there has been none for longer than an election takes.
    pub async fn outlast_election(&self) -> bool {
        let mut view = self.view.clone();
        loop {
            if self.has_quorum() {
                return true;
            }
            if self.is_in_minority() || self.check_running().is_err() {
                return false;
            }
            let _ = tokio::time::timeout(RETRY, view.changed()).await;
        }
    }
}
