//! Finds the DHCP servers on a link by acting as a client, because only clients receive their replies.
//!
//! It sends an INFORM and a DISCOVER, from a MAC that no machine has. No address is bound, and the offered ones are free
//! again within a minute. Not every server answers an INFORM. But dnsmasq, which many routers run, answers it
//! immediately, and a DISCOVER only after it has pinged the address for three seconds.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use dhcproto::v4::{
    CLIENT_PORT, DhcpOption, Flags, Message, MessageType, Opcode, OptionCode, SERVER_PORT,
};
use dhcproto::{Decodable as _, Encodable as _};
use muster_types::cluster::SYNTHETIC;
use nix::libc;
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::unix::AsyncFd;

use super::interfaces::Interface;
use crate::batch_socket;
use crate::ethernet::frame::link_address;

/// Largest reply that is read, in bytes.
const PACKET_MAX: usize = 2048;

/// Length of the UDP header.
const UDP: usize = 8;

/// The identifiers (option 54) of the servers on a link that answer within this time.
///
/// # Errors
/// Without `CAP_NET_RAW`, or if the link is down.
pub async fn servers(interface: &Interface, wait: Duration) -> io::Result<BTreeSet<Ipv4Addr>> {
    let xid = rand::random();
    let socket = listen_socket(interface.index)?;
    if let Some(own) = interface.addresses.first() {
        ask(interface, xid, MessageType::Inform, *own)?;
    }
    ask(interface, xid, MessageType::Discover, Ipv4Addr::UNSPECIFIED)?;
    let mut found = BTreeSet::new();
    let end = tokio::time::Instant::now() + wait;
    while let Ok(ready) = tokio::time::timeout_at(end, socket.readable()).await {
        let mut ready = ready?;
        let mut buffer = [0; PACKET_MAX];
        let read = |socket: &AsyncFd<Socket>| io::Read::read(&mut socket.get_ref(), &mut buffer);
        match ready.try_io(read) {
            Ok(Ok(length)) => {
                found.extend(server_in(buffer.get(..length).unwrap_or_default(), xid))
            }
            Ok(Err(problem)) if problem.kind() == io::ErrorKind::Interrupted => {}
            Ok(Err(problem)) => return Err(problem),
            Err(_would_block) => {}
        }
    }
    Ok(found)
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
    socket.bind(&link_address(index, libc::ETH_P_IP, None)?)?;
    batch_socket::register(socket)
}

fn ask(interface: &Interface, xid: u32, kind: MessageType, ciaddr: Ipv4Addr) -> io::Result<()> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_broadcast(true)?;
    socket.bind_device(Some(interface.name.as_bytes()))?;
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
    socket.send_to(&bytes, &everyone.into()).map(drop)
}

/// The server identifier in an IPv4 packet, if the packet answers one of our requests.
fn server_in(packet: &[u8], xid: u32) -> Option<Ipv4Addr> {
    let header = usize::from(packet.first()? & 0x0f) * 4;
    let message = Message::from_bytes(packet.get(header + UDP..)?).ok()?;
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
