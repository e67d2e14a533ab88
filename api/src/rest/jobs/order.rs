//! Orders a job. Its scripts and bootenvs are tried first.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use muster_raft::Keyring;
use muster_render::param_schemas::Declared;
use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare::{check_bios_passwords, check_outputs, read_user_data, seal_secret};
use muster_site::view;
use muster_storage::command::{JobCommand, JobOrder};
use muster_storage::model;
use muster_storage::model::NameOrder;
use muster_storage::state::{JobPlan, too_costly};
use muster_storage::{Command, Effect};
use muster_types::jobs::{self as api, JobAnswer, NewJob};
use muster_types::{Code, Problem, ProblemReason};

use super::trial::{self, Doubts};
use super::unavailable::{self, Reasons, Skipping};
use super::{param_use, tokens};
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::write::dry_run::DryRun;
use crate::rest::write::{ATTEMPTS, AuthenticatedCaller, Caller, permit, write};
use crate::{App, SharedApp};

/// The most bytes in the params of an order.
const PARAMS_MAX: usize = 256 << 10;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::ORDER_JOB, order);
}

async fn order(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NewJob>,
) -> Result<Json<JobAnswer>, Problem> {
    place(app, caller, body.read()?, None).await.map(Json)
}

/// Checks an order and writes it, or makes its dry run. With a `task`, the job runs that one, which is not stored.
/// `new.run` is then its name.
pub async fn place(
    app: SharedApp,
    caller: Caller,
    new: NewJob,
    task: Option<model::Task>,
) -> Result<JobAnswer, Problem> {
    let keyring = app.cluster.keyring().or_problem()?;
    let (keys, unavailable) = (new.machines.clone(), new.skip_unavailable);
    let skip = BTreeSet::from_iter(new.skip.clone());
    if let Some(stray) = skip.difference(&keys.iter().cloned().collect()).next() {
        return Err(Problem::invalid(
            "skip",
            format!("`{stray}` is not an item of `machines`"),
        ));
    }
    let order = JobOrder {
        task: task.map(Box::new),
        ..read(&app, &caller, &keyring, new)?
    };
    if !unavailable && skip.is_empty() {
        return submit(&app, &caller, &keyring, order).await;
    }
    let requested = order.machines.iter().copied().zip(&keys);
    let named = requested
        .clone()
        .filter_map(|(machine, key)| skip.contains(key).then_some(machine))
        .collect();
    let skipping = Skipping { unavailable, named };
    let (job, reasons) = submit_available(&app, &caller, &keyring, &order, &skipping).await?;
    let skipped = caller.read_written(&app, |state| {
        unavailable::skipped(state, job.id, requested.clone(), &reasons)
    });
    Ok(JobAnswer { skipped, ..job })
}

/// Orders the job for the machines that can take it. Tries again if one of them has become unavailable meanwhile.
async fn submit_available(
    app: &SharedApp,
    caller: &Caller,
    keyring: &Keyring,
    order: &JobOrder,
    skipping: &Skipping,
) -> Result<(JobAnswer, Reasons), Problem> {
    let mut reasons = find_unavailable(app, caller, order, skipping).await?;
    for _ in 0..ATTEMPTS {
        let mut available = order.clone();
        available
            .machines
            .retain(|machine| !reasons.contains_key(machine));
        available.skipped = reasons.values().cloned().collect();
        available
            .skipped
            .sort_by(|left, right| NameOrder::Numbers.compare(&left.name, &right.name));
        let refusal = match submit(app, caller, keyring, available).await {
            Err(problem) if problem.code == Code::Conflict => problem,
            answer => return answer.map(|job| (job, reasons)),
        };
        let latest = find_unavailable(app, caller, order, skipping).await?;
        if latest.keys().all(|machine| reasons.contains_key(machine)) {
            return Err(refusal);
        }
        reasons = latest;
    }
    Err(Problem::new(
        Code::Conflict,
        "other requests keep taking these machines, so nothing was done; try again",
    ))
}

