//! Jobs: lists them, shows them, and takes what people say about them.

pub mod agents;
mod claim_params;
pub mod files;
pub mod logs;
pub mod order;
mod param_use;
pub mod tokens;
pub mod trial;
mod unavailable;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use muster_site::view;
use muster_storage::access::Permissions;
use muster_storage::command::{JobCommand, Steering};
use muster_storage::model::{self, JobStatus, Run, RunPhase};
use muster_types::jobs::{
    self as api, JobAnswer, JobDecision, JobMachine, JobMachinesQuery, JobsQuery,
};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::values::Page;
use muster_types::{Code, Problem};

use super::handlers::Handlers;
use super::request::body::Document;
use super::request::extract::{KeyInPath, Params};
use super::write::{AuthenticatedCaller, write};
use super::{DONE, lookup};
use crate::SharedApp;
use crate::access::Access;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_JOBS, list);
    handlers.on(&api::GET_JOB, show);
    handlers.on(&api::LIST_JOB_MACHINES, machines);
    handlers.on(&api::STEER_JOB, steer);
    handlers.on(&api::DELETE_JOB, delete);
}

fn missing(key: &str) -> Problem {
    Problem::new(
        Code::NotFound,
        format!("job `{key}` does not exist; `muster jobs list` shows the numbers"),
    )
}

/// The job with this number, unless it is hidden.
fn find<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
    key: &str,
) -> Result<(&'a Arc<model::Job>, &'a JobStatus), Problem> {
    let id = key
        .parse()
        .ok()
        .filter(|id| permissions.sees_job(state, *id));
    id.and_then(|id| state.job(id)).ok_or_else(|| missing(key))
}

/// A machine of a job. It may have been deleted since.
fn run_in<'a>(
    permissions: &Permissions,
    state: &'a muster_storage::State,
    job: u64,
    key: &str,
) -> Result<&'a Arc<Run>, Problem> {
    let known = lookup::machine(permissions, state, key)
        .ok()
        .and_then(|it| state.run_of(job, it.uuid));
    known
        .or_else(|| state.runs(job).find(|it| it.name == key))
        .ok_or_else(|| {
            Problem::new(
                Code::NotFound,
                format!("job {job} has no machine `{key}`; see `muster jobs get {job}`"),
            )
        })
}

fn page<T: Default>(
    mut rest: impl Iterator<Item = T>,
    limit: Option<usize>,
    key: fn(&T) -> String,
    state: &muster_storage::State,
) -> Page<T> {
    let items = Vec::from_iter(
        rest.by_ref()
            .take(limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX)),
    );
    let next = rest.next().and(items.last()).map(key);
    Page {
        next,
        ..Page::whole(items, state.revision())
    }
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(query): Params<JobsQuery>,
) -> Result<Json<Page<JobAnswer>>, Problem> {
    let below = query
        .after
        .and_then(|it| it.parse().ok())
        .unwrap_or(u64::MAX);
    app.cluster.read(|state| {
        let machine = query
            .machine
            .map(|key| lookup::machine(&access.permissions, state, &key))
            .transpose()?;
        let jobs = state.all_jobs().rev().filter(|(job, status)| {
            job.id < below
                && (status.phase.is_open() || !query.open)
                && machine.is_none_or(|it| state.run_of(job.id, it.uuid).is_some())
                && access.permissions.sees_job(state, job.id)
        });
        let jobs = jobs.map(|(job, status)| view::job(state, job, status));
        Ok(Json(page(jobs, query.limit, |it| it.id.to_string(), state)))
    })
}

async fn show(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<JobAnswer>, Problem> {
    app.cluster.read(|state| {
        find(&access.permissions, state, &key)
            .map(|(job, status)| Json(view::job(state, job, status)))
    })
}

async fn machines(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(query): Params<JobMachinesQuery>,
) -> Result<Json<Page<JobMachine>>, Problem> {
    let is_meant = |phase: &RunPhase| {
        query
            .phase
            .as_ref()
            .is_none_or(|all| all.split(',').any(|it| it.trim() == phase.to_string()))
    };
    app.cluster.read(|state| {
        let (job, status) = find(&access.permissions, state, &key)?;
        let only = query
            .machine
            .as_ref()
            .map(|it| run_in(&access.permissions, state, job.id, it))
            .transpose()?;
        let runs = RunPhase::ALL
            .into_iter()
            .filter(|it| is_meant(&view::shown_phase(job, Some(status.group), *it)))
            .flat_map(|phase| state.runs_in(job.id, phase));
        let runs = runs.filter(|it| {
            it.name_order().is_after(&it.name, query.after.as_deref())
                && only.is_none_or(|only| only.machine == it.machine)
        });
        let mut runs = Vec::from_iter(runs);
        runs.sort_by(|one, other| one.name_order().compare(&one.name, &other.name));
        let shown = runs
            .into_iter()
            .map(|run| view::job_machine(&access.permissions, state, job, run));
        Ok(Json(page(
            shown,
            query.limit,
            |it| it.machine.clone(),
            state,
        )))
    })
}

async fn steer(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
    body: Document<JobDecision>,
) -> Result<Json<JobAnswer>, Problem> {
    let (JobDecision { action, machines }, permissions) = (body.read()?, caller.permissions());
    let command = app.cluster.read(|state| {
        let (found, _) = find(permissions, state, &key)?;
        // Whoever resumes the job of another may become its user.
        if matches!(action, Steering::Resume) && *state.user_of_job(found) != caller.access.actor {
            tokens::check(permissions, state, found)?;
        }
        let job = found.id;
        let machines = machines
            .iter()
            .map(|it| run_in(permissions, state, job, it).map(|it| it.machine));
        Ok::<_, Problem>(JobCommand::Steer {
            job,
            how: action,
            machines: machines.collect::<Result<_, _>>()?,
        })
    })?;
    write(&app, caller.clone(), None, command.into()).await?;
    caller.read_written(&app, |state| {
        find(permissions, state, &key).map(|(job, status)| Json(view::job(state, job, status)))
    })
}

async fn delete(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    KeyInPath(key): KeyInPath,
) -> Result<StatusCode, Problem> {
    let job = key.parse::<u64>().map_err(|_| missing(&key))?;
    // A request that comes again finds the job gone, and gets its first answer.
    if !caller.repeats(&app) {
        app.cluster
            .read(|state| find(caller.permissions(), state, &key).map(drop))?;
    }
    write(&app, caller, None, JobCommand::Delete { job }.into()).await?;
    Ok(DONE)
}
