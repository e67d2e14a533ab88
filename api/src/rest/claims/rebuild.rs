//! Gives a claim new inputs, and installs its machines again. All checks of a new claim come first.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use muster_render::template::may_open;
use muster_site::cluster_error::OrProblem as _;
use muster_site::{view, visible};
use muster_storage::Command;
use muster_storage::access::Permissions;
use muster_storage::command::{ClaimCommand, RebuildOrder};
use muster_storage::model::{MachineClaim, NameOrder};
use muster_types::claims::{Claim, Rebuild};
use muster_types::lifecycle::{IN_MAINTENANCE, PlannedMachine};
use muster_types::{Code, Problem};
use uuid::Uuid;

use crate::rest::machines::passphrases;
use crate::rest::os_inputs::{self, Values};
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::write::{AuthenticatedCaller, checked, permit, rejected};
use crate::{App, SharedApp};

pub(super) async fn rebuild(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    body: Document<Rebuild>,
) -> Result<Json<Claim>, Problem> {
    let (asked, permissions): (Rebuild, _) = (body.read()?, caller.permissions());
    let claim = app
        .cluster
        .read(|state| meant_claim(permissions, state, &asked))?;
    let (machines, mut plan) = targets(&app, permissions, &claim, &asked.machines)?;
    let bootenv = asked.bootenv.clone().or(claim.bootenv.clone());
    let mut order = RebuildOrder {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        id: claim.id,
        read: Some(claim.inputs_changed.unwrap_or(claim.id)),
        machines,
        bootenv: bootenv
            .ok_or_else(|| Problem::invalid("bootenv", "is needed, because the claim has none"))?,
        power: asked.power,
        ..RebuildOrder::default()
    };
    permit::command(&app, permissions, &command(&order))?;
    app.cluster
        .read(|state| check_kept_user_data(state, &claim, &asked))?;
    let (values, mut warnings) = new_values(&app, permissions, &claim, &asked)?;
    check_passphrase_is_new(&app, permissions, &claim, &values)?;
    warnings.extend(app.cluster.read(|state| other_installs(state, &order)));
    (order.params, order.sealed) = os_inputs::sealed(
        &app,
        &claim.holder,
        &values,
        &Vec::from_iter(claim.sealed.keys()),
    )?;
    // Muster keeps each passphrase of a machine, and could not tell that one which is encrypted again is the same.
    for (name, known) in os_inputs::opened(&app, &claim)? {
        if let Some(sealed) = claim
            .sealed
            .get(&name)
            .filter(|_| values.get(&name) == Some(&known))
        {
            order.sealed.insert(name, sealed.clone());
        }
    }
    if !caller.repeats(&app) {
        app.cluster.read(|state| {
            state
                .rebuilt(&order)
                .map_err(|rejection| rejected::problem(permissions, state, rejection))
        })?;
        warnings.extend(
            os_inputs::try_install(
                &app,
                permissions,
                &order.machines,
                &order.bootenv,
                &values,
                force,
            )
            .await?,
        );
    }
    let write = checked(&app, &caller, None, command(&order))?;
    add_disks(&mut plan, write.plan(&app));
    write.send(&app).await?;
    let shown = super::order::held(&app, &caller, &claim.holder, &claim.pool)?;
    warnings.extend(shown.warnings.iter().cloned());
    Ok(Json(Claim {
        warnings,
        plan,
        ..shown
    }))
}

/// Replaces the lines of the machines that lose disks.
fn add_disks(plan: &mut [PlannedMachine], erased: Vec<PlannedMachine>) {
    let mut erased =
        BTreeMap::from_iter(erased.into_iter().map(|line| (line.machine.clone(), line)));
    for line in plan {
        if let Some(with_disks) = erased.remove(&line.machine) {
            *line = with_disks;
        }
    }
}

fn command(order: &RebuildOrder) -> Command {
    ClaimCommand::Rebuild(order.clone()).into()
}

fn meant_claim(
    permissions: &Permissions,
    state: &muster_storage::State,
    asked: &Rebuild,
) -> Result<MachineClaim, Problem> {
    let holder = &asked.holder;
    let mut claims = state
        .held_by(holder)
        .filter(|pooled| visible::pooled(permissions, state, pooled))
        .filter_map(|pooled| state.claim_of(pooled.machine))
        .filter(|claim| asked.pool.as_ref().is_none_or(|pool| *pool == claim.pool))
        .filter(|claim| asked.claim.is_none_or(|id| id == claim.id.0));
    let Some(first) = claims.next() else {
        return Err(Problem::new(
            Code::NotFound,
            format!("`{holder}` has no such claim; see `muster machines claims`"),
        ));
    };
    match claims.find(|other| other.pool != first.pool) {
        Some(other) => Err(Problem::invalid(
            "pool",
            format!(
                "is needed, because `{holder}` has claims on `{}` and `{}`",
                first.pool, other.pool
            ),
        )),
        None => Ok(first.clone()),
    }
}

