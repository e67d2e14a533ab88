//! Neighbor Discovery on one interface (RFC 4861 §7.2): for IPv6, what [`arp`](super::arp) is for IPv4.

use std::io;
use std::net::Ipv6Addr;

use muster_storage::Mac;
use socket2::{Domain, Socket, Type};

use super::frame::{link_address, own_mac};
use super::icmpv6::{ALL_NODES, Icmpv6Socket};

const SOLICITATION: u8 = 135;
const ADVERTISEMENT: u8 = 136;

/// The flags of an advertisement.
const SOLICITED: u8 = 0x40;
const OVERRIDE: u8 = 0x20;

/// The options that carry the MAC of the sender and of the target.
const SOURCE_MAC: u8 = 1;
const TARGET_MAC: u8 = 2;

/// A socket that sends solicitations and announcements, and receives advertisements.
#[derive(Debug)]
pub struct NdpSocket {
    icmp: Icmpv6Socket,
    /// Receives nothing. It tells the present MAC of the interface, which a bond can change.
    nic: Socket,
}

impl NdpSocket {
    /// Opens the socket on the interface with this index.
    ///
    /// # Errors
    /// Without `CAP_NET_RAW`, or if the interface is not Ethernet.
    pub fn open(index: u32) -> io::Result<Self> {
        let nic = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
        nic.bind(&link_address(index, 0, None)?)?;
        own_mac(&nic)?;
        let icmp = Icmpv6Socket::open(index, ADVERTISEMENT)?;
        Ok(Self { icmp, nic })
    }

    /// Asks who has an address.
    pub fn probe(&self, address: Ipv6Addr) -> io::Result<()> {
        let solicitation = message(SOLICITATION, 0, address, SOURCE_MAC, own_mac(&self.nic)?);
        self.icmp.send(&solicitation, solicited_node_group(address))
    }

    /// Tells all hosts that this interface has an address (§7.2.6).
    pub fn announce(&self, address: Ipv6Addr) -> io::Result<()> {
        let advertisement = message(
            ADVERTISEMENT,
            OVERRIDE,
            address,
            TARGET_MAC,
            own_mac(&self.nic)?,
        );
        self.icmp.send(&advertisement, ALL_NODES)
    }

    /// Waits for the answer to a solicitation. Returns the MAC and the address of its sender.
    pub async fn next(&self) -> io::Result<(Mac, Ipv6Addr)> {
        self.icmp.next(|message, _| holder(message)).await
    }
}

/// RFC 4291 §2.7.1.
fn solicited_node_group(address: Ipv6Addr) -> Ipv6Addr {
    let prefix = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00, 0);
    Ipv6Addr::from_bits(prefix.to_bits() | address.to_bits() & 0xff_ffff)
}

/// A solicitation or an advertisement with one option (§4.3, §4.4).
fn message(kind: u8, flags: u8, target: Ipv6Addr, option: u8, mac: Mac) -> Vec<u8> {
    [
        &[kind, 0, 0, 0, flags, 0, 0, 0][..],
        &target.octets(),
        &[option, 1],
        &mac.0,
    ]
    .concat()
}

/// The MAC and the address of the sender, if the message answers a solicitation.
fn holder(message: &[u8]) -> Option<(Mac, Ipv6Addr)> {
    let (&[ADVERTISEMENT, 0, _, _, flags, ..], rest) = message.split_first_chunk::<8>()? else {
        return None;
    };
    let (target, mut options) = rest
        .split_first_chunk::<16>()
        .filter(|_| flags & SOLICITED != 0)?;
    loop {
        match *options {
            [TARGET_MAC, 1, a, b, c, d, e, f, ..] => {
                return Some((Mac([a, b, c, d, e, f]), Ipv6Addr::from(*target)));
            }
            // The length is in units of eight bytes.
            [_, length @ 1..=u8::MAX, ..] => options = options.get(usize::from(length) * 8..)?,
            _ => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_answers_name_a_holder() {
        let (mac, address) = (
            Mac([2, 0, 0, 0, 0, 1]),
            "2001:db8::12:3456".parse().unwrap(),
        );
        assert_eq!(
            solicited_node_group(address).to_string(),
            "ff02::1:ff12:3456"
        );
        let answer = message(
            ADVERTISEMENT,
            SOLICITED | OVERRIDE,
            address,
            TARGET_MAC,
            mac,
        );
        assert_eq!(holder(&answer), Some((mac, address)));
        for cut in 0..answer.len() {
            assert_eq!(holder(&answer[..cut]), None, "{cut}");
        }
        assert_eq!(
            holder(&message(ADVERTISEMENT, OVERRIDE, address, TARGET_MAC, mac)),
            None
        );
        assert_eq!(
            holder(&message(SOLICITATION, 0, address, SOURCE_MAC, mac)),
            None
        );
    }
}
