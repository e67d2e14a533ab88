//! `muster jobs logs`.

use std::cell::RefCell;
use std::collections::BTreeMap;

use clap::Args;
use muster_client::ApiCall;
use muster_types::jobs::{GET_JOB_LOG, JobAnswer, JobLogQuery, JobMachine, JobState};
use serde_json::json;

use super::{get, is_open, machines, step_name, summary, wait};
use crate::resource::until;
use crate::{CliError, Context};

#[derive(Debug, Args)]
pub struct LogOptions {
    /// The number of the job.
    job: String,
    /// Only this machine [default: all, with its name before each line].
    machine: Option<String>,
    /// Go on printing until the job has ended or is paused.
    #[arg(short, long)]
    follow: bool,
    /// With --follow: fail unless the job is done, as `jobs wait` does.
    #[arg(long, requires = "follow")]
    exit_status: bool,
}

/// How far each attempt is printed. None if wholly.
type Printed = BTreeMap<u64, Option<u64>>;

pub async fn run(
    context: &Context,
    LogOptions {
        job,
        machine,
        follow,
        exit_status,
    }: LogOptions,
) -> Result<(), CliError> {
    crate::progress::turn_off();
    let (id, printed) = (get(context, &job).await?.id, RefCell::new(Printed::new()));
    let filter = machine.as_deref().map(|it| ("machine", it));
    let job = until(&format!("see `muster jobs logs {id}`"), async || {
        let job = get(context, &id.to_string()).await?;
        let all = machines(context, id, filter).await?;
        for machine in &all {
            let ended = machine
                .results
                .iter()
                .filter_map(|it| Some((it.attempt?, it.step)));
            for attempt in ended.chain(machine.attempt.map(|it| (it, machine.step))) {
                print(context, (&job, machine, all.len() > 1), attempt, &printed).await?;
            }
        }
        let is_over = job.phase != JobState::Running && all.iter().all(|it| it.attempt.is_none());
        Ok((is_over || !follow).then_some(job))
    })
    .await?;
    if exit_status {
        return wait::verdict(&job);
    }
    if follow && is_open(&job) || printed.borrow().is_empty() {
        eprintln!("muster: {}", summary(&job));
    }
    Ok(())
}

/// The machine that ran the script of an attempt for this one.
fn delegate(machine: &JobMachine, attempt: u64) -> Option<&str> {
    let mut results = machine.results.iter();
    match results.find(|it| it.attempt == Some(attempt)) {
        Some(result) => result.delegate.as_deref(),
        None => machine.delegate.as_deref(),
    }
}

/// Prints what is new of one attempt. Only what scripts have printed goes to the standard output.
async fn print(
    context: &Context,
    (job, machine, is_one_of_many): (&JobAnswer, &JobMachine, bool),
    (attempt, step): (u64, usize),
    printed: &RefCell<Printed>,
) -> Result<(), CliError> {
    let name = &machine.machine;
    if !printed.borrow().contains_key(&attempt)
        && !context.printer.for_programs()
        && (job.steps.len() > 1 || machine.results.len() > 1)
    {
        let place = delegate(machine, attempt).map(|it| format!(", on {it}"));
        let place = place.unwrap_or_default();
        eprintln!("muster: {name}: {}{place}", step_name(job, step));
    }
    let mut next = *printed.borrow_mut().entry(attempt).or_insert(Some(0));
    while let Some(offset) = next {
        let query = JobLogQuery {
            machine: Some(name.clone()),
            attempt: Some(attempt),
            offset: Some(offset),
        };
        let piece = context
            .client
            .ask(ApiCall::to(&GET_JOB_LOG, &[&job.id.to_string()]).with(&query))
            .await?;
        if piece.missing {
            eprintln!("muster: {name}: this log is on no node that is live");
        } else if piece.left_out > 0 {
            eprintln!(
                "\nmuster: {name}: {} bytes are not kept here",
                piece.left_out
            );
        }
        match (context.printer.for_programs(), is_one_of_many) {
            _ if piece.text.is_empty() => {}
            (true, _) => context.printer.event(
                &json!({"machine": name, "step": step, "attempt": attempt, "text": piece.text}),
            )?,
            (false, true) => context.printer.text(&String::from_iter(
                piece.text.lines().map(|it| format!("{name}: {it}\n")),
            ))?,
            (false, false) => context.printer.text(&piece.text)?,
        }
        next = (!piece.ended).then_some(piece.next);
        printed.borrow_mut().insert(attempt, next);
        next = next.filter(|it| *it > offset);
    }
    Ok(())
}
