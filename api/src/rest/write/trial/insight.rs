//! What a trial may tell a user. The reason of a failure can have rendered text in it. And template code that the user
//! has written can fail on purpose, to tell what it has read.

use std::collections::BTreeSet;

use muster_input::options;
use muster_render::template::trial::Tried;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Machine, Object, ObjectKind};
use muster_storage::state::GLOBAL;

/// Whether a write has new template code.
pub fn brings_code(state: &State, written: &[Object]) -> bool {
    written.iter().any(|object| {
        let known = state
            .object(object.kind(), &object.key())
            .map(|it| &it.object);
        if matches!(object, Object::Template(_) | Object::Bootenv(_)) {
            return known != Some(object);
        }
        let known = known.map(options::written).unwrap_or_default();
        options::written(object)
            .iter()
            .any(|it| options::is_template(it.2) && !known.contains(it))
    })
}

/// Whether the user may read all that templates get for a machine, apart from secrets.
pub fn reads_values(permissions: &Permissions, state: &State, machine: &Machine) -> bool {
    let global = state.object(ObjectKind::Profile, GLOBAL).map(|_| GLOBAL);
    let mut profiles = machine.profiles.iter().map(String::as_str).chain(global);
    let reads = |target| permissions.may(Verb::Read, &target);
    let mut defaults = state.declared().filter(|it| it.default.is_some());
    reads(AccessTarget::machine(machine))
        && profiles.all(|name| reads(AccessTarget::named(ObjectKind::Profile, name)))
        && (reads(AccessTarget::all(ObjectKind::Param))
            || defaults.all(|it| reads(AccessTarget::named(ObjectKind::Param, &it.name))))
}

/// Whether the user may read every secret that a template can get.
pub fn reads_secrets(permissions: &Permissions) -> bool {
    [ObjectKind::Machine, ObjectKind::Profile, ObjectKind::Param]
        .into_iter()
        .all(|kind| permissions.may(Verb::Secrets, &AccessTarget::all(kind)))
}

/// Whether the user may see what is rendered for a machine.
pub fn sees_texts(permissions: &Permissions, state: &State, machine: &Machine) -> bool {
    permissions.may(Verb::Render, &AccessTarget::machine(machine))
        && permissions.may(Verb::Read, &AccessTarget::all(ObjectKind::Template))
        && reads_values(permissions, state, machine)
}

/// Leaves reasons and warnings only for these machines, and secrets only for who may read them.
/// For other machines, `own_line` gives what the user may see of a line that the checks have printed.
pub fn conceal(
    permissions: &Permissions,
    explained: &BTreeSet<String>,
    own_line: impl Fn(&str) -> Option<String>,
    tried: &mut Tried,
) {
    for (machine, line) in std::mem::take(&mut tried.warnings) {
        if explained.contains(&machine) {
            tried.warnings.push((machine, line));
        } else if let Some(shown) = own_line(&line) {
            tried.warnings.push((machine, shown));
        }
    }
    for failure in &mut tried.failures {
        if !explained.contains(&failure.machine) {
            match failure.printed_line().and_then(&own_line) {
                Some(shown) => failure.problem.message = shown,
                None => failure.withhold(),
            }
        } else if !reads_secrets(permissions) {
            failure.problem = failure.problem.clone().told_to_all(failure.has_secrets);
        }
    }
    tried.failures.dedup();
}
