//! The sockets of one interface: they receive packets in batches, and send replies as RFC 2131 §4.1
//! says. There are also sockets that belong to no interface, for packets that come and go by the
//! host's routes.

use std::collections::BTreeSet;
use std::io::{self, IoSlice};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::sync::Arc;

use dhcproto::v4::CLIENT_PORT;
use nix::libc;
use nix::sys::socket::{
    ControlMessage, MsgFlags, RecvMsg, SockaddrIn, sendmsg, setsockopt, sockopt,
};
use parking_lot::RwLock;
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

use super::inbox::{ReceivedPacket, packet};
use super::interfaces::{Interface, Routed};
use super::reply::Destination;
use crate::batch_socket::{BatchSocket, Inbox};
use crate::ethernet::frame::FrameSocket;

/// Size of the receive buffer. It holds a burst of a few thousand packets while a batch is decided.
const RECEIVE_BUFFER: usize = 4 << 20;

/// Which of the two ports of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// 67: DHCP and proxyDHCP.
    Server,
    /// 4011: PXE boot server.
    BootServer,
}

/// The sockets of one served interface, or those for packets that arrive on any other interface.
#[derive(Debug)]
pub struct LinkSockets {
    /// Its name.
    pub name: String,
    /// Its index; 0 for all others.
    pub index: u32,
    addresses: RwLock<Arc<[Ipv4Addr]>>,
    server: BatchSocket,
    boot_server: BatchSocket,
    server_port: u16,
    /// For replies to clients without an address. Absent if the process may not send raw frames:
    /// then these replies are broadcast.
    frames: Option<FrameSocket>,
    /// The interfaces on which packets may arrive. None means all.
    only_by: RwLock<Option<BTreeSet<u32>>>,
    /// Whether the interface has its own routing table (VRF).
    own_routes: bool,
}

impl LinkSockets {
    /// Opens the sockets of an interface.
    pub fn open(interface: &Interface, server_port: u16, boot_port: u16) -> io::Result<Self> {
        let frames = FrameSocket::open(interface.index)
            .inspect_err(|problem| {
                tracing::warn!(
                    interface = interface.name,
                    error = %problem,
                    "this node may not send raw frames (CAP_NET_RAW), so it broadcasts replies to clients without \
                     an address"
                );
            })
            .ok();
        Ok(Self {
            name: interface.name.clone(),
            index: interface.index,
            addresses: RwLock::new(interface.addresses.clone().into()),
            server: bind(Some(&interface.name), server_port)?,
            boot_server: bind(Some(&interface.name), boot_port)?,
            server_port,
            frames,
            only_by: RwLock::default(),
            own_routes: has_own_routes(&interface.name),
        })
    }

    /// Opens sockets that belong to no interface. They send by the host's routes. They receive
    /// packets to an address of this node that come in on an interface without sockets of its own.
    pub fn open_routed(server_port: u16, boot_port: u16) -> io::Result<Self> {
        Ok(Self {
            name: "any".to_owned(),
            index: 0,
            addresses: RwLock::new([].into()),
            server: bind(None, server_port)?,
            boot_server: bind(None, boot_port)?,
            server_port,
            frames: None,
            only_by: RwLock::default(),
            own_routes: false,
        })
    }

    /// Whether replies that leave its network go by the routes of the host.
    pub fn follows_routes(&self) -> bool {
        !self.own_routes
    }

    /// Sets the interfaces on which packets may arrive.
    pub fn set_routed(&self, routed: &Routed) {
        let mut only_by = self.only_by.write();
        only_by.clone_from(&routed.only_by);
    }

    fn admits(&self, packet: &ReceivedPacket) -> bool {
        let only_by = self.only_by.read();
        let only_by = only_by.as_ref();
        only_by.is_none_or(|wanted| wanted.contains(&packet.interface))
    }

    /// Its IPv4 addresses now.
    pub fn addresses(&self) -> Arc<[Ipv4Addr]> {
        Arc::clone(&self.addresses.read())
    }

