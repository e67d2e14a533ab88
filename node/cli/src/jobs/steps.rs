//! Says in words who does the steps of a job, and when.

use muster_types::jobs::{AttemptOutcome, JobAnswer, JobMachine, JobStep};

use super::step_name;
use crate::output::with_header;
use crate::terminal::one_line;

/// All that holds for a step, as short phrases.
pub fn rules(step: &JobStep) -> Vec<String> {
    let limit = step.at_once.map(|it| format!("{it} at a time"));
    limit.into_iter().chain(choices(step)).collect()
}

/// What decides whether a step runs, and where.
fn choices(step: &JobStep) -> Vec<String> {
    let mut phrases = Vec::new();
    if step.one {
        phrases.push("by one machine only".to_owned());
    }
    if let Some(delegate) = &step.delegate_to {
        phrases.push(match &step.delegate_when {
            Some(condition) => format!("delegated to `{delegate}` where `{condition}`"),
            None => format!("delegated to `{delegate}`"),
        });
    }
    phrases.extend(step.when.iter().map(|it| format!("when `{it}`")));
    if step.always {
        phrases.push("also after a failure or a cancel".to_owned());
    }
    phrases.iter().map(|it| one_line(it)).collect()
}

/// The steps, and on how many machines each was done or skipped. None if all machines simply do all steps.
pub fn table(job: &JobAnswer, machines: &[JobMachine]) -> Option<String> {
    if job.steps.iter().all(|it| rules(it).is_empty()) {
        return None;
    }
    let count = |step: usize, outcome: AttemptOutcome| {
        let has_it = |machine: &&JobMachine| {
            let mut results = machine.results.iter();
            results.any(|it| it.step == step && it.outcome == outcome)
        };
        machines.iter().filter(has_it).count().to_string()
    };
    let rows = job.steps.iter().enumerate().map(|(number, step)| {
        vec![
            step_name(job, number),
            count(number, AttemptOutcome::Done),
            count(number, AttemptOutcome::Skipped),
            rules(step).join(", "),
        ]
    });
    Some(with_header(&["STEP", "DONE", "SKIPPED", "RUNS"], rows))
}
