//! `muster run`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_content::Catalog;
use muster_model::{NameOrder, ObjectKind};
use muster_types::ProblemReason;
use muster_types::jobs::{JobAnswer, NewJob, ORDER_JOB};
use muster_types::values::to_json;

use super::params::Params;
use super::skipped::{self, SkipFlag};
use super::{step_name, steps, wait};
use crate::duration::duration;
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Machines, Mode, plan};
use crate::{CliError, Context, confirm, content};

const YES_HELP: &str = "Do not ask before steps that destroy data or take machines out of service. Without a terminal, only steps that destroy data need this. It does not take the place of --reinstall";

/// What `run` takes.
#[derive(Debug, Args)]
#[command(mut_arg("yes", |flag| flag.help(YES_HELP)))]
pub struct RunOptions {
    /// The name of a task or a workflow.
    #[arg(value_name = "TASK|WORKFLOW")]
    name: String,
    #[command(flatten)]
    machines: Machines,
    #[command(flatten)]
    skip: SkipFlag,
    #[command(flatten)]
    params: Params,
    /// Work on this many machines at a time [default: one if a step destroys or reboots, else all].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    at_once: Option<u32>,
    /// Go on without so many machines that fail. One more pauses the job.
    #[arg(long, value_name = "N", default_value_t = 0)]
    tolerate: u32,
    /// For the steps `install` and `boot`, restart machines through their BMCs and not through their agents.
    #[arg(long)]
    power: bool,
    /// Wait until the job has ended or is paused. An approval is waited for. The cluster carries it out either way.
    #[arg(long)]
    wait: bool,
    /// Give up waiting after this time, such as 2h. The job goes on, and the exit code is 7.
    #[arg(long, value_name = "TIME", value_parser = duration, requires = "wait")]
    wait_timeout: Option<Duration>,
    #[command(flatten)]
    disks: DiskFlags,
    #[command(flatten)]
    consent: Consent,
}

pub async fn run(context: &Context, options: RunOptions) -> Result<(), CliError> {
    let (machines, skip) = options.machines.for_job(context).await?;
    let mut order = NewJob {
        run: options.name,
        machines,
        skip,
        params: options.params.read(context).await?,
        at_once: options.at_once,
        tolerate: options.tolerate,
        power: options.power,
        disks: BTreeMap::new(),
        skip_unavailable: options.skip.skip_unavailable,
    };
    let mut disks = options.disks;
    let planned = plan(context, &order, options.consent, &mut disks).await?;
    warn(&planned);
    if options.consent.mode.dry_run {
        return show_plan(context, &planned, options.consent.mode, options.skip);
    }
    hold_to_plan(&mut order, &planned);
    disks.ask(options.consent, &review(&planned, &taking_part(&order)))?;
    let mut job = context.client.ask(disks.add_to(call(&order))).await?;
    let told = BTreeSet::from_iter(planned.skipped.iter().map(|entry| &entry.machine));
    job.skipped.retain(|entry| !told.contains(&entry.machine));
    skipped::tell(&job.skipped);
    job.skipped.extend(planned.skipped);
    job.skipped
        .sort_by_cached_key(|entry| NameOrder::Numbers.key(&entry.machine));
    let id = job.id;
    if options.wait {
        eprintln!("muster: job {id} is started; it goes on if you stop waiting");
        wait::until_over(context, id, Some(job.skipped.clone()), options.wait_timeout).await?;
    } else if context.printer.for_programs() {
        context.printer.object(&to_json(&job))?;
    } else {
        let text = format!("job {id} is started; see `muster jobs get {id}`\n");
        context.printer.text(&text)?;
    }
    skipped::verdict(options.skip, &job.skipped)
}

fn call(order: &NewJob) -> ApiCall<JobAnswer, NewJob> {
    ApiCall::to(&ORDER_JOB, &[]).body(order)
}

/// The dry run of an order.
async fn plan(
    context: &Context,
    order: &NewJob,
    consent: Consent,
    disks: &mut DiskFlags,
) -> Result<JobAnswer, CliError> {
    let answer = match disks.foresee(context, consent, call(order).dry_run()).await {
        Err(error @ ClientError::Problem { status: 404, .. }) => {
            provide(context, &order.run, consent.mode, error).await?;
            disks.foresee(context, consent, call(order).dry_run()).await
        }
        other => other,
    };
    Ok(answer?)
}

