//! `muster jobs`: shows jobs, and says how they go on.

pub mod agent;
pub mod exec;
mod files;
mod logs;
pub mod params;
pub mod run;
mod skipped;
pub(crate) mod steps;
pub(crate) mod wait;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::command::Steering;
use muster_types::jobs::{
    DELETE_JOB, GET_JOB, JobAnswer, JobDecision, JobMachine, JobState, JobsQuery,
    LIST_JOB_MACHINES, LIST_JOBS, STEER_JOB,
};
use muster_types::values::to_json;

use crate::output::{friendly, with_header};
use crate::requests::{pages, pages_up_to, read};
use crate::resource::consent::{Consent, Review};
use crate::{CliError, Context};

/// What can be done with jobs.
#[derive(Debug, Subcommand)]
pub enum JobVerb {
    /// List jobs, the newest first.
    List {
        /// Only jobs of this machine.
        #[arg(long, value_name = "MACHINE")]
        machine: Option<String>,
        /// Only jobs that have not ended.
        #[arg(long)]
        open: bool,
        /// Show at most this many.
        #[arg(long, value_name = "N", default_value_t = 50)]
        limit: usize,
    },
    /// Show a job: its steps, and how far each machine has come.
    Get {
        /// The number of the job.
        job: String,
    },
    /// Wait until a job has ended or is paused. The exit code is 0 only if all machines are done.
    Wait(wait::WaitOptions),
    /// Print what the scripts of a job have printed.
    Logs(logs::LogOptions),
    /// List the files that the scripts of a job have sent back, or fetch them.
    ///
    /// Fetching needs the permission `secrets` on the machine, and the audit log notes it.
    Files(files::FileOptions),
    /// Let no further step of a job begin. Steps that have begun go on.
    Pause(WholeJob),
    /// Let a paused job go on. Machines that have failed keep their concurrency slots.
    Resume(WholeJob),
    /// End a job, or take machines out of it. Running scripts are stopped.
    ///
    /// Machines still do the `always` steps of their workflows. A second cancel ends the job without these.
    Cancel(SomeMachines),
    /// Run the step again that has failed or was interrupted.
    Retry(SomeMachines),
    /// Go on without a step that has failed, was interrupted, or waits for the agent of a machine that you name.
    Skip(SomeMachines),
    /// Say yes to the question of a step `approve`.
    Approve(SomeMachines),
    /// Delete a job that has ended, with its logs and files.
    Delete(WholeJob),
}

#[derive(Debug, Args)]
pub struct WholeJob {
    /// The number of the job.
    job: String,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Debug, Args)]
pub struct SomeMachines {
    #[command(flatten)]
    whole: WholeJob,
    /// Only these machines [default: all that it fits].
    #[arg(value_name = "MACHINE")]
    machines: Vec<String>,
}

pub async fn run(context: &Context, verb: JobVerb) -> Result<(), CliError> {
    let whole = |whole| SomeMachines {
        whole,
        machines: Vec::new(),
    };
    let (action, meant) = match verb {
        JobVerb::List {
            machine,
            open,
            limit,
        } => {
            return list(
                context,
                JobsQuery {
                    machine,
                    open,
                    ..JobsQuery::default()
                },
                limit,
            )
            .await;
        }
        JobVerb::Get { job } => return show(context, &get(context, &job).await?).await,
        JobVerb::Wait(options) => return wait::run(context, options).await,
        JobVerb::Logs(options) => return logs::run(context, options).await,
        JobVerb::Files(options) => return files::run(context, options).await,
        JobVerb::Delete(it) => return delete(context, it).await,
        JobVerb::Pause(it) => (Steering::Pause, whole(it)),
        JobVerb::Resume(it) => (Steering::Resume, whole(it)),
        JobVerb::Cancel(it) => (Steering::Cancel, it),
        JobVerb::Retry(it) => (Steering::Retry, it),
        JobVerb::Skip(it) => (Steering::Skip, it),
        JobVerb::Approve(it) => (Steering::Approve, it),
    };
    let SomeMachines {
        whole: WholeJob { job, consent },
        machines,
    } = meant;
    let call = ApiCall::to(&STEER_JOB, &[&job]).body(&JobDecision { action, machines });
    let mode = consent.mode;
    let may_run_twice = action == Steering::Retry
        && consent.asks()
        && get(context, &job).await?.counts.contains_key("interrupted");
    let effect = may_run_twice.then(|| {
        "a step that was interrupted may have run, wholly or in part; this runs it again".to_owned()
    });
    consent
        .review(context, call.clone().dry_run(), |foreseen| Review {
            effects: effect.into_iter().collect(),
            warnings: foreseen.warnings.clone(),
            ..Review::default()
        })
        .await?;
    let job = context.client.ask(mode.of(call)).await?;
    crate::requests::warn(&job.warnings);
    mode.remind();
    match context.printer.for_programs() {
        true => context.printer.object(&to_json(&job)),
        false => context.printer.done(&summary(&job)),
    }
}

