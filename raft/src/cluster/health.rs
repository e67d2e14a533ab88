//! What the services ask about the health of this node and of the network to its peers.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::NodeId;

use super::Cluster;
use crate::latency::Latency;
use crate::membership;
use crate::node::{ForeignCaller, Health};
use crate::peer::DialFailure;
use crate::status::UnreachableAddresses;

impl Cluster {
    /// Whether this node takes and commits log entries, as of now.
    pub fn health(&self) -> Health {
        self.parts.health.refresh()
    }

    /// Whether this node is worse off than its peers, so that they should answer clients first. It is cheap, and at most
    /// a moment old.
    pub fn is_left_behind(&self) -> bool {
        self.parts.node.health.borrow().state.is_left_behind()
    }

    /// The slowest disk and link among the live nodes. A deadline for which other nodes must answer grows by it.
    pub fn latency(&self) -> Latency {
        self.parts.node.latency()
    }

    /// Whether this node gets all that was committed before the call, within `wait`. A slow site gets more time while it has
    /// a quorum.
    pub async fn catches_up_within(&self, wait: Duration) -> bool {
        let allowance = self.has_quorum().then(|| self.latency().for_read());
        let wait = wait + allowance.unwrap_or_default();
        matches!(
            tokio::time::timeout(wait, self.parts.reads.barrier()).await,
            Ok(Ok(()))
        )
    }

    /// The addresses of nodes at which machines get no answer, which the services of this node keep up to date.
    pub fn unreachable_addresses(&self) -> &UnreachableAddresses {
        &self.parts.unreachable
    }

    /// Whether a node with a certificate from another CA answers at the address of this member.
    pub fn is_displaced(&self, member: NodeId) -> bool {
        let link = self.parts.node.links.to(member.0);
        link.is_ok_and(|link| link.gate.failure() == Some(DialFailure::ForeignCluster))
    }

    /// A node of another cluster that takes this host for one of its members.
    pub fn foreign_caller(&self) -> Option<ForeignCaller> {
        self.parts.node.peers.foreign_caller()
    }

    /// Looks for the other members at these addresses (`HOST:PORT`) whenever this node has no quorum.
    pub fn search_peers_at(&self, addresses: Vec<String>) {
        let node = &self.parts.node;
        node.spawn(membership::search_moved_peers(Arc::clone(node), addresses));
    }
}