/// Limits the order to what its dry run has shown. A skipped machine that becomes available must stay out, because
/// nobody was asked about it or its disks.
fn hold_to_plan(order: &mut NewJob, planned: &JobAnswer) {
    order.skip = planned
        .skipped
        .iter()
        .flat_map(|entry| entry.keys.clone())
        .collect();
    let previews = planned.preview.iter();
    for shown in previews.filter(|shown| !shown.disks.is_empty()) {
        order
            .disks
            .insert(shown.machine.clone(), shown.disks.clone());
    }
}

/// The machines of an order that it does not skip.
fn taking_part(order: &NewJob) -> Vec<String> {
    let skip = BTreeSet::from_iter(&order.skip);
    let keys = order.machines.iter().filter(|key| !skip.contains(key));
    keys.cloned().collect()
}

/// Says what may be a mistake in an order, and which machines it skips.
pub fn warn(job: &JobAnswer) {
    crate::requests::warn(&job.warnings);
    skipped::tell(&job.skipped);
}

/// Prints the answer to a dry run.
pub fn show_plan(
    context: &Context,
    planned: &JobAnswer,
    mode: Mode,
    skip: SkipFlag,
) -> Result<(), CliError> {
    if context.printer.for_programs() {
        context.printer.object(&to_json(planned))?;
    } else {
        context.printer.text(&preview(planned))?;
    }
    plan::tell(&planned.plan);
    mode.remind();
    skipped::verdict(skip, &planned.skipped)
}

/// Installs the content that has this task or workflow, if Muster brings it and the cluster lacks it.
async fn provide(
    context: &Context,
    name: &str,
    mode: Mode,
    missing: ClientError,
) -> Result<(), CliError> {
    let catalog = Catalog::built_in()?;
    let found = catalog
        .iter()
        .find(|it| it.has(ObjectKind::Task, name) || it.has(ObjectKind::Workflow, name));
    let is_unknown = missing.reason() == Some(ProblemReason::UnknownTask);
    let Some(pack) = found.filter(|_| is_unknown).map(|pack| &pack.name) else {
        return Err(missing.into());
    };
    match content::installed_version(context, pack).await {
        Some(version) => Err(CliError::NotFound(format!(
            "the installed content pack `{pack}` {version} has no `{name}`; run `muster content upgrade {pack}`"
        ))),
        None if mode.dry_run => Err(CliError::NotFound(format!(
            "`{name}` is not installed yet; the real run installs it, and so does `muster content install {pack}`"
        ))),
        None => content::ensure(context, pack).await,
    }
}

/// A script needs --yes to destroy data. For a reboot only a person is asked.
fn review(job: &JobAnswer, machines: &[String]) -> Review {
    let destroys = job.steps.iter().any(|step| step.destroys) || plan::loses_data(&job.plan);
    if !destroys && !job.steps.iter().any(|step| step.disrupts) {
        return Review::default();
    }
    let effect = if destroys {
        "destroys data on"
    } else {
        "takes out of service for a time"
    };
    let mut effects = vec![format!(
        "`{}` {effect}: {}",
        job.name,
        confirm::some_of(machines)
    )];
    for machine in job
        .preview
        .iter()
        .filter(|machine| !machine.disks.is_empty())
    {
        effects.push(format!(
            "disks of {}: {}",
            machine.machine,
            crate::terminal::one_line(&machine.disks.join(", "))
        ));
    }
    Review {
        effects,
        plan: job.plan.clone(),
        warnings: Vec::new(),
        needs_yes: destroys,
    }
}

fn preview(job: &JobAnswer) -> String {
    let mut text = String::new();
    for machine in &job.preview {
        if !machine.disks.is_empty() {
            let _ = writeln!(
                text,
                "# {}: disks {}",
                machine.machine,
                crate::terminal::one_line(&machine.disks.join(", "))
            );
        }
        for step in &machine.steps {
            let mut parts = vec![step_name(job, step.step)];
            parts.extend(job.steps.get(step.step).into_iter().flat_map(steps::rules));
            let _ = writeln!(text, "# {}: {}", machine.machine, parts.join(", "));
            let _ = step
                .script
                .iter()
                .try_for_each(|it| writeln!(text, "{}", it.trim_end()));
        }
        text.push('\n');
    }
    if job.machines > job.preview.len() {
        let _ = writeln!(
            text,
            "# {} more machines are not shown",
            job.machines - job.preview.len()
        );
    }
    text
}
