//! `muster machines power`: orders that machines are switched, and waits until each order has ended.

use std::time::Duration;

use clap::{Args, Subcommand};
use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::{ApiCall, ClientError};
use muster_model::{Batch, PowerAction};
use muster_types::bulk::{BULK_POWER_MACHINES, Bulk, BulkResult, PowerAll};
use muster_types::power::{
    CANCEL_POWER, CONFIRM_FLASH_ENDED, GET_POWER, NewPowerOrder, ORDER_POWER, Power, PowerProgress,
    PowerQuery, Switched,
};
use muster_types::selector::quoted;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::json;

use super::changes::Targets;
use crate::output::{friendly, shown};
use crate::requests::{pages, read, tell, told_in};
use crate::resource::bulk::Many;
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::list::search;
use crate::resource::outcomes::Outcomes;
use crate::resource::write::Mode;
use crate::resource::{Machines, MachinesOrAll, until};
use crate::{CliError, Context, confirm};

/// What a command says if it has no BMC to ask.
pub const NONE_SELECTED: &str = "no machine with a BMC matches";

pub const UNWANTED_BIOS: &str = "BIOS values of an unfinished action may be pending";

/// How long a node may take to ask a BMC.
pub const ASK_WAIT: Duration = Duration::from_secs(60);

/// How many BMCs `status` asks at a time.
const ASKED_AT_ONCE: usize = 64;

/// What the user is told if the command cannot wait.
const GOES_ON: &str =
    "the cluster has the power actions, and goes on with them; see `muster machines power status`";

/// What can be done with the power of machines.
#[derive(Debug, Subcommand)]
pub enum PowerVerb {
    /// Power machines on.
    On(PowerTargets),
    /// Power machines off immediately, without a shutdown.
    Off(PowerTargets),
    /// Ask the OS of machines to shut down, and wait until they are off.
    ///
    /// The power is never cut. The action fails if a machine is still on after 10 minutes.
    Shutdown(PowerTargets),
    /// Power machines off, see that they are off, and power them on.
    Cycle(PowerTargets),
    /// Press the reset button of machines. A reset that is in doubt is never repeated.
    Reset(PowerTargets),
    /// Ask BMCs whether their machines are on.
    ///
    /// If one does not answer, the command shows what it said last, and when.
    Status {
        #[command(flatten)]
        selection: MachinesOrAll,
        /// Ask no BMC, and show what each said last.
        #[arg(long)]
        cached: bool,
    },
    /// Cancel power actions that have not ended. What was sent already stays done.
    Cancel {
        #[command(flatten)]
        machines: Machines,
        /// Confirm that the BMC runs no firmware update, so that the machine takes power actions again.
        #[arg(long, conflicts_with = "selector")]
        flash_ended: bool,
    },
}

/// How power actions are carried out and waited for.
#[derive(Debug, Args)]
pub struct Pace {
    /// With several machines: power this many machines on or off at a time.
    #[arg(long, value_name = "N", default_value_t = Batch::AT_ONCE, value_parser = clap::value_parser!(u32).range(1..=i64::from(Batch::AT_ONCE_MAX)))]
    pub at_once: u32,
    /// Return when the power actions are stored. The cluster carries them out either way.
    #[arg(long)]
    pub no_wait: bool,
}

/// The machines of a power action.
#[derive(Debug, Args)]
pub struct PowerTargets {
    #[command(flatten)]
    targets: Targets,
    #[command(flatten)]
    pace: Pace,
    #[arg(skip)]
    disks: DiskFlags,
}

impl PowerTargets {
    /// The same for an action that may erase these disks.
    pub fn erasing(self, disks: DiskFlags) -> Self {
        Self { disks, ..self }
    }

    /// An action that destroys data needs a terminal or --yes, also for named machines.
    pub fn require_yes(&self, verb: &str) -> Result<(), CliError> {
        let Targets { machines, consent } = &self.targets;
        match machines.keys.is_empty() || consent.asks() {
            true => Ok(()),
            false => consent.require(format!(
                "this will {verb} {}",
                confirm::some_of(&machines.keys)
            )),
        }
    }

