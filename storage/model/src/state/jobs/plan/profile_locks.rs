//! `locks_profile`: at most one open job locks a profile. Locks follow from the open jobs, so none can be left behind.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::JobPlan;
use crate::state::State;
use crate::{Job, Run};

/// Why a plan cannot get its locks now.
pub(super) fn conflicts(state: &State, plan: &JobPlan) -> Vec<String> {
    let wanted = locked_by(&plan.job, plan.runs.iter());
    if wanted.is_empty() {
        return Vec::new();
    }
    let mut conflicts = Vec::new();
    let open = state
        .all_jobs()
        .filter(|(_, status)| status.phase.is_open());
    for (job, _) in open {
        let id = job.id;
        let locked = locked_by(job, state.runs(id).map(Arc::as_ref));
        for profile in locked.intersection(&wanted) {
            conflicts.push(format!(
                "profile `{profile}` is locked by job {id}; wait for that, or run `muster jobs cancel {id}`"
            ));
        }
    }
    conflicts
}

/// The profiles that a job locks. Machines that have left the job still count.
fn locked_by<'a>(job: &Job, runs: impl Iterator<Item = &'a Run>) -> BTreeSet<&'a str> {
    let locks = |step: &usize| job.task(*step).is_some_and(|task| task.locks_profile);
    let steps = Vec::from_iter((0..job.steps.len()).filter(locks));
    let mut profiles = BTreeSet::new();
    for run in runs {
        let own = steps.iter().filter(|step| job.is_step_of(run, **step));
        profiles.extend(own.filter_map(|step| run.profile(*step)));
    }
    profiles
}
