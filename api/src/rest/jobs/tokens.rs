//! A job runs on the permissions of its user, and not on those of a token. So a token with narrower roles must not start a
//! script that is shown what the token may not read.

use std::collections::BTreeSet;

use muster_render::template::{kinds_shown_to, reads_reservations};
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Job, ObjectKind};
use muster_types::{Code, Problem};

/// What the variable `reservations` tells of.
const OF_RESERVATIONS: [ObjectKind; 2] = [ObjectKind::Reservation, ObjectKind::Machine];

/// Keeps from the scripts of a new job whom an address is reserved for, if the token may not read all reservations.
pub fn narrow(permissions: &Permissions, state: &State, job: &mut Job) {
    job.hides_reservations = reveals_reservations(permissions, state, job);
}

/// Refuses a token that would read more through this job than it may itself.
pub fn check(permissions: &Permissions, state: &State, job: &Job) -> Result<(), Problem> {
    if !permissions.is_narrowed() {
        return Ok(());
    }
    let tasks = job.tasks.values();
    let kinds: BTreeSet<_> = tasks.flat_map(|task| kinds_shown_to(state, task)).collect();
    let (variables, kind) = match kinds
        .into_iter()
        .find(|kind| hides_some(permissions, state, *kind))
    {
        Some(kind) => ("`groups` or `pools`", kind),
        None if job.hides_reservations || !reveals_reservations(permissions, state, job) => {
            return Ok(());
        }
        None => ("`reservations`", ObjectKind::Reservation),
    };
    let why = format!(
        "by {variables}, this job sees each {kind} that your user may read, but your token may read less; use a token that may read them all"
    );
    Err(Problem::new(Code::Forbidden, why))
}

fn reveals_reservations(permissions: &Permissions, state: &State, job: &Job) -> bool {
    permissions.is_narrowed()
        && job
            .tasks
            .values()
            .any(|task| reads_reservations(state, task))
        && OF_RESERVATIONS
            .into_iter()
            .any(|kind| hides_some(permissions, state, kind))
}

/// Whether the user of a token may read an object of this kind that the token may not.
fn hides_some(permissions: &Permissions, state: &State, kind: ObjectKind) -> bool {
    let of_user = Permissions::of_user(state, permissions.user());
    state.objects_after(kind, None).any(|record| {
        let target = AccessTarget::object(state, &record.object);
        !permissions.may(Verb::Read, &target)
            && of_user.as_ref().is_none_or(|user| user.sees(&target))
    })
}
