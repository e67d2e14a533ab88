//! Waits for a job, also while nodes fail.

use std::time::Duration;

use clap::Args;
use muster_types::jobs::{JobAnswer, JobState, SkippedMachine};

use super::{counts, get, machines, show, summary};
use crate::duration::Timeout;
use crate::resource::until;
use crate::{CliError, Context};

#[derive(Debug, Args)]
#[command(arg = Timeout::flag())]
pub struct WaitOptions {
    /// The number of the job.
    job: String,
    #[command(flatten)]
    pub timeout: Timeout,
}

pub async fn run(
    context: &Context,
    WaitOptions { job, timeout }: WaitOptions,
) -> Result<(), CliError> {
    let id = get(context, &job).await?.id;
    until_over(context, id, None, timeout.0).await
}

/// Waits until the job has ended or is paused, and shows it. It is an error unless it is done. The command that has
/// requested it passes the `skipped` machines, because only its dry run knows why one was skipped that is available again.
pub async fn until_over(
    context: &Context,
    id: u64,
    skipped: Option<Vec<SkippedMachine>>,
    timeout: Option<Duration>,
) -> Result<(), CliError> {
    let is_new = skipped.is_some();
    let with_skipped = |job: JobAnswer| JobAnswer {
        skipped: skipped.clone().unwrap_or(job.skipped),
        ..job
    };
    let (bar, asked) = (
        crate::progress::with_bar(indicatif::ProgressBar::new_spinner()),
        std::cell::Cell::new(0),
    );
    let goes_on = format!("the cluster goes on with job {id}; see `muster jobs get {id}`");
    let over = until(&goes_on, async || {
        let job = get(context, &id.to_string()).await?;
        bar.set_message(counts(&job));
        let asking = job.counts.get("asking").copied().unwrap_or(0);
        if asked.replace(asking) < asking
            && let Some(first) = machines(context, id, Some(("phase", "asking")))
                .await?
                .first()
        {
            bar.suspend(|| {
                eprintln!(
                    "muster: {}: {} To say yes, run `muster jobs approve {id}`",
                    first.machine, first.detail
                )
            });
        }
        Ok(Some(job).filter(|it| !goes_on_by_itself(it)))
    });
    let over = Timeout(timeout).limit(over, &goes_on).await;
    bar.finish_and_clear();
    // A script needs the number of the job to go on waiting. Whoever has typed it has it already.
    if matches!(over, Err(CliError::TimedOut(_)))
        && is_new
        && context.printer.for_programs()
        && let Ok(job) = get(context, &id.to_string()).await
    {
        show(context, &with_skipped(job)).await?;
    }
    let job = with_skipped(over?);
    show(context, &job).await?;
    verdict(&job)
}

/// After a failure, machines that have a place still finish their group, or clean up.
pub fn goes_on_by_itself(job: &JobAnswer) -> bool {
    let is_at_work = job.counts.contains_key("ready") || job.counts.contains_key("running");
    match job.phase {
        JobState::Running => true,
        JobState::Paused => is_at_work && !job.held,
        _ => false,
    }
}

pub fn verdict(job: &JobAnswer) -> Result<(), CliError> {
    let id = job.id;
    match job.phase {
        JobState::Done => Ok(()),
        JobState::Paused
            if job
                .counts
                .keys()
                .any(|it| it == "failed" || it == "interrupted") =>
        {
            Err(CliError::Failed(format!(
                "{}\nSee `muster jobs logs {id}`, then run `muster jobs retry {id}`, `skip` or `cancel`.",
                summary(job)
            )))
        }
        JobState::Failed if job.counts.contains_key("done") => {
            Err(CliError::PartlyDone(summary(job)))
        }
        _ => Err(CliError::Failed(summary(job))),
    }
}
