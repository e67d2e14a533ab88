//! The interfaces of a machine, and the conflicts of its static addresses in words.

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::Machine;
use muster_storage::model::netplan::{InterfaceKind, NetworkOmission};
use muster_storage::state::{AddressConflict, AddressRival, AddressSource, MachineInterface};
use muster_types::interfaces::{InterfaceAddress, MachineInterfaces, NetworkInterface};

use super::site;

/// The interfaces of a machine, for a user who may read all that they follow from.
pub fn interfaces(
    permissions: &Permissions,
    state: &State,
    machine: &Machine,
) -> MachineInterfaces {
    let (now, conflicts) = (state.time(), state.address_conflicts_of(machine));
    let primary_address = state.primary_address(machine, now);
    let interfaces = state.interfaces_of(machine, now);
    MachineInterfaces {
        machine: machine.name.clone(),
        primary_address: primary_address.map(|address| address.to_string()),
        interfaces: interfaces.iter().map(interface).collect(),
        warnings: conflicts
            .iter()
            .map(|conflict| address_conflict(permissions, conflict))
            .chain(network_warnings(state, machine))
            .collect(),
    }
}

fn interface(found: &MachineInterface<'_>) -> NetworkInterface {
    let interface_type = match found.kind {
        InterfaceKind::Nic => "nic",
        InterfaceKind::Bond => "bond",
        InterfaceKind::Bridge => "bridge",
        InterfaceKind::Vlan => "vlan",
    };
    let addresses = found.addresses.iter().map(|address| InterfaceAddress {
        address: address.address.to_string(),
        source: source_in_words(address.source).to_owned(),
    });
    let unused = found.unused.iter().map(|address| InterfaceAddress {
        address: address.to_string(),
        source: "unused".to_owned(),
    });
    NetworkInterface {
        name: found.name.map(str::to_owned),
        interface_type: interface_type.to_owned(),
        mac: found.mac.map(|mac| mac.to_string()),
        members: found.members.to_vec(),
        addresses: addresses.chain(unused).collect(),
    }
}

fn source_in_words(source: AddressSource) -> &'static str {
    match source {
        AddressSource::Static => "static",
        AddressSource::Lease => "lease",
        AddressSource::Reservation => "reservation",
        AddressSource::External => "external",
        AddressSource::Dhcp6 => "dhcp6",
    }
}

/// A warning about a static address. It says whose the address is only to a user who may know.
pub fn address_conflict(permissions: &Permissions, conflict: &AddressConflict<'_>) -> String {
    let address = conflict.address;
    let problem = match conflict.rival {
        AddressRival::Pool => {
            "is in a DHCP pool, so another client may get it; choose one outside the pools, or ask an administrator to reserve it"
                .to_owned()
        }
        AddressRival::Machine(other) if permissions.sees(&AccessTarget::machine(other)) => {
            format!("is also that of machine `{}`; change one of them", other.name)
        }
        AddressRival::Site(fixed) if site(permissions) => format!("is {fixed}; choose another one"),
        AddressRival::Reservation if site(permissions) => {
            format!("is reserved for another client; choose another one, or run `muster reservations delete {address}`")
        }
        AddressRival::Client(mac) if site(permissions) => {
            let client = mac.map_or("another client".to_owned(), |mac| mac.to_string());
            format!("is leased to {client}, which keeps it; choose another one, or end that lease")
        }
        _ => "is in use by another host; choose another one".to_owned(),
    };
    format!("the static address {address} {problem}")
}

/// What Muster leaves out of a machine's param `network`, or cannot use.
pub fn network_warnings(state: &State, machine: &Machine) -> Vec<String> {
    let omissions = state.network_omissions(machine).into_iter();
    omissions
        .map(|omission| network_omission(&omission))
        .chain(unknown_bond_member(state, machine))
        .collect()
}

/// The same words for a machine and for the profile that it has the param from.
pub fn network_omission(omission: &NetworkOmission) -> String {
    format!("param `network`: {omission}")
}

/// A warning about a bond whose members DHCP cannot take for one client.
fn unknown_bond_member(state: &State, machine: &Machine) -> Option<String> {
    let (bond, member) = state.unknown_bond_member(machine)?;
    Some(format!(
        "in param `network`, member {member} of {bond} is none of the machine's NICs, so the bond may miss its address; \
         give it a `match` with one of the machine's MACs"
    ))
}
