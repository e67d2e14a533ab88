//! The IPv6 addresses of this host.

use std::net::Ipv6Addr;

use muster_raft::ListenAddresses;
use muster_storage::State;
use muster_storage::model::Subnet6;

/// Unlike `getifaddrs`, this file has the flags of each address. It is missing on a host without IPv6.
const TABLE: &str = "/proc/thread-self/net/if_inet6";

/// `IFA_F_TEMPORARY`, `IFA_F_DADFAILED`, `IFA_F_DEPRECATED` and `IFA_F_TENTATIVE` of linux/if_addr.h. A virtual IP is
/// always deprecated.
const UNSTABLE: u32 = 0x01 | 0x08 | 0x20 | 0x40;

const GLOBAL_SCOPE: u32 = 0;

/// The most IPv6 addresses that a node registers. Each is in its certificate.
const REGISTERED_MAX: usize = 256;

/// An address that other hosts can keep using.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StableAddress {
    /// The name of its interface.
    pub interface: String,
    /// The index of its interface.
    pub index: u32,
    /// The address.
    pub address: Ipv6Addr,
}

/// The stable global addresses, in ascending order.
pub fn stable() -> Vec<StableAddress> {
    let table = std::fs::read_to_string(TABLE).unwrap_or_default();
    let mut addresses: Vec<StableAddress> = table.lines().filter_map(stable_in).collect();
    addresses.sort_by_key(|entry| entry.address);
    addresses
}

/// Those of them at which the node listens.
pub fn served(listen: &ListenAddresses) -> Vec<StableAddress> {
    let mut addresses = stable();
    addresses.retain(|entry| listen.includes(entry.address));
    addresses
}

/// The addresses for the member record of this node. A site without IPv6 subnets has none.
pub fn to_register(state: &State, host: &[StableAddress]) -> Vec<Ipv6Addr> {
    if state.all::<Subnet6>().next().is_none() {
        return Vec::new();
    }
    let mut addresses: Vec<Ipv6Addr> = host.iter().map(|entry| entry.address).collect();
    addresses.dedup();
    addresses.sort_by_key(|address| state.subnet6_with(*address).is_none());
    addresses.truncate(REGISTERED_MAX);
    addresses
}

fn stable_in(line: &str) -> Option<StableAddress> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [address, index, _prefix_length, scope, flags, interface] = fields[..] else {
        return None;
    };
    let number = |text| u32::from_str_radix(text, 16).ok();
    if number(scope)? != GLOBAL_SCOPE || number(flags)? & UNSTABLE != 0 {
        return None;
    }
    Some(StableAddress {
        interface: interface.to_owned(),
        index: number(index)?,
        address: Ipv6Addr::from_bits(u128::from_str_radix(address, 16).ok()?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stable_global_addresses_count() {
        let global = "20010db8007700000000000000000011 1a 40 00";
        let found = stable_in(&format!("{global} 80     eth0")).unwrap();
        assert_eq!(
            (found.index, found.address.to_string()),
            (26, "2001:db8:77::11".to_owned())
        );
        for flags in ["01", "a0", "c0", "88"] {
            assert_eq!(
                stable_in(&format!("{global} {flags} eth0")),
                None,
                "{flags}"
            );
        }
        assert_eq!(
            stable_in("fe800000000000000000000000000001 02 40 20 80 eth0"),
            None
        );
        assert_eq!(
            stable_in("00000000000000000000000000000001 01 80 10 80 lo"),
            None
        );
    }
}
