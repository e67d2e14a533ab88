//! `muster machines power`: orders that machines are switched, and waits until each order has ended.

use std::time::Duration;

use clap::{Args, Subcommand};
use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::{Call, Error as ClientError};
use muster_model::{Batch, PowerAction};
use muster_types::bulk::{BULK_POWER_MACHINES, Bulk, BulkResult, PowerAll};
use muster_types::power::{
    CANCEL_POWER, CONFIRM_FLASH_ENDED, GET_POWER, NewPowerOrder, ORDER_POWER, Power, PowerQuery,
    Progress, Switched,
};
use muster_types::selector::quoted;
use muster_types::values::to_json;
use serde::Serialize;
use serde_json::json;

use crate::output::{shown, with_header};
use crate::requests::{pages, read, tell, told_in};
use crate::resource::bulk::{Many, Sending};
use crate::resource::impact::Said;
use crate::resource::list::search;
use crate::resource::select::Selector;
use crate::resource::until;
use crate::resource::write::Mode;
use crate::{Context, Error, confirm};

/// What a command says if it has no BMC to ask.
pub const NONE_SELECTED: &str = "no machine with a BMC matches";

/// How long a node may take to ask a controller.
pub const ASK_WAIT: Duration = Duration::from_secs(60);

/// How many controllers `status` asks at a time.
pub const ASKED_AT_ONCE: usize = 64;

/// What the user is told if the command cannot wait.
const GOES_ON: &str =
    "the cluster has the power actions, and goes on with them; see `muster machines power status`";

/// What can be done with the power of machines.
#[derive(Debug, Subcommand)]
pub enum PowerVerb {
    /// Power machines on.
    On(Switching),
    /// Power machines off immediately, without a shutdown.
    Off(Switching),
    /// Ask the OS of machines to shut down, and wait until they are off.
    ///
    /// The power is never cut. The action fails if a machine is still on after 10 minutes.
    Shutdown(Targets),
    /// Power machines off, see that they are off, and power them on.
    Cycle(Switching),
    /// Press the reset button of machines. A reset that is in doubt is never repeated.
    Reset(Switching),
    /// Ask BMCs whether their machines are on.
    ///
    /// If one does not answer, the command shows what it said last, and when.
    Status {
        /// Name, UUID, MAC or IP address of the machine [default: all that have a BMC].
        #[arg(conflicts_with = "selector")]
        machine: Option<String>,
        #[command(flatten)]
        selector: Selector,
        /// Ask no BMC, and show what each said last.
        #[arg(long)]
        cached: bool,
    },
    /// Cancel power actions that have not ended. What was sent already stays done.
    Cancel {
        /// Name, UUID, MAC or IP address of the machine.
        #[arg(required_unless_present = "selector", conflicts_with = "selector")]
        machine: Option<String>,
        #[command(flatten)]
        selector: Selector,
        /// Confirm that the BMC runs no firmware update, so that the machine takes power actions again.
        #[arg(long, conflicts_with = "selector")]
        flash_ended: bool,
    },
}

/// The machines of a command that can shut down their OS.
#[derive(Debug, Args)]
pub struct Targets {
    /// Names, UUIDs, MACs or IP addresses. The machines are done one after the other, until one fails.
    #[arg(
        value_name = "MACHINE",
        required_unless_present = "selector",
        conflicts_with = "selector"
    )]
    machines: Vec<String>,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    many: Many,
}

impl Targets {
    /// Requests a power action for each, and waits. `verb` completes the sentence "This will … web1". `for_all` gets the
    /// limit and the name of the batch.
    pub async fn request<B, T: Clone + Serialize>(
        &self,
        context: &Context,
        verb: &str,
        for_one: impl Fn(&str) -> Call<Power, B>,
        for_all: impl FnOnce(Option<u32>, Option<String>) -> (Call<BulkResult, Bulk<T>>, T),
    ) -> Result<(), Error> {
        let Self {
            machines,
            pace,
            many,
        } = self;
        if machines.is_empty() {
            let batch = uuid::Uuid::new_v4().to_string();
            let (call, order) = for_all(Some(pace.at_once), Some(batch.clone()));
            let mut sent = many.send(context, ("machines", verb), call, order).await?;
            if !pace.no_wait && !many.mode.dry_run {
                follow(context, &batch, &mut sent).await?;
            }
            return many.report(context, sent, true);
        }
        for machine in machines {
            many.mode
                .confirm_use(context, for_one(machine).newer(), many.yes)
                .await?;
        }
        if will_ask(many) {
            confirm::require(&format!(
                "This will {verb} {}. Continue?",
                confirm::some_of(machines)
            ))?;
        }
        for machine in machines {
            let requested = format!("{machine}: the power action is requested");
            request_one(
                context,
                for_one(machine).newer(),
                pace,
                many.mode,
                &requested,
            )
            .await?;
        }
        Ok(())
    }
}

