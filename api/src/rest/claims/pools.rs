//! Puts machines into pools, takes them out, and shows what the pools have.

use axum::Json;
use axum::extract::State;
use muster_site::{view, visible};
use muster_storage::Command;
use muster_storage::access::AccessTarget;
use muster_storage::command::{ClaimCommand, JobOrder, PutMode};
use muster_storage::model::{Feature, Machine, MachinePool, Object, ObjectKind};
use muster_storage::state::JobPlan;
use muster_types::claims::{
    self as api, ClaimsQuery, Offer, PoolState, PoolUsage, PooledMachinePage, Withdrawal,
};
use muster_types::values::Page;
use muster_types::{Code, Problem};
use uuid::Uuid;

use super::{changed, is_meant, named, page};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::jobs::trial::{Doubts, try_bootenvs};
use crate::rest::request::body::Document;
use crate::rest::request::extract::Params;
use crate::rest::write::dry_run::DryRun;
use crate::rest::write::{AuthenticatedCaller, Caller, permit, write};
use crate::{App, SharedApp};

/// For how many machines of an offer the release is planned. Writes wait meanwhile.
const PLANNED_MAX: usize = 1000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::OFFER_MACHINES, offer);
    handlers.on(&api::WITHDRAW_MACHINES, withdraw);
    handlers.on(&api::LIST_POOLED, list);
    handlers.on(&api::LIST_POOL_USAGE, usage);
}

/// Until a cluster is finalized, an offer would hand on the data and the keys of a machine as they are.
fn check_nothing_is_handed_on(
    state: &muster_storage::State,
    pool: &str,
    machines: &[Uuid],
) -> Result<(), Problem> {
    if state.supports(Feature::DiskGrants) {
        return Ok(());
    }
    let is_used = |machine: &&Machine| {
        let is_new = !state.is_offered_in(pool, machine.uuid);
        state.offer_needs_release(pool, machine)
            || is_new && state.own_inputs(machine).next().is_some()
    };
    let mut machines = machines
        .iter()
        .filter_map(|uuid| state.machine_with_uuid(*uuid));
    let Some(Machine { name, .. }) = machines.find(is_used) else {
        return Ok(());
    };
    let detail = format!(
        "machine `{name}` may have data or keys that its offer must erase, and only a finalized cluster does that; finish the \
         upgrade with `muster cluster finalize`"
    );
    Err(Problem::new(Code::Conflict, detail))
}

async fn offer(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Offer>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let Offer { pool, machines } = body.read()?;
    let machines = named(&app, caller.permissions(), &machines)?;
    app.cluster
        .read(|state| check_nothing_is_handed_on(state, &pool, &machines))?;
    let mut command = Command::from(ClaimCommand::Offer {
        pool: pool.clone(),
        machines: machines.clone(),
    });
    if app
        .cluster
        .read(|state| state.get::<MachinePool>(&pool).is_none())
    {
        let object = Object::MachinePool(MachinePool {
            name: pool.clone(),
            ..MachinePool::default()
        });
        let mode = PutMode::Create;
        command = Command::Many(vec![Command::Put { object, mode }, command]);
    }
    let warnings = app
        .cluster
        .read(|state| set_aside_warnings(state, &pool, &machines));
    permit::command(&app, caller.permissions(), &command)?;
    let (used, empty): (Vec<Uuid>, Vec<Uuid>) = app.cluster.read(|state| {
        machines.iter().copied().partition(|uuid| {
            let machine = state.machine_with_uuid(*uuid);
            machine.is_some_and(|machine| state.offer_needs_release(&pool, machine))
        })
    });
    // After the write, these are in their release and no longer idle.
    let problems = release_problems(&app, &caller, &pool, &used).await;
    write(&app, caller.clone(), None, command).await?;
    caller.use_warnings.add(warnings);
    let mut answer = changed(&app, &caller, &machines);
    answer
        .plan
        .extend(caller.dry_run.iter().flat_map(DryRun::disk_plan));
    answer.release_problems = problems;
    answer
        .release_problems
        .extend(release_problems(&app, &caller, &pool, &empty).await);
    answer.release_problems.dedup();
    Ok(Json(answer))
}

