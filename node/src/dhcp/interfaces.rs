//! Which network interfaces are served, and with which addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use muster_raft::ListenAddresses;
use muster_storage::Mac;
use nix::net::if_::{InterfaceFlags, if_indextoname, if_nametoindex};

use crate::ethernet::interface_entries;

/// Where the kernel describes the interfaces.
const INTERFACES: &str = "/sys/class/net";

/// The name of the loopback interface.
const LOOPBACK: &str = "lo";

/// Which interfaces to serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Interfaces {
    /// Every one that is up, has an IPv4 address and is not the loopback.
    All,
    /// No DHCP.
    None,
    /// These, as soon as they are up and have an IPv4 address.
    Named(Vec<String>),
}

/// An interface that is up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interface {
    /// Its name.
    pub name: String,
    /// Its index. It changes if the interface is created again under the same name.
    pub index: u32,
    /// The IPv4 addresses at which the node listens, in the kernel's order: the primary one first.
    pub addresses: Vec<Ipv4Addr>,
}

/// What is served in addition to the interfaces' links. In a network that is routed to the hosts, a node's address is
/// on its loopback or a dummy interface, and relays reach it through any interface.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Routed {
    /// Addresses that are on no link.
    pub addresses: Vec<Ipv4Addr>,
    /// Indices of the interfaces on which packets may arrive. None means all.
    pub only_by: Option<BTreeSet<u32>>,
}

/// Whether an interface has no link and only holds host addresses: the loopback, or a dummy.
pub(crate) fn has_no_link(flags: InterfaceFlags) -> bool {
    let silent = InterfaceFlags::IFF_BROADCAST | InterfaceFlags::IFF_NOARP;
    flags.contains(InterfaceFlags::IFF_LOOPBACK) || flags.contains(silent)
}

/// Whether an interface is a physical NIC. Its addresses may be on a bridge or a bond above it.
fn is_nic(name: &str) -> bool {
    Path::new(INTERFACES).join(name).join("device").exists()
}

/// The permanent MAC of a NIC that uses the MAC of its bond.
fn permanent(name: &str) -> Option<Mac> {
    let path = Path::new(INTERFACES)
        .join(name)
        .join("bonding_slave/perm_hwaddr");
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}

/// The MACs of all physical NICs and of all interfaces with an IPv4 or a global IPv6 address. None while no interface has the address
/// `own`, because the host's network is not configured yet.
pub fn nics(own: IpAddr) -> nix::Result<Option<Vec<Mac>>> {
    let (mut addressed, mut nics) = (BTreeSet::new(), Vec::new());
    let mut is_there = false;
    for entry in interface_entries()? {
        addressed.extend(entry.routable().map(|_| entry.name.clone()));
        is_there |= entry.address.is_some_and(|address| address.addr() == own);
        nics.extend(entry.mac.map(|mac| (entry.name, mac)));
    }
    nics.retain(|(name, _)| addressed.contains(name) || is_nic(name));
    let own = nics.iter().filter_map(|(name, _)| permanent(name));
    let mut nics: Vec<Mac> = own.chain(nics.iter().map(|(_, mac)| *mac)).collect();
    nics.sort_unstable();
    nics.dedup();
    Ok(is_there.then_some(nics))
}

impl Interfaces {
    /// Whether an interface is served, as far as its name decides that.
    pub fn includes(&self, name: &str) -> bool {
        match self {
            Self::All => name != LOOPBACK,
            Self::None => false,
            Self::Named(names) => names.iter().any(|wanted| wanted == name),
        }
    }

    /// Whether DHCPv6 relays may send through an interface that has no global address, as they do in a routed network.
    pub fn admits_relays_on(&self, index: u32) -> bool {
        let is_included =
            || if_indextoname(index).is_ok_and(|name| self.includes(&name.to_string_lossy()));
        *self == Self::All || self.includes(LOOPBACK) || is_included()
    }

    /// The addresses and interfaces that are now served through routes.
    pub fn routed(&self, listen: &ListenAddresses) -> nix::Result<Routed> {
        let (mut addresses, mut wanted) = (Vec::new(), BTreeSet::new());
        let mut by_any = *self == Self::All;
        for entry in interface_entries()? {
            if !entry.flags.contains(InterfaceFlags::IFF_UP) {
                continue;
            }
            let name = entry.name.as_str();
            let no_link = has_no_link(entry.flags);
            if let Self::Named(names) = self
                && names.iter().any(|wanted| wanted == name)
            {
                by_any |= no_link;
                wanted.extend(if_nametoindex(name));
            }
            addresses.extend(
                entry
                    .ipv4()
                    .filter(|it| no_link && !it.is_loopback() && listen.includes(*it)),
            );
        }
        if !by_any && wanted.is_empty() {
            addresses.clear();
        }
        Ok(Routed {
            addresses,
            only_by: (!by_any).then_some(wanted),
        })
    }

    fn wants(&self, name: &str, flags: InterfaceFlags) -> bool {
        let is_link = flags.contains(InterfaceFlags::IFF_BROADCAST)
            && !flags.contains(InterfaceFlags::IFF_LOOPBACK);
        self.includes(name) && (is_link || *self != Self::All)
    }

    /// The interfaces to serve now, by name. One without an address in `listen` is not served.
    pub fn present(&self, listen: &ListenAddresses) -> nix::Result<BTreeMap<String, Interface>> {
        let mut found: BTreeMap<String, Interface> = BTreeMap::new();
        for entry in interface_entries()? {
            let name = entry.name.as_str();
            let up = entry.flags.contains(InterfaceFlags::IFF_UP);
            let address = entry.ipv4().filter(|it| listen.includes(*it));
            let (true, Some(address)) = (up && self.wants(name, entry.flags), address) else {
                continue;
            };
            // It may be gone since it was listed.
            let Ok(index) = if_nametoindex(name) else {
                continue;
            };
            found
                .entry(name.to_owned())
                .or_insert_with(|| Interface {
                    name: name.to_owned(),
                    index,
                    addresses: Vec::new(),
                })
                .addresses
                .push(address);
        }
        Ok(found)
    }
}