    /// Sets its addresses.
    pub fn set_addresses(&self, addresses: &[Ipv4Addr]) {
        if *self.addresses() != *addresses {
            let mut current = self.addresses.write();
            *current = addresses.into();
        }
    }

    fn socket(&self, port: Port) -> &BatchSocket {
        match port {
            Port::Server => &self.server,
            Port::BootServer => &self.boot_server,
        }
    }

    /// Waits for a batch of packets.
    pub async fn receive(&self, port: Port, inbox: &mut Inbox) -> io::Result<Vec<ReceivedPacket>> {
        let admitted = |message: &RecvMsg<'_, '_, SockaddrIn>, clocks| {
            packet(message, self.addresses(), port, clocks).filter(|packet| self.admits(packet))
        };
        self.socket(port).receive(inbox, admitted).await
    }

    /// Sends a reply from `source`, an address of this node.
    pub fn send(
        &self,
        port: Port,
        source: Ipv4Addr,
        destination: Destination,
        bytes: &[u8],
    ) -> io::Result<()> {
        match (destination, &self.frames) {
            (Destination::Udp(to), _) => self.send_udp(port, source, to, bytes),
            (Destination::Frame(mac, to), Some(frames)) => {
                frames.send(mac, SocketAddrV4::new(source, self.server_port), to, bytes)
            }
            (Destination::Frame(..), None) => {
                let everyone = SocketAddrV4::new(Ipv4Addr::BROADCAST, CLIENT_PORT);
                self.send_udp(port, source, everyone, bytes)
            }
        }
    }

    fn send_udp(
        &self,
        port: Port,
        source: Ipv4Addr,
        to: SocketAddrV4,
        bytes: &[u8],
    ) -> io::Result<()> {
        let info = libc::in_pktinfo {
            ipi_ifindex: 0,
            ipi_spec_dst: libc::in_addr {
                s_addr: u32::from_ne_bytes(source.octets()),
            },
            ipi_addr: libc::in_addr { s_addr: 0 },
        };
        sendmsg(
            self.socket(port).socket().as_raw_fd(),
            &[IoSlice::new(bytes)],
            &[ControlMessage::Ipv4PacketInfo(&info)],
            MsgFlags::MSG_DONTWAIT,
            Some(&SockaddrIn::from(to)),
        )?;
        Ok(())
    }
}

/// Whether the interface has a master. This is true in a VRF, and for bridge ports, which have no address.
fn has_own_routes(interface: &str) -> bool {
    let master = Path::new("/sys/class/net").join(interface).join("master");
    master.exists()
}

/// The offset at which a socket filter reads the packet type, and the type of a frame to this host (linux/filter.h,
/// linux/if_packet.h).
const PACKET_TYPE: u32 = 0xffff_f004;
const TO_HOST: u32 = 0;

/// A UDP socket on all addresses of one interface. It is bound to the device, so that broadcasts arrive and leave on
/// the right link. Without an interface, the socket receives no broadcasts.
fn bind(interface: Option<&str>, port: u16) -> io::Result<BatchSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    // One socket for each interface shares the port.
    socket.set_reuse_address(true)?;
    socket.set_broadcast(true)?;
    match interface {
        Some(interface) => socket.bind_device(Some(interface.as_bytes()))?,
        None => socket.attach_filter(&[
            SockFilter::new(0x20, 0, 0, PACKET_TYPE),
            SockFilter::new(0x15, 0, 1, TO_HOST),
            SockFilter::new(0x06, 0, 0, u32::MAX),
            SockFilter::new(0x06, 0, 0, 0),
        ])?,
    }
    // Without CAP_NET_ADMIN, net.core.rmem_max limits the size. A smaller buffer is not an error.
    if setsockopt(&socket, sockopt::RcvBufForce, &RECEIVE_BUFFER).is_err() {
        let _ = socket.set_recv_buffer_size(RECEIVE_BUFFER);
    }
    setsockopt(&socket, sockopt::Ipv4PacketInfo, &true)?;
    setsockopt(&socket, sockopt::ReceiveTimestampns, &true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port).into())?;
    BatchSocket::new(socket)
}
