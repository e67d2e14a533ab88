//! The links of this host, and packets that go to them directly, past the kernel's routes.

pub mod arp;
pub mod frame;
pub mod icmpv6;
pub mod ipv6_addresses;
pub mod ndp;

use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;
use muster_storage::Mac;
use nix::libc::ARPHRD_ETHER;
use nix::net::if_::InterfaceFlags;
use nix::sys::socket::{LinkAddr, SockaddrStorage};

/// An interface of this host, with its MAC or with one of its IP addresses.
pub struct InterfaceEntry {
    /// The name of the interface, also for an alias such as `eth0:1`.
    pub name: String,
    /// Its state.
    pub flags: InterfaceFlags,
    /// The address, with the length of its prefix.
    pub address: Option<IpNet>,
    /// The MAC, on Ethernet.
    pub mac: Option<Mac>,
}

impl InterfaceEntry {
    /// The address, if it is IPv4.
    pub fn ipv4(&self) -> Option<Ipv4Addr> {
        match self.address? {
            IpNet::V4(address) => Some(address.addr()),
            IpNet::V6(_) => None,
        }
    }

    /// The address, if it can be used without naming an interface.
    pub fn routable(&self) -> Option<IpAddr> {
        let is_link_local =
            |ip: &IpAddr| matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        Some(self.address?.addr()).filter(|ip| !is_link_local(ip))
    }
}

/// What the kernel lists now, in its order. Waits for a lock of the kernel.
pub fn interface_entries() -> nix::Result<impl Iterator<Item = InterfaceEntry>> {
    Ok(nix::ifaddrs::getifaddrs()?.map(|entry| {
        let name = entry.interface_name.split(':').next().unwrap_or_default();
        let masked = ip_of(entry.address).zip(ip_of(entry.netmask));
        let link = entry
            .address
            .as_ref()
            .and_then(SockaddrStorage::as_link_addr);
        let ethernet = link.filter(|link| link.hatype() == ARPHRD_ETHER);
        InterfaceEntry {
            name: name.to_owned(),
            flags: entry.flags,
            address: masked.and_then(|(address, mask)| IpNet::with_netmask(address, mask).ok()),
            mac: ethernet.and_then(LinkAddr::addr).map(Mac),
        }
    }))
}

fn ip_of(socket: Option<SockaddrStorage>) -> Option<IpAddr> {
    let v4 = socket?.as_sockaddr_in().map(|v4| v4.ip().into());
    v4.or(socket?.as_sockaddr_in6().map(|v6| v6.ip().into()))
}

/// Whether this host has an address now. In doubt it has.
pub fn is_own_address(address: std::net::IpAddr) -> bool {
    let bound = std::net::UdpSocket::bind((address, 0));
    !bound.is_err_and(|error| error.kind() == std::io::ErrorKind::AddrNotAvailable)
}
