//! Who holds which machines, and their releases.

mod changes;
pub mod order;
pub mod pools;
mod rebuild;

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::{view, visible};
use muster_storage::access::Permissions;
use muster_storage::command::ClaimCommand;
use muster_storage::model::{NameOrder, Pooled};
use muster_storage::{Command, Effect, Revision};
use muster_types::Problem;
use muster_types::claims::{
    self as api, Claim, ClaimsQuery, FinishedClaim, PooledMachinePage, Release,
};
use muster_types::lifecycle::PlannedMachine;
use muster_types::values::Page;
use uuid::Uuid;

use super::handlers::Handlers;
use super::request::body::Document;
use super::request::extract::Params;
use super::write::{AuthenticatedCaller, Caller, write};
use super::{DONE, lookup};
use crate::access::Access;
use crate::{App, SharedApp};

/// How many machines a request can name: all of a large site.
const NAMED_MAX: usize = 10_000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_CLAIMS, list);
    handlers.on(&api::RELEASE_MACHINES, release);
    handlers.on(&api::FINISH_CLAIM, finish);
    handlers.on(&api::REBUILD_CLAIM, rebuild::rebuild);
    handlers.on(&api::EXTEND_CLAIM, changes::extend);
    handlers.on(&api::TRANSFER_CLAIMS, changes::transfer);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(query): Params<ClaimsQuery>,
) -> Result<Json<Page<Claim>>, Problem> {
    Ok(Json(app.cluster.read(|state| {
        Page::whole(claims(&access.permissions, state, &query), state.revision())
    })))
}

/// The claims that are asked for and may be read, in the order of their holders.
fn claims(
    permissions: &Permissions,
    state: &muster_storage::State,
    query: &ClaimsQuery,
) -> Vec<Claim> {
    let mut held = BTreeMap::<(&str, &str), Vec<&Pooled>>::new();
    for pooled in state
        .all_pooled()
        .filter(|it| it.is_held() && is_meant(query, it))
    {
        let holder = pooled.holder.as_deref().unwrap_or_default();
        held.entry((holder, pooled.pool.as_str()))
            .or_default()
            .push(pooled);
    }
    let shown = held.into_iter().filter_map(|((holder, pool), machines)| {
        visible::claim(permissions, state, state.claim(holder, pool)?, &machines)
    });
    shown.collect()
}

fn is_meant(ClaimsQuery { holder, pool }: &ClaimsQuery, pooled: &Pooled) -> bool {
    (holder.is_none() || *holder == pooled.holder)
        && pool.as_ref().is_none_or(|name| *name == pooled.pool)
}

async fn release(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Release>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let command = match caller.repeats(&app) {
        // The first try has ended the permissions on the machines. The cluster answers with its outcome.
        true => Command::Many(Vec::new()),
        false => release_command(&app, &caller, body.read()?)?,
    };
    let spared = app
        .cluster
        .read(|state| spared_by(caller.permissions(), state, &command));
    let released = match write(&app, caller.clone(), None, command).await?.result {
        Ok(Effect::Claimed(released)) => released,
        _ => Vec::new(),
    };
    let warning = |PlannedMachine {
                       machine, detail, ..
                   }: &PlannedMachine| {
        format!(
            "machine `{machine}` is not released, because {detail}; an operator can run `muster machines release {machine}`"
        )
    };
    caller
        .use_warnings
        .add(spared.iter().map(warning).collect());
    let mut answer = changed(&app, &caller, &released);
    if let Some(dry_run) = &caller.dry_run {
        answer.plan = dry_run.disk_plan();
        answer.plan.extend(spared);
    }
    Ok(Json(answer))
}

/// The machines that a release by holder leaves out, because they are no longer the holder's to erase.
fn spared_by(
    permissions: &Permissions,
    state: &muster_storage::State,
    command: &Command,
) -> Vec<PlannedMachine> {
    let Command::Claim(command) = command else {
        return Vec::new();
    };
    let ClaimCommand::Release {
        machines,
        holder: Some(holder),
        claim,
    } = &**command
    else {
        return Vec::new();
    };
    let named = state
        .named_by_release(machines, Some(holder), *claim)
        .into_iter();
    named
        .filter(|pooled| !pooled.is_held() && visible::pooled(permissions, state, pooled))
        .filter_map(|pooled| {
            Some(view::spared(
                state,
                pooled.machine,
                state.why_operator_releases(pooled)?,
            ))
        })
        .collect()
}