/// What the power commands take.
#[derive(Debug, Args)]
pub struct Switching {
    /// Name, UUID, MAC or IP address of the machine.
    #[arg(required_unless_present = "selector", conflicts_with = "selector")]
    machine: Option<String>,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    many: Many,
}

/// How power actions are carried out and waited for.
#[derive(Debug, Args)]
pub struct Pace {
    /// With -l or --where: power this many machines on or off at a time.
    #[arg(long, value_name = "N", default_value_t = Batch::AT_ONCE, value_parser = clap::value_parser!(u32).range(1..=i64::from(Batch::AT_ONCE_MAX)))]
    pub at_once: u32,
    /// Return when the power actions are stored. The cluster carries them out either way.
    #[arg(long)]
    pub no_wait: bool,
}

pub async fn run(context: &Context, verb: PowerVerb) -> Result<(), Error> {
    let (action, switching) = match verb {
        PowerVerb::On(it) => (PowerAction::On, it),
        PowerVerb::Off(it) => (PowerAction::Off, it),
        PowerVerb::Cycle(it) => (PowerAction::Cycle, it),
        PowerVerb::Reset(it) => (PowerAction::Reset, it),
        PowerVerb::Status {
            machine,
            selector,
            cached,
        } => return status(context, machine, &selector, !cached).await,
        PowerVerb::Shutdown(targets) => return shut_down(context, &targets).await,
        PowerVerb::Cancel {
            machine: Some(machine),
            flash_ended: true,
            ..
        } => {
            context
                .client
                .send(Call::to(&CONFIRM_FLASH_ENDED, &[&machine]).newer())
                .await?;
            return context
                .printer
                .done(&format!("{machine} takes power actions again"));
        }
        PowerVerb::Cancel {
            machine, selector, ..
        } => {
            return cancel(context, machine, &selector).await;
        }
    };
    let Switching {
        machine,
        pace,
        many,
    } = switching;
    let Some(machine) = machine else {
        let batch = uuid::Uuid::new_v4().to_string();
        let order = PowerAll {
            action,
            at_once: Some(pace.at_once),
            batch: Some(batch.clone()),
        };
        let call = Call::to(&BULK_POWER_MACHINES, &[]);
        let mut sent = many
            .send(
                context,
                ("machines", &format!("power {action}")),
                call,
                order,
            )
            .await?;
        if !pace.no_wait && !many.mode.dry_run {
            follow(context, &batch, &mut sent).await?;
        }
        return many.report(
            context,
            sent,
            matches!(action, PowerAction::On | PowerAction::Off),
        );
    };
    let call = || {
        Call::to(&ORDER_POWER, &[&machine])
            .body(&NewPowerOrder { action })
            .newer()
    };
    if action != PowerAction::On && will_ask(&many) {
        Said::before(context, "machines", &call().cast()).await?;
        confirm_off(context, &machine, &many).await?;
    }
    let requested = format!("{machine}: {action} is requested");
    request_one(context, call(), &pace, many.mode, &requested).await
}

async fn shut_down(context: &Context, targets: &Targets) -> Result<(), Error> {
    let action = PowerAction::Shutdown;
    let for_one =
        |machine: &str| Call::to(&ORDER_POWER, &[machine]).body(&NewPowerOrder { action });
    let for_all = |at_once, batch| {
        (
            Call::to(&BULK_POWER_MACHINES, &[]),
            PowerAll {
                action,
                at_once,
                batch,
            },
        )
    };
    targets
        .request(context, "shut down", for_one, for_all)
        .await
}

