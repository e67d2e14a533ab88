//! The rules for jobs (invariant 17). No node owns a job: each command moves it on as far as it can go.
//!
//! `plan` turns a request into a job. `scheduler` moves the job from group to group and hands out concurrency slots, and
//! `flow` moves each machine from step to step. `agent` decides what an agent may do, `reports` what its results mean,
//! `control` what users may do, and `enroll` who is an agent.
//!
//! The main transitions of a machine's [`RunPhase`]. *Begin* is `State::begin`, and *next* is `State::advance_run`.
//!
//! | From | When | To |
//! |---|---|---|
//! | `Later` | the job reaches the group of its step | `Queued` |
//! | `Queued` | a slot is free | *begin* |
//! | *begin* | the job is paused; another machine must go first | `Paused`; `Waiting` |
//! | *begin* | the step needs an agent; an approval; neither | `Ready`; `Asking`; `Running` |
//! | `Paused`, `Waiting` | the cause is gone | *begin* |
//! | `Ready` | the agent starts the step; the job is paused | `Running`; `Paused` |
//! | `Running`, `Asking` | the step succeeds, or is approved | *next* |
//! | *next* | the next step is in this group; in a later one; there is none | *begin*; `Later`; `Done` |
//! | *begin*, `Ready`, `Running` | the step fails, or the agent never calls | `Failed`, or `Dropped` within `tolerate` |
//! | `Running` | the result is unknown | `Interrupted`, which still accepts a late result |
//! | `Failed`, `Interrupted` | a user retries; skips | *begin*; *next* |
//! | `Ready` | a user skips this machine by name | *next* |
//! | any open phase | a user cancels | `Cancelled` |
//!
//! A machine runs its `always` steps before it becomes `Failed`, `Dropped` or `Cancelled` (`cleanup`).

mod agent;
mod blocks;
mod cleanup;
mod conditions;
mod control;
mod delegates;
mod enroll;
mod flow;
mod inspection;
mod orders;
mod plan;
mod reports;
mod scheduler;
mod secrets;
mod table;
mod variables;

pub use agent::AgentAction;
pub use plan::ERASE_DISKS;
pub(super) use plan::serials_to_erase;
pub use plan::{JobPlan, Unavailable};
pub use secrets::JobSecret;
pub(super) use table::JobTables;

use std::sync::Arc;

use uuid::Uuid;

