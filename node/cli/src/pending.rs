//! `muster cluster pending`: the work that waits after a restore.

mod decision;

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_types::lifecycle::PlannedMachine;
use muster_types::pending::{LIST_PENDING_WORK, PendingWork};
use muster_types::values::to_json;

use crate::requests::{items, read, tell, told_in, warn};
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Mode, plan};
use crate::{CliError, Context, confirm};
use decision::{PendingDecision, cancellation, confirmation};

/// What `pending` does.
#[derive(Debug, Subcommand)]
pub enum PendingVerb {
    /// List the work that waits, and what confirming or cancelling it does.
    List,
    /// Let work from before the restore go on.
    ///
    /// First find out who uses its machines now. The old cluster may have finished the work after the backup.
    Confirm(PendingOptions),
    /// End work from before the restore.
    ///
    /// Cancelling a claim releases its machines, which erases them.
    Cancel(PendingOptions),
}

/// What `confirm` and `cancel` take.
#[derive(Debug, Args)]
// Whoever confirms an install or an offer accepts that it erases.
#[command(mut_arg("reinstall", |flag| flag.hide(true)))]
pub struct PendingOptions {
    /// Entries, as in the first column of `muster cluster pending list`.
    #[arg(value_name = "ID", required = true)]
    entries: Vec<String>,
    /// Do not ask first if this erases disks, or hands them to other users.
    #[arg(long)]
    erase: bool,
    #[command(flatten)]
    disks: DiskFlags,
    #[command(flatten)]
    mode: Mode,
}

pub async fn run(context: &Context, verb: PendingVerb) -> Result<(), CliError> {
    let call = ApiCall::to(&LIST_PENDING_WORK, &[]);
    let (page, json) = context.client.ask_with_json(call).await?;
    match verb {
        PendingVerb::List => context.printer.list(
            items(json),
            &["id", "machines", "user", "confirm", "cancel"],
        ),
        PendingVerb::Confirm(options) => {
            let disks = options.disks.with_reinstall(true);
            let decisions = options.decisions(&page.items, |work| confirmation(work, &disks))?;
            options.carry_out(context, decisions, "confirmed").await
        }
        PendingVerb::Cancel(options) => {
            let decisions = options.decisions(&page.items, cancellation)?;
            options.carry_out(context, decisions, "cancelled").await
        }
    }
}

impl PendingOptions {
    fn decisions<'a>(
        &self,
        pending: &'a [PendingWork],
        decide: impl Fn(&'a PendingWork) -> Result<PendingDecision<'a>, CliError>,
    ) -> Result<Vec<PendingDecision<'a>>, CliError> {
        let mut decisions = Vec::new();
        for id in BTreeSet::from_iter(&self.entries) {
            let work = pending.iter().find(|work| work.id == *id).ok_or_else(|| {
                CliError::NotFound(format!(
                    "`{id}` does not wait; see `muster cluster pending list`"
                ))
            })?;
            decisions.push(decide(work)?);
        }
        Ok(decisions)
    }

    /// Tries all decisions first, so that one which is refused stops the command before it writes.
    async fn carry_out(
        &self,
        context: &Context,
        mut decisions: Vec<PendingDecision<'_>>,
        done: &str,
    ) -> Result<(), CliError> {
        let review = foresee(context, &mut decisions).await?;
        if self.mode.dry_run {
            for effect in &review.effects {
                context.printer.done(effect)?;
            }
            plan::tell(&review.plan);
            warn(&review.warnings);
        } else {
            let erases = decisions.iter().any(|decision| decision.erases);
            if !self.erase && (erases || !review.plan.is_empty()) {
                ask(&review)?;
            }
            for decision in &decisions {
                for request in &decision.requests {
                    tell(&told_in(&context.client.json(request.clone()).await?)?);
                }
                context
                    .printer
                    .done(&format!("{} is {done}", decision.work.id))?;
            }
        }
        self.mode.remind();
        if context.printer.for_programs() {
            let decided = decisions.iter().map(|decision| to_json(decision.work));
            context.printer.list(decided.collect(), &[])?;
        }
        Ok(())
    }
}

/// What the dry runs of all requests show. Each request is held to its plan.
async fn foresee(
    context: &Context,
    decisions: &mut [PendingDecision<'_>],
) -> Result<Review, CliError> {
    let mut review = Review::default();
    for decision in decisions {
        review
            .effects
            .push(format!("{}: {}", decision.work.id, decision.effect));
        for request in &mut decision.requests {
            let answer = context.client.json(request.clone().dry_run()).await?;
            let planned: Option<Vec<PlannedMachine>> = read(&answer["plan"])?;
            let planned = planned.unwrap_or_default();
            *request = DiskFlags::default()
                .held_to(&planned)
                .or_to_empty_plan()
                .add_to(request.clone());
            review.plan.extend(planned);
            review
                .warnings
                .extend(told_in(&answer)?.warnings.unwrap_or_default());
        }
    }
    review.warnings.dedup();
    Ok(review)
}

fn ask(review: &Review) -> Result<(), CliError> {
    if confirm::can_ask() {
        return Consent::default().ask(review);
    }
    Err(CliError::Usage(format!(
        "{}\nmuster: nothing was done; if nobody needs the data on these disks, add --erase",
        review.effects.join("\nmuster: ")
    )))
}
