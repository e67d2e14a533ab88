//! What `boot explain`, `leases why` and installs say about DHCP: that it sends a machine to another boot server, why a
//! client got no boot file, and who holds a reserved address.

mod name_servers;
mod redirect;

use std::net::Ipv4Addr;

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::command::{DhcpClient, Traits};
use muster_storage::model::{Lease, LeaseState, Machine, ObjectKind, Reservation, Subnet};
use muster_types::dhcp::{DhcpNote, DhcpNoteCode};
use uuid::Uuid;

use crate::prepare::Warning;
use crate::visible;
pub use redirect::{Redirect, redirects};

/// The warnings for an install with this bootenv, if DHCP does not send the machine to this cluster, or lacks DNS servers.
pub fn before_install(
    cluster: &Cluster,
    permissions: &Permissions,
    machine: Uuid,
    bootenv: &str,
) -> Vec<Warning> {
    cluster.read(|state| {
        let machine = state.machine_with_uuid(machine);
        machine.map_or_else(Vec::new, |machine| {
            of_install(state, permissions, machine, bootenv)
        })
    })
}

/// As [`before_install`], for a caller that is reading the state.
pub fn of_install(
    state: &State,
    permissions: &Permissions,
    machine: &Machine,
    bootenv: &str,
) -> Vec<Warning> {
    let warning = |text| Warning {
        kind: ObjectKind::Machine,
        key: machine.name.clone(),
        text,
    };
    let redirects = redirects(state, &machine.macs, Some(bootenv));
    let of_dns =
        name_servers::missing(state, machine, bootenv).filter(|_| visible::site(permissions));
    let texts = redirects
        .iter()
        .map(|redirect| redirect.note(permissions).text);
    texts.chain(of_dns).map(warning).collect()
}

/// The client of a lease, as far as the lease describes it.
pub fn client_of(subnet: &Subnet, lease: &Lease) -> DhcpClient {
    DhcpClient {
        mac: lease.mac,
        client_id: lease.client_id.as_deref().cloned(),
        boots: lease.boots,
        link: vec![subnet.cidr.network()],
        requested: None,
        lease_secs: None,
        hostname: None,
        relay: lease.relay.as_deref().cloned(),
        traits: Traits {
            uuid: lease.uuid.as_deref().copied(),
            ..Traits::default()
        },
    }
}

/// The address that is reserved for the client of a lease.
pub fn reserved_address(state: &State, lease: &Lease) -> Option<Ipv4Addr> {
    let subnet = state.subnet(&lease.subnet)?;
    let reservation = state.reservation_of(&client_of(subnet, lease), subnet)?;
    Some(reservation.address)
}

/// Adds the holders of those `reserved` addresses that are for ports or leased to others to what the nodes have `heard`. Leaves out what is
/// said twice, and what the user may not read.
pub fn shown(
    permissions: &Permissions,
    state: &State,
    heard: Vec<DhcpNote>,
    reserved: impl IntoIterator<Item = Ipv4Addr>,
) -> Vec<DhcpNote> {
    let holders = reserved
        .into_iter()
        .filter_map(|address| of_port(state, address).or_else(|| of_foreign_lease(state, address)));
    let mut notes: Vec<DhcpNote> = Vec::new();
    for note in heard.into_iter().chain(holders) {
        let mac = note.mac.as_deref().and_then(|mac| mac.parse().ok());
        let is_readable = match note.code {
            DhcpNoteCode::NoBootFile => visible::leases_of(permissions, state, mac),
            _ => visible::site(permissions),
        };
        let is_same = |other: &DhcpNote| other.code == note.code && other.address == note.address;
        if is_readable && !notes.iter().any(is_same) {
            notes.push(note);
        }
    }
    notes
}

/// Who holds an address, if it is reserved for a switch port.
pub fn of_port(state: &State, address: Ipv4Addr) -> Option<DhcpNote> {
    let reservation = state.get::<Reservation>(&address.to_string())?;
    let port = match (&reservation.circuit_id, &reservation.remote_id) {
        (Some(circuit), Some(remote)) => format!("port `{circuit}` of switch `{remote}`"),
        (Some(circuit), None) => format!("port `{circuit}`"),
        (None, Some(remote)) => format!("switch `{remote}`"),
        (None, None) => return None,
    };
    let lease = state.lease(address).map(|record| &record.object);
    let holder = match lease.filter(|lease| !lease.free) {
        None => "nobody holds it".to_owned(),
        Some(lease) if lease.state == LeaseState::Bound => holder(state, lease),
        Some(lease) => format!(
            "it is kept since {} had it; `muster leases get {address}` says why",
            lease.client
        ),
    };
    Some(DhcpNote {
        code: DhcpNoteCode::PortReservation,
        text: format!("{address} is reserved for {port}, and {holder}"),
        address: Some(address.to_string()),
        mac: None,
    })
}

/// Who has a reserved address instead of the client that it is for, and until when.
fn of_foreign_lease(state: &State, address: Ipv4Addr) -> Option<DhcpNote> {
    let lease = state.foreign_lease(address, state.time())?;
    Some(DhcpNote {
        code: DhcpNoteCode::ReservationLeased,
        text: format!(
            "the reserved address {address} is leased to {} until {}; if that host is off, run `muster leases delete {address}`",
            client_with_machine(state, lease),
            lease.expires_at
        ),
        address: Some(address.to_string()),
        mac: None,
    })
}

fn client_with_machine(state: &State, lease: &Lease) -> String {
    match lease.mac.and_then(|mac| state.machine_with_mac(mac)) {
        Some(machine) => format!("{} (machine `{}`)", lease.client, machine.name),
        None => lease.client.to_string(),
    }
}

/// The client of a bound lease, and how another device gets its address.
fn holder(state: &State, lease: &Lease) -> String {
    let client = client_with_machine(state, lease);
    let subnet = state.subnet(&lease.subnet);
    let by_takeover = if subnet.is_some_and(|subnet| subnet.port_takeover) {
        "or by itself if it is on the holder's port and the holder no longer answers"
    } else {
        "or by itself if the subnet has `port_takeover`"
    };
    format!(
        "{client} holds it; another device gets it when that lease expires, after `muster leases delete {}`, \
         {by_takeover}",
        lease.address
    )
}
