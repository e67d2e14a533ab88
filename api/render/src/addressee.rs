//! Decides whether an address belongs to a machine.
//!
//! A boot script is requested over plain HTTP, by a MAC that anybody can guess. So it contains the machine's private
//! parts only if the request comes from an address of that machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use muster_storage::State;
use muster_storage::model::{Lease, LeaseState, Machine, Subnet, SubnetMode};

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
