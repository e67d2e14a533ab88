//! Messages that nodes send each other as JSON, outside the log and without any promise.

use muster_raft::Cluster;
use muster_storage::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_stream::wrappers::BroadcastStream;
use tokio_stream::{Stream, StreamExt as _};

/// One kind of such messages.
pub trait Gossip: Serialize + DeserializeOwned {
    /// Its first byte, which no other kind has.
    const TAG: u8;

    /// Sends it to all peers.
    fn tell(&self, cluster: &Cluster) {
        let mut message = vec![Self::TAG];
        if serde_json::to_writer(&mut message, self).is_ok() {
            cluster.gossip(message.into());
        }
    }

    /// None if the message is of another kind.
    fn decode(message: &[u8]) -> Option<Self> {
        serde_json::from_slice(message.strip_prefix(&[Self::TAG])?).ok()
    }
}

/// The messages of one kind that peers send from now on. A slow reader misses some.
pub fn received<T: Gossip>(cluster: &Cluster) -> impl Stream<Item = (NodeId, T)> + use<T> {
    BroadcastStream::new(cluster.gossips()).filter_map(|heard| {
        let (peer, bytes) = heard.ok()?;
        Some((peer, T::decode(&bytes)?))
    })
}
