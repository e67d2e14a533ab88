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
    // A machine that was sent need not have its UUID.
    let machine = state.machine(&written.name)?;
    let warning = state.pending_loss_of_kept_disks(machine)?;
    visible::field(rights, &Target::machine(machine), fields::DISKS).then_some(warning)
}

/// The warnings about the machines that get params from the profiles among `written`, and are not among them.
pub fn of_profiles(rights: &Rights, state: &State, written: &[&Object]) -> Vec<Warning> {
    let keys_of = |kind| {
        let of_kind = written.iter().filter(|object| object.kind() == kind);
        BTreeSet::from_iter(of_kind.map(|object| object.key()))
    };
    let profiles = keys_of(ObjectKind::Profile);
    if profiles.is_empty() {
        return Vec::new();
    }
    let machines = keys_of(ObjectKind::Machine);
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
