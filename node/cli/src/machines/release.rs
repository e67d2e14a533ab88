//! `muster machines release`.

use std::collections::BTreeSet;

use clap::Args;
use muster_client::ApiCall;
use muster_types::claims::{
    ClaimsQuery, LIST_POOLED, PoolState, PooledMachine, PooledMachinePage, RELEASE_MACHINES,
    Release,
};
use muster_types::selector::quoted;

use super::pools;
use crate::duration::Timeout;
use crate::requests::warn;
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Machines, plan, until};
use crate::{CliError, Context, confirm};

const GOES_ON: &str = "the cluster goes on with the release; see `muster machines claims`";

/// What `release` takes.
#[derive(Debug, Args)]
#[command(arg = Timeout::flag(), mut_arg("key", |keys| keys.required_unless_present("holder")))]
pub struct ReleaseOptions {
    #[command(flatten)]
    machines: Machines,
    /// Release all machines of this holder. With MACHINE: only if this holder has them.
    #[arg(long, value_name = "NAME")]
    holder: Option<String>,
    /// Wait until the machines are free again, or their release has failed.
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, options: ReleaseOptions) -> Result<(), CliError> {
    let mode = options.consent.mode;
    let is_selected = !options.machines.selector.is_empty();
    let release = Release {
        machines: claimed(context, options.machines, options.holder.as_deref()).await?,
        holder: options.holder,
        claim: None,
    };
    if is_selected && !options.consent.asks() {
        options.consent.require(effect(&release.machines))?;
    }
    let call = agreed_request(context, options.consent, &release).await?;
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
    CliError::unless_all_done(
        page.items.len().saturating_sub(failures.len()),
        failures.len(),
        failures.join("\nmuster: "),
    )
}

/// Asks on a terminal. Returns the request for what the person has seen, and for nothing else.
async fn agreed_request(
    context: &Context,
    consent: Consent,
    release: &Release,
) -> Result<ApiCall<PooledMachinePage, Release>, CliError> {
    let call = |release: &Release| ApiCall::to(&RELEASE_MACHINES, &[]).body(release);
    let reviewed = consent.review(context, call(release).dry_run(), review);
    let Some(shown) = reviewed.await? else {
        return Ok(call(release));
    };
    // A request without machines is for all that the holder has by then.
    if shown.page.items.is_empty() {
        return Ok(call(release).dry_run());
    }
    // A node that is not upgraded yet gives no digest.
    let machines = shown.page.items.iter().map(|pooled| pooled.uuid.clone());
    let agreed = call(&Release {
        machines: machines.collect(),
        ..release.clone()
    });
    Ok(DiskFlags::default().held_to(&shown.plan).add_to(agreed))
}

/// The named machines, or the claimed ones that a selector chooses. It is empty only if neither was given.
pub async fn claimed(
    context: &Context,
    mut machines: Machines,
    holder: Option<&str>,
) -> Result<Vec<String>, CliError> {
    if !machines.selector.is_empty() {
        machines = machines.narrowed("claim.phase = held");
        if let Some(holder) = holder {
            machines = machines.narrowed(&format!("claim.holder = {}", quoted(holder)));
        }
    }
    let mut names = machines.find_some(context, "machines").await?;
    machines.drop_skipped(context, &mut names).await?;
    if names.is_empty() && !machines.is_empty() {
        return Err(CliError::NotFound(
            "no machine is left; nothing was done".to_owned(),
        ));
    }
    Ok(names)
}

fn effect(names: &[String]) -> String {
    format!(
        "this will release {}; the workflow of a pool erases all disks, unless the pool names another one",
        confirm::some_of(names)
    )
}

/// Names the machines of a dry run with their holders.
fn review(foreseen: &PooledMachinePage) -> Review {
    if foreseen.page.items.is_empty() {
        return Review::default();
    }
    let names = foreseen
        .page
        .items
        .iter()
        .map(|pooled| match &pooled.holder {
            Some(holder) => format!("{} of {holder}", pooled.machine),
            None => pooled.machine.clone(),
        });
    Review {
        plan: foreseen.plan.clone(),
        warnings: foreseen.warnings.clone(),
        ..Review::of(effect(&names.collect::<Vec<_>>()))
    }
}

/// Waits until none of these machines is being released. Returns what has failed.
async fn until_ended(
    context: &Context,
    holder: Option<String>,
    released: &[PooledMachine],
) -> Result<Vec<String>, CliError> {
    let uuids = BTreeSet::from_iter(released.iter().map(|it| it.uuid.as_str()));
    let query = ClaimsQuery { holder, pool: None };
    until(GOES_ON, async || {
        let call = ApiCall::to(&LIST_POOLED, &[]).with(&query);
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
