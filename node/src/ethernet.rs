//! The links of this host, and packets that go to them directly, past the kernel's routes.

pub mod arp;
pub mod frame;
pub mod icmpv6;
pub mod ipv6_addresses;
pub mod ndp;

use nix::ifaddrs::InterfaceAddress;

/// The interface of an address. An alias is listed under its label, `eth0:1`.
pub fn interface_of(entry: &InterfaceAddress) -> &str {
    entry.interface_name.split(':').next().unwrap_or_default()
}
