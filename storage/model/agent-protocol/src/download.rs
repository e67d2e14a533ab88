//! How the agent downloads an image in checked pieces, and learns from a node which machine can send them (ADR 57).

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Sha256;

/// With this before the path of a file, a node sends the SHA-256 of each of its pieces, 32 bytes each.
pub const PIECES_PREFIX: &str = "/.pieces";

/// The HTTP status with which a node says, in place of that list, that its copy of the file is damaged.
pub const DAMAGED_STATUS: u16 = 409;

/// Where a machine posts its [`DownloadProgress`], below its own path.
pub const PROGRESS_PATH: &str = "download-progress";

/// How often it does that.
pub const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// The length of the pieces of a file; the last one may be shorter. Each machine in a chain delays the next by one piece,
/// so small files have small pieces.
pub fn piece_bytes(size: u64) -> u64 {
    (size / 4096).next_power_of_two().clamp(64 << 10, 1 << 20)
}

/// How far a machine has come with an image.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct DownloadProgress {
    /// The path of the image on the nodes.
    pub path: String,
    /// Its digest.
    pub sha256: Sha256,
    /// Its length in bytes.
    pub size: u64,
    /// How many bytes have arrived and are checked.
    pub received: u64,
    /// Bytes per second since the last report: those that have arrived, or once all are there, those that were used. None in
    /// the first report.
    pub rate: Option<u64>,
    /// Bytes per second from the start to the last piece.
    pub average_rate: u64,
    /// The machine that sends the image now. None if a node does.
    pub peer: Option<SocketAddr>,
    /// The machine that has sent most of it. None if the nodes have.
    pub main_peer: Option<IpAddr>,
    /// The port at which this machine passes the pieces on, if it has room for all of them.
    pub port: Option<u16>,
    /// Whether this is the last report.
    pub is_last: bool,
}

/// The answer to a [`DownloadProgress`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DownloadAdvice {
    /// Whether the machine may pass pieces on.
    pub shares: bool,
    /// The machine from which to get the rest. None means this node.
    pub peer: Option<SocketAddr>,
}