    /// Requests an action that can shut down an OS, and waits. Named machines are done one after the other, until one
    /// fails. `verb` completes the sentence "this will … web1". `for_all` gets the limit and the name of the batch.
    pub async fn request<B, T: Clone + Serialize>(
        &self,
        context: &Context,
        verb: &str,
        for_one: impl Fn(&str) -> ApiCall<Power, B>,
        for_all: impl FnOnce(Option<u32>, Option<String>) -> (ApiCall<BulkResult, Bulk<T>>, T),
    ) -> Result<(), CliError> {
        let Targets { machines, consent } = &self.targets;
        if machines.keys.is_empty() {
            let many = Many {
                disks: self.disks.clone(),
                ..self.targets.many(verb)
            };
            return self
                .request_batch(context, &many, for_all)
                .await?
                .report(context, consent.mode);
        }
        let mut review = Review::of(format!(
            "this will {verb} {}",
            confirm::some_of(&machines.keys)
        ));
        for machine in machines.keys.iter().filter(|_| consent.asks()) {
            let dry_run = self.disks.add_to(for_one(machine)).rehearsed();
            let foreseen = context.client.ask(dry_run).await?;
            review.warnings.extend(foreseen.hurts);
            review.plan.extend(foreseen.plan);
        }
        let mut disks = self.disks.clone();
        disks.ask(*consent, &review)?;
        let mut rest = machines.keys.iter();
        while let Some(machine) = rest.next() {
            let requested = format!("{machine}: the power action is requested");
            let result = request_one(
                context,
                disks.add_to(for_one(machine)),
                &self.pace,
                consent.mode,
                &requested,
            )
            .await;
            if result.is_err() && rest.len() > 0 {
                eprintln!(
                    "muster: nothing is done to {}",
                    confirm::some_of(rest.as_slice())
                );
            }
            result?;
        }
        Ok(())
    }

    async fn request_batch<T: Clone + Serialize>(
        &self,
        context: &Context,
        many: &Many<'_>,
        for_all: impl FnOnce(Option<u32>, Option<String>) -> (ApiCall<BulkResult, Bulk<T>>, T),
    ) -> Result<Outcomes, CliError> {
        let batch = uuid::Uuid::new_v4().to_string();
        let (call, order) = for_all(Some(self.pace.at_once), Some(batch.clone()));
        let mut outcomes = many.send(context, call, order).await?;
        outcomes.are_requests = self.pace.no_wait || many.consent.mode.dry_run;
        if !outcomes.are_requests {
            follow(context, &batch, &mut outcomes).await?;
        }
        Ok(outcomes)
    }

    async fn switch(&self, context: &Context, action: PowerAction) -> Result<(), CliError> {
        let for_one =
            |machine: &str| ApiCall::to(&ORDER_POWER, &[machine]).body(&NewPowerOrder { action });
        let for_all = |at_once, batch| {
            (
                ApiCall::to(&BULK_POWER_MACHINES, &[]),
                PowerAll {
                    action,
                    at_once,
                    batch,
                },
            )
        };
        if action == PowerAction::Shutdown {
            return self.request(context, "shut down", for_one, for_all).await;
        }
        let (consent, is_disruptive) = (self.targets.consent, action != PowerAction::On);
        let Some(machine) = self.targets.machines.only() else {
            let verb = format!("power {action}");
            let mut outcomes = self
                .request_batch(
                    context,
                    &Many {
                        is_disruptive,
                        ..self.targets.many(&verb)
                    },
                    for_all,
                )
                .await?;
            outcomes.would_repeat = !matches!(action, PowerAction::On | PowerAction::Off);
            return outcomes.report(context, consent.mode);
        };
        if is_disruptive && consent.asks() {
            consent
                .review_write(
                    context,
                    for_one(machine),
                    effect_of_cut(context, machine).await?.into_iter().collect(),
                )
                .await?;
        }
        request_one(
            context,
            for_one(machine),
            &self.pace,
            consent.mode,
            &format!("{machine}: {action} is requested"),
        )
        .await
    }
}

pub async fn run(context: &Context, verb: PowerVerb) -> Result<(), CliError> {
    match verb {
        PowerVerb::On(targets) => targets.switch(context, PowerAction::On).await,
        PowerVerb::Off(targets) => targets.switch(context, PowerAction::Off).await,
        PowerVerb::Shutdown(targets) => targets.switch(context, PowerAction::Shutdown).await,
        PowerVerb::Cycle(targets) => targets.switch(context, PowerAction::Cycle).await,
        PowerVerb::Reset(targets) => targets.switch(context, PowerAction::Reset).await,
        PowerVerb::Status { selection, cached } => {
            status(context, selection.machines, !cached).await
        }
        PowerVerb::Cancel {
            machines,
            flash_ended,
        } => cancel(context, machines, flash_ended).await,
    }
}

