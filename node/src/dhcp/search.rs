//! Finds the DHCP servers on a link by acting as a client, because only clients receive their replies.
//!
//! It sends an INFORM and a DISCOVER, from a MAC that no machine has. No address is bound, and the offered ones are free
//! again within a minute. Not every server answers an INFORM. But dnsmasq, which many routers run, answers it
//! immediately, and a DISCOVER only after it has pinged the address for three seconds.
//!
//! A node does not answer its own probes. So an answer from one of the host's addresses is that of another program there,
//! such as the dnsmasq of libvirt.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::LazyLock;
use std::time::Duration;

use dhcproto::v4::{
    CLIENT_PORT, DhcpOption, Flags, Message, MessageType, Opcode, OptionCode, SERVER_PORT,
};
use dhcproto::{Decodable as _, Encodable as _};
use muster_types::cluster::SYNTHETIC;
use nix::libc;
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::net::UdpSocket;

use super::interfaces::Interface;
use super::request::Request;
use crate::batch_socket;
use crate::ethernet::frame::link_address;

/// Largest reply that is read, in bytes.
const PACKET_MAX: usize = 2048;

/// Length of the UDP header.
const UDP: usize = 8;

/// The upper half of the transaction ids of this process. Each probe has its own lower half, because a link also gets the
/// answers on its VLANs.
static XID_START: LazyLock<u16> = LazyLock::new(rand::random);

/// Whether this process has sent a packet as a probe.
pub fn is_own(request: &Request) -> bool {
    request.xid >> 16 == u32::from(*XID_START) && request.client.mac == Some(SYNTHETIC)
}

/// The identifiers (option 54) of the servers on a link that answer within this time.
///
/// # Errors
/// Without `CAP_NET_RAW`, or if the link is down.
pub async fn servers(interface: &Interface, wait: Duration) -> io::Result<BTreeSet<Ipv4Addr>> {
    let xid = u32::from(*XID_START) << 16 | u32::from(rand::random::<u16>());
    let on_link = listen_socket(interface.index)?;
    let sender = send_socket(interface)?;
    if let Some(own) = interface.addresses.first() {
        ask(&sender, xid, MessageType::Inform, *own).await?;
    }
    ask(&sender, xid, MessageType::Discover, Ipv4Addr::UNSPECIFIED).await?;
    let mut found = BTreeSet::new();
    let mut end = std::pin::pin!(tokio::time::sleep(wait));
    loop {
        found.extend(tokio::select! {
            () = &mut end => return Ok(found),
            server = answer_on_link(&on_link, xid) => server?,
            server = answer_of_host(&sender, xid) => server?,
        });
    }
}

async fn answer_on_link(socket: &AsyncFd<Socket>, xid: u32) -> io::Result<Option<Ipv4Addr>> {
    let mut buffer = [0; PACKET_MAX];
    let read = |mut socket: &Socket| io::Read::read(&mut socket, &mut buffer);
    let length = socket.async_io(Interest::READABLE, read).await?;
    Ok(server_in(buffer.get(..length).unwrap_or_default(), xid))
}

/// A server on this host answers an INFORM without a frame on the link.
async fn answer_of_host(socket: &UdpSocket, xid: u32) -> io::Result<Option<Ipv4Addr>> {
    let mut buffer = [0; PACKET_MAX];
    let length = socket.recv(&mut buffer).await?;
    Ok(server_of(buffer.get(..length).unwrap_or_default(), xid))
}

/// A socket that receives DHCP replies on a link, even if a DHCP client on this host is bound to port 68.
fn listen_socket(index: u32) -> io::Result<AsyncFd<Socket>> {
    // With protocol 0, nothing is received until the filter is in place.
    let socket = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
    socket.attach_filter(&[
        // Load the protocol, skip the IP header, and load the ports. Accept UDP from port 67 or to port 68: dnsmasq
        // answers an INFORM at the port that sent it.
        SockFilter::new(0x30, 0, 0, 9),
        SockFilter::new(0x15, 0, 6, 17),
        SockFilter::new(0xb1, 0, 0, 0),
        SockFilter::new(0x48, 0, 0, 0),
        SockFilter::new(0x15, 2, 0, u32::from(SERVER_PORT)),
        SockFilter::new(0x48, 0, 0, 2),
        SockFilter::new(0x15, 0, 1, u32::from(CLIENT_PORT)),
        SockFilter::new(0x06, 0, 0, u32::from(u16::MAX)),
        SockFilter::new(0x06, 0, 0, 0),
    ])?;
    // Only a socket for all protocols also gets the frames that this host sends.
    socket.bind(&link_address(index, libc::ETH_P_ALL, None)?)?;
    batch_socket::register(socket)
}

fn send_socket(interface: &Interface) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_broadcast(true)?;
    socket.bind_device(Some(interface.name.as_bytes()))?;
    socket.bind(&SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0).into())?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket.into())
}

async fn ask(socket: &UdpSocket, xid: u32, kind: MessageType, ciaddr: Ipv4Addr) -> io::Result<()> {
    let mut message = Message::default();
    message
        .set_opcode(Opcode::BootRequest)
        .set_xid(xid)
        .set_ciaddr(ciaddr)
        .set_flags(Flags::default().set_broadcast())
        .set_chaddr(&SYNTHETIC.0);
    let options = message.opts_mut();
    options.insert(DhcpOption::MessageType(kind));
    options.insert(DhcpOption::ParameterRequestList(vec![
        OptionCode::SubnetMask,
        OptionCode::Router,
    ]));
    let bytes = message.to_vec().map_err(io::Error::other)?;
    let everyone = SocketAddrV4::new(Ipv4Addr::BROADCAST, SERVER_PORT);
    socket.send_to(&bytes, everyone).await.map(drop)
}

/// The server identifier in an IPv4 packet, if the packet answers one of our requests.
fn server_in(packet: &[u8], xid: u32) -> Option<Ipv4Addr> {
    let header = usize::from(packet.first()? & 0x0f) * 4;
    server_of(packet.get(header + UDP..)?, xid)
}

/// As [`server_in`], for the payload of a datagram.
fn server_of(payload: &[u8], xid: u32) -> Option<Ipv4Addr> {
    let message = Message::from_bytes(payload).ok()?;
    let ours = message.xid() == xid && message.opcode() == Opcode::BootReply;
    match message.opts().get(OptionCode::ServerIdentifier)? {
        DhcpOption::ServerIdentifier(server) if ours => Some(*server),
        _ => None,
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn an_offer_to_our_question_names_its_server() {
        let mut message = Message::default();
        message.set_opcode(Opcode::BootReply).set_xid(7);
        let server = Ipv4Addr::new(10, 0, 0, 9);
        let options = message.opts_mut();
        options.insert(DhcpOption::MessageType(MessageType::Offer));
        options.insert(DhcpOption::ServerIdentifier(server));
        let mut packet = vec![0; 20 + UDP];
        packet[0] = 0x45;
        packet.extend(message.to_vec().unwrap());
        assert_eq!(server_in(&packet, 7), Some(server));
        assert_eq!(server_in(&packet, 8), None, "another's");
        for length in 0..packet.len() {
            // A truncated packet may or may not parse, but must not panic.
            let _ = server_in(&packet[..length], 7);
        }
    }
}
