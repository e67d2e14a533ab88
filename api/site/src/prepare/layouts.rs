//! Warns about a storage layout that does not fit the disks of a machine, when it is set and not only at the install.

use muster_render::template::reads_storage_plan;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Machine, Object};
use muster_storage::state::GLOBAL;
use muster_types::fields;

use super::install_params::value_of;

/// For how many machines a shared layout is planned. Writes wait meanwhile.
const PLANNED_MAX: usize = 1000;

/// How many of them are named.
const NAMED_MAX: usize = 5;

/// The warnings for a machine, or for the machines that get their layout or their install disk from this object.
pub(super) fn warnings(permissions: &Permissions, state: &State, object: &Object) -> Vec<String> {
    let Some(param) = state.layout_param() else {
        return Vec::new();
    };
    if let Object::Machine(machine) = object {
        let why = misfit(permissions, state, machine);
        return Vec::from_iter(
            why.map(|why| format!("{param}: an install would be refused: {why}")),
        );
    }
    let misfits = heirs(state, object).into_iter().filter_map(|machine| {
        let why = misfit(permissions, state, machine)?;
        let name = &machine.name;
        Some(format!(
            "{param}: an install of machine `{name}` would be refused: {why}"
        ))
    });
    let mut texts = Vec::from_iter(misfits);
    let more = texts.len().saturating_sub(NAMED_MAX);
    texts.truncate(NAMED_MAX);
    if more > 0 {
        texts.push(format!(
            "{param}: the layout does not fit at least {more} more of the machines"
        ));
    }
    texts
}

/// The machines with known disks whose plan follows from a value that this profile or param has.
fn heirs<'a>(state: &'a State, object: &Object) -> Vec<&'a Machine> {
    let names = state.plan_params();
    let given = names.filter_map(|name| Some((name, value_of(object, name)?.1)));
    let given = Vec::from_iter(given);
    if given.is_empty() {
        return Vec::new();
    }
    let is_heir = |machine: &Machine| {
        let is_reached = match object {
            Object::Profile(profile) => {
                profile.name == GLOBAL || machine.profiles.contains(&profile.name)
            }
            Object::Param(_) => true,
            _ => false,
        };
        is_reached
            && state.hardware(machine.uuid).is_some()
            && given
                .iter()
                .any(|&(name, value)| state.plain_param(Some(machine), name) == Some(value))
    };
    let machines = state.all::<Machine>().filter(|machine| is_heir(machine));
    machines.take(PLANNED_MAX).collect()
}

/// Why the layout of a machine does not fit its disks, if the user may read both.
fn misfit(permissions: &Permissions, state: &State, machine: &Machine) -> Option<String> {
    // The object of a request may lack the UUID.
    let hardware = state.hardware(state.machine(&machine.name)?.uuid)?;
    let param = |name: &str| state.plain_param(Some(machine), name);
    let why = match state.storage_plan(None, param, None)? {
        Ok(plan) => plan.assign_disks(hardware).err()?,
        Err(problems) => problems.join("; "),
    };
    let disks = AccessTarget::machine(machine).field(fields::HARDWARE);
    (permissions.may(Verb::Read, &disks) && reads_storage_plan(permissions, state, machine))
        .then_some(why)
}
