//! Claims machines. The state chooses them, so claims that come at the same time neither collide nor try again.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use muster_site::prepare::Digests;
use muster_site::query::{Condition, Item, Order, Scan};
use muster_site::visible;
use muster_storage::Command;
use muster_storage::access::{Permissions, Scope};
use muster_storage::command::{ClaimCommand, ClaimOrder};
use muster_storage::model::{ClaimCreation, Object, ObjectKind, Pooled};
use muster_types::claims::{self as api, Claim, ClaimsQuery, NewClaim};
use muster_types::fields::HARDWARE;
use muster_types::headers::EXCLUSIVE_CREATION_HEADER;
use muster_types::lifecycle::PlannedMachine;
use muster_types::query::Force;
use muster_types::resource::Resource;
use muster_types::{Code, Problem};
use serde_json::json;
use uuid::Uuid;

use crate::rest::handlers::Handlers;
use crate::rest::os_inputs::{self, Values};
use crate::rest::request::body::Document;
use crate::rest::request::extract::Forced;
use crate::rest::write::dry_run::DryRun;
use crate::rest::write::{AuthenticatedCaller, Caller, permit, rejected, write};
use crate::{App, SharedApp};

/// The fields by which everybody may choose, though they may not read free machines.
const OPEN_FIELDS: [&str; 5] = ["name", "uuid", "macs", "labels", HARDWARE];

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::CLAIM_MACHINES, claim);
}

async fn claim(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    Forced(force): Forced,
    headers: HeaderMap,
    body: Document<NewClaim>,
) -> Result<Json<Claim>, Problem> {
    let new: NewClaim = body.read()?;
    let mut order = ClaimOrder {
        pool: new.pool.clone(),
        holder: new.holder.clone(),
        count: new.count.unwrap_or(1),
        spread: new.spread.clone(),
        limit: caller.permissions().claim_limit(&new.pool),
        bootenv: new.bootenv.clone(),
        power: new.power,
        ttl_secs: new.ttl_secs,
        ..ClaimOrder::default()
    };
    permit::command(&app, caller.permissions(), &command(&order))?;
    let stored = stored_secrets(&app, &order);
    let (values, mut warnings) = os_inputs::read(
        &app,
        caller.permissions(),
        &new.params,
        &new.ssh_keys,
        new.user_data.as_deref(),
        &stored,
    )?;
    (order.params, order.sealed) = os_inputs::sealed(&app, &order.holder, &values, &[])?;
    if let Some(condition) = &new.r#where {
        order.among = Some(matching(&app, caller.permissions(), &new.pool, condition).await?);
    }
    order.creation = new
        .creation
        .map(|id| creation(&app, id, &new, &values, &headers));
    if let Some(released) = new.replaces {
        try_replacement(&app, &caller, &order, released, &values, force).await?;
    }
    if !caller.repeats(&app) {
        warnings.extend(try_out(&app, &caller, &order, &values, force).await?);
        check_same_secrets(&order.holder, stored_secrets(&app, &order), &values)?;
    }
    let written = write(&app, caller.clone(), None, command(&order)).await;
    written.map_err(|problem| explained(&order, problem))?;
    let shown = held(&app, &caller, &order.holder, &order.pool)?;
    warnings.extend(super::changes::expiry_warning(&new, &shown));
    warnings.extend(shown.warnings.iter().cloned());
    Ok(Json(Claim {
        warnings,
        plan: plan_of(&caller, &shown),
        ..shown
    }))
}

/// The plan of a dry run. It has only machines that the answer shows, because the caller may not read the free ones.
fn plan_of(caller: &Caller, shown: &Claim) -> Vec<PlannedMachine> {
    let names = BTreeSet::from_iter(shown.machines.iter().map(|machine| &machine.name));
    let plan = caller.dry_run.iter().flat_map(DryRun::disk_plan);
    plan.filter(|line| names.contains(&line.machine)).collect()
}

