//! `muster exec`: runs a command on machines, and prints their outputs. It waits for no person and for no dead agent.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muster_client::{ApiCall, ClientError};
use muster_model::NameOrder;
use muster_model::command::Steering;
use muster_types::exec::{EXEC_JOB, NewCommand};
use muster_types::jobs::{
    AttemptOutcome, AttemptResult, GET_JOB_LOG, JobDecision, JobLogQuery, JobMachine, RunState,
    STEER_JOB, SkipReason, SkippedMachine,
};
use muster_types::values::to_json;
use serde::Serialize;

use super::run::{show_plan, warn};
use super::skipped::{self, SkipFlag};
use super::{counts, get, is_open, machines};
use crate::duration::{Timeout, duration};
use crate::resource::{Machines, Mode, until};
use crate::{CliError, Context, confirm};

/// After so many looks, a second apart, at a job in which nothing has changed, an agent that has not come is given up.
const IDLE_LOOKS_MAX: u32 = 30;

/// How many logs are fetched at a time.
const FETCHES_MAX: usize = 8;

/// What `exec` takes.
#[derive(Debug, Args)]
pub struct ExecOptions {
    #[command(flatten)]
    machines: Machines,
    #[command(flatten)]
    skip: SkipFlag,
    /// Run it on this many machines at a time [default: all].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    at_once: Option<u32>,
    #[command(flatten)]
    pub timeout: Timeout,
    /// Give up waiting after this time, such as 2h. The job goes on, and the exit code is 7.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    wait_timeout: Option<Duration>,
    #[command(flatten)]
    mode: Mode,
    /// The program and its arguments. A single word is a line for the shell, as in 'dmesg | tail'.
    #[arg(value_name = "COMMAND", last = true, required = true)]
    pub words: Vec<String>,
}

/// What came of the command on one machine.
#[derive(Debug, Default, Serialize)]
pub struct ExecOutcome {
    /// The id of the job.
    pub job: u64,
    /// The name of the machine.
    pub machine: String,
    /// Whether the command has succeeded.
    pub done: bool,
    /// None if the command has not ended by itself.
    pub exit_code: Option<u8>,
    /// Why it is not done.
    pub message: String,
    /// What the command has printed.
    pub output: String,
    /// Set if the machine is not in the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skipped: Option<SkipReason>,
}

impl ExecOutcome {
    fn of_skipped(job: u64, skipped: &SkippedMachine) -> Self {
        Self {
            job,
            machine: skipped.machine.clone(),
            message: format!("skipped: {}", skipped.detail),
            skipped: Some(skipped.reason.clone()),
            ..Self::default()
        }
    }
}

/// Why machines were taken out of the job, by their names.
type GivenUp = BTreeMap<String, String>;

pub async fn run(context: &Context, options: ExecOptions) -> Result<(), CliError> {
    let secs = options.timeout.0.map(|it| it.as_millis().div_ceil(1000));
    let (targets, skip) = options.machines.for_job(context).await?;
    let order = NewCommand {
        command: options.words,
        machines: targets,
        skip,
        at_once: options.at_once,
        timeout_secs: secs.map(|it| u32::try_from(it).unwrap_or(u32::MAX)),
        skip_unavailable: options.skip.skip_unavailable,
    };
    let call = ApiCall::to(&EXEC_JOB, &[]).body(&order);
    let call = options.mode.of(call);
    let job = context.client.ask(call).await?;
    warn(&job);
    if options.mode.dry_run {
        return show_plan(context, &job, options.mode, options.skip);
    }
    let id = job.id;
    eprintln!("muster: job {id} is started; it goes on if you stop waiting");
    let given_up = follow(context, id, Timeout(options.wait_timeout)).await?;
    let all = machines(context, id, None).await?;
    let outcomes: Vec<ExecOutcome> = stream::iter(&all)
        .map(|machine| outcome(context, id, machine, &given_up))
        .buffered(FETCHES_MAX)
        .try_collect()
        .await?;
    if context.printer.for_programs() || context.printer.is_sheet() {
        let mut items = Vec::from_iter(outcomes.iter().map(to_json));
        for machine in &job.skipped {
            items.push(to_json(&ExecOutcome::of_skipped(id, machine)));
        }
        let columns = ["machine", "done", "message", "output"];
        context.printer.list(items, &columns)?;
    } else {
        context.printer.text(&grouped(&outcomes))?;
    }
    verdict(&outcomes)?;
    skipped::verdict(options.skip, &job.skipped)
}

