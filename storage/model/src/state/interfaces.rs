//! The one view of a machine's interfaces, bonds and addresses (ADR 46). It is derived from the machine's MACs, its
//! leases and reservations, its param `network` and its inventory.

mod addresses;
mod conflicts;
mod index;

pub use addresses::{AddressSource, MachineAddress};
pub use conflicts::{AddressConflict, AddressRival};
pub(super) use index::NetworkIndex;
pub use index::NetworkSource;

use std::net::IpAddr;

use ipnet::IpNet;

use crate::netplan::{DeclaredInterface, DeclaredNetwork, InterfaceKind, NetworkOmission};
use crate::state::table::State;
use crate::{Mac, Machine, Timestamp};

/// With this param, a template writes the network settings, and `network` has no effect.
const NETWORK_HOOK: &str = "network-hook";

/// An interface of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineInterface<'a> {
    /// Its name in the param `network`, or else in the inventory.
    pub name: Option<&'a str>,
    /// What it is.
    pub kind: InterfaceKind,
    /// The MAC of a NIC, if it is known.
    pub mac: Option<Mac>,
    /// The names of the interfaces that it is built on.
    pub members: &'a [String],
    /// Its addresses, the best one first.
    pub addresses: Vec<MachineAddress<'a>>,
    /// Its static addresses that do not count now.
    pub unused: Vec<IpAddr>,
}

