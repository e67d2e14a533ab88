//! `muster machines claim`.

use std::time::Duration;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_types::Code;
use muster_types::claims::{
    CLAIM_MACHINES, Claim, ClaimedMachine, ClaimsQuery, LIST_CLAIMS, NewClaim,
};
use muster_types::machines::Phase;
use muster_types::power::PowerProgress;
use serde_json::{Value, json};

use super::os_inputs::OsInputFiles;
use crate::duration::{Timeout, duration};
use crate::jobs::params::Params;
use crate::requests::{forced, items, read};
use crate::resource::{Mode, Selector, plan, until};
use crate::{CliError, Context};

const GO_ON: &str = "the same command goes on, and keeps the machines that the holder has";

/// What `claim` takes.
#[derive(Debug, Args)]
#[command(arg = Timeout::flag())]
pub struct ClaimOptions {
    /// Take the machines from this pool.
    #[arg(long, value_name = "POOL")]
    pool: String,
    /// A name for what the machines are used for. It identifies the claim.
    #[arg(long, value_name = "NAME")]
    holder: String,
    /// How many machines the holder then has from this pool.
    #[arg(long, value_name = "N", default_value_t = 1)]
    count: u32,
    #[command(flatten)]
    selector: Selector,
    /// Spread the machines evenly over the values of this label, such as `rack`.
    #[arg(long, value_name = "LABEL")]
    spread: Option<String>,
    #[command(flatten)]
    inputs: ClaimInputs,
    /// Let the claim expire after this time, such as 8h, which erases its machines. Default: as the pool says.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    ttl: Option<Duration>,
    /// Power on the machines that have BMCs. With --bootenv, they boot from the network.
    #[arg(long)]
    power: bool,
    /// Wait until enough machines are free, and then until they are powered on and installed.
    #[arg(long)]
    wait: bool,
    /// Claim the machines even if they cannot boot the bootenv as they are now.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    mode: Mode,
    #[command(flatten)]
    timeout: Timeout,
}

/// What the machines of a claim are installed with.
#[derive(Debug, Args)]
pub struct ClaimInputs {
    /// Install the machines with this bootenv.
    #[arg(long, value_name = "NAME")]
    bootenv: Option<String>,
    #[command(flatten)]
    files: OsInputFiles,
    #[command(flatten)]
    params: Params,
}

impl ClaimInputs {
    /// A claim that has only these inputs.
    pub async fn read(self, context: &Context) -> Result<NewClaim, CliError> {
        let inputs = self.files.read()?;
        Ok(NewClaim {
            bootenv: self.bootenv,
            ssh_keys: inputs.ssh_keys,
            user_data: inputs.user_data,
            params: self.params.read(context).await?,
            ..NewClaim::default()
        })
    }
}

type Order = ApiCall<Claim, NewClaim>;

pub async fn run(context: &Context, options: ClaimOptions) -> Result<(), CliError> {
    let mode = options.mode;
    let new = NewClaim {
        pool: options.pool,
        holder: options.holder,
        count: Some(options.count),
        r#where: options.selector.condition()?,
        spread: options.spread,
        power: options.power,
        ttl_secs: options.ttl.map(|ttl| ttl.as_secs()),
        ..options.inputs.read(context).await?
    };
    let order = forced(ApiCall::to(&CLAIM_MACHINES, &[]).body(&new), options.force);
    if mode.dry_run || !options.wait {
        let answer = context.client.json(mode.of(order)).await?;
        warn(&answer, options.power && !mode.dry_run)?;
        print(context, &answer)?;
        mode.remind();
        return Ok(());
    }
    let ready = async {
        warn(&claim_when_free(context, &order).await?, options.power)?;
        until_ready(context, &new.holder, &new.pool, GO_ON, |_| true).await
    };
    let answer = options.timeout.limit(ready, GO_ON).await?;
    print(context, &answer)?;
    verdict(&read(&answer)?)
}

/// Claims the machines as soon as the pool has them.
async fn claim_when_free(context: &Context, order: &Order) -> Result<Value, CliError> {
    match send(context, order.clone()).await? {
        Ok(answer) => return Ok(answer),
        Err(why) => eprintln!("muster: waiting: {why}"),
    }
    until(GO_ON, async || {
        // A dry run that finds nothing is not in the audit record.
        if send(context, order.clone().dry_run()).await?.is_err() {
            return Ok(None);
        }
        Ok(send(context, order.clone()).await?.ok())
    })
    .await
}

