//! A job gets the params of a claim only if it is the holder's. Whoever else requests it is told what it misses.

use std::collections::{BTreeMap, BTreeSet};

use muster_render::template::params_named_by;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::listing::some_of;
use muster_storage::model::{Machine, Workflow};
use muster_storage::state::JobPlan;
use serde_json::json;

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
    let read = params_read(state, plan);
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
            "{}: a claim has set param `{name}`, but only the jobs of its holder get that value; this job gets the site's, unless you add --param {name}=VALUE",
            some_of(machines, NAMED_MAX)
        )
    };
    missed.into_iter().map(warning).collect()
}

/// The params that scripts and steps take from the machine, because the request does not give them.
fn params_read(state: &State, plan: &JobPlan) -> BTreeSet<String> {
    let job = &plan.job;
    let mut names = plan.step_params.clone();
    for task in job.tasks.values() {
        names.extend(params_named_by(state, task));
        names.extend(task.needs.iter().cloned());
    }
    let workflows = plan
        .workflows
        .iter()
        .filter_map(|name| state.get::<Workflow>(name));
    for step in workflows.flat_map(|workflow| workflow.steps.iter().chain(&workflow.always)) {
        let text = json!([step.when, step.on, step.at_once, step.delegate_to]).to_string();
        let after_marks = ["params", "$"]
            .into_iter()
            .flat_map(|mark| text.split(mark).skip(1));
        names.extend(after_marks.filter_map(first_word).map(str::to_owned));
    }
    names.retain(|name| !job.params.contains_key(name) && !job.sealed.contains_key(name));
    names
}

fn first_word(text: &str) -> Option<&str> {
    let mut words = text.split(|sign: char| !sign.is_alphanumeric() && !"_-".contains(sign));
    words.find(|word| !word.is_empty())
}
