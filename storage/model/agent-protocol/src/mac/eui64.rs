//! The MAC inside an IPv6 address: the modified EUI-64 format of RFC 4291, appendix A.

use std::net::Ipv6Addr;

use super::Mac;

/// The bit of the first byte that says whether a MAC is universal. An address has it inverted.
const UNIVERSAL: u8 = 0x02;

/// The bit of the first byte that no NIC has set.
const MULTICAST: u8 = 0x01;

impl Mac {
    /// The last 64 bits of the addresses that are made from this MAC.
    pub fn interface_id(self) -> [u8; 8] {
        let [a, b, c, d, e, f] = self.0;
        [a ^ UNIVERSAL, b, c, 0xff, 0xfe, d, e, f]
    }

    /// The MAC from which an address was made, if it was made from one.
    pub fn in_address(address: Ipv6Addr) -> Option<Self> {
        match address.octets() {
            [.., a, b, c, 0xff, 0xfe, d, e, f] if a & MULTICAST == 0 => {
                Some(Self([a ^ UNIVERSAL, b, c, d, e, f]))
            }
            _ => None,
        }
    }
}
