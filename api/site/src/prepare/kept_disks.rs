//! Warns when a write makes a pending install erase disks that a storage layout has kept. The request of the install could
//! not say that, and an installer does not recognise an adopted disk.

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::access::{Rights, Target};
use muster_storage::model::{Machine, Object, ObjectKind};
use muster_storage::state::GLOBAL;
use muster_types::fields;

use super::Warning;
use crate::visible;

/// The warning about a machine that was written.
pub fn of_machine(rights: &Rights, state: &State, written: &Machine) -> Option<String> {
    // A bulk change asks before its write, and a machine that was sent need not have its UUID.
    let stored = state.machine(&written.name)?;
    state.active_install(stored.uuid)?;
    let machine = Machine {
        uuid: stored.uuid,
        ..written.clone()
    };
    let warning = state.pending_loss_of_kept_disks(&machine)?;
    visible::field(rights, &Target::machine(stored), fields::DISKS).then_some(warning)
}

/// The warnings about the machines that get params from a profile, as it is in `state`.
pub fn kept_disk_warnings(rights: &Rights, state: &State, profile: &str) -> Vec<Warning> {
    match state.object(ObjectKind::Profile, profile) {
        Some(stored) => of_profiles(rights, state, &[&stored.object]),
        None => Vec::new(),
    }
}

/// The warnings about the machines that get params from the profiles among `written`, and are not among them.
pub fn of_profiles(rights: &Rights, state: &State, written: &[&Object]) -> Vec<Warning> {
    // Before the write of a bulk change, the state would tell of the old params.
    let is_stored = |object: &Object| {
        state
            .object(object.kind(), &object.key())
            .is_some_and(|stored| stored.object == *object)
    };
    let profiles = written
        .iter()
        .filter(|object| object.kind() == ObjectKind::Profile && is_stored(object));
    let profiles = BTreeSet::from_iter(profiles.map(|profile| profile.key()));
    if profiles.is_empty() {
        return Vec::new();
    }
    let machines = written
        .iter()
        .filter(|object| object.kind() == ObjectKind::Machine);
    let machines = BTreeSet::from_iter(machines.map(|machine| machine.key()));
    let is_affected = |machine: &&Machine| {
        let has_profile = machine.profiles.iter().any(|name| profiles.contains(name));
        (has_profile || profiles.contains(GLOBAL)) && !machines.contains(&machine.name)
    };
    let warning = |machine: &Machine| {
        Some(Warning {
            text: of_machine(rights, state, machine)?,
            kind: ObjectKind::Machine,
            key: machine.name.clone(),
        })
    };
    state
        .all::<Machine>()
        .filter(is_affected)
        .filter_map(warning)
        .collect()
}
