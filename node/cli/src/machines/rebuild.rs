//! `muster machines rebuild`.

use clap::Args;
use muster_client::ApiCall;
use muster_types::claims::{Claim, ClaimedMachine, REBUILD_CLAIM, Rebuild};
use muster_types::lifecycle::PlannedEffect;

use super::claim::{self, ClaimInputs};
use crate::duration::Timeout;
use crate::requests::{forced, read, warn};
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{MachinesOrAll, plan};
use crate::{CliError, Context};

const GOES_ON: &str = "the cluster goes on with the installs; see `muster machines list`";

/// What `rebuild` takes.
#[derive(Debug, Args)]
#[command(arg = Timeout::flag())]
// To replace the OS is what a rebuild is for.
#[command(mut_arg("reinstall", |flag| flag.hide(true)))]
pub struct RebuildOptions {
    #[command(flatten)]
    only: MachinesOrAll,
    /// The holder of the claim.
    #[arg(long, value_name = "NAME")]
    holder: String,
    /// Its pool, if the holder has claims on several.
    #[arg(long, value_name = "POOL")]
    pool: Option<String>,
    #[command(flatten)]
    inputs: ClaimInputs,
    /// Remove the claim's keys, user data and params that this command does not give again.
    #[arg(long)]
    replace: bool,
    /// Boot the machines from the network now, through their BMCs.
    #[arg(long)]
    power: bool,
    /// Wait until the machines are installed.
    #[arg(long)]
    wait: bool,
    /// Request the installs even if the machines cannot boot the bootenv as they are now.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    disks: DiskFlags,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, options: RebuildOptions) -> Result<(), CliError> {
    let (mode, inputs) = (options.consent.mode, options.inputs.read(context).await?);
    let mut rebuild = Rebuild {
        machines: super::release::claimed(context, options.only.machines, Some(&options.holder))
            .await?,
        holder: options.holder,
        pool: options.pool,
        claim: None,
        bootenv: inputs.bootenv,
        ssh_keys: inputs.ssh_keys,
        user_data: inputs.user_data,
        params: inputs.params,
        replace: options.replace,
        power: options.power,
    };
    let call = |rebuild: &Rebuild| {
        forced(
            ApiCall::to(&REBUILD_CLAIM, &[]).body(rebuild),
            options.force,
        )
    };
    let review = |claim: &Claim| Review {
        plan: claim.plan.clone(),
        warnings: claim.warnings.clone(),
        ..Review::of(
            "this erases the OS disks, and the disks of a storage layout that are not kept"
                .to_owned(),
        )
    };
    let mut disks = options.disks;
    if let Some(foreseen) = disks
        .review(context, options.consent, call(&rebuild).dry_run(), review)
        .await?
    {
        (rebuild.claim, rebuild.machines) = (Some(foreseen.id), installed_by(&foreseen));
    }
    let (claim, answer) = context
        .client
        .ask_with_json(mode.of(disks.add_to(call(&rebuild))))
        .await?;
    if !options.consent.asks() {
        warn(&claim.warnings);
        plan::tell(&claim.plan);
    }
    if !options.power && !mode.dry_run {
        let is_diskless = claim
            .machines
            .iter()
            .any(|machine| machine.awaits_boot.is_some());
        let result = if is_diskless {
            "get their new OS"
        } else {
            "are installed"
        };
        eprintln!("muster: the machines {result} when they next boot from the network");
    }
    if options.wait && !mode.dry_run {
        return options.timeout.limit(wait(context, &claim), GOES_ON).await;
    }
    claim::print(context, &answer)?;
    mode.remind();
    Ok(())
}

/// The names of the machines that a rebuild installs.
fn installed_by(claim: &Claim) -> Vec<String> {
    let installed = claim
        .plan
        .iter()
        .filter(|planned| planned.effect != PlannedEffect::Skipped);
    installed.map(|planned| planned.machine.clone()).collect()
}

async fn wait(context: &Context, rebuilt: &Claim) -> Result<(), CliError> {
    let names = installed_by(rebuilt);
    let is_rebuilt = |machine: &ClaimedMachine| names.contains(&machine.name);
    let answer =
        claim::until_ready(context, &rebuilt.holder, &rebuilt.pool, GOES_ON, is_rebuilt).await?;
    claim::print(context, &answer)?;
    let mut claim: Claim = read(&answer)?;
    claim.machines.retain(is_rebuilt);
    claim::verdict(&claim)
}