/// The answer to an order, or why too few machines fit.
async fn send(context: &Context, order: Order) -> Result<Result<Value, String>, CliError> {
    match context.client.json(order).await {
        Ok(answer) => Ok(Ok(answer)),
        Err(ClientError::Problem { code, detail, .. }) if code == Code::NoMachines.word() => {
            Ok(Err(detail))
        }
        Err(error) => Err(error.into()),
    }
}

/// Waits until the machines of a claim that count are ready or have failed, and returns the claim.
pub async fn until_ready(
    context: &Context,
    holder: &str,
    pool: &str,
    goes_on: &str,
    counts: impl Fn(&ClaimedMachine) -> bool,
) -> Result<Value, CliError> {
    let query = ClaimsQuery {
        holder: Some(holder.to_owned()),
        pool: Some(pool.to_owned()),
    };
    until(goes_on, async || {
        let call = ApiCall::to(&LIST_CLAIMS, &[]).with(&query);
        let Some(answer) = items(context.client.json(call).await?).pop() else {
            return Err(CliError::Failed(
                "somebody has released the machines".to_owned(),
            ));
        };
        let claim: Claim = read(&answer)?;
        let has_ended = claim
            .machines
            .iter()
            .all(|machine| !counts(machine) || !is_at_work(machine) || failure(machine).is_some());
        Ok(has_ended.then_some(answer))
    })
    .await
}

fn is_at_work(machine: &ClaimedMachine) -> bool {
    match (&machine.install, &machine.power) {
        _ if machine.awaits_boot.is_some() => true,
        (Some(install), _) => install.ended_at.is_none(),
        (None, Some(order)) => order.ended_at.is_none(),
        (None, None) => machine.preparing.is_some(),
    }
}

/// Why a machine will not become ready by itself.
fn failure(machine: &ClaimedMachine) -> Option<String> {
    let name = &machine.name;
    if let Some(why) = &machine.preparation_failure {
        return Some(format!("{name} was not handed over: {why}"));
    }
    if let Some(why) = &machine.boot_failure {
        return Some(format!("{name} has not come up: {why}"));
    }
    match machine
        .install
        .as_ref()
        .map(|it| (&it.phase, it.why.as_deref()))
    {
        Some((Phase::Failed | Phase::Cancelled, why)) => Some(format!(
            "{name} was not installed: {}",
            why.unwrap_or_default()
        )),
        // It has booted, whatever its BMC has said.
        Some((Phase::Open | Phase::Installed | Phase::Unconfirmed, _)) => None,
        _ => {
            let order = machine
                .power
                .as_ref()
                .filter(|it| it.phase == PowerProgress::Failed)?;
            Some(format!(
                "{name} was not powered on: {}",
                order.why.as_deref().unwrap_or_default()
            ))
        }
    }
}

pub fn verdict(claim: &Claim) -> Result<(), CliError> {
    let failures = Vec::from_iter(claim.machines.iter().filter_map(failure));
    if failures.is_empty() {
        return Ok(());
    }
    Err(CliError::PartlyDone(format!(
        "{}\nmuster: the machines stay claimed; `muster machines release --holder {}` gives them back",
        failures.join("\nmuster: "),
        claim.holder
    )))
}

fn warn(answer: &Value, has_ordered_power: bool) -> Result<(), CliError> {
    let claim: Claim = read(answer)?;
    crate::requests::warn(&claim.warnings);
    plan::tell(&claim.plan);
    let unswitched = claim
        .machines
        .iter()
        .filter(|machine| machine.power.is_none() && machine.preparing.is_none());
    for machine in unswitched.filter(|_| has_ordered_power) {
        let name = &machine.name;
        eprintln!(
            "muster: warning: {name} has got no power action; if it has no BMC, power it on yourself"
        );
    }
    Ok(())
}

/// Programs get the whole claim, and people its machines.
pub fn print(context: &Context, answer: &Value) -> Result<(), CliError> {
    if context.printer.for_programs() {
        return context.printer.object(answer);
    }
    let claim: Claim = read(answer)?;
    let rows = claim.machines.iter().map(|machine| {
        let phase = machine.install.as_ref().map(|it| it.phase.as_str());
        let phase = phase.or(machine.preparing.map(|_| "preparing"));
        let phase = phase.or(machine.awaits_boot.map(|_| "booting"));
        json!({"name": machine.name, "address": machine.address, "addresses6": machine.addresses6,
            "macs": machine.macs, "phase": phase})
    });
    context
        .printer
        .list(rows.collect(), &["name", "address", "macs", "phase"])
}
