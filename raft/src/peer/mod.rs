//! The links to peers: gRPC over mutual TLS. The other end of a link is in [`crate::peer_server`].

mod breakable;
pub(crate) mod commits;
pub(crate) mod dial;
mod link;
mod moved;
mod network;
pub(crate) mod refusal;

pub use breakable::Breakable;
#[cfg(feature = "test-support")]
pub use dial::Gate;
pub use dial::{DialFailure, DialTarget, join_channel};
pub use link::{Links, PeerClient, PeerLink, SideChannel};
pub use muster_common::root_cause;
pub use network::PeerNetwork;
pub use refusal::{PeerRefusal, REMOVED};

use std::time::Duration;

/// Metadata of every call but Join.
pub mod header {
    pub const CLUSTER: &str = "muster-cluster";
    pub const FROM: &str = "muster-from";
    pub const TO: &str = "muster-to";
    /// Where the caller listens.
    pub const ADDRESS: &str = "muster-address";
}

/// The largest message: an entry may hold a large bundle of objects.
pub const MESSAGE_BYTES: usize = 64 << 20;
/// Octets of a snapshot in one message.
pub const CHUNK_BYTES: usize = 512 << 10;
/// For connecting by TCP and the TLS handshake together. They take two round trips, so it allows for 450 ms each.
pub const CONNECT_TIMEOUT: Duration = Duration::from_millis(1000);
/// A peer is pinged when nothing has arrived from it for so long.
pub const KEEP_ALIVE: Duration = Duration::from_millis(1000);
/// A connection is closed if the answer to a ping takes longer. It allows for two lost packets at a round trip of 250 ms.
pub const PING_TIMEOUT: Duration = Duration::from_millis(2000);
