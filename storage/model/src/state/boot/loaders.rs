//! Decides which file a machine's firmware loads first, and how the machine gets from the network to its own disk.

use std::collections::BTreeMap;
use std::fmt;
use std::net::Ipv4Addr;

use super::subnet::BootSubnet;
use crate::state::objects::params::GLOBAL;
use crate::state::table::State;
use crate::{LeaseState, Loader, Loaders, LocalBoot, Mac, Machine, Platform, Profile, Subnet};

/// The object that chose a loader.
#[derive(Clone, Copy)]
enum Origin<'a> {
    Machine(&'a str),
    Profile(&'a str),
    Subnet(BootSubnet<'a>),
}

impl fmt::Display for Origin<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Machine(name) => write!(f, "machine `{name}`"),
            Self::Profile(name) => write!(f, "profile `{name}`"),
            Self::Subnet(subnet) => write!(f, "{} `{}`", subnet.kind, subnet.name),
        }
    }
}

impl State {
    /// The loader that was chosen for the firmware with this MAC. The first of these that has one decides: the
    /// machine, its profiles in order, the profile `global`, the subnet. None if Muster should choose.
    pub fn loader<'a>(
        &'a self,
        mac: Option<Mac>,
        subnet: impl Into<BootSubnet<'a>>,
        platform: Platform,
    ) -> Option<&'a Loader> {
        self.loaders_by_precedence(mac, Some(subnet.into()))
            .find_map(|(_, loaders)| loaders.get(platform))
    }

    /// All loaders that were chosen for this MAC, by platform. Each comes with the object that chose it, for people.
    pub fn chosen_loaders(
        &self,
        mac: Mac,
        subnet: Option<BootSubnet<'_>>,
    ) -> BTreeMap<Platform, (String, Loader)> {
        let mut chosen = BTreeMap::new();
        for (origin, loaders) in self.loaders_by_precedence(Some(mac), subnet) {
            for (platform, loader) in loaders.iter() {
                let from = || (origin.to_string(), loader.clone());
                chosen.entry(platform).or_insert_with(from);
            }
        }
        chosen
    }

    fn loaders_by_precedence<'a>(
        &'a self,
        mac: Option<Mac>,
        subnet: Option<BootSubnet<'a>>,
    ) -> impl Iterator<Item = (Origin<'a>, &'a Loaders)> {
        let machine = mac.and_then(|mac| self.machine_with_mac(mac));
        let own = machine
            .into_iter()
            .map(|machine| (Origin::Machine(&machine.name), &machine.loaders));
        let profiles = self
            .profiles_of(machine)
            .map(|profile| (Origin::Profile(&profile.name), &profile.loaders));
        let subnet = subnet.map(|subnet| (Origin::Subnet(subnet), subnet.loaders));
        own.chain(profiles).chain(subnet)
    }

    /// How a machine gets from the network to its own disk. The first of these that says so decides: the machine, its
    /// profiles in order, the profile `global`. For an unknown machine, only `global` can.
    pub fn local_boot(&self, machine: Option<&Machine>) -> LocalBoot {
        let own = machine.and_then(|machine| machine.local_boot);
        own.or_else(|| {
            self.profiles_of(machine)
                .find_map(|profile| profile.local_boot)
        })
        .unwrap_or_default()
    }

    /// The subnet of the client that has a lease of this address.
    pub fn subnet_of_holder(&self, address: Ipv4Addr) -> Option<&Subnet> {
        let lease = &self.lease(address)?.object;
        let bound = lease.state == LeaseState::Bound;
        self.subnet(&lease.subnet).filter(|_| bound)
    }

    pub(in crate::state) fn profiles_of<'a>(
        &'a self,
        machine: Option<&'a Machine>,
    ) -> impl Iterator<Item = &'a Profile> {
        let names = machine.into_iter().flat_map(|machine| &machine.profiles);
        names
            .map(String::as_str)
            .chain([GLOBAL])
            .filter_map(|name| self.profile(name))
    }
}
