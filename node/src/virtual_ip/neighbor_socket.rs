//! Asks and tells a link who has an address: by ARP for IPv4, and by Neighbor Discovery for IPv6.

use std::io;
use std::net::IpAddr;

use muster_storage::Mac;

use crate::ethernet::arp::ArpSocket;
use crate::ethernet::ndp::NdpSocket;

/// The socket for the family of a virtual IP.
pub enum NeighborSocket {
    Arp(ArpSocket),
    Ndp(NdpSocket),
}

impl NeighborSocket {
    pub fn open(index: u32, virtual_ip: IpAddr) -> io::Result<Self> {
        match virtual_ip {
            IpAddr::V4(_) => ArpSocket::open(index).map(Self::Arp),
            IpAddr::V6(_) => NdpSocket::open(index).map(Self::Ndp),
        }
    }

    /// Asks who has an address. With the MAC of the expected host, ARP needs no broadcast.
    pub fn probe(&self, address: IpAddr, expected: Option<Mac>) -> io::Result<()> {
        match (self, address, expected) {
            (Self::Arp(arp), IpAddr::V4(address), Some(mac)) => arp.probe_at(mac, address),
            (Self::Arp(arp), IpAddr::V4(address), None) => arp.probe(address),
            (Self::Ndp(ndp), IpAddr::V6(address), _) => ndp.probe(address),
            _ => Err(io::ErrorKind::InvalidInput.into()),
        }
    }

    /// Tells all hosts that this one has an address.
    pub fn announce(&self, address: IpAddr) -> io::Result<()> {
        match (self, address) {
            (Self::Arp(arp), IpAddr::V4(address)) => arp.announce(address),
            (Self::Ndp(ndp), IpAddr::V6(address)) => ndp.announce(address),
            _ => Err(io::ErrorKind::InvalidInput.into()),
        }
    }

    /// Waits for the answer to a probe. Returns the MAC and the address of its sender.
    pub async fn next(&self) -> io::Result<(Mac, IpAddr)> {
        match self {
            Self::Arp(arp) => arp.next().await.map(|(mac, address)| (mac, address.into())),
            Self::Ndp(ndp) => ndp.next().await.map(|(mac, address)| (mac, address.into())),
        }
    }
}
