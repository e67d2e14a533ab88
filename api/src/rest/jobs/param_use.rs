//! Refuses the params of an order that would have no effect. The job would run with other values than its sender means.

use std::collections::BTreeSet;

use muster_render::template::{may_read_param, params_named_by};
use muster_storage::State;
use muster_storage::model::{Content, Job, ObjectKind, StepWork, Workflow};
use muster_storage::state::{ERASE_DISKS, JobPlan};
use muster_types::Problem;
use muster_types::nearest::nearest;
use serde_json::{Value, json};

/// The params that a node reads for every script.
const OF_PROXY: [&str; 2] = ["http-proxy", "no-proxy"];

/// The pack that declares the params of all built-in installers.
const COMMON: &str = "common";

/// Refuses a param that nothing in the job can read, or that is meant for an install.
pub fn check(state: &State, plan: &JobPlan) -> Result<(), Problem> {
    let job = &plan.job;
    let of_order = || job.params.keys().chain(job.sealed.keys());
    let refuse = |why: String| Err(Problem::invalid("params", why));
    let mut has_install = false;
    for step in &job.steps {
        let StepWork::Install(bootenv) = &step.work else {
            continue;
        };
        has_install = true;
        let mut given = of_order().chain(step.params.keys());
        if let Some(name) = given.find(|name| is_for_installer(state, bootenv, name)) {
            return refuse(ignored_by_install(name));
        }
    }
    let named = named_by_steps(state, plan);
    let is_read = |name: &str| named.contains(name) || may_be_read(state, job, name, has_install);
    let Some(name) = of_order().find(|name| !is_read(name)) else {
        return Ok(());
    };
    refuse(match nearest(name, &named) {
        Some(near) => format!("no step reads param `{name}`; did you mean `{near}`?"),
        None if has_install => ignored_by_install(name),
        None => format!("no step reads param `{name}`; leave it out, or declare it"),
    })
}

fn ignored_by_install(name: &str) -> String {
    format!(
        "an `install` step gets only the params of its machine, so it would ignore `{name}`; set that with \
         `muster params set`, and leave it out of the job"
    )
}

/// The params that the scripts, conditions, selectors and limits of a job name.
pub(super) fn named_by_steps(state: &State, plan: &JobPlan) -> BTreeSet<String> {
    let (mut names, mut fields) = (plan.step_params.clone(), Vec::new());
    for task in plan.job.tasks.values() {
        names.extend(params_named_by(state, task));
        names.extend(task.needs.iter().cloned());
        fields.push(json!([task.profile, task.groups]));
    }
    let workflows = plan
        .workflows
        .iter()
        .filter_map(|name| state.get::<Workflow>(name));
    for step in workflows.flat_map(Workflow::all_steps) {
        fields.push(json!([step.when, step.on, step.at_once, step.delegate_to]));
    }
    let text = Value::from(fields).to_string();
    let after_marks = ["params", "$"]
        .into_iter()
        .flat_map(|mark| text.split(mark).skip(1));
    names.extend(after_marks.filter_map(first_name).map(str::to_owned));
    names
}

fn first_name(text: &str) -> Option<&str> {
    // Only a name in brackets can have a dot.
    let signs = if text.trim_start().starts_with('[') {
        "_-."
    } else {
        "_-"
    };
    let mut words = text.split(|sign: char| !sign.is_alphanumeric() && !signs.contains(sign));
    words.find(|word| !word.is_empty())
}

/// Whether a param may count although no step names it. Beside an install it must be known to be for a task, because
/// any other may be that of a site's own installer.
fn may_be_read(state: &State, job: &Job, name: &str, has_install: bool) -> bool {
    let value = job.params.get(name).unwrap_or(&Value::Null);
    let is_declared = !has_install && state.param(name).is_some();
    is_declared
        || job.tasks.values().any(|task| {
            let pack = state.content_with(ObjectKind::Task, &task.name);
            OF_PROXY.contains(&name)
                || name == ERASE_DISKS && task.destroys
                || pack.is_some_and(|pack| pack.uses_param(name))
                || !has_install && may_read_param(state, task, name, value)
        })
}

/// Whether a param chooses disks, or belongs to the packs of an installer.
fn is_for_installer(state: &State, bootenv: &str, name: &str) -> bool {
    let own_pack = state.content_with(ObjectKind::Bootenv, bootenv);
    // A site may keep its tasks in the pack of its bootenv.
    let own_pack = own_pack.filter(|pack| pack.tasks.is_empty());
    let mut packs = own_pack.into_iter().chain(state.get::<Content>(COMMON));
    state.disk_params().any(|param| param == name) || packs.any(|pack| pack.uses_param(name))
}
