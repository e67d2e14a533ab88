//! The JSON form of jobs and of their machines.

use muster_storage::State;
use muster_storage::model::{HIDDEN, Job, JobStatus, Run, RunPhase, Work};
use muster_types::jobs::{self as api, AttemptResult, JobMachine, JobStep};
use serde_json::Map;

/// A job, without its machines.
pub fn job(state: &State, job: &Job, status: &JobStatus) -> api::Job {
    let count = |phase| state.count_runs(job.id, |it| it == phase);
    let counts = RunPhase::ALL
        .into_iter()
        .map(|it| (it.to_string(), count(it)));
    let steps = job.steps.iter().enumerate().map(|(number, step)| JobStep {
        name: step.work.to_string(),
        group: step.group,
        at_once: job
            .at_once
            .get(step.group)
            .copied()
            .filter(|it| *it < u32::MAX),
        destroys: job.destroys(number),
        disrupts: job.disrupts(number),
    });
    let hidden = job
        .sealed
        .keys()
        .chain(job.params.keys().filter(|it| state.is_secure(it)));
    let params = job
        .params
        .clone()
        .into_iter()
        .chain(hidden.map(|name| (name.clone(), HIDDEN.into())));
    api::Job {
        id: job.id,
        name: job.name.clone(),
        phase: status.phase.into(),
        why: Some(status.why.clone()).filter(|it| !it.is_empty()),
        machines: state.count_runs(job.id, |_| true),
        counts: counts.filter(|(_, count)| *count > 0).collect(),
        steps: steps.collect(),
        params: Map::from_iter(params).into(),
        tolerate: job.tolerate,
        ordered_at: job.ordered_at.into(),
        ordered_by: job.ordered_by.0.clone(),
        ended_at: (!status.phase.is_open()).then(|| status.since.into()),
        preview: Vec::new(),
        warnings: Vec::new(),
    }
}

/// One machine in a job.
pub fn job_machine(job: &Job, run: &Run) -> JobMachine {
    let results = run.results.iter().map(|it| AttemptResult {
        step: it.step,
        outcome: it.outcome.into(),
        message: it.message.clone(),
        attempt: it
            .start
            .filter(|_| job.task(it.step).is_some())
            .map(|it| it.0),
        began_at: it.began_at.into(),
        ended_at: it.ended_at.into(),
    });
    JobMachine {
        machine: run.name.clone(),
        uuid: run.machine.to_string(),
        phase: run.phase.into(),
        step: run.step,
        since: run.since.into(),
        detail: detail(job, run).to_owned(),
        groups: run.groups.clone(),
        disks: run.disks.clone(),
        attempt: job.running_script(run).map(|it| it.0),
        results: results.collect(),
    }
}

fn detail<'a>(job: &'a Job, run: &'a Run) -> &'a str {
    match (run.phase, job.work(run.step)) {
        (RunPhase::Done, _) if run.groups.is_empty() => "no step was for this machine",
        (RunPhase::Later, _) => "it waits for the steps of other machines",
        (RunPhase::Queued, _) => "it waits for a place",
        (RunPhase::Paused, _) => "it waits for the job to go on",
        (RunPhase::Asking, Some(Work::Approve(question))) => question,
        (RunPhase::Ready, Some(Work::Install(_) | Work::Boot(_))) => {
            "it waits for a restart, by its agent or by hand"
        }
        (RunPhase::Ready, _) => "it waits for its agent",
        (RunPhase::Running, _) if job.running_script(run).is_some() => "the script is running",
        (RunPhase::Running, Some(Work::Install(_))) => "it is being installed",
        (RunPhase::Running, Some(Work::Power(_))) => "it waits for its controller",
        (RunPhase::Running, _) => "it is restarting",
        _ => run.message(),
    }
}