/// Requests a power action, and waits for its end. `requested` is printed if the command does not wait.
async fn request_one<B>(
    context: &Context,
    call: ApiCall<Power, B>,
    pace: &Pace,
    mode: Mode,
    requested: &str,
) -> Result<(), CliError> {
    if mode.dry_run || pace.no_wait {
        return mode.write_briefly(context, call, requested).await;
    }
    let (ordered, answer) = context.client.ask_with_json(call).await?;
    tell(&told_in(&answer)?);
    let power = wait_for(context, &ordered.uuid).await?;
    if context.printer.for_programs() {
        context.printer.object(&to_json(&power))?;
    }
    context.printer.done(&ending(&power)?)
}

/// What a person should know before the power of a machine is cut. None if it is off.
pub async fn effect_of_cut(context: &Context, machine: &str) -> Result<Option<String>, CliError> {
    let power = ask(context, machine, true).await?;
    let verb = match (&power.state, &power.problem) {
        (Some(Switched::Off), None) => return Ok(None),
        (Some(Switched::On), None) => "is",
        _ => "may be",
    };
    Ok(Some(format!(
        "{} {verb} on, and stops without a shutdown",
        power.machine
    )))
}

pub async fn ask(context: &Context, machine: &str, fresh: bool) -> Result<Power, ClientError> {
    let call = ApiCall::to(&GET_POWER, &[machine]).with(&PowerQuery { fresh });
    context
        .client
        .ask(if fresh { call.patience(ASK_WAIT) } else { call })
        .await
}

/// The power of the machines that meet a condition, as it is stored.
async fn stored(context: &Context, condition: &str) -> Result<Vec<Power>, CliError> {
    let found = pages(
        context,
        search("machines", Some(condition)).query("fields", "power"),
        None,
    )
    .await?;
    found.iter().map(|it| read(&it["power"])).collect()
}

/// The named machines, or the selected ones that have a BMC. There is at least one.
pub async fn with_bmc(context: &Context, machines: Machines) -> Result<Vec<String>, CliError> {
    let names = machines.narrowed("power").find(context, "machines").await?;
    if names.is_empty() {
        return Err(CliError::NotFound(NONE_SELECTED.to_owned()));
    }
    Ok(names)
}

fn is_open(power: &Power) -> bool {
    power.order.as_ref().is_some_and(|it| it.ended_at.is_none())
}

/// The power of a machine when its order has ended.
pub async fn wait_for(context: &Context, machine: &str) -> Result<Power, CliError> {
    until(GOES_ON, async || {
        Ok(Some(ask(context, machine, false).await?).filter(|it| !is_open(it)))
    })
    .await
}

/// How the order of a machine has ended. It is an error unless it is done.
pub fn ending(power: &Power) -> Result<String, CliError> {
    let order = power.order.clone().unwrap_or_default();
    let (machine, why) = (&power.machine, order.why.unwrap_or_default());
    match order.phase {
        PowerProgress::Done => Ok(format!("{machine}: {why}")),
        PowerProgress::Unknown => Err(CliError::Failed(format!(
            "{machine}: the outcome of `{}` is unknown: {why}",
            order.action
        ))),
        phase => Err(CliError::Failed(format!(
            "{machine}: `{}` {phase}: {why}",
            order.action
        ))),
    }
}

/// Waits for the orders of a batch, and puts how each has ended in place of its outcome.
pub async fn follow(context: &Context, batch: &str, sent: &mut Outcomes) -> Result<(), CliError> {
    let of_batch = format!("power.order.batch={}", quoted(batch));
    let bar = crate::progress::with_bar(indicatif::ProgressBar::new(sent.items.len() as u64));
    until(GOES_ON, async || {
        let open = search(
            "machines",
            Some(&format!(
                "{of_batch} and power.order.phase in (waiting, running)"
            )),
        );
        let count = context
            .client
            .ask(
                open.query("count", "true")
                    .query("limit", "1")
                    .query("fields", "name"),
            )
            .await?
            .count;
        bar.set_position(sent.items.len().saturating_sub(count.unwrap_or(0)) as u64);
        Ok((count.unwrap_or(0) == 0).then_some(()))
    })
    .await?;
    bar.finish_and_clear();
    let ended = std::collections::BTreeMap::from_iter(
        stored(context, &of_batch)
            .await?
            .into_iter()
            .map(|it| (it.machine.clone(), it)),
    );
    for item in &mut sent.items {
        let Some(power) = ended.get(&item.key) else {
            continue;
        };
        let order = power.order.clone().unwrap_or_default();
        *item =
            item.with(json!({"outcome": order.phase, "reason": order.why, "state": power.state}))?;
    }
    Ok(())
}