/// The whole order is checked, so that skipping a machine does not hide a missing permission for it.
async fn find_unavailable(
    app: &SharedApp,
    caller: &Caller,
    order: &JobOrder,
    skipping: &Skipping,
) -> Result<Reasons, Problem> {
    if caller.repeats(app) {
        return Ok(Reasons::new());
    }
    let plan = permitted_plan(app, caller, order)?;
    unavailable::find(&app.cluster, plan, skipping).await
}

/// What the order would become now, if the caller may give it.
fn permitted_plan(app: &App, caller: &Caller, order: &JobOrder) -> Result<JobPlan, Problem> {
    let command = Command::from(JobCommand::Order(order.clone()));
    permit::command(app, caller.permissions(), &command)?;
    app.cluster.read(|state| {
        state
            .check_needs(&command)
            .map_err(|unmet| Problem::new(Code::Conflict, unmet.to_string()))?;
        if order.task.is_none()
            && state.get::<model::Task>(&order.name).is_none()
            && state.get::<model::Workflow>(&order.name).is_none()
        {
            return Err(unknown(caller, state, &order.name));
        }
        let mut plan = state.plan(order, &caller.access.actor, state.time());
        tokens::narrow(caller.permissions(), state, &mut plan.job);
        tokens::check(caller.permissions(), state, &plan.job)?;
        Ok(plan)
    })
}

/// Refuses a job that would fail when it gives a BMC a password of its own.
fn check_bmc_passwords(state: &muster_storage::State, plan: &JobPlan) -> Result<(), Problem> {
    let mut steps = plan.job.steps.iter();
    if !steps.any(|step| step.work == model::StepWork::BmcPassword) {
        return Ok(());
    }
    let runs = plan.runs.iter();
    let refusal = runs
        .filter_map(|run| state.machine_with_uuid(run.machine))
        .filter(|machine| machine.has_real_bmc() && !state.uses_generated_password(machine))
        .find_map(|machine| state.why_no_new_password(machine));
    refusal.map_or(Ok(()), |why| Err(Problem::new(Code::Conflict, why)))
}

/// Orders the job for all machines of the order, or for none.
async fn submit(
    app: &SharedApp,
    caller: &Caller,
    keyring: &Keyring,
    mut order: JobOrder,
) -> Result<JobAnswer, Problem> {
    let (mut preview, mut warnings) = (Vec::new(), Vec::new());
    // The job of the first try would block a second one.
    if !caller.repeats(app) {
        let mut plan = permitted_plan(app, caller, &order)?;
        order.hides_reservations = plan.job.hides_reservations;
        app.cluster.read(|state| param_use::check(state, &plan))?;
        app.cluster.read(|state| check_outputs(state, &plan.job))?;
        let mut doubts = Doubts::new();
        let errors;
        (preview, errors) = trial::try_scripts(app, caller, keyring, &plan, &mut doubts).await?;
        trial::try_bootenvs(app, caller, &mut plan, &mut doubts).await?;
        if let Some(why) = trial::refusal(&mut plan, errors) {
            let advice = app.cluster.read(|state| unavailable::advice(state, &plan));
            return Err(Problem::new(Code::Conflict, why).advising(advice));
        }
        warnings.extend(
            app.cluster
                .read(|state| trial::warnings(caller.permissions(), state, &plan, doubts)),
        );
        app.cluster
            .read(|state| check_bmc_passwords(state, &plan))?;
        // With `power`, machines may begin without their agents.
        if !plan.job.power {
            warnings.extend(muster_site::liveness::warning(&app.cluster, &plan.runs).await);
        }
    }
    let command = Command::from(JobCommand::Order(order));
    let outcome = write(app, caller.clone(), None, command).await?;
    let shown = caller.read_written(app, |state| match outcome.result {
        Ok(Effect::Job(id)) => state
            .job(id)
            .map(|(job, status)| view::job(state, job, status)),
        _ => None,
    });
    let shown = shown.ok_or_else(|| {
        Problem::new(
            Code::Conflict,
            "the job was requested, and is no longer kept",
        )
    })?;
    preview.retain(|_| caller.dry_run.is_some());
    Ok(JobAnswer {
        preview,
        warnings,
        plan: caller.dry_run.iter().flat_map(DryRun::disk_plan).collect(),
        ..shown
    })
}