/// The secrets of the claim that an order repeats.
fn stored_secrets(app: &App, order: &ClaimOrder) -> Values {
    let claim = app
        .cluster
        .read(|state| state.claim(&order.holder, &order.pool).cloned());
    let stored = claim.and_then(|claim| os_inputs::opened(app, &claim).ok());
    stored.unwrap_or_default()
}

/// Refuses a repeated claim that brings other secrets. The state cannot compare them, because they are encrypted.
fn check_same_secrets(holder: &str, stored: Values, values: &Values) -> Result<(), Problem> {
    let is_other = |(name, known): &(String, _)| values.get(name).is_some_and(|new| new != known);
    match stored.into_iter().find(is_other) {
        Some((name, _)) => Err(Problem::new(
            Code::Conflict,
            format!(
                "the claim exists already, with another `{name}`; choose another holder, or run `muster machines rebuild --holder {holder}`"
            ),
        )),
        None => Ok(()),
    }
}

fn command(order: &ClaimOrder) -> Command {
    ClaimCommand::Claim(order.clone()).into()
}

/// The digest is keyed, because the values may be secrets.
fn creation(
    app: &App,
    id: Uuid,
    new: &NewClaim,
    values: &Values,
    headers: &HeaderMap,
) -> ClaimCreation {
    let digests = Digests::new(&app.cluster);
    let mut asked = json!([
        new.count.unwrap_or(1),
        new.r#where,
        new.spread,
        new.bootenv,
        values
    ]);
    // A creation takes over only one with the same inputs, and no other one has this id among them.
    let exclusive = headers.get(EXCLUSIVE_CREATION_HEADER);
    if exclusive.is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"true")) {
        asked = json!([asked, id]);
    }
    let digest = digests.of(ObjectKind::MachinePool, &new.pool, digests.newest());
    ClaimCreation {
        id,
        inputs: digest.map_or(0, |digest| digest(&new.holder, &asked)),
    }
}

/// The usual advice for something that exists is about objects.
fn explained(order: &ClaimOrder, mut problem: Problem) -> Problem {
    if problem.code == Code::Exists {
        problem.detail = format!(
            "holder `{}` already has a claim on pool `{}`, which another program or person may use; choose another holder",
            order.holder, order.pool
        );
    }
    problem
}

/// The machines of a pool that meet a condition, whether they are free or not.
async fn matching(
    app: &App,
    permissions: &Permissions,
    pool: &str,
    text: &str,
) -> Result<Vec<Uuid>, Problem> {
    let condition = Condition::selector(Resource::MACHINES, Some(text), None)?;
    let closed = condition
        .fields()
        .into_iter()
        .find(|it| !OPEN_FIELDS.contains(&it.split().0));
    if let Some(field) = closed.filter(|_| !visible::all(permissions, Scope::MACHINES)) {
        let why = format!(
            "you may not choose by `{}`; use {}",
            field.path,
            OPEN_FIELDS.join(", ")
        );
        return Err(Problem::invalid("where", why));
    }
    let reader = match closed {
        Some(_) => permissions.clone(),
        None => Permissions::of_root(),
    };
    let mut scan = Scan::new(
        &reader,
        &app.cluster,
        Resource::MACHINES,
        condition,
        Order::default(),
        None,
    );
    let mut found = Vec::new();
    while let Some(matches) = scan.next().await? {
        for (_, item) in matches {
            if let Item::Object(record) = item
                && let Object::Machine(machine) = &record.object
            {
                found.push(machine.uuid);
            }
        }
    }
    app.cluster
        .read(|state| found.retain(|uuid| state.pooled(*uuid).is_some_and(|it| it.pool == pool)));
    Ok(found)
}

/// Refuses what the state would refuse, so that a client that waits writes nothing. Then tries the install of the
/// machines that would be chosen now, and returns its warnings.
async fn try_out(
    app: &App,
    caller: &Caller,
    order: &ClaimOrder,
    values: &Values,
    force: Force,
) -> Result<Vec<String>, Problem> {
    let permissions = caller.permissions();
    let chosen = app.cluster.read(|state| {
        let needs = state.check_needs(&command(order));
        needs.map_err(|it| Problem::new(Code::Conflict, it.to_string()))?;
        let chosen = state.choose(order, &caller.access.actor);
        chosen.map_err(
            |rejection| match rejected::problem(permissions, state, rejection) {
                problem if problem.code == Code::NoMachines => problem
                    .with("matching", count_matching(state, order))
                    .advising(". To wait for machines, add --wait"),
                problem => explained(order, problem),
            },
        )
    })?;
    match &order.bootenv {
        Some(bootenv) => {
            os_inputs::try_install(app, permissions, &chosen, bootenv, values, force).await
        }
        None => Ok(Vec::new()),
    }
}

