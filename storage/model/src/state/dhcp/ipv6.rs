//! IPv6 addresses: whose they are, and where machines reach the nodes. Nothing here depends on a lease (ADR 37).

use std::net::{IpAddr, Ipv6Addr};

use ipnet::IpNet;

use crate::state::table::State;
use crate::{Mac, Machine, Member, Step, Subnet6, Timeline};

/// The most IPv6 addresses that are noted for one machine.
const ADDRESSES_MAX: usize = 16;

impl State {
    /// The IPv6 subnet that has an address, whatever its mode.
    pub fn subnet6_with(&self, address: Ipv6Addr) -> Option<&Subnet6> {
        let (_, name) = self.subnets6_by_prefix.range(..=address).next_back()?;
        self.get::<Subnet6>(name)
            .filter(|subnet| subnet.cidr.contains(&address))
    }

    /// The IPv6 subnet that has an address, if DHCPv6 answers there.
    pub fn served_subnet6(&self, address: Ipv6Addr) -> Option<&Subnet6> {
        self.subnet6_with(address)
            .filter(|subnet| subnet.is_served())
    }

    /// The subnet that DHCPv6 serves on the link with these addresses. Of several, it is the first by name, so that all
    /// nodes agree.
    pub fn subnet6_of_link(&self, link: &[Ipv6Addr]) -> Option<&Subnet6> {
        let subnets = link
            .iter()
            .filter_map(|address| self.served_subnet6(*address));
        subnets.min_by_key(|subnet| &subnet.name)
    }

    /// Whether DHCPv6 answers in any subnet.
    pub fn serves_dhcp6(&self) -> bool {
        self.all::<Subnet6>().any(Subnet6::is_served)
    }

    /// The NIC to which DHCPv6 gives an address.
    pub fn nic_at6(&self, address: Ipv6Addr) -> Option<Mac> {
        self.served_subnet6(address).and(Mac::in_address(address))
    }

    /// The machine to which DHCPv6 gives an address.
    pub fn machine_at6(&self, address: Ipv6Addr) -> Option<&Machine> {
        self.machine_with_mac(self.nic_at6(address)?)
    }

    /// The addresses that the NICs of a machine have taken by DHCPv6, the one of its last boot first. Before the first of
    /// these exchanges, it is the one from which the machine was discovered.
    pub fn addresses6_of(&self, machine: &Machine) -> Vec<Ipv6Addr> {
        let timeline = self.timeline(machine.uuid);
        let taken = timeline.map_or(&[][..], |timeline| &timeline.addresses6);
        let reported = self
            .inventory(machine.uuid)
            .and_then(|inventory| inventory.sighting.address6)
            .filter(|_| taken.is_empty());
        let is_current = |address: &Ipv6Addr| {
            self.nic_at6(*address)
                .is_some_and(|mac| machine.macs.contains(&mac))
        };
        taken
            .iter()
            .copied()
            .chain(reported)
            .filter(is_current)
            .collect()
    }

    /// Whether the timeline of a machine lacks an address that its OS has taken, and has room for it.
    pub fn is_new_address6(&self, machine: &Machine, address: Ipv6Addr) -> bool {
        let timeline = self.timeline(machine.uuid);
        let noted = timeline.map_or(&[][..], |timeline| &timeline.addresses6);
        !noted.contains(&address) && self.addresses6_of(machine).len() < ADDRESSES_MAX
    }

    /// Notes the address of a step. Firmware shows where a NIC is plugged in, so its address replaces the others of that NIC.
    /// An OS only adds addresses, because it may use one MAC in several VLANs.
    pub(in crate::state) fn note_address6(&self, timeline: &mut Timeline, step: &Step) {
        let (Step::Bound6 { address } | Step::OsBound6 { address }) = *step else {
            return;
        };
        let (machine, addresses) = (timeline.machine, &mut timeline.addresses6);
        addresses.retain(|noted| {
            self.machine_at6(*noted)
                .is_some_and(|owner| owner.uuid == machine)
        });
        if matches!(step, Step::Bound6 { .. }) {
            addresses.retain(|noted| Mac::in_address(*noted) != Mac::in_address(address));
            addresses.insert(0, address);
        } else if !addresses.contains(&address) {
            addresses.push(address);
        }
        addresses.truncate(ADDRESSES_MAX);
    }

    /// The node with this address.
    pub fn node_with6(&self, address: Ipv6Addr) -> Option<&Member> {
        self.members()
            .find(|member| member.all_addresses6().any(|own| own == address))
    }

    /// Where a client with this address reaches a node: in its own subnet, else in any subnet, else at any IPv6 address.
    pub fn node_address6(&self, member: &Member, client: Ipv6Addr) -> Option<Ipv6Addr> {
        let near = self
            .subnet6_with(client)
            .and_then(|subnet| member.address6_in(&subnet.cidr));
        let advertised = match member.address {
            IpAddr::V6(address) => Some(address),
            IpAddr::V4(_) => None,
        };
        let in_subnet = || {
            member
                .all_addresses6()
                .find(|address| self.subnet6_with(*address).is_some())
        };
        near.or(advertised)
            .or_else(in_subnet)
            .or_else(|| member.all_addresses6().next())
    }

    /// The virtual IPs of both families, with their prefixes.
    pub fn virtual_ips(&self) -> Vec<IpNet> {
        let ipv4 = self.service_addresses().iter().copied().map(IpNet::V4);
        let ipv6 = self
            .all::<Subnet6>()
            .filter_map(Subnet6::virtual_ip)
            .map(IpNet::V6);
        ipv4.chain(ipv6).collect()
    }
}
