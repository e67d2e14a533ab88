//! The packets that DHCP receives, each with its interface and its time of arrival.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use nix::libc;
use nix::sys::socket::{ControlMessageOwned, RecvMsg, SockaddrIn};

use super::request::Arrival;
use super::socket::Port;
use crate::batch_socket::{BatchSizes, Clocks, Inbox, payload};

/// The packets of a batch are decided together.
const SIZES: BatchSizes = BatchSizes {
    first_read: 4,
    read: 32,
    batch: 128,
};

/// A packet that came in.
#[derive(Debug)]
pub struct ReceivedPacket {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// Where it arrived.
    pub arrival: Arrival,
    /// When the kernel received it.
    pub received: Instant,
    /// Index of the interface by which it came.
    pub interface: u32,
}

/// The buffers for one port.
pub fn buffers() -> Inbox {
    Inbox::new(
        SIZES,
        Some(nix::cmsg_space!(libc::in_pktinfo, libc::timespec)),
    )
}

/// A packet from a socket whose interface has these addresses. For a socket without an interface the list is empty, and
/// the packet's destination address stands for its link.
pub fn packet(
    message: &RecvMsg<'_, '_, SockaddrIn>,
    addresses: Arc<[Ipv4Addr]>,
    port: Port,
    now: Clocks,
) -> Option<ReceivedPacket> {
    let envelope = envelope(message)?;
    Some(ReceivedPacket {
        bytes: payload(message),
        arrival: Arrival {
            link: if addresses.is_empty() {
                [envelope.destination].into()
            } else {
                addresses
            },
            source: envelope.source,
            destination: envelope.destination,
            boot_server: port == Port::BootServer,
        },
        received: now.arrival(envelope.stamped),
        interface: envelope.interface,
    })
}

/// The metadata of a packet, from the kernel.
struct Envelope {
    source: SocketAddrV4,
    destination: Ipv4Addr,
    interface: u32,
    stamped: Option<SystemTime>,
}

/// None if the packet is not IPv4, and so cannot be answered.
fn envelope(message: &RecvMsg<'_, '_, SockaddrIn>) -> Option<Envelope> {
    let source = message.address?;
    let (mut destination, mut stamped) = (None, None);
    for control in message.cmsgs().ok()? {
        match control {
            ControlMessageOwned::Ipv4PacketInfo(info) => {
                // `ipi_spec_dst` is the local address for a reply. For unicast it equals the destination.
                let unicast = info.ipi_addr.s_addr == info.ipi_spec_dst.s_addr;
                let address = Ipv4Addr::from(info.ipi_addr.s_addr.to_ne_bytes());
                let to = if unicast {
                    address
                } else {
                    Ipv4Addr::BROADCAST
                };
                destination = Some((to, u32::try_from(info.ipi_ifindex).ok()?));
            }
            ControlMessageOwned::ScmTimestampns(since_epoch) => {
                stamped = SystemTime::UNIX_EPOCH.checked_add(Duration::from(since_epoch));
            }
            _ => {}
        }
    }
    let (destination, interface) = destination?;
    Some(Envelope {
        source: SocketAddrV4::new(source.ip(), source.port()),
        destination,
        interface,
        stamped,
    })
}
