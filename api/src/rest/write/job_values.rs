//! Refuses to remove what jobs have stored in a profile, such as the keys of a Kubernetes cluster, while machines in use
//! rely on it. The profile may have the only copy.

use muster_storage::model::{Object, ObjectKind};
use muster_storage::state::value_in;
use muster_storage::{Command, State};
use muster_types::Problem;

use super::Caller;
use super::in_use::{OverriddenMachines, refusal};

/// Passes a command that removes no such value, or whose request names the values or the machines.
pub(super) fn check(caller: &Caller, state: &State, command: &Command) -> Result<(), Problem> {
    match command {
        Command::Many(parts) => parts.iter().try_for_each(|part| check(caller, state, part)),
        Command::Put { object, .. } | Command::Apply { object, .. }
            if object.kind() == ObjectKind::Profile =>
        {
            check_profile(caller, state, &object.key(), Some(object))
        }
        Command::Delete {
            kind: ObjectKind::Profile,
            key,
        } => check_profile(caller, state, key, None),
        _ => Ok(()),
    }
}

fn check_profile(
    caller: &Caller,
    state: &State,
    key: &str,
    new: Option<&Object>,
) -> Result<(), Problem> {
    let Some(known) = state.object(ObjectKind::Profile, key) else {
        return Ok(());
    };
    let stays = |name: &str| new.is_some_and(|new| value_in(new, name).is_some());
    let mut lost = state.only_copies_in(&known.object);
    lost.retain(|name| !stays(name) && !caller.unset_params.contains(*name));
    if lost.is_empty() {
        return Ok(());
    }
    let (machines, named) = (
        state.machines_relying_on(key),
        OverriddenMachines::of(caller),
    );
    if machines.iter().all(|it| named.has(&it.name, it.uuid)) {
        return Ok(());
    }
    // The user may have no permission to read their names.
    let reason = format!(
        "this request removes values that jobs have stored in profile `{key}`, and machines in use rely on them. Keep them \
         in the profile, or remove each with `muster params unset NAME --profile {key}`"
    );
    let names = machines.iter().map(|it| it.name.as_str());
    Err(refusal(vec![reason], names.collect()))
}
