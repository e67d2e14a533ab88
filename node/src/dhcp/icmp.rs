//! ICMP echo (RFC 792), which finds out whether an address is in use behind a relay, where ARP does not reach.

use std::io;
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, SocketAddrV4};

use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::batch_socket;
use crate::ethernet::frame::checksum;

/// Octets of a message without data.
const LENGTH: usize = 8;

const ECHO: u8 = 8;
const ECHO_REPLY: u8 = 0;

/// A socket that sends echo requests and receives their replies. It filters out all other ICMP traffic.
#[derive(Debug)]
pub struct EchoSocket {
    socket: AsyncFd<Socket>,
    /// Tells our replies from those for other programs on this host.
    identifier: u16,
}

impl EchoSocket {
    /// Opens the socket.
    pub fn open(identifier: u16) -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::ICMPV4))?;
        socket.attach_filter(&[
            // Skip the IP header, then load the type and the identifier. Accept replies to us, drop the rest.
            SockFilter::new(0xb1, 0, 0, 0),
            SockFilter::new(0x50, 0, 0, 0),
            SockFilter::new(0x15, 0, 3, u32::from(ECHO_REPLY)),
            SockFilter::new(0x48, 0, 0, 4),
            SockFilter::new(0x15, 0, 1, u32::from(identifier)),
            SockFilter::new(0x06, 0, 0, u32::from(u16::MAX)),
            SockFilter::new(0x06, 0, 0, 0),
        ])?;
        let socket = batch_socket::register(socket)?;
        Ok(Self { socket, identifier })
    }

    /// Sends a probe for an address. A missing route is not an error: the address counts as free.
    pub fn probe(&self, address: Ipv4Addr) -> io::Result<()> {
        let to = SocketAddrV4::new(address, 0);
        let sent = self
            .socket
            .get_ref()
            .send_to(&request(self.identifier), &to.into());
        match sent {
            Err(problem) if problem.kind() == io::ErrorKind::PermissionDenied => Err(problem),
            _ => Ok(()),
        }
    }

    /// Waits for a reply, and returns its sender.
    pub async fn next(&self) -> io::Result<Ipv4Addr> {
        loop {
            let mut buffer = [MaybeUninit::uninit(); 128];
            let read = |socket: &Socket| Ok(socket.recv_from(&mut buffer)?.1.as_socket_ipv4());
            match self.socket.async_io(Interest::READABLE, read).await {
                Ok(Some(from)) => return Ok(*from.ip()),
                // An error from an earlier request is not a reply.
                Err(problem) if !is_of_one_request(&problem) => return Err(problem),
                _ => {}
            }
        }
    }
}

fn is_of_one_request(problem: &io::Error) -> bool {
    matches!(
        problem.kind(),
        io::ErrorKind::Interrupted
            | io::ErrorKind::ConnectionRefused
            | io::ErrorKind::HostUnreachable
            | io::ErrorKind::NetworkUnreachable
    )
}

fn request(identifier: u16) -> [u8; LENGTH] {
    let [high, low] = identifier.to_be_bytes();
    let sum = checksum(&[&[ECHO, 0, 0, 0, high, low, 0, 0]]);
    let [sum_high, sum_low] = sum.to_be_bytes();
    [ECHO, 0, sum_high, sum_low, high, low, 0, 0]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_add_up() {
        for identifier in [0, 1, 0x1234, u16::MAX] {
            assert_eq!(checksum(&[&request(identifier)]), 0);
        }
    }
}
