//! What people can say about a job: pause, resume, cancel, retry, skip and approve.

use std::sync::Arc;

use uuid::Uuid;

use super::{lost_on_the_way, no_job};
use crate::access::Rights;
use crate::command::{Rejection, Steering};
use crate::state::PAUSED;
use crate::state::lost_rights::can_lose_rights;
use crate::state::row::{Row, RowKey};
use crate::state::table::{Context, State};
use crate::{Job, JobPhase, JobStatus, Run, RunPhase, StepOutcome, Work};

impl Steering {
    /// Whether it can be said about a machine in this phase.
    fn fits(self, phase: RunPhase) -> bool {
        match self {
            Self::Pause | Self::Resume => false,
            Self::Cancel => phase.is_open(),
            Self::Retry | Self::Skip => phase.is_stuck(),
            Self::Approve => phase == RunPhase::Asking,
        }
    }

    /// What was done, for the audit record.
    pub fn done(self) -> &'static str {
        match self {
            Self::Pause => "paused",
            Self::Resume => "resumed",
            Self::Cancel => "cancelled",
            Self::Retry => "retried",
            Self::Skip => "skipped",
            Self::Approve => "approved",
        }
    }
}

impl State {
    pub(super) fn steer(
        &mut self,
        context: Context<'_>,
        id: u64,
        how: Steering,
        machines: &[Uuid],
    ) -> Result<(), Rejection> {
        let (job, phase) = self
            .job(id)
            .map(|(job, status)| (Arc::clone(job), status.phase))
            .ok_or_else(|| no_job(id))?;
        let refuse = |why: String| Err(Rejection::Conflict(why));
        let said = format!("{} {} it", context.actor.0, how.done());
        match how {
            _ if !phase.is_open() => return refuse(format!("job {id} has ended: it is {phase}")),
            Steering::Pause | Steering::Resume if !machines.is_empty() => {
                return refuse("only a whole job can be paused or resumed".to_owned());
            }
            Steering::Pause => self.pause_job(context, id, true, said),
            Steering::Resume if self.is_paused() => return refuse(PAUSED.to_owned()),
            Steering::Resume if phase == JobPhase::Running => {}
            Steering::Resume => {
                self.take_over(context, &job)?;
                self.resume_job(context, id);
            }
            _ => {
                let chosen = self.chosen(id, how, machines)?;
                if how == Steering::Cancel && chosen.len() == self.count_runs(id, RunPhase::is_open)
                {
                    self.set_job_phase(context, id, JobPhase::Cancelled, false, said.clone());
                }
                for run in chosen {
                    self.steer_run(context, &job, run, how, &said);
                }
            }
        }
        self.settle_job(context, &job);
        Ok(())
    }

    /// Lets a job run on the rights of whoever resumes it, unless its user still has them.
    fn take_over(&mut self, context: Context<'_>, job: &Job) -> Result<(), Rejection> {
        if !self.ends_with_rights() {
            return Ok(());
        }
        let runs = self.runs(job.id).map(|it| &**it);
        let open = Vec::from_iter(runs.filter(|it| it.phase.is_open()));
        if self.may_not_run(context.actor, job, open.iter().copied()) {
            return Err(lost_on_the_way(context.actor));
        }
        let user = self.user_of_job(job);
        let may = |rights: Rights| rights.check_steps(self, job, open.iter().copied()).is_ok();
        let stays = user == context.actor || !can_lose_rights(user);
        if stays || Rights::of_user(self, &user.0).is_some_and(may) {
            return Ok(());
        }
        if let Some(known) = self.jobs.statuses.get(&job.id).cloned() {
            let status = JobStatus {
                taken_by: Some(context.actor.clone()),
                ..known
            };
            self.put(RowKey::JobStatus(job.id), Some(Row::JobStatus(status)));
        }
        Ok(())
    }

    /// The machines that are meant. It is an error if one of them is in the wrong phase, or if there is none.
    fn chosen(&self, job: u64, how: Steering, machines: &[Uuid]) -> Result<Vec<Run>, Rejection> {
        let is_meant = std::collections::BTreeSet::from_iter(machines);
        let mut chosen = Vec::new();
        for run in self
            .runs(job)
            .filter(|it| is_meant.is_empty() || is_meant.contains(&it.machine))
        {
            if how.fits(run.phase) {
                chosen.push(Run::clone(run));
            } else if !machines.is_empty() {
                let why = format!(
                    "machine `{}` cannot be {}: in job {job} it is {}",
                    run.name,
                    how.done(),
                    run.phase
                );
                return Err(Rejection::Conflict(why));
            }
        }
        match chosen.is_empty() {
            true => Err(Rejection::Conflict(format!(
                "no machine of job {job} can be {}; see `muster jobs get {job}`",
                how.done()
            ))),
            false => Ok(chosen),
        }
    }

    fn steer_run(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        how: Steering,
        said: &str,
    ) {
        self.withdraw_orders(context, job, &mut run, said);
        match how {
            Steering::Approve => self.finish_step(context, job, run, said),
            Steering::Retry => self.begin(context, job, Run { repeats: 0, ..run }),
            Steering::Skip => {
                (run.start, run.since) = (None, context.at);
                run.note(context, StepOutcome::Skipped, said, None);
                self.step_on(context, job, run);
            }
            Steering::Cancel if run.phase == RunPhase::Running => {
                run.note(context, StepOutcome::Cancelled, said, None);
                self.set_phase(context, run, RunPhase::Cancelled, None);
            }
            _ => self.set_phase(context, run, RunPhase::Cancelled, None),
        }
    }

    /// Cancels the install and the power order of a step, if they are open.
    fn withdraw_orders(&mut self, context: Context<'_>, job: &Job, run: &mut Run, said: &str) {
        let order = run.order.take();
        // The step must not follow their end.
        if order.is_some() {
            self.put_run(run.clone());
        }
        // After a restore the step no longer knows its order, but a machine in a job has no other install.
        if matches!(job.work(run.step), Some(Work::Install(_))) {
            let _ = self.cancel_install(context, run.machine);
        }
        if self
            .power(run.machine)
            .and_then(|it| it.open_order())
            .is_some_and(|it| Some(it.order) == order)
        {
            self.cancel_power(context, run.machine, said);
        }
    }
}
