//! The JSON form of jobs and of their machines.

use std::collections::BTreeMap;

use muster_input::secrets::hide_inside;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Denied, Permissions, Scope, Verb};
use muster_storage::model::{
    self, HIDDEN, Job, JobStatus, Run, RunPhase, StepOutcome, StepResult, StepWork,
};
use muster_types::jobs::{self as api, AttemptResult, JobFile, JobMachine, JobStep};
use muster_types::values::OpenFields;
use serde_json::{Map, Value};
use uuid::Uuid;

use super::reasons::{text_or_lapse, why_of_job};

/// The phase that users see. Machines that only stand by for a step with `one` wait for later steps, not for a place.
pub fn shown_phase(job: &Job, group: Option<usize>, phase: RunPhase) -> RunPhase {
    match phase {
        RunPhase::Queued if group.is_some_and(|it| job.is_for_one(it)) => RunPhase::Later,
        other => other,
    }
}

/// A job, without its machines.
pub fn job(state: &State, job: &Job, status: &JobStatus) -> api::JobAnswer {
    let shown = |phase| shown_phase(job, Some(status.group), phase);
    let count = |phase| state.count_runs(job.id, |it| shown(it) == phase);
    let counts = RunPhase::ALL
        .into_iter()
        .map(|it| (it.to_string(), count(it)));
    let steps = job.steps.iter().enumerate();
    let steps = steps.map(|(number, it)| step(state, job, number, it));
    let mut params = shown_params(state, &job.params);
    params.extend(job.sealed.keys().map(|name| (name.clone(), HIDDEN.into())));
    api::JobAnswer {
        id: job.id,
        name: job.name.clone(),
        phase: status.phase.into(),
        why: Some(why_of_job(status)).filter(|it| !it.is_empty()),
        held: status.is_held && status.phase.is_open(),
        cleans_up: status.is_cancelled && status.phase.is_open(),
        inline: job.is_inline,
        machines: state.count_runs(job.id, |_| true),
        counts: counts.filter(|(_, count)| *count > 0).collect(),
        steps: steps.collect(),
        params: params.into(),
        tolerate: job.tolerate,
        ordered_at: job.ordered_at.into(),
        ordered_by: job.ordered_by.0.clone(),
        ended_at: (!status.phase.is_open()).then(|| status.since.into()),
        preview: Vec::new(),
        warnings: Vec::new(),
        skipped: job.skipped.iter().map(skipped_machine).collect(),
        plan: Vec::new(),
    }
}

/// A machine that a job has left out.
pub fn skipped_machine(skipped: &model::SkippedTarget) -> api::SkippedMachine {
    api::SkippedMachine {
        machine: skipped.name.clone(),
        keys: Vec::new(),
        reason: skipped.reason.as_str().into(),
        detail: skipped.detail.clone(),
    }
}

fn step(state: &State, job: &Job, number: usize, step: &model::JobStep) -> JobStep {
    let at_once = job.at_once.get(step.group).copied();
    // An independent job tolerates as many failures as it has machines.
    let unlimited = if job.is_independent {
        job.tolerate
    } else {
        u32::MAX
    };
    let delegation = step.delegate.as_ref();
    let params = shown_params(state, &step.params);
    JobStep {
        name: step.work.to_string(),
        group: step.group,
        at_once: at_once.filter(|it| *it < unlimited),
        destroys: job.destroys(number),
        disrupts: job.disrupts(number),
        when: job.conditions(number).map(str::to_owned).collect(),
        one: job.is_one(number),
        always: job.is_always(number),
        delegate_to: delegation.map(|it| it.on.clone()),
        delegate_when: delegation.and_then(|it| it.when.clone()),
        params: (!params.is_empty()).then(|| OpenFields::from(params)),
    }
}

/// As the audit log has them. A param may have become secure since the order.
fn shown_params(state: &State, params: &BTreeMap<String, Value>) -> Map<String, Value> {
    let shown = |(name, value): (&String, &Value)| {
        let mut value = match state.is_secret(name) {
            true => Value::from(HIDDEN),
            false => value.clone(),
        };
        hide_inside(name, &mut value);
        (name.clone(), value)
    };
    params.iter().map(shown).collect()
}

