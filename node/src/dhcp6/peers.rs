//! Which healthy peers hear the clients on a link. Nodes tell each other that outside the log.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use muster_raft::Cluster;
use muster_storage::NodeId;
use muster_storage::model::Subnet6;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::gossip::{Gossip, received};

/// How long the word of a peer counts. A healthy one repeats it twice a second.
const FRESH: Duration = Duration::from_millis(1500);

/// What a healthy node says while it serves DHCPv6.
#[derive(Debug, Serialize, Deserialize)]
pub struct Listening {
    /// Its addresses on the links on which it listens.
    pub addresses: Vec<Ipv6Addr>,
}

impl Gossip for Listening {
    const TAG: u8 = 0xe6;
}

/// What each peer has said last.
#[derive(Default)]
pub struct ListeningPeers(Mutex<BTreeMap<NodeId, (Listening, Instant)>>);

impl ListeningPeers {
    /// Notes what peers say, until the node stops.
    pub async fn follow(&self, cluster: &Cluster) {
        let mut messages = received(cluster);
        while let Some((peer, listening)) = messages.next().await {
            let mut peers = self.0.lock();
            peers.retain(|_, (_, heard)| heard.elapsed() < FRESH);
            peers.insert(peer, (listening, Instant::now()));
        }
    }

    /// The peers that listen on the link of a subnet.
    pub fn on_link_of(&self, subnet: &Subnet6) -> Vec<NodeId> {
        let peers = self.0.lock();
        let on_link = peers.iter().filter(|(_, (listening, heard))| {
            heard.elapsed() < FRESH
                && listening
                    .addresses
                    .iter()
                    .any(|address| subnet.cidr.contains(address))
        });
        on_link.map(|(peer, _)| *peer).collect()
    }
}
