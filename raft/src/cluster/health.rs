//! What the services ask about the health of this node and of the network to its peers.

use std::sync::Arc;

use muster_storage::NodeId;

use super::Cluster;
use crate::membership;
use crate::node::{ForeignCaller, Health};
use crate::peer::DialFailure;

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