/// Requests a power action, and waits for its end. `requested` is printed if the command does not wait.
async fn request_one<B>(
    context: &Context,
    call: Call<Power, B>,
    pace: &Pace,
    mode: Mode,
    requested: &str,
) -> Result<(), Error> {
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

fn will_ask(many: &Many) -> bool {
    !many.yes && !many.mode.dry_run && confirm::can_ask()
}

/// On a terminal, asks before a machine is switched off that may be running.
pub async fn confirm_off(context: &Context, machine: &str, many: &Many) -> Result<(), Error> {
    if !will_ask(many) {
        return Ok(());
    }
    let power = ask(context, machine, true).await?;
    match (&power.state, &power.problem) {
        (Some(Switched::Off), None) => Ok(()),
        (Some(Switched::On), None) => confirm::require(&format!(
            "{} is on, and stops without a shutdown. Continue?",
            power.machine
        )),
        _ => confirm::require(&format!(
            "{} may be on, and stops without a shutdown. Continue?",
            power.machine
        )),
    }
}

pub async fn ask(context: &Context, machine: &str, fresh: bool) -> Result<Power, ClientError> {
    let call = Call::to(&GET_POWER, &[machine])
        .with(&PowerQuery { fresh })
        .newer();
    context
        .client
        .ask(if fresh { call.patience(ASK_WAIT) } else { call })
        .await
}

/// The power of the machines that meet a condition, as it is stored.
pub async fn stored(context: &Context, condition: &str) -> Result<Vec<Power>, Error> {
    let found = pages(
        context,
        search("machines", Some(condition)).query("fields", "power"),
        None,
    )
    .await?;
    found.iter().map(|it| read(&it["power"])).collect()
}

pub fn selected(selector: &Selector, condition: &str) -> Result<String, Error> {
    Ok(selector
        .condition()?
        .map_or(condition.to_owned(), |it| format!("{condition} and ({it})")))
}

fn is_open(power: &Power) -> bool {
    power.order.as_ref().is_some_and(|it| it.ended_at.is_none())
}

/// The power of a machine when its order has ended.
pub async fn wait_for(context: &Context, machine: &str) -> Result<Power, Error> {
    until(GOES_ON, async || {
        Ok(Some(ask(context, machine, false).await?).filter(|it| !is_open(it)))
    })
    .await
}

/// How the order of a machine has ended. It is an error unless it is done.
pub fn ending(power: &Power) -> Result<String, Error> {
    let order = power.order.clone().unwrap_or_default();
    let (machine, why) = (&power.machine, order.why.unwrap_or_default());
    match order.phase {
        Progress::Done => Ok(format!("{machine}: {why}")),
        Progress::Unknown => Err(Error::Failed(format!(
            "{machine}: the outcome of `{}` is unknown: {why}",
            order.action
        ))),
        phase => Err(Error::Failed(format!(
            "{machine}: `{}` {phase}: {why}",
            order.action
        ))),
    }
}

/// Waits for the orders of a batch, and puts how each has ended in place of its outcome.
pub async fn follow(context: &Context, batch: &str, sent: &mut Sending) -> Result<(), Error> {
    let of_batch = format!("power.order.batch={}", quoted(batch));
    let bar = indicatif::ProgressBar::new(sent.outcomes.len() as u64);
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
        bar.set_position(sent.outcomes.len().saturating_sub(count.unwrap_or(0)) as u64);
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
    for item in &mut sent.outcomes {
        let Some(power) = ended.get(&item.key) else {
            continue;
        };
        let order = power.order.clone().unwrap_or_default();
        *item =
            item.with(json!({"outcome": order.phase, "reason": order.why, "state": power.state}))?;
    }
    Ok(())
}

async fn status(
    context: &Context,
    machine: Option<String>,
    selector: &Selector,
    fresh: bool,
) -> Result<(), Error> {
    let all = match &machine {
        Some(machine) => vec![ask(context, machine, fresh).await?],
        None if fresh => {
            let known = stored(context, &selected(selector, "power")?).await?;
            let asked = futures::stream::iter(&known).map(|it| ask(context, &it.uuid, true));
            asked.buffered(ASKED_AT_ONCE).try_collect().await?
        }
        None => stored(context, &selected(selector, "power")?).await?,
    };
    match (
        context.printer.for_programs() || context.printer.is_sheet(),
        all.as_slice(),
    ) {
        (true, [one]) if machine.is_some() && !context.printer.is_sheet() => {
            context.printer.object(&to_json(one))?
        }
        (true, _) => context.printer.list(
            all.iter().map(to_json).collect(),
            &["machine", "state", "seen_at", "problem"],
        )?,
        (false, []) => eprintln!("muster: {NONE_SELECTED}"),
        (false, _) => context.printer.text(&table(&all))?,
    }
    let failed = Vec::from_iter(all.iter().filter(|it| fresh && it.problem.is_some()));
    match failed.as_slice() {
        [] => Ok(()),
        [one] if all.len() == 1 => Err(Error::Failed(one.problem.clone().unwrap_or_default())),
        _ if failed.len() == all.len() => Err(Error::Failed("no BMC can be used".to_owned())),
        _ => Err(Error::PartlyDone(format!(
            "{} of {} BMCs cannot be used",
            failed.len(),
            all.len()
        ))),
    }
}

fn table(all: &[Power]) -> String {
    let rows = all.iter().map(|it| {
        let order = it
            .order
            .as_ref()
            .map(|it| format!("{} {}", it.action, it.phase));
        let state = it.state.as_ref().map_or("unknown", Switched::as_str);
        vec![
            it.machine.clone(),
            state.to_owned(),
            shown("seen_at", &it.seen_at),
            shown("", &order),
            it.problem.clone().unwrap_or("-".to_owned()),
        ]
    });
    let header = ["MACHINE", "POWER", "SEEN AT", "LAST ORDER", "PROBLEM"];
    with_header(&header, rows)
}

async fn cancel(
    context: &Context,
    machine: Option<String>,
    selector: &Selector,
) -> Result<(), Error> {
    let call = |machine: &str| Call::to(&CANCEL_POWER, &[machine]).newer();
    if let Some(machine) = machine {
        context.client.send(call(&machine)).await?;
        return context
            .printer
            .done(&format!("the power action of {machine} is cancelled"));
    }
    let open = stored(
        context,
        &selected(selector, "power.order.phase in (waiting, running)")?,
    )
    .await?;
    let cancelled = futures::stream::iter(&open).map(async |it| {
        match context.client.send(call(&it.uuid)).await {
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
