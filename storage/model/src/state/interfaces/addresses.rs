//! The addresses of a machine in one order, whose first is its primary address. Lists, DNS, claims and templates ask it.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;

use super::NetworkSource;
use crate::netplan::{DeclaredNetwork, InterfaceKind};
use crate::state::dns::host_names::os_host_name;
use crate::state::table::State;
use crate::{Mac, Machine, Match, Timestamp, Zone};

/// The most machines with one static address that are looked at. A claim can give it to a thousand.
const SHARERS_MAX: usize = 8;

/// Where a machine has an address from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressSource {
    /// The param `network`.
    Static,
    /// A lease, which may be of a reserved address.
    Lease,
    /// A reservation that is not leased now.
    Reservation,
    /// Another DHCP server.
    External,
    /// DHCPv6.
    Dhcp6,
}

/// An address of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MachineAddress<'a> {
    /// The address.
    pub address: IpAddr,
    /// Where it comes from.
    pub source: AddressSource,
    /// The NIC that has leased it, or that it is reserved for.
    pub mac: Option<Mac>,
    /// The interface of a static one.
    pub interface: Option<&'a str>,
    /// Whether the name of the machine stands for it in DNS.
    pub is_named: bool,
}

impl MachineAddress<'_> {
    fn dynamic(address: impl Into<IpAddr>, source: AddressSource, mac: Option<Mac>) -> Self {
        Self {
            address: address.into(),
            source,
            mac,
            interface: None,
            is_named: source != AddressSource::External,
        }
    }

    /// The address, if it is one of IPv4.
    pub fn ipv4(&self) -> Option<Ipv4Addr> {
        match self.address {
            IpAddr::V4(address) => Some(address),
            IpAddr::V6(_) => None,
        }
    }
}

/// The static addresses of a machine, by their rank beside those from DHCP.
#[derive(Default)]
struct StaticAddresses<'a> {
    before_dhcp: Vec<MachineAddress<'a>>,
    after_dhcp: Vec<MachineAddress<'a>>,
    /// Whether the OS asks for no IPv4 address, so that any lease is that of its firmware or its installer.
    replaces_dhcp: bool,
}

impl State {
    /// The address at which a machine is reached.
    pub fn primary_address(&self, machine: &Machine, now: Timestamp) -> Option<IpAddr> {
        Some(self.machine_addresses(machine, now).first()?.address)
    }

    /// The primary address, if the machine has one of IPv4.
    pub fn address_of_machine(&self, machine: &Machine, now: Timestamp) -> Option<Ipv4Addr> {
        self.machine_addresses(machine, now).first()?.ipv4()
    }

    /// The static addresses that count for a machine now.
    pub fn static_addresses_of(&self, machine: &Machine, now: Timestamp) -> Vec<IpAddr> {
        let addresses = self.machine_addresses(machine, now).into_iter();
        addresses
            .filter(|found| found.source == AddressSource::Static)
            .map(|found| found.address)
            .collect()
    }