fn unknown(caller: &Caller, state: &muster_storage::State, name: &str) -> Problem {
    let kinds = [model::ObjectKind::Task, model::ObjectKind::Workflow];
    let all = kinds
        .into_iter()
        .flat_map(|kind| state.objects_after(kind, None));
    let seen = all.filter(|it| {
        caller
            .permissions()
            .sees(&muster_storage::access::AccessTarget::object(
                state, &it.object,
            ))
    });
    let advice = match muster_types::nearest::nearest(name, seen.map(|it| it.object.key())) {
        Some(near) => format!("did you mean `{near}`?"),
        None => "see `muster tasks list` and `muster workflows list`".to_owned(),
    };
    Problem::new(
        Code::NotFound,
        format!("no task or workflow has the name `{name}`; {advice}"),
    )
    .because(ProblemReason::UnknownTask)
}

/// Finds the machines, checks the params, and encrypts the secure ones.
fn read(app: &App, caller: &Caller, keyring: &Keyring, new: NewJob) -> Result<JobOrder, Problem> {
    let NewJob {
        run: name,
        machines,
        params,
        at_once,
        tolerate,
        power,
        disks,
        skip_unavailable: _,
        skip: _,
    } = new;
    if !(1..=model::Job::MACHINES_MAX).contains(&machines.len()) {
        return Err(Problem::invalid(
            "machines",
            format!("must have 1 to {} machines", model::Job::MACHINES_MAX),
        ));
    }
    if at_once == Some(0) {
        return Err(Problem::invalid("at_once", "must be at least 1"));
    }
    if muster_types::values::json_len(&params) > PARAMS_MAX {
        return Err(Problem::invalid(
            "params",
            format!("can have at most {PARAMS_MAX} bytes"),
        ));
    }
    let cost = model::cost(&params);
    if cost > model::Job::PARAMS_COST_MAX {
        let why = too_costly(cost, model::Job::PARAMS_COST_MAX);
        return Err(Problem::invalid("params", why));
    }
    let (machines, declared, secure) = app.cluster.read(|state| {
        let found = machines
            .iter()
            .map(|key| lookup::machine(caller.permissions(), state, key).map(|it| it.uuid));
        params
            .keys()
            .try_for_each(|name| muster_site::prepare::check_param_name(state, name))?;
        let secure = BTreeSet::from_iter(params.keys().filter(|it| state.is_secret(it)).cloned());
        Ok::<_, Problem>((
            found.collect::<Result<_, _>>()?,
            Declared::of(state),
            secure,
        ))
    })?;
    let mut order = JobOrder {
        name,
        machines,
        at_once,
        tolerate,
        power,
        disks,
        ..JobOrder::default()
    };
    let schemas = declared.schemas();
    for (name, value) in params {
        let value = schemas
            .typed(&name, value)
            .map_err(|(field, why)| Problem::invalid(&field, why))?;
        if secure.contains(&name) {
            let field = format!("params.{name}");
            let value = match name.as_str() {
                model::MachineClaim::USER_DATA => {
                    read_user_data(&field, &value, |_| false)?.text.into()
                }
                _ => value,
            };
            muster_input::check_new_secret(&field, &value)?;
            let sealed = seal_secret(keyring, &model::Job::place(&name), &value)?;
            order.sealed.insert(name, sealed);
        } else {
            app.cluster
                .read(|state| check_bios_passwords(state, &name, &value))?;
            order.params.insert(name, value);
        }
    }
    Ok(order)
}
