//! Finds steps of workflows that are probably not what somebody meant.

use std::collections::BTreeSet;

use muster_render::template::Sources;
use muster_storage::State;
use muster_storage::model::{Job, Object, Template, Workflow, outputs_in};
use muster_storage::state::JobPlan;
use muster_types::Problem;
use muster_types::nearest::is_misspelling;

/// Warnings about a workflow that is written.
pub fn warnings(_: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Workflow(workflow) => unfilled_params(workflow),
        _ => Vec::new(),
    }
}

/// Refuses a job with a misspelt output in a condition. It would skip or run the wrong steps, and succeed.
pub fn check_outputs(state: &State, job: &Job) -> Result<(), Problem> {
    let mut unwritten = unwritten_outputs(state, job).into_iter();
    let Some((name, meant)) = unwritten.find_map(|(name, meant)| Some((name, meant?))) else {
        return Ok(());
    };
    let why = format!(
        "a `when` asks for output `{name}`, which no script of the job names; did you mean `{meant}`? If a script computes \
         that name, write it into a comment there"
    );
    Err(Problem::invalid("run", why))
}

/// Warnings about the steps of an order.
pub fn step_warnings(state: &State, plan: &JobPlan) -> Vec<String> {
    let warning = |(name, _): (String, Option<String>)| {
        format!(
            "a `when` asks for output `{name}`, which no script of the job names; check its spelling"
        )
    };
    let unwritten = unwritten_outputs(state, &plan.job).into_iter();
    let mut all = Vec::from_iter(unwritten.map(warning));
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

/// The outputs that conditions ask for and no script names, each with the word of a script that it nearly is.
fn unwritten_outputs(state: &State, job: &Job) -> Vec<(String, Option<String>)> {
    let of_steps = job.blocks.iter().filter_map(|it| it.when.as_deref());
    let of_delegates = job
        .steps
        .iter()
        .filter_map(|it| it.delegate.as_ref()?.when.as_deref());
    let asked = BTreeSet::from_iter(of_steps.chain(of_delegates).flat_map(outputs_in));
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
    let words = BTreeSet::from_iter(texts.iter().flat_map(|it| it.split(|c| !is_in_name(c))));
    let with_meant = |name: String| {
        let meant = words.iter().find(|word| is_misspelling(&name, word));
        (name, meant.map(|word| (*word).to_owned()))
    };
    let unwritten = asked.into_iter().filter(|it| !words.contains(it.as_str()));
    unwritten.map(with_meant).collect()
}