/// Refuses a claim that would still fail after the release of a machine. A full pool or a limit would hide that.
async fn try_replacement(
    app: &App,
    caller: &Caller,
    order: &ClaimOrder,
    released: Uuid,
    values: &Values,
    force: Force,
) -> Result<(), Problem> {
    if caller.dry_run.is_none() {
        return Err(Problem::invalid(
            "replaces",
            "is only for a dry run; release the machine, and then claim",
        ));
    }
    let permissions = caller.permissions();
    let comes_back =
        app.cluster.read(|state| {
            check_possible(state, order)?;
            let pooled = eligible(state, order).find(|pooled| pooled.machine == released);
            Ok::<_, Problem>(pooled.is_some_and(|pooled| {
                pooled.is_held() && visible::pooled(permissions, state, pooled)
            }))
        })?;
    if comes_back && let Some(bootenv) = &order.bootenv {
        os_inputs::try_install(app, permissions, &[released], bootenv, values, force).await?;
    }
    Ok(())
}

/// Refuses an order that no release can help. The state itself reports a pool or a bootenv that does not exist.
fn check_possible(state: &muster_storage::State, order: &ClaimOrder) -> Result<(), Problem> {
    let bootenv = order.bootenv.as_ref().and_then(|name| state.bootenv(name));
    if let Some(bootenv) = bootenv.filter(|bootenv| !bootenv.provides_os()) {
        let why = format!(
            "`{}` installs nothing; choose a bootenv that installs an OS",
            bootenv.name
        );
        return Err(Problem::invalid("bootenv", why));
    }
    if state.object(ObjectKind::MachinePool, &order.pool).is_some()
        && eligible(state, order).next().is_none()
    {
        let detail = format!(
            "pool `{}` has too few machines, even after the release: none that is in service meets the conditions and the \
             pool's selector; change the conditions, or ask an operator",
            order.pool
        );
        return Err(Problem::new(Code::NoMachines, detail).with("matching", 0));
    }
    Ok(())
}

/// The machines that an order could get if they were free.
fn eligible<'a>(
    state: &'a muster_storage::State,
    order: &'a ClaimOrder,
) -> impl Iterator<Item = &'a Pooled> {
    let among = order.among.as_ref().map(BTreeSet::from_iter);
    state
        .pooled_in(&order.pool)
        .filter(move |pooled| {
            among
                .as_ref()
                .is_none_or(|among| among.contains(&pooled.machine))
        })
        .filter(|pooled| state.why_unwanted(pooled).is_none())
}

/// How many machines of the pool meet the conditions of an order, whether they are free or not.
fn count_matching(state: &muster_storage::State, order: &ClaimOrder) -> usize {
    match &order.among {
        Some(among) => among
            .iter()
            .filter(|uuid| state.is_offered_in(&order.pool, **uuid))
            .count(),
        None => state.pooled_in(&order.pool).count(),
    }
}

/// The claim as it is after the write, which has given the caller permissions on its machines.
pub(super) fn held(app: &App, caller: &Caller, holder: &str, pool: &str) -> Result<Claim, Problem> {
    let query = ClaimsQuery {
        holder: Some(holder.to_owned()),
        pool: Some(pool.to_owned()),
    };
    let now = app.cluster.now();
    caller.read_written(app, |state| {
        let permissions = caller.access.permissions_now(state, now)?;
        let claim = super::claims(&permissions, state, &query).pop();
        claim.ok_or_else(|| {
            Problem::new(
                Code::Conflict,
                "the machines were claimed, and have been released since",
            )
        })
    })
}