/// One machine in a job. A delegate that is deleted, or hidden from the reader, has its UUID as its name.
pub fn job_machine(permissions: &Permissions, state: &State, job: &Job, run: &Run) -> JobMachine {
    let name_of = |uuid: Uuid| match state.machine_with_uuid(uuid) {
        Some(machine) if permissions.sees(&AccessTarget::machine(machine)) => machine.name.clone(),
        _ => uuid.to_string(),
    };
    let delegate = run.delegate.map(name_of);
    let results = run.results.iter().map(|it| AttemptResult {
        step: it.step,
        outcome: it.outcome.into(),
        message: message(it),
        exit_code: model::stored_texts::exit_code_in(&it.message)
            .filter(|_| it.outcome != StepOutcome::Done),
        attempt: it
            .start
            .filter(|_| job.task(it.step).is_some())
            .map(|it| it.0),
        delegate: it.delegate.map(name_of),
        began_at: it.began_at.into(),
        ended_at: it.ended_at.into(),
        files: files(permissions, state, run, it),
    });
    JobMachine {
        machine: run.name.clone(),
        uuid: run.machine.to_string(),
        phase: shown_phase(job, job.group_of(run.step), run.phase).into(),
        step: run.step,
        since: run.since.into(),
        detail: detail(job, run, delegate.as_deref()),
        groups: run.groups.clone(),
        left_out: run.left_out.iter().copied().collect(),
        delegate,
        disks: run.disks.clone(),
        attempt: job.running_script(run).map(|it| it.0),
        results: results.collect(),
    }
}

/// Whether the files of a result may be fetched. They may have all secrets of the machines that had a part in it.
pub fn check_fetch(
    permissions: &Permissions,
    state: &State,
    run: &Run,
    result: &StepResult,
) -> Result<(), Denied> {
    for uuid in std::iter::once(run.machine).chain(result.delegate) {
        let known = state.machine_with_uuid(uuid).map(AccessTarget::machine);
        // No rule names a deleted machine, and no refusal may name a hidden one.
        let seen = known.filter(|it| permissions.sees(it));
        let target = seen.unwrap_or_else(|| AccessTarget::all(Scope::MACHINES));
        permissions.require(Verb::Secrets, &target)?;
    }
    Ok(())
}

fn files(permissions: &Permissions, state: &State, run: &Run, result: &StepResult) -> Vec<JobFile> {
    let may_fetch =
        !result.files.is_empty() && check_fetch(permissions, state, run, result).is_ok();
    let files = result.files.iter().map(|it| JobFile {
        name: it.name.clone(),
        size: it.size,
        sha256: may_fetch.then(|| it.sha256.to_string()),
    });
    files.collect()
}

fn detail(job: &Job, run: &Run, delegate: Option<&str>) -> String {
    let present = match (run.phase, delegate) {
        (RunPhase::Ready, Some(name)) => format!("it waits for the agent of {name}"),
        (RunPhase::Running, Some(name)) => format!("the script is running on {name}"),
        _ => own_detail(job, run),
    };
    let is_busy = matches!(run.phase, RunPhase::Ready | RunPhase::Running);
    match is_busy && run.failure.is_some() {
        true => format!("it cleans up: {present}"),
        false => present + &failed_cleanup(job, run),
    }
}

/// The steps of `always` that have failed since the machine has stopped, as the end of a sentence.
fn failed_cleanup(job: &Job, run: &Run) -> String {
    let Some(failure) = &run.failure else {
        return String::new();
    };
    let since = run.results.rsplit(|it| it.step == failure.step).next();
    let failed = since
        .into_iter()
        .flatten()
        .filter(|it| it.outcome == StepOutcome::Failed && failure.cleanup.contains(&it.step));
    let phrases = failed.filter_map(|it| {
        let work = job.work(it.step)?;
        Some(format!(
            "; in the clean-up, `{work}` failed: {}",
            message(it)
        ))
    });
    phrases.collect()
}

fn message(result: &StepResult) -> String {
    text_or_lapse(&result.message, result.lapse.as_deref())
}

fn own_detail(job: &Job, run: &Run) -> String {
    let detail = match (run.phase, job.work(run.step)) {
        (RunPhase::Done, _) if run.groups.is_empty() => "no step was for this machine",
        (RunPhase::Later, _) => "it waits for the steps of other machines",
        (RunPhase::Queued, _) => "it waits for a concurrency slot",
        (RunPhase::Paused, _) => "it waits for the job to go on",
        (RunPhase::Waiting, _) if job.is_one(run.step) && run.after_reboot.is_none() => {
            "it waits for the machine that does this step"
        }
        (RunPhase::Waiting, _) => "it waits for its turn to reboot",
        (RunPhase::Asking, Some(StepWork::Approve(question))) => question,
        (RunPhase::Ready, Some(StepWork::Install(_) | StepWork::Boot(_))) => {
            "it waits for a restart, by its agent or by hand"
        }
        (RunPhase::Ready, _) => "it waits for its agent",
        (RunPhase::Running, _) if job.running_script(run).is_some() => "the script is running",
        (RunPhase::Running, Some(StepWork::Install(_))) => "it is being installed",
        (RunPhase::Running, Some(work)) if work.is_power_action() => "it waits for its BMC",
        (RunPhase::Running, _) => "it is restarting",
        _ => return run.last_result().map(message).unwrap_or_default(),
    };
    detail.to_owned()
}
