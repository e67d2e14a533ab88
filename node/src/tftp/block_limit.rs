//! Keeps each block within one IP packet. Some firmware cannot reassemble fragments, and some firewalls drop them.

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use muster_raft::Cluster;
use muster_storage::model::Settings;
use rustix::net::sockopt;

use super::packet::{BLOCK_MIN, Request};

/// The bytes before a block: the headers of IP, UDP and TFTP.
const HEADERS_V4: u16 = 20 + 8 + 4;
const HEADERS_V6: u16 = 40 + 8 + 4;

/// Decides how long the blocks of a transfer may be. Clones share it.
#[derive(Clone)]
pub(super) struct BlockLimit {
    /// A copy of the setting `tftp_mtu`, because the sending threads must not wait for the state.
    site_mtu: Arc<AtomicU16>,
}

impl BlockLimit {
    pub fn new(cluster: &Cluster) -> Self {
        Self {
            site_mtu: Arc::new(site_mtu(cluster).into()),
        }
    }

    /// Reads the setting again.
    pub fn refresh(&self, cluster: &Cluster) {
        self.site_mtu.store(site_mtu(cluster), Ordering::Relaxed);
    }

    /// Lowers the block size of a request to what fits on the way from `server` to `client` (RFC 2348).
    pub fn apply(&self, request: &mut Request, server: IpAddr, client: SocketAddr) {
        let Some(block) = &mut request.block else {
            return;
        };
        // Without a route, the transfer fails anyway.
        let route_mtu = route_mtu(server, client).unwrap_or(u16::MAX);
        let mtu = route_mtu.min(self.site_mtu.load(Ordering::Relaxed));
        let headers = if server.is_ipv4() {
            HEADERS_V4
        } else {
            HEADERS_V6
        };
        *block = mtu.saturating_sub(headers).min(*block).max(BLOCK_MIN);
    }
}

fn site_mtu(cluster: &Cluster) -> u16 {
    let setting = cluster.read(|state| state.settings().tftp_mtu);
    setting.unwrap_or(Settings::TFTP_MTU_MAX)
}

/// The MTU of the interface towards the client, or a lower one that its route has or a router has reported. Connecting
/// sends nothing.
fn route_mtu(server: IpAddr, client: SocketAddr) -> io::Result<u16> {
    let socket = UdpSocket::bind((server, 0))?;
    socket.connect(client)?;
    let mtu = if server.is_ipv4() {
        sockopt::ip_mtu(&socket)?
    } else {
        sockopt::ipv6_mtu(&socket)?
    };
    Ok(u16::try_from(mtu).unwrap_or(u16::MAX))
}