async fn status(context: &Context, machines: Machines, fresh: bool) -> Result<(), CliError> {
    let machines = machines.narrowed("power");
    let all = match machines.selector.condition()? {
        Some(condition) if !fresh => stored(context, &condition).await?,
        _ => {
            let names = machines.find(context, "machines").await?;
            let asked = futures::stream::iter(&names).map(|name| ask(context, name, fresh));
            asked.buffered(ASKED_AT_ONCE).try_collect().await?
        }
    };
    let printer = context.printer;
    match all.as_slice() {
        [one] if machines.only().is_some() && printer.for_programs() => {
            printer.object(&to_json(one))?
        }
        _ if !printer.is_table() => printer.list(
            all.iter().map(to_json).collect(),
            &["machine", "state", "seen_at", "problem"],
        )?,
        [] => eprintln!("muster: {NONE_SELECTED}"),
        _ => printer.table(
            ["MACHINE", "POWER", "SEEN", "LAST ACTION", "PROBLEM"],
            all.iter().map(row),
        )?,
    }
    let failed = Vec::from_iter(all.iter().filter(|it| fresh && it.problem.is_some()));
    match failed.as_slice() {
        [] => Ok(()),
        [one] if all.len() == 1 => Err(CliError::Failed(one.problem.clone().unwrap_or_default())),
        _ if failed.len() == all.len() => Err(CliError::Failed("no BMC can be used".to_owned())),
        _ => Err(CliError::PartlyDone(format!(
            "{} of {} BMCs cannot be used",
            failed.len(),
            all.len()
        ))),
    }
}

fn row(power: &Power) -> Vec<String> {
    let action = power
        .order
        .as_ref()
        .map(|order| format!("{} {}", order.action, order.phase));
    let state = power.state.as_ref().map_or("unknown", Switched::as_str);
    vec![
        power.machine.clone(),
        state.to_owned(),
        friendly("seen_at", &power.seen_at),
        shown("", &action),
        shown(
            "",
            &power
                .problem
                .as_deref()
                .or(power.has_unwanted_bios.then_some(UNWANTED_BIOS)),
        ),
    ]
}

async fn cancel(context: &Context, machines: Machines, flash_ended: bool) -> Result<(), CliError> {
    let call = |machine: &str| ApiCall::to(&CANCEL_POWER, &[machine]);
    if flash_ended {
        for machine in &machines.keys {
            context
                .client
                .send(ApiCall::to(&CONFIRM_FLASH_ENDED, &[machine]))
                .await?;
            context
                .printer
                .done(&format!("{machine} takes power actions again"))?;
        }
        return Ok(());
    }
    for machine in &machines.keys {
        if ask(context, machine, false)
            .await
            .is_ok_and(|power| power.has_unwanted_bios && !is_open(&power))
        {
            Consent::default().ask(&Review::of(format!(
                "{machine}: {UNWANTED_BIOS}; this accepts them"
            )))?;
            eprintln!("muster: warning: the next start of {machine} may apply pending BIOS values");
        }
    }
    if let Some(machine) = machines.only() {
        context.client.send(call(machine)).await?;
        return context
            .printer
            .done(&format!("the power action of {machine} is cancelled"));
    }
    let open = machines
        .narrowed("power.order.phase in (waiting, running)")
        .resolve(context, "machines")
        .await?;
    let cancelled = futures::stream::iter(&open).map(async |machine| {
        match context.client.send(call(machine)).await {
            // It has ended in the meantime, or is a firmware update that was sent.
            Err(ClientError::Problem { status: 409, .. }) => Ok(0),
            other => other.map(|_| 1),
        }
    });
    let counts: Vec<usize> = cancelled
        .buffer_unordered(ASKED_AT_ONCE)
        .try_collect()
        .await?;
    context.printer.done(&format!(
        "{} power actions are cancelled",
        counts.iter().sum::<usize>()
    ))
}
