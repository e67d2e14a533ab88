//! IPv6 addresses: whose they are, and where machines reach the nodes. Nothing here depends on a lease (ADR 37).

use std::net::{IpAddr, Ipv6Addr};

use ipnet::IpNet;
use uuid::Uuid;

use crate::netplan::{DeclaredInterface, InterfaceKind};
use crate::state::table::State;
use crate::{Mac, Machine, Member, RelayInterface, Subnet6, Timeline, TimelineStep};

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

    /// The IPv6 subnet that lists this interface of a relay, whatever its mode.
    pub fn subnet6_behind(&self, sent: &RelayInterface) -> Option<&Subnet6> {
        let entries = self.all::<Subnet6>().flat_map(|subnet| {
            let interfaces = subnet.relay_interfaces.iter();
            interfaces.map(move |interface| (interface, subnet))
        });
        let (_, subnet) = entries
            .filter(|(interface, _)| interface.matches(sent))
            .max_by_key(|(interface, _)| interface.precedence())?;
        Some(subnet)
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

    /// The addresses at which others reach a machine, the one of its last boot first.
    ///
    /// iPXE takes an address whenever it hears the flag M, also if the boot goes on by IPv4. So for a machine with IPv4,
    /// only the addresses that its OS has used count.
    pub fn addresses6_of(&self, machine: &Machine) -> Vec<Ipv6Addr> {
        let mut addresses = self.taken_addresses6(machine);
        if let Some(timeline) = self.timeline(machine.uuid)
            && !timeline.unconfirmed6.is_empty()
            && (self.uses_dhcp4(machine, timeline) || self.has_static_ipv4(machine, timeline))
        {
            addresses.retain(|address| !timeline.unconfirmed6.contains(address));
        }
        addresses
    }

    /// The timeline counts too, because an OS with a static address lets the lease of its firmware expire.
    fn uses_dhcp4(&self, machine: &Machine, timeline: &Timeline) -> bool {
        let mut steps = timeline.facts.iter().map(|fact| &fact.step);
        steps.any(|step| {
            matches!(
                step,
                TimelineStep::Bound { .. } | TimelineStep::ProxyOffered
            )
        }) || self.leases_on_nics(machine).next().is_some()
            || self.kept_for(machine).next().is_some()
            || self.external_leases(machine).next().is_some()
    }

    /// Whether the param `network` has an IPv4 address with the default route, or on a NIC whose firmware took an IPv6
    /// address. Any other may be in a storage network, beside a main network that has only IPv6.
    ///
    /// This must not ask `machine_addresses`, which asks for the IPv6 addresses.
    fn has_static_ipv4(&self, machine: &Machine, timeline: &Timeline) -> bool {
        let Some((_, network)) = self.network_of(machine) else {
            return false;
        };
        let has_booted = |nic: &DeclaredInterface| {
            let addresses = timeline.unconfirmed6.iter();
            let mut macs = addresses.filter_map(|address| Mac::in_address(*address));
            macs.any(|mac| nic.matched_mac == Some(mac))
        };
        let is_on_boot_link = |interface: &DeclaredInterface| {
            interface.kind != InterfaceKind::Vlan
                && network.nics_below(interface).into_iter().any(has_booted)
        };
        network.interfaces.values().any(|interface| {
            let mut addresses = interface.addresses.iter().map(IpNet::addr);
            addresses.find(IpAddr::is_ipv4).is_some_and(|address| {
                interface.has_default_route_for(address) || is_on_boot_link(interface)
            })
        })
    }

    /// The addresses that the firmware or the OS of a machine has taken by DHCPv6, the one of its last boot first. Before the
    /// first of these exchanges, it is the one from which the machine was discovered.
    pub fn taken_addresses6(&self, machine: &Machine) -> Vec<Ipv6Addr> {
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

    /// Whether a machine has taken an address that its present OS was not seen to use.
    pub fn is_unconfirmed6(&self, machine: Uuid, address: Ipv6Addr) -> bool {
        self.timeline(machine)
            .is_some_and(|timeline| timeline.unconfirmed6.contains(&address))
    }

    /// Whether the timeline of a machine learns something if its OS takes an address, and has room for it.
    pub fn is_new_address6(&self, machine: &Machine, address: Ipv6Addr) -> bool {
        let timeline = self.timeline(machine.uuid);
        let noted = timeline.map_or(&[][..], |timeline| &timeline.addresses6);
        self.is_unconfirmed6(machine.uuid, address) && !timeline.is_some_and(is_installing)
            || !noted.contains(&address) && self.taken_addresses6(machine).len() < ADDRESSES_MAX
    }

    /// Notes what a step says about the IPv6 addresses of a machine.
    pub(in crate::state) fn note_address6(&self, timeline: &mut Timeline, step: &TimelineStep) {
        note_confirmation(timeline, step);
        self.note_taken(timeline, step);
        let taken = &timeline.addresses6;
        timeline.unconfirmed6.retain(|noted| taken.contains(noted));
    }

    /// Firmware shows where a NIC is plugged in, so its address replaces the others of that NIC. An OS only adds addresses,
    /// because it may use one MAC in several VLANs.
    fn note_taken(&self, timeline: &mut Timeline, step: &TimelineStep) {
        let (TimelineStep::Bound6 { address } | TimelineStep::OsBound6 { address }) = *step else {
            return;
        };
        let (machine, addresses) = (timeline.machine, &mut timeline.addresses6);
        addresses.retain(|noted| {
            self.machine_at6(*noted)
                .is_some_and(|owner| owner.uuid == machine)
        });
        if matches!(step, TimelineStep::Bound6 { .. }) {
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
        let ipv4 = self.virtual_ipv4s().iter().copied().map(IpNet::V4);
        let ipv6 = self
            .all::<Subnet6>()
            .filter_map(Subnet6::virtual_ip)
            .map(IpNet::V6);
        ipv4.chain(ipv6).collect()
    }
}

fn is_installing(timeline: &Timeline) -> bool {
    let boot = timeline.under_way.as_ref();
    boot.is_some_and(|boot| boot.attempt.is_some())
}

/// Only an install takes a confirmation back, and no later boot: Debian keeps the address of its installer, and never asks
/// for it again.
///
/// An installer that runs over IPv4 may obey the flag M as iPXE does, and install an OS that does not. So its request
/// confirms nothing. One that runs over IPv6 uses the address for its files.
fn note_confirmation(timeline: &mut Timeline, step: &TimelineStep) {
    let is_installing = is_installing(timeline);
    match step {
        TimelineStep::OsBound6 { address } if !is_installing => {
            timeline.unconfirmed6.retain(|noted| noted != address);
        }
        TimelineStep::Used6 { address } => timeline.unconfirmed6.retain(|noted| noted != address),
        TimelineStep::Bound6 { address } | TimelineStep::OsBound6 { address }
            if !timeline.addresses6.contains(address) =>
        {
            timeline.unconfirmed6.push(*address);
        }
        TimelineStep::Kernel { .. } if is_installing => {
            timeline.unconfirmed6.clone_from(&timeline.addresses6);
        }
        _ => {}
    }
}
