//! `muster machines offer`.

use clap::Args;
use muster_client::ApiCall;
use muster_model::MachinePool;
use muster_types::claims::{
    ClaimsQuery, LIST_POOLED, OFFER_MACHINES, Offer, PoolState, PooledMachinePage,
};

use super::changes::Targets;
use super::pools;
use crate::requests::{if_allowed, warn};
use crate::resource::consent::Review;
use crate::resource::disk_flags::DiskFlags;
use crate::resource::{Machines, Mode, plan, stored};
use crate::{CliError, Context, confirm, content};

/// The built-in content that has the default workflow of a release.
const CONTENT: &str = "pools";

/// What `offer` takes.
#[derive(Debug, Args)]
pub struct OfferOptions {
    /// Put them into this pool.
    #[arg(long, value_name = "POOL")]
    pool: String,
    #[command(flatten)]
    targets: Targets,
    #[command(flatten)]
    disks: DiskFlags,
}

pub async fn run(context: &Context, options: OfferOptions) -> Result<(), CliError> {
    let OfferOptions {
        pool,
        targets: Targets {
            machines: selection,
            consent,
        },
        mut disks,
    } = options;
    let is_selected = selection.keys.is_empty();
    let mut machines = selection.find(context, "machines").await?;
    if is_selected {
        selection.drop_skipped(context, &mut machines).await?;
        machines = without_set_aside(context, &pool, machines).await?;
    }
    if machines.is_empty() {
        eprintln!("muster: no machine matches; nothing was done");
        return Ok(());
    }
    let has_workflow = provide_workflow(context, &pool, &selection, consent.mode).await?;
    let offer = Offer { pool, machines };
    let call = ApiCall::to(&OFFER_MACHINES, &[]).body(&offer);
    disks
        .review(context, consent, call.clone().dry_run(), |foreseen| {
            review_offer(&offer, foreseen, is_selected)
        })
        .await?;
    let call = consent.mode.of(disks.add_to(call));
    let (offered, answer) = context.client.ask_with_json(call).await?;
    warn(&offered.warnings);
    plan::tell(&offered.plan);
    for problem in offered.release_problems.iter().filter(|_| has_workflow) {
        eprintln!("muster: warning: a release would fail now: {problem}");
    }
    let releasing = offered.page.items.iter();
    let releasing = releasing.filter(|pooled| pooled.phase == PoolState::Releasing);
    let releasing = Vec::from_iter(releasing.map(|pooled| pooled.machine.clone()));
    if !releasing.is_empty() && !consent.mode.dry_run {
        eprintln!(
            "muster: the pool's release workflow is running on {}; they are free when it has succeeded",
            confirm::some_of(&releasing)
        );
    }
    pools::print(context, answer, consent.mode)
}

/// Nobody is asked about named machines that the offer does not erase, and that are not in use.
fn review_offer(offer: &Offer, foreseen: &PooledMachinePage, is_selected: bool) -> Review {
    let erased = Vec::from_iter(foreseen.plan.iter().map(|line| line.machine.clone()));
    if !is_selected && foreseen.warnings.is_empty() && erased.is_empty() {
        return Review::default();
    }
    let mut effects = vec![format!(
        "whoever may claim from pool {} can then read and erase the disks of {}",
        offer.pool,
        confirm::some_of(&offer.machines)
    )];
    if !erased.is_empty() {
        effects.push(format!(
            "first, the pool's release workflow runs on {}; the default one erases all disks",
            confirm::some_of(&erased)
        ));
    }
    Review {
        effects,
        plan: foreseen.plan.clone(),
        warnings: foreseen.warnings.clone(),
        needs_yes: false,
    }
}

/// Leaves out the machines that are set aside in this pool. Only an offer by name says that one was repaired.
async fn without_set_aside(
    context: &Context,
    pool: &str,
    mut machines: Vec<String>,
) -> Result<Vec<String>, CliError> {
    let query = ClaimsQuery {
        holder: None,
        pool: Some(pool.to_owned()),
    };
    let call = ApiCall::to(&LIST_POOLED, &[]).with(&query);
    for pooled in context.client.ask(call).await?.page.items {
        let name = pooled.machine;
        if pooled.set_aside == Some(true) && machines.contains(&name) {
            eprintln!(
                "muster: {name} stays set aside; to clear that, run `muster machines offer {name} --pool {pool}`"
            );
            machines.retain(|other| *other != name);
        }
    }
    Ok(machines)
}

/// Installs the built-in content with the default workflow, if the pool needs that and the cluster lacks it. An offer
/// can start a release. Returns whether the workflow is there; without it, a node refuses an offer that must erase.
async fn provide_workflow(
    context: &Context,
    pool: &str,
    selection: &Machines,
    mode: Mode,
) -> Result<bool, CliError> {
    if if_allowed(lacks_default_workflow(context, pool).await)? != Some(true) {
        return Ok(true);
    }
    if mode.dry_run {
        eprintln!(
            "muster: the workflow for releases can be checked only when it is installed; the real run installs it, and so does `muster content install {CONTENT}`"
        );
        return Ok(false);
    }
    // A mistyped name must not install content packs.
    if_allowed(selection.resolve(context, "machines").await)?;
    let installed = content::ensure(context, CONTENT).await;
    if let Err(error) = &installed {
        eprintln!("muster: warning: the pool lacks its workflow for releases: {error}");
    }
    Ok(installed.is_ok())
}

/// Whether a pool, which need not exist yet, uses the default workflow, and the site does not have that.
async fn lacks_default_workflow(context: &Context, pool: &str) -> Result<bool, CliError> {
    let pool = stored::find(context, &["pools", pool])
        .await?
        .unwrap_or_default();
    let default = MachinePool::DEFAULT_WORKFLOW;
    let is_needed = pool["release_workflow"]
        .as_str()
        .is_none_or(|name| name == default);
    Ok(is_needed
        && stored::find(context, &["workflows", default])
            .await?
            .is_none())
}
