//! A socket for the messages of Neighbor Discovery on one interface (RFC 4861).

use std::io::{self, IoSlice};
use std::net::{Ipv6Addr, SocketAddrV6};
use std::os::fd::AsRawFd as _;

use nix::libc;
use nix::sys::socket::{ControlMessage, MsgFlags, SockaddrIn6, recvfrom, sendmsg};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::batch_socket;

/// The group of all hosts on the link (RFC 4291 §2.7.1).
pub const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);

/// The hop limit of all these messages. It proves that no router forwarded them (§6.1.1).
const HOP_LIMIT: u32 = 255;

/// Receives the messages of one type, and sends any. The kernel fills in and checks the checksums.
#[derive(Debug)]
pub struct Icmpv6Socket {
    socket: AsyncFd<Socket>,
    index: u32,
}

impl Icmpv6Socket {
    /// Opens the socket on the interface with this index. It needs `CAP_NET_RAW`.
    pub fn open(index: u32, received_type: u8) -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV6, Type::RAW, Some(Protocol::ICMPV6))?;
        socket.attach_filter(&[
            // Check the type and the hop limit. The socket does not get the IPv6 header, so the hop limit is read at
            // offset 7 of the network layer (SKF_NET_OFF).
            SockFilter::new(0x30, 0, 0, 0),
            SockFilter::new(0x15, 0, 3, received_type.into()),
            SockFilter::new(0x30, 0, 0, 0xfff0_0007),
            SockFilter::new(0x15, 0, 1, HOP_LIMIT),
            SockFilter::new(0x06, 0, 0, u32::from(u16::MAX)),
            SockFilter::new(0x06, 0, 0, 0),
        ])?;
        socket.bind_device_by_index_v6(index.try_into().ok())?;
        socket.set_unicast_hops_v6(HOP_LIMIT)?;
        socket.set_multicast_hops_v6(HOP_LIMIT)?;
        socket.set_multicast_if_v6(index)?;
        socket.set_multicast_loop_v6(false)?;
        let socket = batch_socket::register(socket)?;
        Ok(Self { socket, index })
    }

    /// Also receives what is sent to this group.
    pub fn join(&self, group: Ipv6Addr) -> io::Result<()> {
        self.socket.get_ref().join_multicast_v6(&group, self.index)
    }

    /// Lets the programs of this host hear what is sent to a group.
    pub fn include_own_host(&self) -> io::Result<()> {
        self.socket.get_ref().set_multicast_loop_v6(true)
    }

    /// Lets [`Self::send_as`] name a source that is not an address of this host.
    pub fn allow_any_source(&self) -> io::Result<()> {
        self.socket.get_ref().set_freebind_v6(true)
    }

    /// Sends a message from this source address.
    pub fn send_as(&self, source: Ipv6Addr, message: &[u8], to: Ipv6Addr) -> io::Result<()> {
        let info = libc::in6_pktinfo {
            ipi6_addr: libc::in6_addr {
                s6_addr: source.octets(),
            },
            ipi6_ifindex: self.index,
        };
        sendmsg(
            self.socket.as_raw_fd(),
            &[IoSlice::new(message)],
            &[ControlMessage::Ipv6PacketInfo(&info)],
            MsgFlags::MSG_DONTWAIT,
            Some(&SockaddrIn6::from(SocketAddrV6::new(to, 0, 0, self.index))),
        )?;
        Ok(())
    }

    /// Waits for a message for which `read` has a result. It gets the message and its sender.
    pub async fn next<T>(&self, read: impl Fn(&[u8], Ipv6Addr) -> Option<T>) -> io::Result<T> {
        loop {
            let mut buffer = [0; 1500];
            let receive =
                |socket: &Socket| Ok(recvfrom::<SockaddrIn6>(socket.as_raw_fd(), &mut buffer)?);
            let (length, from) = self.socket.async_io(Interest::READABLE, receive).await?;
            let message = buffer.get(..length).unwrap_or_default();
            if let Some(result) = from.and_then(|from| read(message, from.ip())) {
                return Ok(result);
            }
        }
    }

    /// Sends a message. The kernel takes the link-local address as the source if the destination is link-local.
    pub fn send(&self, message: &[u8], to: Ipv6Addr) -> io::Result<()> {
        let to = SocketAddrV6::new(to, 0, 0, self.index);
        self.socket.get_ref().send_to(message, &to.into())?;
        Ok(())
    }
}
