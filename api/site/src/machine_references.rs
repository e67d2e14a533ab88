//! Everything that reaches a machine by one of its MACs or by its name, and so stops working when these change.
//!
//! A write asks [`broken_by`]. What nobody has corrected is found later by [`dangling`], which the doctor asks.

use std::net::Ipv4Addr;

use muster_storage::State;
use muster_storage::model::{DelegateTo, Mac, Machine, ObjectKind, Role, SetName, Workflow, Zone};
use muster_storage::state::first_label;

/// A place that has a MAC or the name of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MachineReference {
    /// Its param `network` has this MAC.
    Network(Mac),
    /// The reservation of this address is for this MAC.
    ReservedFor(Ipv4Addr, Mac),
    /// Its reserved address is leased to this MAC.
    LeasedTo(Ipv4Addr, Mac),
    /// A site file of this set has its name.
    SiteFile(SetName, Option<String>),
    /// This object has its name.
    NamedBy(ObjectKind, String),
}

/// The references to a machine that would no longer reach it if it became `new`.
pub fn broken_by(state: &State, old: &Machine, new: &Machine) -> Vec<MachineReference> {
    let lost = old.macs.iter().filter(|mac| !new.macs.contains(mac));
    let mut broken: Vec<_> = lost.flat_map(|mac| by_mac(state, old, *mac)).collect();
    if old.name != new.name {
        broken.extend(by_name(state, old));
    }
    broken
}

/// Warnings about the references to NICs that a machine no longer has. Reservations have a warning of their own.
pub fn dangling(state: &State, machine: &Machine) -> Vec<String> {
    let macs = state.removed_nics_in_network(machine);
    macs.into_iter().map(network_warning).collect()
}

/// The names of the DNS records that would no longer reach a machine after a rename, each with its zone.
pub fn broken_records<'a>(state: &'a State, old: &str, new: &str) -> Vec<(&'a Zone, String)> {
    let names = |name: &str| [vec![name.to_ascii_lowercase()], state.names_in_zones(name)].concat();
    let (mut lost, kept) = (names(old), names(new));
    lost.retain(|name| !kept.contains(name));
    let of_zone = |zone: &'a Zone| {
        Vec::from_iter(
            zone.records_to(&lost)
                .map(|it| (zone, it.name_in(&zone.name))),
        )
    };
    state.all::<Zone>().flat_map(of_zone).collect()
}

/// For [`MachineReference::Network`].
pub fn network_warning(mac: Mac) -> String {
    format!(
        "its param `network` still has the MAC {mac}, so the new NIC gets none of these settings; correct the param"
    )
}

fn by_mac(state: &State, machine: &Machine, mac: Mac) -> Vec<MachineReference> {
    let mut found = Vec::new();
    if !state.interfaces_with_mac(machine, mac).is_empty() {
        found.push(MachineReference::Network(mac));
    }
    for address in state.kept_for(machine) {
        if state
            .reservation_at(address)
            .is_some_and(|kept| kept.mac == Some(mac))
        {
            found.push(MachineReference::ReservedFor(address, mac));
        }
        let lease = state.lease(address).map(|record| &record.object);
        if lease.is_some_and(|lease| lease.mac == Some(mac) && !lease.free) {
            found.push(MachineReference::LeasedTo(address, mac));
        }
    }
    found.dedup();
    found
}

fn by_name(state: &State, machine: &Machine) -> Vec<MachineReference> {
    let name = machine.name.as_str();
    let files = state
        .sets_of(ObjectKind::Machine, name)
        .map(|applied| MachineReference::SiteFile(applied.set.clone(), applied.file.clone()));
    let roles = state.all::<Role>().filter(|role| selects(role, name));
    let workflows = state
        .all::<Workflow>()
        .filter(|workflow| delegates_to(workflow, name));
    let reserved = state.kept_for(machine).filter(|address| {
        let host_name = state
            .reservation_at(*address)
            .and_then(|kept| kept.name.as_deref());
        host_name
            .is_some_and(|host_name| first_label(host_name).eq_ignore_ascii_case(first_label(name)))
    });
    let objects = roles
        .map(|role| (ObjectKind::Role, role.name.clone()))
        .chain(workflows.map(|workflow| (ObjectKind::Workflow, workflow.name.clone())))
        .chain(reserved.map(|address| (ObjectKind::Reservation, address.to_string())));
    files
        .chain(objects.map(|(kind, key)| MachineReference::NamedBy(kind, key)))
        .collect()
}

fn selects(role: &Role, machine: &str) -> bool {
    let mut names = role
        .rules
        .iter()
        .flat_map(|rule| rule.names.iter().flatten());
    names.any(|name| name == machine)
}

fn delegates_to(workflow: &Workflow, machine: &str) -> bool {
    let mut delegates = workflow
        .all_steps()
        .filter_map(|step| step.delegate_to.as_ref());
    delegates.any(|delegate| match delegate {
        DelegateTo::Short(name) => name == machine,
        DelegateTo::Long(delegation) => delegation.on == machine,
    })
}
