//! Decides whether an address belongs to a machine.
//!
//! A boot script is requested over plain HTTP, by a MAC that anybody can guess. So it contains the machine's private
//! parts only if the request comes from an address of that machine. The same holds for the files that need its token.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use muster_storage::model::{Lease, LeaseState, Mac, Machine, Subnet, SubnetMode};
use muster_storage::state::AddressSource;
use muster_storage::{State, Timestamp};

/// The param that names the interface on which an installer runs.
const INSTALL_INTERFACE: &str = "install-interface";

/// The param with kernel arguments for an installer, which may set up its network.
const INSTALL_KERNEL_ARGS: &str = "install-kernel-args";

/// How the kernel arguments with an installer's address begin: that of dracut and initramfs-tools, and that of Debian.
const ADDRESS_ARGUMENTS: [&str; 2] = ["ip=", "netcfg/get_ipaddress="];

/// Whether an address belongs to the machine: it is leased to it or reserved for it, or it was leased to it and the
/// machine has no other lease. In a network of another DHCP server, any address counts, unless the machine has a lease
/// from this cluster in another network.
pub fn is_of(state: &State, machine: &Machine, address: IpAddr) -> bool {
    let address = match address.to_canonical() {
        IpAddr::V4(address) => address,
        IpAddr::V6(address) => return is_of6(state, machine, address),
    };
    let lease = state.lease(address).map(|record| &record.object);
    let lease = lease.filter(|_| !state.is_proxied(address));
    match lease.map(|lease| (lease.state, is_held(lease, machine))) {
        Some((LeaseState::Bound, own)) => return own,
        // Loaders do not renew, and may wait for longer than their lease.
        Some((LeaseState::Released | LeaseState::Expired, true)) => {
            // A lease under a client identifier does not count here: the OS may have left it behind.
            return state.bound_leases(machine).next().is_none();
        }
        // A declined address is used by another host, whoever declined it.
        Some((LeaseState::Declined | LeaseState::Released | LeaseState::Expired, _)) | None => {}
    }
    if state.is_reserved(address) {
        return state.kept_for(machine).any(|kept| kept == address);
    }
    is_foreign_network(state, Some(address))
        && !has_lease(state, machine)
        && !has_other_reservation(state, machine, address)
}

/// In a subnet that DHCPv6 serves, only the addresses that are made from the MACs of the machine count. Any host there can
/// give itself one, so a machine that is known by IPv4 must have been seen to take it. Elsewhere, a link-local address never
/// counts (RFC 4291 §2.5.6).
fn is_of6(state: &State, machine: &Machine, address: Ipv6Addr) -> bool {
    if state.served_subnet6(address).is_some() {
        let is_derived = state
            .nic_at6(address)
            .is_some_and(|mac| machine.macs.contains(&mac));
        return is_derived
            && (!has_ipv4_address(state, machine)
                || state.taken_addresses6(machine).contains(&address));
    }
    !address.is_unicast_link_local()
        && is_foreign_network(state, None)
        && !has_lease(state, machine)
}

/// Whether the OS of a machine may have moved to an address that [`is_of`] does not know: a static one from its params,
/// a lease of a bond or of a NIC that discovery has found, or one from the DHCP server of another VLAN.
pub fn is_of_os(state: &State, machine: &Machine, address: IpAddr, now: Timestamp) -> bool {
    let address = address.to_canonical();
    let interfaces = state.interfaces_of(machine, now);
    if let Some(lease) = bound_lease(state, address) {
        let is_own = |mac: Mac| {
            state.machine_with_mac(mac).is_none()
                && (interfaces.iter().any(|nic| nic.mac == Some(mac))
                    || !state.interfaces_with_mac(machine, mac).is_empty())
        };
        return lease.mac.is_some_and(is_own);
    }
    let is_static = interfaces.iter().any(|interface| {
        let mut in_use = interface.addresses.iter();
        interface.unused.contains(&address)
            || in_use.any(|found| found.source == AddressSource::Static && found.address == address)
    });
    let param = |name: &str| {
        let value = state.plain_param(Some(machine), state.install_param(name));
        let text = value.and_then(|value| value.as_str());
        text.unwrap_or_default().to_owned()
    };
    let arguments = param(INSTALL_KERNEL_ARGS);
    let has_own_network =
        !param(INSTALL_INTERFACE).is_empty() || address_arguments(&arguments).next().is_some();
    is_static
        || address_arguments(&arguments).any(|text| text.parse::<IpAddr>() == Ok(address))
        || (has_own_network && is_given_by_others(state, address))
}

