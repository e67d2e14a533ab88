//! Chooses the prefixes that become subnets. In NetBox prefixes nest and repeat, and in Muster subnets do not.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::{IpNet, Ipv4Net};

use super::inventory::NetboxReference;
use super::last_import::LastImport;
use super::{Address, Inventory, Prefix, place_of};
use crate::report::MigrationReport;

const OVERLAPS: &str = "The prefix is left out, because it overlaps another one, which is the subnet. Choose prefixes by --tag, or make the outer one a container.";
const OVERLAPS_DESPITE_MASKS: &str = "Most addresses here have the mask of this prefix. But a smaller one is the subnet, because it has a VLAN or was the subnet before. To change that, give the smaller one another status than active.";
const NO_SITE: &str = "The prefix has no site, so --site leaves it out. If you need it, give it the site. Or give its VLAN the site, and import with --vlan-prefixes.";

/// An active IPv4 prefix with its network.
type Candidate<'a> = (Ipv4Net, &'a Prefix);

/// The prefixes that become subnets. No two of them overlap.
pub struct Networks<'a> {
    by_first_address: BTreeMap<Ipv4Addr, Candidate<'a>>,
    routers: BTreeSet<Ipv4Addr>,
}

impl<'a> Networks<'a> {
    /// Of prefixes that overlap, that of the last import counts, then one with a VLAN, then the one whose mask the
    /// addresses have, and then the smallest.
    pub fn choose(
        inventory: &'a Inventory,
        last: &LastImport,
        report: &mut MigrationReport,
    ) -> Self {
        let mut candidates = candidates(inventory, report);
        drop_twins(&mut candidates, inventory, last, report);
        let by_masks = confirmed_by_masks(&candidates, &inventory.addresses);
        candidates.sort_by_key(|(network, prefix)| {
            let length = network.prefix_len();
            // Of two that the masks confirm, the outer one has more addresses with its mask.
            let confirmed = by_masks.contains(network).then_some(Reverse(length));
            let is_known = last.networks.contains(network);
            let has_vlan = prefix.vlan.is_some();
            Reverse((
                is_known,
                has_vlan,
                !is_host_route(*network),
                confirmed,
                length,
            ))
        });
        let mut chosen = Self {
            by_first_address: BTreeMap::new(),
            routers: BTreeSet::new(),
        };
        for (network, prefix) in candidates {
            let has_inner = chosen.has_subnet_in(network);
            if has_inner && by_masks.contains(&network) {
                leave_out(prefix, OVERLAPS_DESPITE_MASKS, report);
            } else if has_inner || chosen.containing(network.network()).is_some() {
                leave_out(prefix, OVERLAPS, report);
            } else {
                chosen
                    .by_first_address
                    .insert(network.network(), (network, prefix));
            }
        }
        let tagged = inventory
            .addresses
            .iter()
            .filter(|address| chosen.names_router(address));
        chosen.routers = tagged.filter_map(Address::ipv4).collect();
        chosen
    }

    pub fn all(&self) -> impl Iterator<Item = Candidate<'a>> {
        self.by_first_address.values().copied()
    }

    pub fn containing(&self, address: Ipv4Addr) -> Option<Candidate<'a>> {
        let (_, (network, prefix)) = self.by_first_address.range(..=address).next_back()?;
        network.contains(&address).then_some((*network, *prefix))
    }

    /// The subnet of an address, if both are in the same VRF.
    pub fn home_of(&self, address: &Address) -> Option<Ipv4Net> {
        let (network, prefix) = self.containing(address.ipv4()?)?;
        (prefix.vrf == address.vrf).then_some(network)
    }

    /// Whether this object of NetBox gives its subnet a router.
    pub fn names_router(&self, address: &Address) -> bool {
        address.has_router_tag() && self.home_of(address).is_some()
    }

    pub fn is_router(&self, address: Ipv4Addr) -> bool {
        self.routers.contains(&address)
    }

    fn has_subnet_in(&self, outer: Ipv4Net) -> bool {
        let mut starting = self
            .by_first_address
            .range(outer.network()..=outer.broadcast());
        starting.any(|(_, (network, _))| outer.contains(network))
    }
}

