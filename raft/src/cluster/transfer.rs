//! Handing leadership to another node, if need be through the witness (ADR 48).

use muster_storage::NodeId;

use super::Cluster;
use crate::ClusterError;
use crate::wire::proto::manage_request::Change;

/// How often the witness waits for a node to catch up that the old leader has not reached for a while.
const ATTEMPTS: usize = 3;

impl Cluster {
    /// Hands leadership to a node, or to the one that has most of the log.
    pub async fn transfer(&self, to: Option<NodeId>) -> Result<(), ClusterError> {
        match to {
            Some(to) if self.is_only_way_to(to) => self.transfer_through_witness(to).await,
            _ => {
                self.ask_leader(Change::TransferTo(to.map_or(0, |id| id.0)))
                    .await
            }
        }
    }

    async fn ask_leader(&self, change: Change) -> Result<(), ClusterError> {
        let author = self.actor().into();
        self.parts.membership.request(change, author).await
    }

    /// Whether this node is a witness that hears a server which the leader does not hear.
    fn is_only_way_to(&self, to: NodeId) -> bool {
        let node = &self.parts.node;
        let leader = node.leader().filter(|leader| *leader != to);
        let told = leader.and_then(|leader| node.peers.live_contact(leader.0)?.status.replication);
        self.is_witness()
            && node.peers.is_live(to.0)
            && !node.is_witness(to.0)
            && told.is_some_and(|told| !told.peer_addresses.contains_key(&to.0))
    }

    /// If that fails, this witness hands leadership back by itself.
    async fn transfer_through_witness(&self, to: NodeId) -> Result<(), ClusterError> {
        let _relay = self.parts.leadership.relay.lock().await;
        self.ask_leader(Change::TransferToWitness(self.node_id().0))
            .await?;
        let mut result = Ok(());
        for _ in 0..ATTEMPTS {
            result = self.ask_leader(Change::TransferTo(to.0)).await;
            if !matches!(result, Err(ClusterError::Refused(_))) {
                break;
            }
        }
        result
    }
}