/// Why the release of these machines would fail, as far as they are idle.
async fn release_problems(
    app: &App,
    caller: &Caller,
    pool: &str,
    machines: &[Uuid],
) -> Vec<String> {
    let mut problems = Vec::new();
    for power in [true, false] {
        let plan = app
            .cluster
            .read(|state| plan_release(state, caller, pool, machines, power));
        if let Some(mut plan) = plan {
            // A node that is too busy to render must not fail the offer.
            let _ = try_bootenvs(app, caller, &mut plan, &mut Doubts::new()).await;
            problems.extend(plan.refusal());
        }
    }
    problems
}

/// A warning for each machine that an offer in this pool no longer leaves set aside.
fn set_aside_warnings(state: &muster_storage::State, pool: &str, machines: &[Uuid]) -> Vec<String> {
    machines
        .iter()
        .filter_map(|uuid| state.pooled(*uuid))
        .filter(|pooled| pooled.pool == pool && pooled.is_set_aside())
        .filter_map(|pooled| state.machine_with_uuid(pooled.machine))
        .map(|machine| {
            let name = &machine.name;
            format!("machine `{name}` is set aside; this request clears that mark")
        })
        .collect()
}

/// Plans the release of the idle machines that have a BMC, or without `power` of those that have none.
fn plan_release(
    state: &muster_storage::State,
    caller: &Caller,
    pool: &str,
    machines: &[Uuid],
    power: bool,
) -> Option<JobPlan> {
    let is_planned = |uuid: &Uuid| {
        let machine = state.machine_with_uuid(*uuid);
        machine.is_some_and(|machine| machine.bmc.is_some() == power)
            && state.claim_of(*uuid).is_none()
            && state.open_run(*uuid).is_none()
            && state.active_install(*uuid).is_none()
    };
    let planned = machines.iter().copied().filter(is_planned);
    let pool = state.get::<MachinePool>(pool);
    let workflow = pool.map_or(MachinePool::DEFAULT_WORKFLOW, MachinePool::workflow);
    let order = JobOrder {
        name: workflow.to_owned(),
        machines: planned.take(PLANNED_MAX).collect(),
        power,
        ..JobOrder::default()
    };
    (!order.machines.is_empty()).then(|| state.plan(&order, &caller.access.actor, state.time()))
}

async fn withdraw(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<Withdrawal>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let Withdrawal { machines } = body.read()?;
    let machines = named(&app, caller.permissions(), &machines)?;
    // Afterwards a free machine has no row.
    let mut answer = app.cluster.read(|state| {
        page(
            state,
            machines.iter().filter_map(|uuid| state.pooled(*uuid)),
        )
    });
    write(
        &app,
        caller,
        None,
        ClaimCommand::Withdraw { machines }.into(),
    )
    .await?;
    for item in &mut answer.page.items {
        item.phase = PoolState::Withdrawn;
    }
    Ok(Json(answer))
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(query): Params<ClaimsQuery>,
) -> Result<Json<PooledMachinePage>, Problem> {
    Ok(Json(app.cluster.read(|state| {
        let meant = state.all_pooled().filter(|it| is_meant(&query, it));
        page(
            state,
            meant.filter(|it| visible::pooled(&access.permissions, state, it)),
        )
    })))
}

async fn usage(
    State(app): State<SharedApp>,
    access: Access,
) -> Result<Json<Page<PoolUsage>>, Problem> {
    Ok(Json(app.cluster.read(|state| {
        let items = state
            .all::<MachinePool>()
            .filter(|it| {
                access.permissions.sees(&AccessTarget::named(
                    ObjectKind::MachinePool,
                    it.name.as_str(),
                ))
            })
            .map(|it| view::pool_usage(state, &it.name));
        Page::whole(items.collect(), state.revision())
    })))
}
