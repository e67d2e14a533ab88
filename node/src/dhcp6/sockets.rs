//! The sockets of DHCPv6.
//!
//! One UDP socket hears relays and sends all replies. Clients on a link are heard by a packet socket, because only their
//! frames always have their MAC: NetworkManager puts it neither into its link-local address nor into its DUID.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{Ipv6Addr, SocketAddrV6};
use std::os::fd::AsRawFd as _;

use muster_storage::Mac;
use nix::libc;
use nix::sys::socket::{
    ControlMessage, ControlMessageOwned, LinkAddr, MsgFlags, SockaddrIn6, recvfrom, recvmsg,
    sendmsg, setsockopt, sockopt,
};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::batch_socket::register;
use crate::ethernet::frame::link_address;

/// The port of servers and relays.
pub const SERVER_PORT: u16 = 547;

/// The port of clients.
pub const CLIENT_PORT: u16 = 546;

/// The group to which clients send (RFC 8415 §7.1).
const SERVERS_AND_RELAYS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 1, 2);

/// The group to which relays send if they know no server.
const ALL_SERVERS: Ipv6Addr = Ipv6Addr::new(0xff05, 0, 0, 0, 0, 0, 1, 3);

/// The longest packet that is read whole. Longer ones then count as truncated.
const PACKET_MAX: usize = 4096;

/// A received packet.
pub struct Datagram {
    /// The UDP payload.
    pub payload: Vec<u8>,
    /// Its sender.
    pub source: Ipv6Addr,
    /// The port of its sender.
    pub source_port: u16,
    /// The address or group that it was sent to.
    pub destination: Ipv6Addr,
    /// The index of the interface on which it came.
    pub index: u32,
    /// The source MAC, if it came by a [`LinkSocket`].
    pub frame_source: Option<Mac>,
}

/// Port 547 on all addresses.
pub struct ServerSocket(AsyncFd<Socket>);

impl ServerSocket {
    /// Opens the port.
    pub fn open() -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV6, Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_only_v6(true)?;
        setsockopt(&socket, sockopt::Ipv6RecvPacketInfo, &true)?;
        socket.bind(&SocketAddrV6::new(Ipv6Addr::UNSPECIFIED, SERVER_PORT, 0, 0).into())?;
        register(socket).map(Self)
    }

    /// Waits for a packet.
    pub async fn receive(&self) -> io::Result<Datagram> {
        self.0.async_io(Interest::READABLE, Self::read).await
    }

    fn read(socket: &Socket) -> io::Result<Datagram> {
        let mut payload = vec![0; PACKET_MAX];
        let mut control = nix::cmsg_space!(libc::in6_pktinfo);
        let mut buffers = [IoSliceMut::new(&mut payload)];
        let received = recvmsg::<SockaddrIn6>(
            socket.as_raw_fd(),
            &mut buffers,
            Some(&mut control),
            MsgFlags::empty(),
        )?;
        let info = received.cmsgs()?.find_map(|message| match message {
            ControlMessageOwned::Ipv6PacketInfo(info) => Some(info),
            _ => None,
        });
        let (length, source) = (received.bytes, received.address);
        let (info, source) = info.zip(source).ok_or(io::ErrorKind::InvalidData)?;
        payload.truncate(length);
        Ok(Datagram {
            payload,
            source: source.ip(),
            source_port: source.port(),
            destination: info.ipi6_addr.s6_addr.into(),
            index: info.ipi6_ifindex,
            frame_source: None,
        })
    }

    /// Answers a packet, at this port of its sender. A relay gets the answer from the address that it has asked.
    pub fn reply(&self, request: &Datagram, port: u16, payload: &[u8]) -> io::Result<()> {
        let source = Some(request.destination).filter(|address| !address.is_multicast());
        // The route to a global address may lead out of another interface.
        let index = if request.source.is_unicast_link_local() {
            request.index
        } else {
            0
        };
        let info = libc::in6_pktinfo {
            ipi6_addr: libc::in6_addr {
                s6_addr: source.unwrap_or(Ipv6Addr::UNSPECIFIED).octets(),
            },
            ipi6_ifindex: index,
        };
        sendmsg(
            self.0.as_raw_fd(),
            &[IoSlice::new(payload)],
            &[ControlMessage::Ipv6PacketInfo(&info)],
            MsgFlags::MSG_DONTWAIT,
            Some(&SockaddrIn6::from(SocketAddrV6::new(
                request.source,
                port,
                0,
                index,
            ))),
        )?;
        Ok(())
    }
}

