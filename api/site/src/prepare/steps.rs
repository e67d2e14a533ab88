//! Warnings about steps of workflows that are accepted, but probably not what somebody meant.

use std::collections::BTreeSet;

use muster_render::template::Sources;
use muster_storage::State;
use muster_storage::model::{Job, Object, Template, Workflow, outputs_in};
use muster_storage::state::JobPlan;

/// Warnings about a workflow that is written.
pub fn warnings(_: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Workflow(workflow) => unfilled_params(workflow),
        _ => Vec::new(),
    }
}

/// Warnings about the steps of an order.
pub fn step_warnings(state: &State, plan: &JobPlan) -> Vec<String> {
    let mut all = unwritten_outputs(state, &plan.job);
    for name in &plan.workflows {
        let texts = state.get::<Workflow>(name).map(unfilled_params);
        all.extend(
            texts
                .into_iter()
                .flatten()
                .map(|it| format!("workflow `{name}`: {it}")),
        );
    }
    all
}

fn unfilled_params(workflow: &Workflow) -> Vec<String> {
    let mut found = Vec::new();
    for (field, steps) in [("steps", &workflow.steps), ("always", &workflow.always)] {
        for (number, step) in steps.iter().enumerate() {
            let params = step.params.iter();
            let unfilled = params.filter(|(_, value)| value.as_str().is_some_and(is_placeholder));
            found.extend(unfilled.map(|(name, _)| {
                format!("{field}[{number}].params.{name}: `$NAME` and `{{{{ … }}}}` are not filled in here; read that value in the script")
            }));
        }
    }
    found
}

fn is_placeholder(text: &str) -> bool {
    let is_name = |name: &str| !name.is_empty() && name.chars().all(is_in_name);
    let has_braces = text
        .split_once("{{")
        .is_some_and(|(_, rest)| rest.contains("}}"));
    has_braces || text.strip_prefix('$').is_some_and(is_name)
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '-'
}

/// A misspelled output is undefined, so `outputs.NAME != "x"` holds and its step runs.
fn unwritten_outputs(state: &State, job: &Job) -> Vec<String> {
    let of_steps = job.blocks.iter().filter_map(|it| it.when.as_deref());
    let of_delegates = job
        .steps
        .iter()
        .filter_map(|it| it.delegate.as_ref()?.when.as_deref());
    let mut asked = BTreeSet::from_iter(of_steps.chain(of_delegates).flat_map(outputs_in));
    if asked.is_empty() {
        return Vec::new();
    }
    let mut texts = Vec::from_iter(job.tasks.values().map(|it| it.script.as_str()));
    let sources = Sources::of(state);
    let included = sources.reached_from(texts.iter().flat_map(|it| Template::quoted(it)));
    let included = included
        .into_iter()
        .filter_map(|it| state.get::<Template>(it));
    texts.extend(included.map(|it| it.contents.as_str()));
    for word in texts.iter().flat_map(|it| it.split(|c| !is_in_name(c))) {
        asked.remove(word);
    }
    let warning = |name: String| {
        format!(
            "a `when` asks for output `{name}`, which no script of the job names; check its spelling"
        )
    };
    asked.into_iter().map(warning).collect()
}
