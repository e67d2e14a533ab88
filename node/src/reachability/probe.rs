//! One probe of a boot service, and a look at the links of this host.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use nix::net::if_::InterfaceFlags;
use serde::{Deserialize, Serialize};
use tokio::net::{TcpStream, UdpSocket};

use crate::ethernet::interface_entries;

/// A read request (RFC 1350 §5) that a node answers without opening, logging or counting anything.
pub const TFTP_PROBE: &[u8] = b"\0\x01.muster-probe\0octet\0";
/// The answer, an error packet. It comes from the port that was asked, so a stateful firewall lets it back in.
pub const TFTP_PROBE_ANSWER: &[u8] = b"\0\x05\0\x01probe\0";

/// A service without which no machine boots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum BootService {
    Tftp,
    Http,
}

impl BootService {
    pub async fn answers(self, at: SocketAddr, patience: Duration) -> bool {
        let probe = async {
            match self {
                Self::Tftp => ask_tftp(at).await,
                Self::Http => TcpStream::connect(at).await.map(drop),
            }
        };
        matches!(tokio::time::timeout(patience, probe).await, Ok(Ok(())))
    }
}

async fn ask_tftp(server: SocketAddr) -> io::Result<()> {
    let any: IpAddr = match server {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    socket.send(TFTP_PROBE).await?;
    socket
        .recv(&mut [0; TFTP_PROBE_ANSWER.len()])
        .await
        .map(drop)
}

/// The addresses of this host whose interface is down or has no carrier. Blocks.
pub(super) fn addresses_without_carrier() -> BTreeSet<IpAddr> {
    let interfaces = interface_entries().into_iter().flatten();
    interfaces
        .filter(|interface| !interface.flags.contains(InterfaceFlags::IFF_RUNNING))
        .filter_map(|interface| interface.routable())
        .collect()
}
