//! Gives the subnets their routers and pools, and accounts for the addresses that belong to no imported device.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use muster_model::{Object, Pool, Subnet};

use super::address_set::AddressSet;
use super::devices::NetboxHost;
use super::inventory::NetboxReference;
use super::networks::{Networks, is_host_address};
use super::{Address, Inventory, Listed as _, Range, Translation, place_of};
use crate::report::{FindingKind, MigrationReport, SourcePlace};
use crate::site::{ImportedSite, plain_name};

/// What the report says if there are pools, and all are made of addresses.
pub const NO_POOL_OF_RANGES: &str =
    "All pools are made of addresses with the status DHCP, so the next import needs no IP range.";

/// The subnets of an import.
pub struct Subnets<'a> {
    networks: &'a Networks<'a>,
    how: Translation,
    contents: BTreeMap<Ipv4Net, Contents>,
    /// The addresses in the IP ranges of each VRF, whether these are imported or not.
    in_ranges: BTreeMap<Option<NetboxReference>, AddressSet>,
}

/// What NetBox has inside one prefix.
#[derive(Default)]
struct Contents {
    routers: Vec<Ipv4Addr>,
    /// The addresses that are in use and have no reservation.
    in_use: BTreeSet<Ipv4Addr>,
    pools: Vec<Pool>,
    /// The addresses of `pools`.
    pooled: AddressSet,
}

impl Contents {
    fn add_pools(&mut self, pools: impl IntoIterator<Item = Pool>) {
        for pool in pools {
            self.pools.push(pool);
            self.pooled.insert(pool);
        }
    }
}

