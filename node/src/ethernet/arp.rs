//! ARP on one interface (RFC 5227): probes find out whether an address is in use, and announcements claim one.
//!
//! A probe has no sender address, so it changes no ARP cache, and its reply has no target address. This tells such
//! replies from replies to the kernel's own requests.

use std::io;
use std::net::Ipv4Addr;

use muster_storage::Mac;
use nix::libc;
use socket2::{Domain, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::frame::{link_address, own_mac};
use crate::batch_socket;

/// Octets of an ARP packet for IPv4 on Ethernet (RFC 826).
const LENGTH: usize = 28;

/// Hardware and protocol type and the lengths of their addresses.
const ETHERNET_IPV4: [u8; 6] = [0, 1, 8, 0, 6, 4];

const REPLY: u16 = 2;
const BROADCAST: Mac = Mac([0xff; 6]);

/// A socket that sends probes and receives ARP replies. It filters out all other ARP traffic.
#[derive(Debug)]
pub struct ArpSocket {
    socket: AsyncFd<Socket>,
    index: u32,
}

impl ArpSocket {
    /// Opens the socket on the interface with this index.
    ///
    /// # Errors
    /// Without `CAP_NET_RAW`, or if the interface is not Ethernet.
    pub fn open(index: u32) -> io::Result<Self> {
        // With protocol 0, nothing is received until the filter is in place.
        let socket = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
        socket.attach_filter(&[
            // Load the operation (2 bytes at offset 6). Accept replies, drop the rest.
            SockFilter::new(0x28, 0, 0, 6),
            SockFilter::new(0x15, 0, 1, u32::from(REPLY)),
            SockFilter::new(0x06, 0, 0, u32::from(u16::MAX)),
            SockFilter::new(0x06, 0, 0, 0),
        ])?;
        socket.bind(&link_address(index, libc::ETH_P_ARP, None)?)?;
        own_mac(&socket)?;
        let socket = batch_socket::register(socket)?;
        Ok(Self { socket, index })
    }

    /// Sends a probe for an address.
    pub fn probe(&self, address: Ipv4Addr) -> io::Result<()> {
        self.probe_at(BROADCAST, address)
    }

    /// Sends such a probe to one host.
    pub fn probe_at(&self, host: Mac, address: Ipv4Addr) -> io::Result<()> {
        self.send(host, Ipv4Addr::UNSPECIFIED, address)
    }

    /// Tells all hosts that this interface has an address (§2.3).
    pub fn announce(&self, address: Ipv4Addr) -> io::Result<()> {
        self.send(BROADCAST, address, address)
    }

    fn send(&self, host: Mac, sender: Ipv4Addr, target: Ipv4Addr) -> io::Result<()> {
        let socket = self.socket.get_ref();
        let to = link_address(self.index, libc::ETH_P_ARP, Some(host))?;
        // The interface's MAC may have changed since the last request.
        socket.send_to(&request(own_mac(socket)?, sender, target), &to)?;
        Ok(())
    }

    /// Waits for a reply to a probe. Returns the MAC and the address of its sender.
    pub async fn next(&self) -> io::Result<(Mac, Ipv4Addr)> {
        loop {
            let mut buffer = [0; LENGTH];
            let read = |mut socket: &Socket| io::Read::read(&mut socket, &mut buffer);
            self.socket.async_io(Interest::READABLE, read).await?;
            if let Some(holder) = holder(&buffer) {
                return Ok(holder);
            }
        }
    }
}

fn request(own: Mac, sender: Ipv4Addr, target: Ipv4Addr) -> Vec<u8> {
    let mut packet = Vec::with_capacity(LENGTH);
    packet.extend_from_slice(&ETHERNET_IPV4);
    packet.extend_from_slice(&[0, 1]);
    packet.extend_from_slice(&own.0);
    packet.extend_from_slice(&sender.octets());
    // The target MAC is unknown.
    packet.extend_from_slice(&[0; 6]);
    packet.extend_from_slice(&target.octets());
    packet
}

/// The MAC and the address of the sender, if the packet is a reply to a probe.
fn holder(packet: &[u8]) -> Option<(Mac, Ipv4Addr)> {
    let rest = packet.strip_prefix(&ETHERNET_IPV4)?;
    let (operation, rest) = rest.split_first_chunk::<2>()?;
    let (mac, rest) = rest.split_first_chunk::<6>()?;
    let (address, rest) = rest.split_first_chunk::<4>()?;
    let (_, rest) = rest.split_first_chunk::<6>()?;
    let (asked_by, _) = rest.split_first_chunk::<4>()?;
    let to_probe = u16::from_be_bytes(*operation) == REPLY && *asked_by == [0; 4];
    to_probe.then(|| (Mac(*mac), Ipv4Addr::from(*address)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_name_their_senders_and_nothing_else_does() {
        let (mac, address) = (Mac([2, 0, 0, 0, 0, 1]), Ipv4Addr::new(10, 77, 0, 100));
        let asked = request(mac, Ipv4Addr::UNSPECIFIED, address);
        assert_eq!(asked.len(), LENGTH);
        assert_eq!(holder(&asked), None, "a question");
        let mut reply = ETHERNET_IPV4.to_vec();
        reply.extend([0, 2]);
        reply.extend(mac.0);
        reply.extend(address.octets());
        reply.extend([0; 10]);
        assert_eq!(holder(&reply), Some((mac, address)));
        for cut in 0..LENGTH {
            assert_eq!(holder(reply.get(..cut).unwrap_or_default()), None, "{cut}");
        }
        let mut other = reply.clone();
        if let Some(last) = other.last_mut() {
            *last = 1;
        }
        assert_eq!(holder(&other), None, "an answer to the kernel's question");
        if let Some(kind) = reply.get_mut(1) {
            *kind = 6;
        }
        assert_eq!(holder(&reply), None, "no Ethernet");
    }
}
