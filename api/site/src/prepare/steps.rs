//! Finds steps of workflows that are probably not what somebody meant.

use muster_storage::State;
use muster_storage::model::{Job, Object, Workflow};
use muster_storage::state::JobPlan;
use muster_types::Problem;

/// Warnings about a workflow that is written.
pub fn warnings(_: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Workflow(workflow) => unfilled_params(workflow),
        _ => Vec::new(),
    }
}

/// Refuses a job with a misspelt output in a condition, as the rules of a finalized cluster do.
pub fn check_outputs(state: &State, job: &Job) -> Result<(), Problem> {
    let why = state.why_output_is_unknown(job);
    why.map_or(Ok(()), |why| Err(Problem::invalid("run", why)))
}

/// Warnings about the steps of an order.
pub fn step_warnings(state: &State, plan: &JobPlan) -> Vec<String> {
    let mut all = Vec::new();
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