fn release_command(app: &App, caller: &Caller, release: Release) -> Result<Command, Problem> {
    let Release {
        machines,
        holder,
        claim,
    } = release;
    let (machines, claim) = match (machines.is_empty(), &holder) {
        (true, None) => {
            return Err(Problem::invalid(
                "machines",
                "name the machines to release, or their `holder`",
            ));
        }
        (true, Some(_)) => (Vec::new(), claim.map(Revision)),
        (false, _) => (
            named(app, caller.permissions(), &machines)?,
            claim.map(Revision),
        ),
    };
    Ok(app.cluster.read(|state| {
        let named = state.named_by_release(&machines, holder.as_deref(), None);
        let is_by_name = claim.is_none()
            && named.len() == machines.len()
            && is_operator_release(caller.permissions(), state, &named);
        let holder = holder.filter(|_| !is_by_name);
        let meant = state.meant_by_release(&machines, holder.as_deref(), claim);
        // Whoever knows the id of a claim may learn that it has ended. The provider asks this when it sees no claim.
        if caller.dry_run.is_some() && claim.is_some() && meant.is_empty() {
            return Command::Many(Vec::new());
        }
        ClaimCommand::Release {
            machines,
            holder,
            claim,
        }
        .into()
    }))
}

/// Whether some of these machines are only for an operator to release, and the caller is one. A request may name their holder
/// too, which must not spare them.
fn is_operator_release(
    permissions: &Permissions,
    state: &muster_storage::State,
    named: &[&Pooled],
) -> bool {
    named
        .iter()
        .any(|pooled| state.why_operator_releases(pooled).is_some())
        && named
            .iter()
            .all(|pooled| permissions.may_release(state, pooled))
}

async fn finish(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<FinishedClaim>,
) -> Result<StatusCode, Problem> {
    let FinishedClaim { pool, holder, id } = body.read()?;
    let id = Revision(id);
    write(
        &app,
        caller,
        None,
        ClaimCommand::Finish { holder, pool, id }.into(),
    )
    .await?;
    Ok(DONE)
}

/// The answer to a change of these machines.
fn changed(app: &App, caller: &Caller, machines: &[Uuid]) -> PooledMachinePage {
    PooledMachinePage {
        warnings: caller.use_warnings.take(),
        ..caller.read_written(app, |state| {
            page(
                state,
                machines.iter().filter_map(|uuid| state.pooled(*uuid)),
            )
        })
    }
}

/// The UUIDs of the machines that a request names, each once.
fn named(app: &App, permissions: &Permissions, keys: &[String]) -> Result<Vec<Uuid>, Problem> {
    if keys.is_empty() {
        return Err(Problem::invalid(
            "machines",
            "must name at least one machine",
        ));
    }
    Problem::if_too_many("machines", keys.len(), NAMED_MAX)?;
    let found: Result<BTreeSet<Uuid>, Problem> = app.read_for(keys.len(), |state| {
        keys.iter()
            .map(|key| uuid_of(permissions, state, key))
            .collect()
    });
    found.map(Vec::from_iter)
}

/// Who has released a machine no longer sees it, but may name it to release it again.
fn uuid_of(
    permissions: &Permissions,
    state: &muster_storage::State,
    key: &str,
) -> Result<Uuid, Problem> {
    let pooled = state.machine(key).and_then(|it| state.pooled(it.uuid));
    match pooled.filter(|it| visible::pooled(permissions, state, it)) {
        Some(pooled) => Ok(pooled.machine),
        None => lookup::machine(permissions, state, key).map(|it| it.uuid),
    }
}

/// These machines, in the order of their names.
fn page<'a>(
    state: &muster_storage::State,
    machines: impl Iterator<Item = &'a Pooled>,
) -> PooledMachinePage {
    let mut items = Vec::from_iter(machines.map(|it| view::pooled(state, it)));
    items.sort_by(|left, right| NameOrder::Numbers.compare(&left.machine, &right.machine));
    PooledMachinePage {
        page: Page::whole(items, state.revision()),
        warnings: Vec::new(),
        release_problems: Vec::new(),
        plan: Vec::new(),
    }
}