/// Waits until the job has ended. Takes the machines out of it that would keep it open.
async fn follow(context: &Context, id: u64, timeout: Timeout) -> Result<GivenUp, CliError> {
    let bar = crate::progress::with_bar(indicatif::ProgressBar::new_spinner());
    let given_up = RefCell::new(GivenUp::new());
    let last_counts = RefCell::new(BTreeMap::new());
    let idle_looks = Cell::new(0);
    let goes_on = format!("the cluster goes on with job {id}; see `muster jobs logs {id}`");
    let ended = until(&goes_on, async || {
        let job = get(context, &id.to_string()).await?;
        if !is_open(&job) {
            return Ok(Some(()));
        }
        bar.set_message(counts(&job));
        let is_idle = last_counts.replace(job.counts.clone()) == job.counts;
        idle_looks.set(if is_idle { idle_looks.get() + 1 } else { 0 });
        let mut phases = vec!["failed", "interrupted"];
        if idle_looks.get() >= IDLE_LOOKS_MAX {
            idle_looks.set(0);
            phases.push("ready");
        }
        if phases.iter().any(|it| job.counts.contains_key(*it)) {
            let taken = take_out(context, id, &phases.join(",")).await?;
            given_up.borrow_mut().extend(taken);
        }
        Ok(None)
    });
    timeout.limit(ended, &goes_on).await?;
    bar.finish_and_clear();
    Ok(given_up.take())
}

/// Cancels the job for the machines that are in these phases.
async fn take_out(context: &Context, id: u64, phases: &str) -> Result<GivenUp, CliError> {
    let mut taken = GivenUp::new();
    for machine in machines(context, id, Some(("phase", phases))).await? {
        let why = match machine.phase {
            RunState::Ready => "its agent has not come; see `muster agent list`".to_owned(),
            phase => format!("{phase}: {}", machine.detail),
        };
        taken.insert(machine.machine, why);
    }
    // Without machines, the whole job would end.
    if taken.is_empty() {
        return Ok(taken);
    }
    let decision = JobDecision {
        action: Steering::Cancel,
        machines: taken.keys().cloned().collect(),
    };
    let call = ApiCall::to(&STEER_JOB, &[&id.to_string()]).body(&decision);
    match context.client.ask(call).await {
        Ok(_) => Ok(taken),
        // One of them has gone on meanwhile.
        Err(ClientError::Problem { status: 409, .. }) => Ok(GivenUp::new()),
        Err(error) => Err(error.into()),
    }
}

async fn outcome(
    context: &Context,
    job: u64,
    machine: &JobMachine,
    given_up: &GivenUp,
) -> Result<ExecOutcome, CliError> {
    let name = &machine.machine;
    let done = machine.phase == RunState::Done;
    let message = match given_up.get(name) {
        _ if done => String::new(),
        Some(why) => why.clone(),
        None if machine.detail.is_empty() => machine.phase.to_string(),
        None => machine.detail.clone(),
    };
    let output = match machine.results.iter().rev().find_map(|it| it.attempt) {
        Some(attempt) => log(context, job, name, attempt).await?,
        None => String::new(),
    };
    Ok(ExecOutcome {
        job,
        machine: name.clone(),
        done,
        exit_code: machine.results.last().and_then(exit_code),
        message,
        output,
        skipped: None,
    })
}

/// The exit code of a command that has ended by itself.
pub fn exit_code(result: &AttemptResult) -> Option<u8> {
    if result.outcome == AttemptOutcome::Done {
        return Some(0);
    }
    result.exit_code
}

/// All that is kept of what a script has printed.
async fn log(context: &Context, job: u64, machine: &str, attempt: u64) -> Result<String, CliError> {
    let mut text = String::new();
    let mut offset = 0;
    loop {
        let query = JobLogQuery {
            machine: Some(machine.to_owned()),
            attempt: Some(attempt),
            offset: Some(offset),
        };
        let call = ApiCall::to(&GET_JOB_LOG, &[&job.to_string()]).with(&query);
        let piece = context.client.ask(call).await?;
        if piece.missing {
            text += "[this log is on no node that is live]\n";
        } else if piece.left_out > 0 {
            text += &format!("\n[{} bytes are not kept]\n", piece.left_out);
        }
        text += &piece.text;
        if piece.ended || piece.next <= offset {
            return Ok(text);
        }
        offset = piece.next;
    }
}

/// Each output once, below the names of its machines. Failures come last, where they are seen.
pub fn grouped(outcomes: &[ExecOutcome]) -> String {
    let mut groups = BTreeMap::<(&str, &str), Vec<&str>>::new();
    for outcome in outcomes {
        let same = (outcome.message.as_str(), outcome.output.as_str());
        groups.entry(same).or_default().push(&outcome.machine);
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_cached_key(|((message, _), names)| {
        let first = names.first().map(|name| NameOrder::Numbers.key(name));
        (!message.is_empty(), first)
    });
    let mut text = String::new();
    for ((message, output), names) in groups {
        text += &format!("== {}", names.join(", "));
        if names.len() > 1 {
            text += &format!(" ({})", names.len());
        }
        if !message.is_empty() {
            text += &format!(": {message}");
        }
        text += &format!("\n{output}");
        if !text.ends_with('\n') {
            text.push('\n');
        }
    }
    text
}

/// An error that names the machines on which the command has failed.
pub fn verdict(outcomes: &[ExecOutcome]) -> Result<(), CliError> {
    let failed = outcomes.iter().filter(|it| !it.done);
    let failed = Vec::from_iter(failed.map(|it| it.machine.clone()));
    let text = format!("the command has failed on {}", confirm::some_of(&failed));
    match failed.len() {
        0 => Ok(()),
        count if count < outcomes.len() => Err(CliError::PartlyDone(text)),
        _ => Err(CliError::Failed(text)),
    }
}