/// The machines to install, and the plan.
fn targets(
    app: &App,
    permissions: &Permissions,
    claim: &MachineClaim,
    keys: &[String],
) -> Result<(Vec<Uuid>, Vec<PlannedMachine>), Problem> {
    let (machines, spared): (Vec<Uuid>, Vec<Uuid>) = match keys {
        [] => app.cluster.read(|state| {
            let held = state
                .held_by(&claim.holder)
                .filter(|pooled| pooled.pool == claim.pool);
            held.map(|pooled| pooled.machine)
                .partition(|machine| state.maintenance(*machine).is_none())
        }),
        _ => (super::named(app, permissions, keys)?, Vec::new()),
    };
    if machines.is_empty() {
        let detail = format!(
            "all machines of `{}` are in maintenance; wait for its end, or name the machines",
            claim.holder
        );
        return Err(Problem::new(Code::Conflict, detail));
    }
    let mut plan: Vec<_> = app.cluster.read(|state| {
        let overwritten = machines
            .iter()
            .map(|machine| view::overwritten(state, *machine));
        overwritten
            .chain(
                spared
                    .iter()
                    .map(|machine| view::spared(state, *machine, IN_MAINTENANCE)),
            )
            .collect()
    });
    plan.sort_by(|left, right| NameOrder::Numbers.compare(&left.machine, &right.machine));
    Ok((machines, plan))
}

/// The user data for a final file, such as the keys of a Talos cluster, must not become the metadata of another OS.
fn check_kept_user_data(
    state: &muster_storage::State,
    claim: &MachineClaim,
    asked: &Rebuild,
) -> Result<(), Problem> {
    const NAME: &str = MachineClaim::USER_DATA;
    let is_kept = claim.sealed.contains_key(NAME)
        && !asked.replace
        && asked.user_data.is_none()
        && !asked.params.contains_key(NAME);
    let new = asked
        .bootenv
        .as_ref()
        .or(claim.bootenv.as_ref())
        .and_then(|name| state.bootenv(name));
    let mut held = state
        .held_by(&claim.holder)
        .filter(|pooled| pooled.pool == claim.pool);
    if is_kept
        && new.is_some_and(|bootenv| bootenv.final_file.is_none())
        && held.any(|pooled| state.is_final_file_secret(pooled.machine, NAME))
    {
        return Err(Problem::invalid(
            "user_data",
            "that of the claim is the configuration of its present OS; give new user data",
        )
        .advising(", or add --replace"));
    }
    Ok(())
}

/// Refuses a passphrase that a former user of the claim knows. Only one that the caller may read is compared, because
/// the answer would test a guess.
fn check_passphrase_is_new(
    app: &App,
    permissions: &Permissions,
    claim: &MachineClaim,
    values: &Values,
) -> Result<(), Problem> {
    let former = app.cluster.read(|state| {
        let all = state.passphrases_before_transfer(claim).into_iter();
        let readable = all.filter(|(machine, kept)| may_open(permissions, machine, kept.owner()));
        Vec::from_iter(readable.map(|(_, kept)| kept))
    });
    let keyring = app.cluster.keyring().or_problem()?;
    for kept in former {
        let known = passphrases::opened(&keyring, &kept)?;
        if values.get(&kept.param).is_some_and(|new| *new == known) {
            return Err(Problem::invalid(
                &format!("params.{}", kept.param),
                "the former user of the claim knows this passphrase; choose another one",
            ));
        }
    }
    Ok(())
}

/// Inputs belong to the whole claim, so they also reach the installs that a rebuild does not request.
fn other_installs(state: &muster_storage::State, order: &RebuildOrder) -> Vec<String> {
    state
        .held_by(&order.holder)
        .filter(|pooled| pooled.pool == order.pool && !order.machines.contains(&pooled.machine))
        .filter(|pooled| {
            pooled.handover.is_some() || state.active_install(pooled.machine).is_some()
        })
        .filter_map(|pooled| state.machine_with_uuid(pooled.machine))
        .map(|machine| {
            format!(
                "machine `{}` is not rebuilt, but its unfinished install gets the same inputs",
                machine.name
            )
        })
        .collect()
}

/// All inputs that the claim will have, and the warnings about the new ones.
fn new_values(
    app: &App,
    permissions: &Permissions,
    claim: &MachineClaim,
    asked: &Rebuild,
) -> Result<(Values, Vec<String>), Problem> {
    let stored = os_inputs::opened(app, claim)?;
    let (given, mut warnings) = os_inputs::read(
        app,
        permissions,
        &asked.params,
        &asked.ssh_keys,
        asked.user_data.as_deref(),
        &stored,
    )?;
    let mut values = claim.params.clone();
    values.extend(stored);
    // The state cannot compare encrypted values.
    let is_changed = |name: &str| {
        given
            .get(name)
            .is_some_and(|new| values.get(name) != Some(new))
    };
    app.cluster
        .read(|state| state.check_same_disks(is_changed))?;
    if asked.replace {
        app.cluster
            .read(|state| values.retain(|name, _| state.disk_params().any(|kept| kept == name)));
    }
    values.extend(given);
    // Nobody can read a secret back. Without its passphrase, an OS is installed unencrypted.
    let removed = claim
        .sealed
        .keys()
        .filter(|name| !values.contains_key(*name));
    warnings.extend(removed.map(|name| {
        format!("this removes the claim's secret `{name}`; to keep it, give it again")
    }));
    os_inputs::check_size(&values)?;
    Ok((values, warnings))
}