fn bound_lease(state: &State, address: IpAddr) -> Option<&Lease> {
    let IpAddr::V4(address) = address else {
        return None;
    };
    let lease = &state.lease(address)?.object;
    (lease.state == LeaseState::Bound && !state.is_proxied(address)).then_some(lease)
}

/// The first field of each kernel argument that sets up an address. It is the address if that is static.
fn address_arguments(line: &str) -> impl Iterator<Item = &str> {
    line.split_whitespace().filter_map(|word| {
        let value = ADDRESS_ARGUMENTS
            .iter()
            .find_map(|start| word.strip_prefix(*start))?;
        match value.strip_prefix('[') {
            Some(ipv6) => ipv6.split(']').next(),
            // Debian takes IPv6 without brackets.
            None if value.parse::<Ipv6Addr>().is_ok() => Some(value),
            None => value.split(':').next(),
        }
    })
}

/// Whether another DHCP server may have given out this address, to any host.
fn is_given_by_others(state: &State, address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            !state.is_reserved(address) && is_foreign_network(state, Some(address))
        }
        IpAddr::V6(address) => {
            state.subnet6_with(address).is_some() && state.served_subnet6(address).is_none()
        }
    }
}

/// Whether [`is_of`] accepts only addresses that this cluster has given to the machine.
pub fn is_checked(state: &State, machine: &Machine) -> bool {
    let is_closed = |subnet: &Subnet| match subnet.mode {
        SubnetMode::Full => true,
        SubnetMode::ReservedOnly => state
            .kept_for(machine)
            .any(|kept| subnet.cidr.contains(&kept)),
        _ => false,
    };
    let is_open_by_ipv6 = state.serves_dhcp6() && !has_ipv4_address(state, machine);
    has_lease(state, machine)
        || (!is_foreign_network(state, None)
            && !is_open_by_ipv6
            && state.all::<Subnet>().all(is_closed))
}

fn has_ipv4_address(state: &State, machine: &Machine) -> bool {
    has_lease(state, machine) || state.kept_for(machine).next().is_some()
}

/// Whether the address is in a `reserved-only` subnet in which the machine has a reservation.
fn has_other_reservation(state: &State, machine: &Machine, address: Ipv4Addr) -> bool {
    let subnet = state.subnet_with(&[address], address);
    let subnet = subnet.filter(|subnet| subnet.mode == SubnetMode::ReservedOnly);
    subnet.is_some_and(|subnet| {
        let mut kept = state.kept_for(machine);
        kept.any(|kept| subnet.cidr.contains(&kept))
    })
}

fn is_held(lease: &Lease, machine: &Machine) -> bool {
    lease.machine == Some(machine.uuid) || lease.mac.is_some_and(|mac| machine.macs.contains(&mac))
}

/// Whether the machine has a lease from this cluster. One from before its subnet went into proxy mode does not count.
fn has_lease(state: &State, machine: &Machine) -> bool {
    state
        .leases_on_nics(machine)
        .any(|lease| !state.is_proxied(lease.address))
}

/// Whether another DHCP server manages the network of this address. If a subnet has the address, this is true unless
/// the subnet's mode is `full`. For any other address, it is true only if no subnet has the mode `full` and DHCPv6
/// serves none: a cluster that runs DHCP itself expects no machines outside its subnets.
fn is_foreign_network(state: &State, address: Option<Ipv4Addr>) -> bool {
    let is_ours = |subnet: &Subnet| subnet.mode == SubnetMode::Full;
    match address.and_then(|address| state.subnet_with(&[address], address)) {
        Some(subnet) => !is_ours(subnet),
        None => !state.all::<Subnet>().any(is_ours) && !state.serves_dhcp6(),
    }
}
