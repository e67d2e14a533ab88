//! The wire format of router advertisements (RFC 4861 §4.2, §4.6.2): those of nodes, and those of routers.

use std::net::Ipv6Addr;

use ipnet::Ipv6Net;
use serde::{Deserialize, Serialize};

pub(super) const ROUTER_ADVERTISEMENT: u8 = 134;

/// How long hosts keep the route to a prefix, in seconds: they can still reach each other after a week without any node.
const PREFIX_SECS: u32 = 7 * 24 * 3600;

/// The flags M and O: addresses, and other settings, come by DHCPv6.
const MANAGED: u8 = 0x80;
const OTHER: u8 = 0x40;

const PREFIX_INFORMATION: u8 = 3;

/// The flags L and A of a prefix.
const ON_LINK: u8 = 0x80;
const AUTONOMOUS: u8 = 0x40;

/// What a node advertises. It has no hop limit, router lifetime or timers, and the kernel fills in the checksum.
pub(super) fn of_node(prefix: Option<Ipv6Net>) -> Vec<u8> {
    let flags = if prefix.is_some() { MANAGED | OTHER } else { 0 };
    let mut message = vec![ROUTER_ADVERTISEMENT, 0, 0, 0, 0, flags];
    message.resize(16, 0);
    if let Some(prefix) = prefix {
        let header = [PREFIX_INFORMATION, 4, prefix.prefix_len(), ON_LINK];
        let lifetime = PREFIX_SECS.to_be_bytes();
        message.extend([header, lifetime, lifetime, [0; 4]].concat());
        message.extend(prefix.network().octets());
    }
    message
}

/// A sender of advertisements that is no node, and what it has said last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Router {
    /// Its link-local address.
    pub address: Ipv6Addr,
    /// For how many seconds hosts may use it as their default router.
    pub lifetime_secs: u16,
    /// The flag M.
    pub is_managed: bool,
    /// The prefixes with the flag L.
    pub on_link: Vec<Ipv6Net>,
    /// The prefixes with the flag A, from which hosts make addresses by SLAAC.
    pub autonomous: Vec<Ipv6Net>,
}

impl Router {
    /// None if the advertisement is invalid (§6.1.2), or that of a node. Nodes are recognised by their message.
    pub(super) fn read(message: &[u8], from: Ipv6Addr) -> Option<Self> {
        let (header, mut rest) = message.split_first_chunk::<16>()?;
        let [ROUTER_ADVERTISEMENT, 0, _, _, _, flags, high, low, ..] = *header else {
            return None;
        };
        let mut router = Self {
            address: from,
            lifetime_secs: u16::from_be_bytes([high, low]),
            is_managed: flags & MANAGED != 0,
            on_link: Vec::new(),
            autonomous: Vec::new(),
        };
        while !rest.is_empty() {
            // In units of eight bytes.
            let length = rest.get(1).filter(|length| **length > 0)?;
            let (option, after) = rest.split_at_checked(usize::from(*length) * 8)?;
            if let Some((prefix, flags)) = valid_prefix(option) {
                router
                    .on_link
                    .extend((flags & ON_LINK != 0).then_some(prefix));
                router
                    .autonomous
                    .extend((flags & AUTONOMOUS != 0).then_some(prefix));
            }
            rest = after;
        }
        // The checksum ends at byte 4.
        let is_of_node = message.get(4..) == of_node(router.on_link.first().copied()).get(4..);
        (from.is_unicast_link_local() && !is_of_node).then_some(router)
    }
}

/// The prefix in an option and its flags, unless its lifetime is over.
fn valid_prefix(option: &[u8]) -> Option<(Ipv6Net, u8)> {
    let (header, address) = option.split_first_chunk::<16>()?;
    let [PREFIX_INFORMATION, 4, length, flags, a, b, c, d, ..] = *header else {
        return None;
    };
    let prefix = Ipv6Net::new(Ipv6Addr::from(*address.first_chunk::<16>()?), length).ok()?;
    (u32::from_be_bytes([a, b, c, d]) > 0).then_some((prefix.trunc(), flags))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SENDER: Ipv6Addr = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 1);

    #[test]
    fn only_valid_advertisements_of_others_show_a_router() {
        let prefix: Ipv6Net = "2001:db8:77::/64".parse().unwrap();
        for own in [of_node(None), of_node(Some(prefix))] {
            assert_eq!(Router::read(&own, SENDER), None);
        }
        let mut message = of_node(Some(prefix));
        (message[5], message[7], message[19]) = (OTHER, 30, ON_LINK | AUTONOMOUS);
        let expected = Router {
            address: SENDER,
            lifetime_secs: 30,
            is_managed: false,
            on_link: vec![prefix],
            autonomous: vec![prefix],
        };
        assert_eq!(Router::read(&message, SENDER), Some(expected));
        assert_eq!(Router::read(&message, prefix.network()), None);
        for length in (0..message.len()).filter(|length| *length != 16) {
            assert_eq!(Router::read(&message[..length], SENDER), None, "{length}");
        }
        message[17] = 0;
        assert_eq!(Router::read(&message, SENDER), None);
    }
}