impl<'a> Subnets<'a> {
    /// `reserved` has the addresses that get a reservation.
    pub fn new(
        inventory: &Inventory,
        networks: &'a Networks<'a>,
        hosts: &[NetboxHost<'_>],
        reserved: &BTreeSet<Ipv4Addr>,
        how: Translation,
        report: &mut MigrationReport,
    ) -> Self {
        let mut subnets = Self {
            networks,
            how,
            contents: BTreeMap::new(),
            in_ranges: addresses_in_ranges(inventory),
        };
        let nics = hosts.iter().flat_map(|host| &host.nics);
        let of_devices = nics.flat_map(|nic| &nic.addresses);
        let of_devices: BTreeSet<usize> = of_devices.map(|address| address.id).collect();
        for address in &inventory.addresses {
            subnets.add_address(address, of_devices.contains(&address.id), reserved);
        }
        for range in &inventory.ranges {
            subnets.add_range(range, report);
        }
        if how.dhcp_addresses {
            let has_pools_of_ranges = subnets.has_pools();
            subnets.add_pool_addresses(&inventory.addresses);
            if !has_pools_of_ranges && subnets.has_pools() {
                let whole = SourcePlace::new(Range::PATH, 1);
                report.note(
                    FindingKind::NoEffect,
                    &[],
                    &whole,
                    "all pools",
                    NO_POOL_OF_RANGES,
                );
            }
        }
        for address in &inventory.addresses {
            if !of_devices.contains(&address.id)
                && let Some((kind, text)) = subnets.why_not_imported(address)
            {
                let subject = address.address.to_string();
                report.note(kind, &[], &place_of(address), &subject, text);
            }
        }
        subnets
    }

    pub fn write(mut self, site: &mut ImportedSite, report: &mut MigrationReport) {
        for (network, prefix) in self.networks.all() {
            let Contents { routers, pools, .. } =
                self.contents.remove(&network).unwrap_or_default();
            if routers.is_empty() {
                let text = "The subnet has no router. Give the tag `gateway` to its address in NetBox, or set `routers` in a site file of another set.";
                report.check(&place_of(prefix), &network.to_string(), text);
            }
            let subnet = Subnet {
                // Nothing else of a prefix is both unique and lasting.
                name: plain_name(&network.to_string()),
                description: Some(prefix.description.clone()).filter(|text| !text.is_empty()),
                cidr: network,
                pools,
                routers,
                mode: self.how.mode,
                ..Subnet::default()
            };
            site.add(Object::Subnet(Box::new(subnet)), &place_of(prefix), report);
        }
    }

    fn has_pools(&self) -> bool {
        self.contents
            .values()
            .any(|contents| !contents.pools.is_empty())
    }

    fn add_address(
        &mut self,
        address: &Address,
        is_of_device: bool,
        reserved: &BTreeSet<Ipv4Addr>,
    ) {
        let Some(ip) = address.ipv4() else { return };
        let Some((network, prefix)) = self.networks.containing(ip) else {
            return;
        };
        // The VRF of an address is optional, and easily forgotten or mistaken.
        if address.vrf != prefix.vrf && address.vrf.is_some() && !is_of_device {
            return;
        }
        let contents = self.contents.entry(network).or_default();
        // The routers of a VRRP group can each have the shared address.
        if self.networks.names_router(address) && !contents.routers.contains(&ip) {
            contents.routers.push(ip);
        }
        if !address.has_status_dhcp() && !reserved.contains(&ip) {
            contents.in_use.insert(ip);
        }
    }

    fn add_range(&mut self, range: &Range, report: &mut MigrationReport) {
        let place = place_of(range);
        let subject = format!(
            "{}-{}",
            range.start_address.addr(),
            range.end_address.addr()
        );
        if range.status.value != "active" {
            return report.left_out(&place, &subject, "Only active ranges become pools.");
        }
        let Some((network, whole)) = self.pool_of(range) else {
            let text =
                "The range is no pool, because it is not inside an imported subnet of its VRF.";
            return report.left_out(&place, &subject, text);
        };
        let contents = self.contents.entry(network).or_default();
        // Scripts can bypass NetBox's own check. Pools that overlap would cost the whole subnet.
        if contents.pooled.overlaps(whole) {
            let text = "The range is no pool, because it overlaps an older one.";
            return report.left_out(&place, &subject, text);
        }
        let ends = [network.network(), network.broadcast()].into_iter();
        contents
            .in_use
            .extend(ends.filter(|end| !is_host_address(network, *end)));
        let pools = without(whole, &contents.in_use);
        if pools != [whole] {
            let text = "The pool leaves out the addresses of this range that NetBox lists as in use, and the network and broadcast addresses.";
            report.differs(&place, &subject, text);
        }
        contents.add_pools(pools);
    }

    fn pool_of(&self, range: &Range) -> Option<(Ipv4Net, Pool)> {
        let pool = range.ipv4()?;
        let (network, prefix) = self.networks.containing(pool.first)?;
        let fits = prefix.vrf == range.vrf && network.contains(&pool.last);
        fits.then_some((network, pool))
    }

    /// Makes a pool of each run of addresses that are kept for DHCP.
    fn add_pool_addresses(&mut self, addresses: &[Address]) {
        let mut by_network = BTreeMap::<Ipv4Net, BTreeSet<Ipv4Addr>>::new();
        for (network, ip) in addresses
            .iter()
            .filter_map(|address| self.pool_candidate(address))
        {
            by_network.entry(network).or_default().insert(ip);
        }
        for (network, addresses) in by_network {
            let addresses: Vec<Ipv4Addr> = addresses.into_iter().collect();
            let runs = addresses.chunk_by(|ip, next| next.to_bits() - ip.to_bits() == 1);
            let pools = runs.filter_map(|run| {
                let (first, last) = (*run.first()?, *run.last()?);
                Some(Pool { first, last })
            });
            self.contents.entry(network).or_default().add_pools(pools);
        }
    }

    /// An address with its subnet, if it is kept for DHCP and free, and in no IP range. A range decides for its addresses.
    fn pool_candidate(&self, address: &Address) -> Option<(Ipv4Net, Ipv4Addr)> {
        let (network, ip) = (self.networks.home_of(address)?, address.ipv4()?);
        let contents = self.contents.get(&network)?;
        let is_candidate = address.is_for_pool()
            && is_host_address(network, ip)
            && !self.networks.is_router(ip)
            && !contents.in_use.contains(&ip)
            && !self.is_in_range(address.vrf, ip);
        is_candidate.then_some((network, ip))
    }

    fn is_in_range(&self, vrf: Option<NetboxReference>, ip: Ipv4Addr) -> bool {
        self.in_ranges
            .get(&vrf)
            .is_some_and(|addresses| addresses.contains(ip))
    }

    /// What the report says about an address of no imported device. None if it is a router, or a part of a pool.
    fn why_not_imported(&self, address: &Address) -> Option<(FindingKind, &'static str)> {
        let contents = self
            .networks
            .home_of(address)
            .and_then(|network| self.contents.get(&network));
        let (Some(contents), Some(ip)) = (contents, address.ipv4()) else {
            return Some(match address.has_router_tag() {
                true => (
                    FindingKind::LeftOut,
                    "The address is no router, because it is in no imported subnet of its VRF.",
                ),
                false => (
                    FindingKind::NoEffect,
                    "The address belongs to no imported device, and is in no imported subnet of its VRF.",
                ),
            });
        };
        if address.has_router_tag() || address.has_status_dhcp() && contents.pooled.contains(ip) {
            None
        } else if address.is_for_pool()
            && !contents.in_use.contains(&ip)
            && self.is_in_range(address.vrf, ip)
        {
            let text = "The address has the status DHCP, but is in no pool, because its IP range is not imported. Check the status of the range, --range-role and --tag.";
            Some((FindingKind::LeftOut, text))
        } else if self.pool_candidate(address).is_some() {
            let text = "The address has the status DHCP, but is in no pool. Import with --dhcp-addresses, or add an IP range in NetBox.";
            Some((FindingKind::LeftOut, text))
        } else {
            let text = "The address belongs to no imported device, so it gets no reservation. No client gets it from a pool.";
            Some((FindingKind::NoEffect, text))
        }
    }
}

fn addresses_in_ranges(inventory: &Inventory) -> BTreeMap<Option<NetboxReference>, AddressSet> {
    let mut by_vrf = BTreeMap::<_, AddressSet>::new();
    for range in inventory.ranges.iter().chain(&inventory.unfiltered_ranges) {
        if let Some(addresses) = range.ipv4() {
            by_vrf.entry(range.vrf).or_default().insert(addresses);
        }
    }
    by_vrf
}

/// The parts of a pool between some addresses.
fn without(whole: Pool, gaps: &BTreeSet<Ipv4Addr>) -> Vec<Pool> {
    let mut pools = Vec::new();
    let mut first = whole.first;
    for gap in gaps.range(whole.first..=whole.last) {
        if first < *gap {
            let last = Ipv4Addr::from_bits(gap.to_bits() - 1);
            pools.push(Pool { first, last });
        }
        if *gap == whole.last {
            return pools;
        }
        first = Ipv4Addr::from_bits(gap.to_bits() + 1);
    }
    pools.push(Pool { first, ..whole });
    pools
}
