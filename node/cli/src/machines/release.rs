//! `muster machines release`.

use std::collections::BTreeSet;

use clap::Args;
use muster_client::Call;
use muster_types::claims::{
    ClaimsQuery, LIST_POOLED, PoolState, PooledMachine, PooledMachinePage, RELEASE_MACHINES,
    Release,
};

use super::pools;
use crate::duration::Timeout;
use crate::requests::warn;
use crate::resource::{Mode, plan, until};
use crate::{Context, Error, confirm};

const GOES_ON: &str = "the cluster goes on with the release; see `muster machines claims`";

/// What `release` takes.
#[derive(Debug, Args)]
#[command(arg = Timeout::flag())]
pub struct ReleaseOptions {
    /// Names, UUIDs, MACs or IP addresses of the machines.
    #[arg(value_name = "MACHINE", required_unless_present = "holder")]
    machine: Vec<String>,
    /// Release all machines of this holder. With MACHINE: only if this holder has them.
    #[arg(long, value_name = "NAME")]
    holder: Option<String>,
    /// Wait until the machines are free again, or their release has failed.
    #[arg(long)]
    wait: bool,
    /// Do not ask first.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    mode: Mode,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, options: ReleaseOptions) -> Result<(), Error> {
    let mode = options.mode;
    let release = Release {
        machines: options.machine,
        holder: options.holder,
        claim: None,
    };
    let call = Call::to(&RELEASE_MACHINES, &[]).body(&release).newer();
    if !options.yes && !mode.dry_run && confirm::can_ask() {
        ask(&context.client.ask(call.clone().dry_run()).await?)?;
    }
    let (
        PooledMachinePage {
            page,
            warnings,
            plan,
            ..
        },
        json,
    ) = context.client.ask_with_json(mode.of(call)).await?;
    warn(&warnings);
    if page.items.is_empty() {
        eprintln!("muster: there is nothing to release");
    }
    pools::print(context, json, mode)?;
    if mode.dry_run {
        plan::tell(&plan);
        for failure in failures(&page.items) {
            eprintln!("muster: warning: {failure}");
        }
        return Ok(());
    }
    let failures = if options.wait {
        let ended = until_ended(context, release.holder, &page.items);
        options.timeout.limit(ended, GOES_ON).await?
    } else {
        failures(&page.items)
    };
    match failures.len() {
        0 => Ok(()),
        count if count < page.items.len() => Err(Error::PartlyDone(failures.join("\nmuster: "))),
        _ => Err(Error::Failed(failures.join("\nmuster: "))),
    }
}

/// Names the machines of a dry run with their holders, and asks whether to go on.
fn ask(
    PooledMachinePage {
        page: foreseen,
        plan,
        warnings,
        ..
    }: &PooledMachinePage,
) -> Result<(), Error> {
    warn(warnings);
    if foreseen.items.is_empty() {
        return Ok(());
    }
    let names = foreseen.items.iter().map(|it| match &it.holder {
        Some(holder) => format!("{} of {holder}", it.machine),
        None => it.machine.clone(),
    });
    let names = confirm::some_of(&Vec::from_iter(names));
    eprintln!(
        "muster: this will release {names}; the workflow of a pool erases all disks, unless the pool names another one"
    );
    plan::tell(plan);
    confirm::require("Continue?")
}

/// Waits until none of these machines is being released. Returns what has failed.
async fn until_ended(
    context: &Context,
    holder: Option<String>,
    released: &[PooledMachine],
) -> Result<Vec<String>, Error> {
    let uuids = BTreeSet::from_iter(released.iter().map(|it| it.uuid.as_str()));
    let query = ClaimsQuery { holder, pool: None };
    until(GOES_ON, async || {
        let call = Call::to(&LIST_POOLED, &[]).with(&query).newer();
        let mut machines = context.client.ask(call).await?.page.items;
        machines.retain(|it| uuids.contains(it.uuid.as_str()));
        let has_ended = machines.iter().all(|it| it.phase != PoolState::Releasing);
        Ok(has_ended.then(|| failures(&machines)))
    })
    .await
}

fn failures(machines: &[PooledMachine]) -> Vec<String> {
    let failed = machines.iter().filter(|it| it.phase == PoolState::Failed);
    let told = failed.map(|it| {
        let why = it.why.as_deref().unwrap_or_default();
        format!("the release of {0} has failed: {why}; fix this, then run `muster machines release {0}`", it.machine)
    });
    told.collect()
}
