//! Which clients get an option, and the default that depends on the network.

use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use ipnet::Ipv4Net;

use super::{BadOption, code_of};

const ROOT_PATH: u8 = 17;
const IPV6_ONLY: u8 = 108;

/// The options that pxelinux reads from the ROM's reply, although the ROM does not ask for them (RFC 5071 §2).
pub const PXELINUX: RangeInclusive<u8> = 208..=211;

/// The number of an option in `always_send`. Option 108 would turn off IPv4 (RFC 8925 §3.3).
pub fn always_sent_code(key: &str) -> Result<u8, BadOption> {
    match code_of(key)? {
        IPV6_ONLY => Err(BadOption::OnlyOnRequest(IPV6_ONLY)),
        code => Ok(code),
    }
}

/// Whether a proxyDHCP reply has this option beside its boot data. All others are up to the server that grants the
/// lease.
pub fn is_sent_by_proxy(code: u8) -> bool {
    code == ROOT_PATH || PXELINUX.contains(&code)
}

/// The default of option 28. In a /31 and a /32, every address is that of a host (RFC 3021 §2.2).
pub fn broadcast_address(network: Ipv4Net) -> Ipv4Addr {
    if network.prefix_len() < 31 {
        network.broadcast()
    } else {
        Ipv4Addr::BROADCAST
    }
}