/// Whether it is neither the network nor the broadcast address. A /31 has none of these (RFC 3021).
pub fn is_host_address(network: Ipv4Net, address: Ipv4Addr) -> bool {
    network.prefix_len() >= 31 || ![network.network(), network.broadcast()].contains(&address)
}

fn is_host_route(network: Ipv4Net) -> bool {
    network.prefix_len() == network.max_prefix_len()
}

fn candidates<'a>(inventory: &'a Inventory, report: &mut MigrationReport) -> Vec<Candidate<'a>> {
    for prefix in &inventory.prefixes_without_site {
        // A site is no help to a prefix that could not be a subnet anyway.
        let text = network_of(prefix).err().unwrap_or(NO_SITE);
        leave_out(prefix, text, report);
    }
    let mut candidates = Vec::new();
    for prefix in &inventory.prefixes {
        match network_of(prefix) {
            Ok(network) => candidates.push((network, prefix)),
            Err(text) => leave_out(prefix, text, report),
        }
    }
    candidates
}

/// The network of a prefix, or why it can be no subnet.
fn network_of(prefix: &Prefix) -> Result<Ipv4Net, &'static str> {
    prefix.network().ok_or(match prefix.prefix {
        IpNet::V4(_) => "Only active prefixes become subnets.",
        IpNet::V6(_) => {
            "IPv6 prefixes are not imported. Write a `subnet6` for each one in which machines boot."
        }
    })
}

/// Of the same prefix in several VRFs, that in a VRF with reservations counts, and then the oldest. The files do not say
/// which one they have.
fn drop_twins(
    candidates: &mut Vec<Candidate<'_>>,
    inventory: &Inventory,
    last: &LastImport,
    report: &mut MigrationReport,
) {
    let addresses = inventory.addresses.iter();
    let reserved = addresses.filter(|address| !last.reserved_macs(address).is_empty());
    let vrf_id = |vrf: Option<NetboxReference>| vrf.map(|vrf| vrf.id);
    let used_vrfs: BTreeSet<_> = reserved.map(|address| vrf_id(address.vrf)).collect();
    candidates.sort_by_key(|(_, prefix)| !used_vrfs.contains(&vrf_id(prefix.vrf)));
    let mut seen = BTreeSet::new();
    for (_, twin) in candidates.extract_if(.., |(network, _)| !seen.insert(*network)) {
        leave_out(twin, OVERLAPS, report);
    }
}

/// The networks whose mask more addresses have than the masks of all prefixes inside them. So a few stray masks do not
/// let a /16 displace its /24s. Addresses of another VRF belong to another network, and do not count.
fn confirmed_by_masks(candidates: &[Candidate<'_>], addresses: &[Address]) -> BTreeSet<Ipv4Net> {
    let links = candidates
        .iter()
        .filter(|(network, _)| !is_host_route(*network));
    let vrfs: BTreeMap<Ipv4Net, Option<NetboxReference>> = links
        .map(|(network, prefix)| (*network, prefix.vrf))
        .collect();
    let mut counts = BTreeMap::<Ipv4Net, usize>::new();
    for address in addresses {
        if let IpNet::V4(own) = address.address
            && vrfs.get(&own.trunc()) == Some(&address.vrf)
        {
            *counts.entry(own.trunc()).or_default() += 1;
        }
    }
    // Networks sort by their first address and then by their length, so the inner ones follow the outer one.
    let count_inside = |outer: &Ipv4Net| -> usize {
        let following = counts.range(outer..).skip(1);
        let inner = following.take_while(|(network, _)| outer.contains(*network));
        inner.map(|(_, count)| count).sum()
    };
    let confirmed = counts
        .iter()
        .filter(|(network, count)| **count > count_inside(network));
    confirmed.map(|(network, _)| *network).collect()
}

fn leave_out(prefix: &Prefix, text: &str, report: &mut MigrationReport) {
    report.left_out(&place_of(prefix), &prefix.prefix.to_string(), text);
}
