//! A job gets the params of a claim only if it is the holder's. Whoever else requests it is told what it misses.

use std::collections::BTreeMap;

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::listing::some_of;
use muster_storage::model::Machine;
use muster_storage::state::JobPlan;

/// How many machines a warning names.
const NAMED_MAX: usize = 5;

/// A warning for each param that the job reads, and that the claim of another user has set.
pub fn warnings(permissions: &Permissions, state: &State, plan: &JobPlan) -> Vec<String> {
    let machines = plan
        .runs
        .iter()
        .filter_map(|run| state.machine_with_uuid(run.machine));
    let claimed: Vec<&Machine> = machines
        .filter(|machine| {
            state.claim_of(machine.uuid).is_some() && !state.claim_steers(&plan.job, Some(machine))
        })
        .collect();
    if claimed.is_empty() {
        return Vec::new();
    }
    let mut read = super::param_use::named_by_steps(state, plan);
    read.retain(|name| !plan.job.params.contains_key(name) && !plan.job.sealed.contains_key(name));
    let mut missed = BTreeMap::<&str, Vec<&str>>::new();
    for machine in claimed {
        for (name, _) in state.params_of_claim(Some(machine)) {
            let may_know = || {
                permissions.may(
                    Verb::Read,
                    &AccessTarget::machine(machine).field(format!("params.{name}")),
                )
            };
            if read.contains(name) && may_know() {
                missed.entry(name).or_default().push(&machine.name);
            }
        }
    }
    let warning = |(name, machines)| {
        format!(
            "{}: a claim has set param `{name}`, but only the jobs of its holder get that value; this job gets the site's, unless you give it the param {name}=VALUE",
            some_of(machines, NAMED_MAX)
        )
    };
    missed.into_iter().map(warning).collect()
}
