//! Finds peers after several nodes got new addresses.
//!
//! A node that has moved dials its peers, and so tells them where it is. They pass that on to the nodes that have moved
//! too. If all have moved, one address from `--join` is enough: the node that answers there learns of all that dial it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::node::LocalNode;
use crate::wire::proto;

/// Between two searches, and the most that one call may take.
const SEARCH_EVERY: Duration = Duration::from_secs(2);

/// Takes from the status of a peer where to dial the members that this node does not hear.
pub fn learn_addresses(node: &LocalNode, status: &proto::Status) {
    let told = status
        .replication
        .iter()
        .flat_map(|told| &told.peer_addresses);
    for (peer, address) in told {
        if *peer != node.id.0 && !node.peers.is_live(*peer) {
            node.links.note_address(*peer, address.clone());
        }
    }
}

/// Looks at these addresses for members that are not live. Runs as long as the node.
pub async fn search_moved_peers(node: Arc<LocalNode>, seeds: Vec<String>) {
    loop {
        sleep(SEARCH_EVERY).await;
        // A quorum keeps the member records up to date.
        if node.has_quorum() {
            continue;
        }
        let peers = node.members().into_iter().map(|member| member.0);
        let missing: Vec<u64> = peers
            .filter(|peer| *peer != node.id.0 && !node.peers.is_live(*peer))
            .collect();
        let attempts = missing
            .iter()
            .flat_map(|peer| seeds.iter().map(|seed| try_address(&node, *peer, seed)));
        futures::future::join_all(attempts).await;
    }
}

/// Uses the address from now on if the peer answers there. TLS proves that it is this peer.
async fn try_address(node: &LocalNode, peer: u64, address: &str) {
    let Ok(mut channel) = node.links.side_channel(peer, Some(address.to_owned())) else {
        return;
    };
    // Any call will do that all versions know, and that changes nothing.
    let call = channel.client.is_draining(proto::IsDrainingRequest {});
    if matches!(timeout(SEARCH_EVERY, call).await, Ok(Ok(_))) {
        node.links.note_address(peer, address.to_owned());
    }
}