impl State {
    /// The interfaces of the param `network`, then the machine's other NICs. The first of them also has the addresses
    /// that belong to no particular NIC, such as a reservation for the machine that is not leased.
    pub fn interfaces_of<'a>(
        &'a self,
        machine: &'a Machine,
        now: Timestamp,
    ) -> Vec<MachineInterface<'a>> {
        let network = self.network_of(machine).map(|(_, network)| network);
        let declared = network.into_iter().flat_map(|network| &network.interfaces);
        let mut interfaces: Vec<_> = declared
            .map(|(name, interface)| MachineInterface {
                name: Some(name),
                kind: interface.kind,
                mac: self.mac_of_nic(machine, interface),
                members: &interface.members,
                addresses: Vec::new(),
                unused: interface.addresses.iter().map(IpNet::addr).collect(),
            })
            .collect();
        self.add_other_nics(machine, &mut interfaces);
        for address in self.machine_addresses(machine, now) {
            let mac = address.mac.or(machine.macs.first().copied());
            let name = address
                .interface
                .or_else(|| self.dhcp_interface(machine, network?, mac?));
            let owner = interfaces.iter_mut().find(|interface| match name {
                Some(_) => interface.name == name,
                None => interface.mac == mac,
            });
            if let Some(owner) = owner {
                owner.unused.retain(|unused| *unused != address.address);
                owner.addresses.push(address);
            }
        }
        interfaces
    }

    fn add_other_nics<'a>(&'a self, machine: &Machine, all: &mut Vec<MachineInterface<'a>>) {
        let own = machine.macs.iter().copied();
        for mac in own.chain(self.discovered_nics(machine).map(|(_, mac)| mac)) {
            if all.iter().any(|interface| interface.mac == Some(mac)) {
                continue;
            }
            let mut discovered = self.discovered_nics(machine);
            all.push(MachineInterface {
                name: discovered.find_map(|(name, found)| (found == mac).then_some(name)),
                kind: InterfaceKind::Nic,
                mac: Some(mac),
                members: &[],
                addresses: Vec::new(),
                unused: Vec::new(),
            });
        }
    }

    /// The name of the interface that asks for leases with this NIC. A VLAN counts only if nothing untagged asks.
    fn dhcp_interface<'a>(
        &self,
        machine: &Machine,
        network: &'a DeclaredNetwork,
        mac: Mac,
    ) -> Option<&'a str> {
        let asking = network.interfaces.iter().filter(|(_, interface)| {
            interface.uses_dhcp && self.own_macs_of(machine, network, interface).contains(&mac)
        });
        let (name, _) =
            asking.min_by_key(|(_, interface)| interface.kind == InterfaceKind::Vlan)?;
        Some(name)
    }

    /// The other members of the bond that a NIC is in. For DHCP they are all one client.
    ///
    /// Only the machine's own MACs count, so no `network` gets at the address of another machine.
    pub(in crate::state) fn bond_partners(&self, mac: Mac) -> Vec<Mac> {
        if !self.networks.has_bonds() {
            return Vec::new();
        }
        let members = || {
            let machine = self.machine_with_mac(mac)?;
            let (_, network) = self.network_of(machine)?;
            let interfaces = network.interfaces.values();
            interfaces
                .filter(|interface| interface.kind == InterfaceKind::Bond)
                .map(|bond| self.own_macs_of_bond(machine, network, bond))
                .find(|members| members.contains(&mac))
        };
        let mut partners = members().unwrap_or_default();
        partners.sort_unstable();
        partners.dedup();
        partners.retain(|member| *member != mac);
        partners
    }

    /// Each packet of a machine asks this, so it looks only at the direct members.
    fn own_macs_of_bond(
        &self,
        machine: &Machine,
        network: &DeclaredNetwork,
        bond: &DeclaredInterface,
    ) -> Vec<Mac> {
        let nics = bond.members.iter();
        let nics = nics.filter_map(|name| network.interfaces.get(name));
        self.own_macs_among(machine, bond, nics)
    }

    /// The machine's MACs that an interface may send with.
    fn own_macs_of(
        &self,
        machine: &Machine,
        network: &DeclaredNetwork,
        interface: &DeclaredInterface,
    ) -> Vec<Mac> {
        self.own_macs_among(machine, interface, network.nics_below(interface))
    }

    fn own_macs_among<'a>(
        &self,
        machine: &Machine,
        top: &DeclaredInterface,
        nics: impl IntoIterator<Item = &'a DeclaredInterface>,
    ) -> Vec<Mac> {
        let macs = nics
            .into_iter()
            .filter_map(|nic| self.mac_of_nic(machine, nic));
        macs.chain(top.assigned_mac)
            .filter(|mac| machine.macs.contains(mac))
            .collect()
    }

    /// The MAC that a NIC is matched by, or that discovery has seen under its name.
    fn mac_of_nic(&self, machine: &Machine, nic: &DeclaredInterface) -> Option<Mac> {
        nic.matched_mac.or_else(|| {
            let wanted = nic.matched_name.as_deref()?;
            self.discovered_nics(machine)
                .find_map(|(name, mac)| (name == wanted).then_some(mac))
        })
    }

    fn discovered_nics<'a>(
        &'a self,
        machine: &Machine,
    ) -> impl Iterator<Item = (&'a str, Mac)> + use<'a> {
        let inventory = self.inventory(machine.uuid).into_iter();
        inventory
            .flat_map(|inventory| &inventory.sighting.hardware.nics)
            .filter_map(|nic| Some((nic.name.as_str(), Mac::in_octets(&nic.mac)?)))
    }

    /// The param `network` of a machine, and where it is set. The order is that of [`State::params`].
    pub(in crate::state) fn network_of(
        &self,
        machine: &Machine,
    ) -> Option<(&NetworkSource, &DeclaredNetwork)> {
        if self.networks.is_empty() {
            return None;
        }
        let claim = self.claim_with_params(machine).map(NetworkSource::of_claim);
        let profiles = self.profiles_of(Some(machine));
        let found = claim
            .into_iter()
            .chain([NetworkSource::Machine(machine.uuid)])
            .chain(profiles.map(|profile| NetworkSource::Profile(profile.name.clone())))
            .chain([NetworkSource::Default])
            .find_map(|source| self.networks.get(&source))?;
        let hook = self.plain_param(Some(machine), self.install_param(NETWORK_HOOK));
        hook.is_none_or(|hook| hook == "").then_some(found)
    }

    /// A bond and one of its members that is none of the machine's NICs, while one of these is in no interface. The member
    /// is probably that NIC, under a name that is not discovered or a MAC that was replaced.
    pub fn unknown_bond_member<'a>(&'a self, machine: &Machine) -> Option<(&'a str, &'a str)> {
        let (_, network) = self
            .network_of(machine)
            .filter(|(_, network)| network.uses_dhcp())?;
        let own_mac = |nic: &DeclaredInterface| {
            self.mac_of_nic(machine, nic)
                .filter(|mac| machine.macs.contains(mac))
        };
        let declared: Vec<Mac> = network.interfaces.values().filter_map(own_mac).collect();
        if machine.macs.len() < 2 || machine.macs.iter().all(|mac| declared.contains(mac)) {
            return None;
        }
        let interfaces = network.interfaces.iter();
        let mut bonds = interfaces.filter(|(_, interface)| interface.kind == InterfaceKind::Bond);
        bonds.find_map(|(name, bond)| {
            let is_unknown =
                |member: &&String| network.interfaces.get(member).and_then(own_mac).is_none();
            Some((
                name.as_str(),
                bond.members.iter().find(is_unknown)?.as_str(),
            ))
        })
    }

    /// All that does not count of a machine's param `network`.
    pub fn network_omissions(&self, machine: &Machine) -> Vec<NetworkOmission> {
        let network = self.network_of(machine);
        network.map_or_else(Vec::new, |(_, network)| network.omissions_on(machine))
    }

    /// The MACs by which the param `network` of a machine matches NICs that were removed from the site.
    pub fn removed_nics_in_network(&self, machine: &Machine) -> Vec<Mac> {
        let network = self.network_of(machine).into_iter();
        let interfaces = network.flat_map(|(_, network)| network.interfaces.values());
        let is_removed = |mac: &Mac| {
            !machine.macs.contains(mac)
                && self.is_former_mac(*mac)
                && self
                    .discovered_nics(machine)
                    .all(|(_, found)| found != *mac)
        };
        interfaces
            .filter_map(|interface| interface.matched_mac)
            .filter(is_removed)
            .collect()
    }

    /// The names of the interfaces that the param `network` of a machine matches by this MAC, or gives it to.
    pub fn interfaces_with_mac<'a>(&'a self, machine: &Machine, mac: Mac) -> Vec<&'a str> {
        let network = self.network_of(machine).into_iter();
        network
            .flat_map(|(_, network)| &network.interfaces)
            .filter(|(_, interface)| {
                [interface.matched_mac, interface.assigned_mac].contains(&Some(mac))
            })
            .map(|(name, _)| name.as_str())
            .collect()
    }
}