    /// All addresses of a machine, the best one first, and IPv4 before IPv6.
    pub fn machine_addresses<'a>(
        &'a self,
        machine: &'a Machine,
        now: Timestamp,
    ) -> Vec<MachineAddress<'a>> {
        self.ranked_addresses(machine, false, now)
    }

    /// The primary address of the OS that a machine installs or starts now, if that OS can rely on it: a static or a
    /// reserved one, or the lease of a diskless OS, which gets its settings anew at each boot.
    pub fn lasting_address(&self, machine: &Machine, now: Timestamp) -> Option<IpAddr> {
        let network = self.network_of(machine);
        let uses_dhcp = network.is_none_or(|(_, network)| network.uses_dhcp());
        let mut ranked = self.ranked_addresses(machine, true, now).into_iter();
        let primary = ranked.find(|found| {
            uses_dhcp || matches!(found.source, AddressSource::Static | AddressSource::Dhcp6)
        })?;
        // Where clients are known by their identifiers, the OS gets another lease than its initrd.
        let stays_for_this_boot = |address| {
            let subnet = self.subnet_with(&[address], address);
            self.is_diskless(self.bootenv_of(machine))
                && subnet.is_some_and(|subnet| !matches!(subnet.matching, Match::ClientId))
        };
        let lasts = match primary.source {
            AddressSource::Static | AddressSource::Reservation | AddressSource::Dhcp6 => true,
            AddressSource::Lease => {
                primary
                    .ipv4()
                    .is_some_and(|address| match self.is_reserved(address) {
                        true => self.foreign_lease(address, now).is_none(),
                        false => stays_for_this_boot(address),
                    })
            }
            AddressSource::External => false,
        };
        lasts.then_some(primary.address)
    }

    /// With `for_next_os`, the param `network` counts as if the OS had it already.
    fn ranked_addresses<'a>(
        &'a self,
        machine: &'a Machine,
        for_next_os: bool,
        now: Timestamp,
    ) -> Vec<MachineAddress<'a>> {
        let mut dynamic = self.dhcp_addresses(machine, now);
        let fixed = self.static_addresses(machine, &dynamic, for_next_os, now);
        if fixed.replaces_dhcp {
            dynamic.iter_mut().for_each(|found| found.is_named = false);
        }
        let from_dhcp6 = self.addresses6_of(machine).into_iter().map(|address| {
            MachineAddress::dynamic(address, AddressSource::Dhcp6, self.nic_at6(address))
        });
        let ranked = fixed.before_dhcp.into_iter().chain(dynamic);
        let mut all: Vec<MachineAddress<'_>> = Vec::new();
        for found in ranked.chain(fixed.after_dhcp).chain(from_dhcp6) {
            if all.iter().all(|known| known.address != found.address) {
                all.push(found);
            }
        }
        all.sort_by_key(|found| found.address.is_ipv6());
        all
    }

    /// Those that are reserved and leased, the other leased ones in the order of the NICs, the other reserved ones, and
    /// those from another DHCP server. One that DNS gives comes first, and among equals one that is reserved
    /// under the machine's own name.
    fn dhcp_addresses(&self, machine: &Machine, now: Timestamp) -> Vec<MachineAddress<'_>> {
        let external: Vec<_> = self
            .external_leases(machine)
            .map(|lease| {
                MachineAddress::dynamic(lease.address, AddressSource::External, Some(lease.mac))
            })
            .collect();
        let mut leases: Vec<_> = self
            .leases_on_nics(machine)
            .filter(|lease| lease.expires_at > now && !self.has_left(lease))
            .filter(|lease| external.is_empty() || !self.is_proxied(lease.address))
            .collect();
        let is_unmarked = |address| self.is_reserved_as(address, machine) != Some(true);
        leases.sort_by_key(|lease| (!self.is_reserved(lease.address), is_unmarked(lease.address)));
        let leased = leases
            .iter()
            .map(|lease| MachineAddress::dynamic(lease.address, AddressSource::Lease, lease.mac));
        // No node gives out an address that is in no subnet. It stays only as the last resort, as the OS may have it.
        let has_lease = !leases.is_empty() || !external.is_empty();
        let is_usable =
            |address: &Ipv4Addr| !has_lease || self.subnet_with(&[*address], *address).is_some();
        let mut reserved: Vec<_> = self.kept_for(machine).filter(is_usable).collect();
        reserved.retain(|address| self.foreign_lease(*address, now).is_none());
        reserved.sort_by_key(|address| is_unmarked(*address));
        let reserved = reserved.into_iter().map(|address| {
            let mac = self.reservation_at(address).and_then(|kept| kept.mac);
            MachineAddress::dynamic(address, AddressSource::Reservation, mac)
        });
        let mut addresses: Vec<_> = leased.chain(reserved).collect();
        if addresses.len() > 1 {
            self.rank_by_names(machine, &mut addresses);
        }
        addresses.extend(external);
        addresses
    }

    /// Whether the reservation of an address has the name of this machine. None if it has no name.
    fn is_reserved_as(&self, address: Ipv4Addr, machine: &Machine) -> Option<bool> {
        let name = self.reservation_at(address)?.name.as_deref()?;
        Some(os_host_name(name) == os_host_name(&machine.name))
    }

    /// The name of a machine leaves out the addresses that have names of their own, unless it has no others.
    fn rank_by_names(&self, machine: &Machine, addresses: &mut [MachineAddress<'_>]) {
        let has_other_name = |found: &MachineAddress<'_>| {
            let address = found.ipv4();
            address.and_then(|address| self.is_reserved_as(address, machine)) == Some(false)
        };
        if !addresses.iter().all(has_other_name) {
            for found in addresses.iter_mut() {
                found.is_named = !has_other_name(found);
            }
        }
        let is_served = |address: Ipv4Addr| {
            let subnet = self.subnet_with(&[address], address);
            subnet.is_some_and(|subnet| self.all::<Zone>().any(|zone| zone.covers(subnet)))
        };
        addresses.sort_by_key(|found| (!found.is_named, !found.ipv4().is_some_and(is_served)));
    }

    /// Muster knows that an OS has the param's addresses only if it has installed it with some. For any other OS the
    /// param may be meant for the next install, so there a lease in the same network wins.
    fn static_addresses<'a>(
        &'a self,
        machine: &Machine,
        dynamic: &[MachineAddress<'_>],
        for_next_os: bool,
        now: Timestamp,
    ) -> StaticAddresses<'a> {
        let mut found = StaticAddresses::default();
        let gets_param = for_next_os || self.active_install(machine.uuid).is_some();
        let network = self.network_of(machine);
        let Some((source, network)) =
            network.filter(|_| gets_param || self.is_own_os(self.bootenv_of(machine)))
        else {
            return found;
        };
        let lifecycle = self.lifecycle(machine.uuid);
        let is_certain = gets_param
            || match self.is_diskless(self.bootenv_of(machine)) {
                true => self
                    .running_diskless(machine.uuid)
                    .is_some_and(|boot| boot.has_static_addresses),
                false => lifecycle.all_disks().any(|disk| disk.has_static_addresses),
            };
        let is_of_tenant = self.networks.is_of_tenant(source);
        let has_lease_in = |prefix: IpNet| {
            dynamic.iter().any(|other| {
                other.source != AddressSource::Reservation && prefix.contains(&other.address)
            })
        };
        let uses_dhcp = network.uses_dhcp();
        for (name, prefix, has_default_route) in self.ranked_prefixes(machine, network) {
            let address = prefix.addr();
            if (!is_certain && has_lease_in(prefix))
                || (is_of_tenant && self.is_owned_by_other(machine, address, now))
            {
                continue;
            }
            let leads = is_certain && (has_default_route || !uses_dhcp);
            let is_first = found.before_dhcp.is_empty() && found.after_dhcp.is_empty();
            let is_primary = is_first && (leads || dynamic.is_empty());
            found.replaces_dhcp |= leads && !uses_dhcp && address.is_ipv4();
            let ranked = match leads {
                true => &mut found.before_dhcp,
                false => &mut found.after_dhcp,
            };
            ranked.push(MachineAddress {
                address,
                source: AddressSource::Static,
                mac: None,
                interface: Some(name),
                // Clients may not reach a network that the site has not declared.
                is_named: self.is_in_subnet(address) || (is_primary && !is_of_tenant),
            });
        }
        found
    }

    /// Each static address with its interface, and whether that has the default route. Those of IPv4 come first, then
    /// those with the default route, then the order is that of the machine's MACs.
    fn ranked_prefixes<'a>(
        &self,
        machine: &Machine,
        network: &'a DeclaredNetwork,
    ) -> Vec<(&'a str, IpNet, bool)> {
        let mut ranked = Vec::new();
        let interfaces = network.interfaces.iter();
        for (name, interface) in interfaces.filter(|(_, found)| !found.addresses.is_empty()) {
            let nic = network.first_nic(interface);
            let mac = nic.and_then(|nic| self.mac_of_nic(machine, nic));
            let position = machine.macs.iter().position(|own| Some(*own) == mac);
            let is_tagged = interface.kind == InterfaceKind::Vlan;
            for prefix in &interface.addresses {
                let has_route = interface.has_default_route_for(prefix.addr());
                let is_ipv6 = prefix.addr().is_ipv6();
                let rank = (
                    is_ipv6,
                    !has_route,
                    position.unwrap_or(usize::MAX),
                    is_tagged,
                );
                ranked.push((rank, (name.as_str(), *prefix, has_route)));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, found)| found).collect()
    }

    fn is_in_subnet(&self, address: IpAddr) -> bool {
        match address {
            IpAddr::V4(address) => self.subnet_with(&[address], address).is_some(),
            IpAddr::V6(address) => self.subnet6_with(address).is_some(),
        }
    }

    /// The machines that an operator has given this static address.
    pub fn machines_assigned(&self, address: IpAddr) -> impl Iterator<Item = &Machine> {
        let sources = self.networks.sources_of(address);
        sources
            .filter(|source| !self.networks.is_of_tenant(source))
            .flat_map(|source| self.machines_of_network(source))
    }

    /// The one machine that has this static address now. A tenant's counts only if no operator's has it.
    pub fn machine_with_static(&self, address: IpAddr, now: Timestamp) -> Option<&Machine> {
        let sources = self.networks.sources_of(address);
        let mut machines = sources
            .flat_map(|source| self.machines_of_network(source))
            .take(SHARERS_MAX)
            .filter(|machine| self.static_addresses_of(machine, now).contains(&address));
        machines.next().filter(|_| machines.next().is_none())
    }

    /// The machine whose name belongs to an address: an operator has given it to that one, and nothing else has it.
    pub(in crate::state) fn machine_at_static(
        &self,
        address: IpAddr,
        now: Timestamp,
    ) -> Option<&Machine> {
        let mut machines = self.machines_assigned(address);
        let machine = machines.next().filter(|_| machines.next().is_none())?;
        let is_named = |found: &MachineAddress<'_>| found.address == address && found.is_named;
        (self.machine_addresses(machine, now).iter().any(is_named)
            && self.dynamic_rival(Some(machine), address, now).is_none())
        .then_some(machine)
    }

    /// Whether a machine has its param `network` from its claim.
    pub fn has_network_of_claim(&self, machine: &Machine) -> bool {
        matches!(
            self.network_of(machine),
            Some((NetworkSource::Claim(..), _))
        )
    }

    /// Whether an install gives this machine a static address.
    pub(in crate::state) fn installs_static_addresses(&self, machine: &Machine) -> bool {
        self.network_of(machine)
            .is_some_and(|(_, network)| network.addresses().next().is_some())
    }

    /// Whether an address is kept from new clients, because an operator has given it to a machine.
    pub(in crate::state) fn is_static_address(&self, address: Ipv4Addr) -> bool {
        self.networks.is_assigned(address.into())
    }
}