async fn delete(context: &Context, WholeJob { job, consent }: WholeJob) -> Result<(), CliError> {
    if consent.asks() {
        let found = get(context, &job).await?;
        // The cluster refuses one that has not ended, and says what to do.
        if !is_open(&found) {
            let (id, name) = (found.id, &found.name);
            consent.ask(&Review::of(format!(
                "this will delete job {id} ({name}) with all its logs"
            )))?;
        }
    }
    let call = ApiCall::to(&DELETE_JOB, &[&job]);
    consent
        .mode
        .write(context, call, &format!("job {job} is deleted"))
        .await
}

async fn get(context: &Context, job: &str) -> Result<JobAnswer, CliError> {
    Ok(context.client.ask(ApiCall::to(&GET_JOB, &[job])).await?)
}

/// The machines of a job. `filter` is a parameter of the query.
async fn machines(
    context: &Context,
    job: u64,
    filter: Option<(&str, &str)>,
) -> Result<Vec<JobMachine>, CliError> {
    let call = ApiCall::to(&LIST_JOB_MACHINES, &[&job.to_string()]);
    let call = filter
        .into_iter()
        .fold(call, |call, (name, value)| call.query(name, value));
    pages(context, call, None).await?.iter().map(read).collect()
}

fn is_open(job: &JobAnswer) -> bool {
    matches!(job.phase, JobState::Running | JobState::Paused)
}

fn counts(job: &JobAnswer) -> String {
    Vec::from_iter(
        job.counts
            .iter()
            .map(|(phase, count)| format!("{count} {phase}")),
    )
    .join(", ")
}

fn step_name(job: &JobAnswer, step: usize) -> String {
    let name = job.steps.get(step).map_or("", |it| &it.name);
    match job.steps.len() {
        1 => name.to_owned(),
        steps => format!("{}/{steps} {name}", step + 1),
    }
}

fn summary(job: &JobAnswer) -> String {
    let state = match job.phase {
        JobState::Failed => "has failed".to_owned(),
        JobState::Running if job.cleans_up => "is cancelled, and cleans up".to_owned(),
        _ => format!("is {}", job.phase),
    };
    let why = job
        .why
        .as_ref()
        .map(|it| format!(": {it}"))
        .unwrap_or_default();
    format!(
        "job {} ({}) {state}{why}; machines: {}",
        job.id,
        job.name,
        counts(job)
    )
}

async fn list(context: &Context, query: JobsQuery, limit: usize) -> Result<(), CliError> {
    let mut items = pages_up_to(
        context,
        ApiCall::to(&LIST_JOBS, &[]).with(&query),
        None,
        limit,
    )
    .await?;
    items.truncate(limit);
    if !context.printer.is_table() {
        return context.printer.list(
            items,
            &[
                "id",
                "name",
                "phase",
                "machines",
                "ordered_by",
                "ordered_at",
            ],
        );
    }
    let jobs: Vec<JobAnswer> = items.iter().map(read).collect::<Result<_, _>>()?;
    let rows = jobs.iter().map(|it| {
        vec![
            it.id.to_string(),
            it.name.clone(),
            it.phase.to_string(),
            counts(it),
            it.ordered_by.clone(),
            friendly("ordered_at", &it.ordered_at),
        ]
    });
    context.printer.table(
        ["JOB", "NAME", "PHASE", "MACHINES", "REQUESTED BY", "AGE"],
        rows,
    )
}

/// Prints a job with its machines.
async fn show(context: &Context, job: &JobAnswer) -> Result<(), CliError> {
    let all = machines(context, job.id, None).await?;
    if context.printer.is_sheet() {
        return context.printer.list(
            all.iter().map(to_json).collect(),
            &["machine", "phase", "step", "since", "detail"],
        );
    }
    if context.printer.for_programs() {
        let mut whole = to_json(job);
        whole["runs"] = to_json(&all);
        return context.printer.object(&whole);
    }
    let mut head = summary(job) + "\n";
    if job.cleans_up {
        head += &format!(
            "To end it immediately, run `muster jobs cancel {}` again.\n",
            job.id
        );
    }
    for skipped in &job.skipped {
        head += &format!("Skipped {}: {}\n", skipped.machine, skipped.detail);
    }
    if let Some(steps) = steps::table(job, &all) {
        head += &format!("\n{steps}");
    }
    let files = files::summary(job.id, &all);
    let rows = all.into_iter().map(|it| {
        vec![
            it.machine,
            it.phase.to_string(),
            if it.groups.is_empty() {
                String::new()
            } else {
                step_name(job, it.step)
            },
            friendly("since_at", &it.since),
            it.detail,
        ]
    });
    let table = with_header(&["MACHINE", "PHASE", "STEP", "SINCE", "DETAIL"], rows);
    context.printer.text(&format!("{head}\n{table}{files}"))
}
