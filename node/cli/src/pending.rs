//! `muster cluster pending`: the work that waits after a restore.
//!
//! A decision is the usual request for the kind of its entry, so it has the same permissions, checks and audit entries.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::command::Steering;
use muster_types::claims::{
    ClaimTransfer, OFFER_MACHINES, Offer, RELEASE_MACHINES, Release, TRANSFER_CLAIMS,
    WITHDRAW_MACHINES, Withdrawal,
};
use muster_types::jobs::{JobDecision, STEER_JOB};
use muster_types::lifecycle::PlannedMachine;
use muster_types::machines::{CANCEL_INSTALL, INSTALL_MACHINE, InstallOrder};
use muster_types::objects::{PATCH_OBJECT, PatchBody};
use muster_types::pending::{LIST_PENDING_WORK, PendingKind, PendingWork};
use muster_types::values::to_json;
use serde_json::json;

use crate::requests::{items, read, tell, told_in, warn};
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Mode, plan};
use crate::{CliError, Context, confirm};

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

/// A decision about one entry.
struct PendingDecision<'a> {
    work: &'a PendingWork,
    effect: &'a str,
    erases: bool,
    requests: Vec<ApiCall>,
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

fn confirmation<'a>(
    work: &'a PendingWork,
    disks: &DiskFlags,
) -> Result<PendingDecision<'a>, CliError> {
    let requests = match (&work.kind, work.job) {
        (PendingKind::Install, _) => vec![disks.add_to(install(work))],
        (PendingKind::Release | PendingKind::Job, Some(job)) => {
            let retry = (!work.interrupted.is_empty())
                .then(|| steer(job, Steering::Retry, &work.interrupted));
            retry
                .into_iter()
                .chain([steer(job, Steering::Resume, &[])])
                .collect()
        }
        (PendingKind::Release, None) => vec![release(work)],
        (PendingKind::Claim, _) => {
            let transfer = ClaimTransfer {
                holder: work.key.clone(),
                user: work.user.clone().unwrap_or_default(),
                ssh_keys: Vec::new(),
            };
            vec![ApiCall::to(&TRANSFER_CLAIMS, &[]).body(&transfer).cast()]
        }
        (PendingKind::Offer, _) => {
            let offer = Offer {
                pool: work.key.clone(),
                machines: work.machines.clone(),
            };
            vec![disks.add_to(ApiCall::to(&OFFER_MACHINES, &[]).body(&offer).cast())]
        }
        (PendingKind::Rule, _) => {
            return Err(CliError::Usage(format!(
                "`{}` needs no confirmation; add the machines that came after the backup, then run `muster cluster resume`",
                work.id
            )));
        }
        (PendingKind::Job | PendingKind::Other(_), _) => return Err(unknown(work)),
    };
    Ok(PendingDecision {
        work,
        effect: &work.confirm,
        erases: work.confirm_erases,
        requests,
    })
}

fn cancellation(work: &PendingWork) -> Result<PendingDecision<'_>, CliError> {
    let request = match (&work.kind, work.job) {
        (PendingKind::Install, _) => ApiCall::to(&CANCEL_INSTALL, &[work.key.as_str()]).cast(),
        (PendingKind::Release | PendingKind::Offer, _) => {
            let machines = work.machines.clone();
            ApiCall::to(&WITHDRAW_MACHINES, &[])
                .body(&Withdrawal { machines })
                .cast()
        }
        (PendingKind::Claim, _) => release(work),
        (PendingKind::Job, Some(job)) => steer(job, Steering::Cancel, &[]),
        (PendingKind::Rule, _) => ApiCall::to(&PATCH_OBJECT, &["rules", work.key.as_str()])
            .body(&PatchBody(json!({"overwrite": false})))
            .cast(),
        (PendingKind::Job | PendingKind::Other(_), _) => return Err(unknown(work)),
    };
    // Otherwise the machine would stay in the paused job.
    let release_job = work.job.filter(|_| work.kind == PendingKind::Release);
    let stop = release_job.map(|job| steer(job, Steering::Cancel, &[]));
    Ok(PendingDecision {
        work,
        effect: &work.cancel,
        erases: work.cancel_erases,
        requests: stop.into_iter().chain([request]).collect(),
    })
}

/// A new request takes the place of the suspended one.
fn install(work: &PendingWork) -> ApiCall {
    let order = InstallOrder {
        bootenv: work.bootenv.clone().unwrap_or_default(),
        attempts: None,
        power: false,
        virtual_media: false,
        macs: Vec::new(),
        ssh_keys: Vec::new(),
        user_data: None,
    };
    ApiCall::to(&INSTALL_MACHINE, &[work.key.as_str()])
        .body(&order)
        .cast()
}

/// By name, because a release by holder leaves out machines from before a restore.
fn release(work: &PendingWork) -> ApiCall {
    let release = Release {
        machines: work.machines.clone(),
        holder: None,
        claim: None,
    };
    ApiCall::to(&RELEASE_MACHINES, &[]).body(&release).cast()
}

fn steer(job: u64, action: Steering, machines: &[String]) -> ApiCall {
    let decision = JobDecision {
        action,
        machines: machines.to_vec(),
    };
    ApiCall::to(&STEER_JOB, &[job.to_string().as_str()])
        .body(&decision)
        .cast()
}

fn unknown(work: &PendingWork) -> CliError {
    CliError::Failed(format!(
        "this version cannot decide `{}`; use the `muster` of the nodes' version",
        work.id
    ))
}
