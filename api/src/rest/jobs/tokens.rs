//! A job runs on the rights of its user, and not on those of a token. So a token with narrower roles must not start a
//! script that is shown what the token may not read.

use std::collections::BTreeSet;

use muster_render::template::kinds_shown_to;
use muster_storage::State;
use muster_storage::access::{Rights, Target, Verb};
use muster_storage::model::Job;
use muster_types::{Code, Problem};

/// Refuses a token that would read more through this job than it may itself.
pub fn check(rights: &Rights, state: &State, job: &Job) -> Result<(), Problem> {
    if !rights.is_narrowed() {
        return Ok(());
    }
    let of_user = Rights::of_user(state, rights.user());
    let tasks = job.tasks.values();
    let kinds = BTreeSet::from_iter(tasks.flat_map(|task| kinds_shown_to(state, task)));
    for kind in kinds {
        let hides_some = state.objects_after(kind, None).any(|record| {
            let target = Target::object(state, &record.object);
            !rights.may(Verb::Read, &target) && of_user.as_ref().is_none_or(|it| it.sees(&target))
        });
        if hides_some {
            let why = format!(
                "by `groups`, `pools` or `reservations`, this job sees each {kind} that your user may read, but your token may read less; use a token that may read them all"
            );
            return Err(Problem::new(Code::Forbidden, why));
        }
    }
    Ok(())
}