/// Keeps an interface in the groups of DHCPv6 servers, until it is dropped.
pub struct Membership {
    _socket: Socket,
}

impl Membership {
    /// Joins the groups. Linux then gives their packets to the [`ServerSocket`] too.
    pub fn join(index: u32) -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV6, Type::DGRAM, Some(Protocol::UDP))?;
        for group in [SERVERS_AND_RELAYS, ALL_SERVERS] {
            socket.join_multicast_v6(&group, index)?;
        }
        Ok(Self { _socket: socket })
    }
}

/// Hears the clients on the link of one interface.
pub struct LinkSocket {
    socket: AsyncFd<Socket>,
    index: u32,
}

impl LinkSocket {
    /// Opens the socket. It needs `CAP_NET_RAW`.
    pub fn open(index: u32) -> io::Result<Self> {
        // With protocol 0, nothing is received until the filter is in place.
        let socket = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
        socket.attach_filter(&[
            // Accept UDP (the next header, at offset 6) to the port of servers (at offset 42).
            SockFilter::new(0x30, 0, 0, 6),
            SockFilter::new(0x15, 0, 3, 17),
            SockFilter::new(0x28, 0, 0, 42),
            SockFilter::new(0x15, 0, 1, SERVER_PORT.into()),
            SockFilter::new(0x06, 0, 0, u32::from(u16::MAX)),
            SockFilter::new(0x06, 0, 0, 0),
        ])?;
        socket.bind(&link_address(index, libc::ETH_P_IPV6, None)?)?;
        Ok(Self {
            socket: register(socket)?,
            index,
        })
    }

    /// Whether such a socket hears this packet too.
    pub fn hears(datagram: &Datagram) -> bool {
        datagram.destination == SERVERS_AND_RELAYS
    }

    /// Waits for a packet.
    pub async fn receive(&self) -> io::Result<Datagram> {
        loop {
            let mut buffer = vec![0; PACKET_MAX];
            let read = |socket: &Socket| Ok(recvfrom::<LinkAddr>(socket.as_raw_fd(), &mut buffer)?);
            let (length, sender) = self.socket.async_io(Interest::READABLE, read).await?;
            buffer.truncate(length);
            let datagram = sender.and_then(|sender| self.datagram(&buffer, sender));
            if let Some(datagram) = datagram.filter(Self::hears) {
                return Ok(datagram);
            }
        }
    }

    /// Reads the headers of IPv6 and UDP. The socket also gets the frames of the VLANs on its interface, and skips them.
    fn datagram(&self, packet: &[u8], sender: LinkAddr) -> Option<Datagram> {
        if u32::try_from(sender.ifindex()) != Ok(self.index)
            || sender.pkttype() != libc::PACKET_MULTICAST
        {
            return None;
        }
        let (source, rest) = packet.get(8..)?.split_first_chunk::<16>()?;
        let (destination, udp) = rest.split_first_chunk::<16>()?;
        let length = u16::from_be_bytes(*udp.get(4..)?.first_chunk()?);
        Some(Datagram {
            payload: udp.get(8..udp.len().min(length.into()))?.to_vec(),
            source: Ipv6Addr::from(*source),
            source_port: u16::from_be_bytes(*udp.first_chunk()?),
            destination: Ipv6Addr::from(*destination),
            index: self.index,
            frame_source: sender.addr().filter(|_| sender.halen() == 6).map(Mac),
        })
    }
}