use super::boot::bootenv::BootenvSource;
use super::budgets::Budget;
use super::row::{RowKey, StateRow};
use super::table::{Context, Meta, State};
use crate::command::{Effect, JobCommand, JobOrder, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::{
    Actor, Agents, DiskConsent, Feature, Job, JobPhase, JobStatus, JobStep, LapsedStep, Machine,
    Output, Run, RunChange, RunPhase, Sha256, Timestamp,
};

/// For how long a job is kept after its end, in seconds.
const KEPT_SECS: u64 = 30 * 24 * 3600;

/// Beyond so many jobs, machines in jobs, or bytes of logs, the oldest jobs are deleted earlier.
const KEPT_MAX: (usize, usize, u64) = (2000, 100_000, 2 << 30);

/// The same for what jobs cost in memory. It leaves room for the largest order.
const KEPT_COST_MAX: u64 = Budget::Jobs.size() - Job::COST_MAX;

/// How many results a machine keeps while jobs are beyond their budget. A late report may need the one before the last.
const RESULTS_MIN: usize = 2;

/// The most steps that one command ends for their time.
const OVERDUE_MAX: usize = 1000;

/// Why a job has its phase.
#[derive(Clone)]
enum JobReason {
    Text(String),
    Lapse(Box<LapsedStep>),
}

impl From<String> for JobReason {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl JobReason {
    /// The two fields in which rows and alerts have it.
    fn into_fields(self) -> (String, Option<Box<LapsedStep>>) {
        match self {
            Self::Text(text) => (text, None),
            Self::Lapse(step) => (String::new(), Some(step)),
        }
    }
}

impl State {
    /// A job, and how far it has come.
    pub fn job(&self, id: u64) -> Option<(&Arc<Job>, &JobStatus)> {
        self.jobs.jobs.get(&id).zip(self.jobs.statuses.get(&id))
    }

    /// All jobs, the oldest first.
    pub fn all_jobs(&self) -> impl DoubleEndedIterator<Item = (&Arc<Job>, &JobStatus)> {
        self.jobs.jobs.values().zip(self.jobs.statuses.values())
    }

    /// One machine in one job.
    pub fn run_of(&self, job: u64, machine: Uuid) -> Option<&Arc<Run>> {
        self.jobs.runs.get(&(job, machine))
    }

    /// All machines of a job, in the order of their UUIDs.
    pub fn runs(&self, job: u64) -> impl Iterator<Item = &Arc<Run>> {
        self.jobs
            .runs
            .range((job, Uuid::nil())..=(job, Uuid::max()))
            .map(|(_, run)| run)
    }

    /// The machines of a job that have this phase, in the order of their names.
    pub fn runs_in(&self, job: u64, phase: RunPhase) -> impl Iterator<Item = &Arc<Run>> {
        let machines = self.jobs.by_phase.get(&(job, phase)).into_iter().flatten();
        machines.filter_map(move |(_, machine)| self.run_of(job, *machine))
    }

    /// How many machines of a job are in the phases for which `counts` holds.
    pub fn count_runs(&self, job: u64, counts: impl Fn(RunPhase) -> bool) -> usize {
        let phases = RunPhase::ALL.into_iter().filter(|it| counts(*it));
        phases
            .filter_map(|it| self.jobs.by_phase.get(&(job, it)))
            .map(|it| it.len())
            .sum()
    }

    /// How many steps of all jobs are running.
    pub fn running_steps(&self) -> usize {
        self.jobs.running.len()
    }

    /// The job that a machine is in. While a command inspects a failed machine, it is the job of that command.
    pub fn open_run(&self, machine: Uuid) -> Option<&Run> {
        self.open_runs_of(machine).next_back()
    }

    /// The job that a machine is in, and then that of a command that inspects it.
    pub(super) fn open_runs_of(&self, machine: Uuid) -> impl DoubleEndedIterator<Item = &Run> {
        let jobs = self.jobs.job_of.range((machine, 0)..=(machine, u64::MAX));
        jobs.filter_map(move |(_, job)| self.run_of(*job, machine).map(Arc::as_ref))
    }

    /// The steps that a machine may still do in its job, with their numbers. The present one is among them.
    pub(super) fn steps_left<'a>(
        &'a self,
        run: &'a Run,
    ) -> impl Iterator<Item = (usize, &'a JobStep)> {
        // A retry after a clean-up begins its workflow again.
        let first = run
            .failure
            .as_ref()
            .map_or(run.step, |failure| failure.from.min(run.step));
        let open = self.job(run.job).filter(|_| run.phase.is_open());
        open.into_iter()
            .flat_map(|(job, _)| job.steps_of(run))
            .filter(move |(number, _)| *number >= first)
    }

    /// The outputs that a machine has left in a job. For the nil UUID, the newest of each name.
    pub fn outputs(&self, job: u64, machine: Uuid) -> impl Iterator<Item = &Output> {
        let from = self.jobs.outputs.range((job, machine, String::new())..);
        from.map(|(_, it)| it.as_ref())
            .take_while(move |it| (it.job, it.machine) == (job, machine))
    }

    /// The agents of a machine.
    pub fn agents_of(&self, machine: Uuid) -> Option<&Agents> {
        self.jobs.agents.get(&machine).map(Arc::as_ref)
    }

    /// The digests of all logs.
    pub fn logs(&self) -> impl Iterator<Item = Sha256> {
        self.jobs.logs.keys().copied()
    }

    /// Whether further logs are kept. Only jobs that have ended are deleted to make room.
    pub fn has_room_for_logs(&self) -> bool {
        self.jobs.log_octets < 2 * KEPT_MAX.2
    }

    /// Whether a blob is a log.
    pub fn is_log(&self, sha256: &Sha256) -> bool {
        self.jobs.logs.contains_key(sha256)
    }

    /// Whether [`JobCommand::Tidy`] would do anything.
    pub fn has_jobs_to_tidy(&self, now: Timestamp) -> bool {
        self.overdue(now).next().is_some() || self.outdated_job(now).is_some()
    }

    /// The user on whose permissions a job runs.
    pub fn user_of_job<'a>(&'a self, job: &'a Job) -> &'a Actor {
        let status = self.jobs.statuses.get(&job.id);
        let successor = status.and_then(|it| it.taken_by.as_ref());
        successor.unwrap_or(&job.ordered_by)
    }

    /// The number of the next job.
    pub(super) fn next_job(&self) -> u64 {
        let newest = self.jobs.jobs.keys().next_back().copied();
        newest.max(self.meta.deleted_job).map_or(1, |last| last + 1)
    }

    /// Refuses a change of a machine that is in a job.
    pub(super) fn check_in_no_job(&self, machine: &Machine) -> Result<(), Rejection> {
        self.open_run(machine.uuid).map_or(Ok(()), |Run { job, name, .. }| {
            Err(Rejection::Conflict(format!(
                "machine `{name}` is in job {job}; wait for that, or run `muster jobs cancel {job} {name}`"
            )))
        })
    }

    pub(super) fn execute_job(
        &mut self,
        context: Context<'_>,
        command: &JobCommand,
    ) -> Result<Effect, Rejection> {
        match command {
            JobCommand::Order(order) => return self.order_job(context, order).map(Effect::Job),
            JobCommand::Steer { job, how, machines } => {
                self.steer(context, *job, *how, machines)?
            }
            JobCommand::Delete { job } => self.delete_job(context, *job)?,
            JobCommand::Start {
                job,
                machine,
                by,
                delegate,
                ..
            } => {
                let agent = delegate.unwrap_or(*machine);
                self.start_step(context, command, *machine, (agent, *by))?;
                self.schedule_job(context, *job);
            }
            JobCommand::Appeared {
                machine,
                start,
                by,
                delegate,
            } => self.agent_appeared(context, *machine, (*start, *delegate), by),
            JobCommand::Report(report) => self.report_step(context, report),
            JobCommand::Tidy => self.tidy_jobs(context),
            JobCommand::Invite { machine, token } => self.invite(context, *machine, *token)?,
            JobCommand::Enroll {
                machine,
                by,
                secret,
            } => self.enroll(context, *machine, *by, *secret)?,
            JobCommand::Bind {
                machine,
                secret,
                host,
            } => self.bind_agent(*machine, *secret, host)?,
            JobCommand::Dismiss { machine } => self.dismiss(*machine),
            JobCommand::Reseal(secret) => self.reseal_job_secret(secret),
        }
        Ok(Effect::Done)
    }

    pub(super) fn order_job(
        &mut self,
        context: Context<'_>,
        order: &JobOrder,
    ) -> Result<u64, Rejection> {
        let plan = self.plan(order, context.actor, context.at);
        if let Some(why) = plan.refusal() {
            return Err(Rejection::Conflict(why));
        }
        let JobPlan { job, runs, .. } = plan;
        if self.may_not_run(context.actor, &job, runs.iter()) {
            return Err(lost_on_the_way(context.actor));
        }
        let (id, job) = (job.id, Arc::new(job));
        let status = JobStatus {
            job: id,
            name: job.name.clone(),
            phase: JobPhase::Running,
            group: 0,
            is_held: false,
            why: String::new(),
            lapsed: Vec::new(),
            since: context.at,
            taken_by: None,
            is_cancelled: false,
            chosen: Vec::new(),
            silent: Vec::new(),
        };
        self.put(RowKey::Job(id), Some(StateRow::Job(Arc::clone(&job))));
        self.changed(context, ChangeAction::Created, Subject::Job(status.clone()));
        self.put(RowKey::JobStatus(id), Some(StateRow::JobStatus(status)));
        for mut run in runs {
            (run.step, run.phase) = match job.steps_of(&run).next() {
                Some((step, first)) if first.group == 0 => (step, RunPhase::Queued),
                Some((step, _)) => (step, RunPhase::Later),
                None => (0, RunPhase::Done),
            };
            if self.supports(Feature::DiskGrants) {
                let consent = DiskConsent {
                    // Pools and rules have no sender, and were given their machines to erase.
                    reinstall: context.consent.reinstall || !self.is_user(context.actor),
                    ..context.consent.clone()
                };
                run.grants = self.grants_of_run(&job, &run, |machine, taking| {
                    self.grant(machine, taking, &consent)
                });
            }
            self.put_run(run);
        }
        self.schedule_job(context, id);
        Ok(id)
    }

    fn overdue(&self, now: Timestamp) -> impl Iterator<Item = Uuid> {
        self.jobs
            .deadlines
            .iter()
            .take_while(move |(at, _)| *at <= now)
            .map(|(_, machine)| *machine)
    }

    /// The oldest job that has ended, if it is due to be deleted. The newest job stays, so that no number comes twice.
    fn outdated_job(&self, now: Timestamp) -> Option<u64> {
        let JobTables {
            jobs,
            statuses,
            runs,
            log_octets,
            ..
        } = &*self.jobs;
        let oldest = statuses
            .values()
            .take(statuses.len().saturating_sub(1))
            .find(|it| !it.phase.is_open())?;
        let is_full =
            jobs.len() > KEPT_MAX.0 || runs.len() > KEPT_MAX.1 || *log_octets > KEPT_MAX.2;
        let is_costly = self.spent(Budget::Jobs) > KEPT_COST_MAX;
        (is_full || is_costly || oldest.since.plus_secs(KEPT_SECS) <= now).then_some(oldest.job)
    }

    fn tidy_jobs(&mut self, context: Context<'_>) {
        for machine in Vec::from_iter(self.overdue(context.at).take(OVERDUE_MAX)) {
            self.time_out(context, machine);
        }
        if let Some(job) = self.outdated_job(context.at) {
            self.remove_job(job);
        }
    }

    fn delete_job(&mut self, context: Context<'_>, job: u64) -> Result<(), Rejection> {
        let status = self.jobs.statuses.get(&job).cloned();
        let status = status.ok_or_else(|| no_job(job))?;
        if status.phase.is_open() {
            return Err(Rejection::Conflict(format!(
                "job {job} has not ended; wait for that, or run `muster jobs cancel {job}`"
            )));
        }
        let meta = Meta {
            deleted_job: self.meta.deleted_job.max(Some(job)),
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.remove_job(job);
        self.changed(context, ChangeAction::Deleted, Subject::Job(status));
        Ok(())
    }

    fn remove_job(&mut self, job: u64) {
        for machine in Vec::from_iter(self.runs(job).map(|it| it.machine)) {
            self.put(RowKey::Run(job, machine), None);
        }
        self.put(RowKey::JobStatus(job), None);
        self.put(RowKey::Job(job), None);
    }

    /// Changes the row of a job, without an event.
    fn change_status(&mut self, job: u64, change: impl FnOnce(&mut JobStatus)) {
        let Some(known) = self.jobs.statuses.get(&job) else {
            return;
        };
        let mut status = known.clone();
        change(&mut status);
        if status != *known {
            self.put(RowKey::JobStatus(job), Some(StateRow::JobStatus(status)));
        }
    }

    /// Writes the row of a machine, without an event.
    pub(super) fn put_run(&mut self, mut run: Run) {
        if self.is_overspent(Budget::Jobs) {
            let oldest = run.results.len().saturating_sub(RESULTS_MIN);
            run.results = run.results.split_off(oldest);
        }
        self.put(
            RowKey::Run(run.job, run.machine),
            Some(StateRow::Run(Arc::new(run))),
        );
    }

    /// Gives a machine a phase, and says so. A deadline is so many seconds away.
    fn set_phase(
        &mut self,
        context: Context<'_>,
        run: Run,
        phase: RunPhase,
        deadline_secs: Option<u64>,
    ) {
        let Run {
            job,
            machine,
            step,
            delegate,
            ..
        } = run;
        let deadline = deadline_secs.map(|secs| context.at.plus_secs(secs));
        let mut run = Run {
            phase,
            deadline,
            since: context.at,
            ..run
        };
        match run.bootenv.take_if(|_| !phase.is_open()) {
            Some(last) => self.set_bootenv(context, machine, &last, BootenvSource::Run(&mut run)),
            None => self.put_run(run),
        }
        self.changed(
            context,
            ChangeAction::Updated,
            Subject::Run(RunChange {
                job,
                machine,
                step,
                phase,
                delegate,
                lapse: None,
            }),
        );
    }

    /// Gives a job a phase, and says so. Its outputs end with it.
    fn set_job_phase(
        &mut self,
        context: Context<'_>,
        job: u64,
        phase: JobPhase,
        is_held: bool,
        why: impl Into<JobReason>,
    ) {
        let Some(known) = self.jobs.statuses.get(&job).cloned() else {
            return;
        };
        let (why, lapsed) = JobReason::into_fields(why.into());
        let status = JobStatus {
            phase,
            is_held,
            why,
            lapsed: Vec::from_iter(lapsed.map(|step| *step)),
            since: context.at,
            ..known
        };
        self.put(
            RowKey::JobStatus(job),
            Some(StateRow::JobStatus(status.clone())),
        );
        self.changed(context, ChangeAction::Updated, Subject::Job(status));
        if !phase.is_open() {
            let all = self
                .jobs
                .outputs
                .range((job, Uuid::nil(), String::new())..)
                .map(|(key, _)| key.clone());
            for (job, machine, name) in Vec::from_iter(all.take_while(|(of, ..)| *of == job)) {
                self.put(RowKey::Output(job, machine, name), None);
            }
        }
    }
}

fn no_job(job: u64) -> Rejection {
    Rejection::NotFound {
        kind: "job".to_owned(),
        key: job.to_string(),
    }
}

/// For a permission that was taken away after a node had checked it.
fn lost_on_the_way(actor: &Actor) -> Rejection {
    Rejection::Conflict(format!(
        "user `{}` no longer has the permissions for this job; ask an administrator",
        actor.0
    ))
}
