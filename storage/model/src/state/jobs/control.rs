//! What people can say about a job: pause, resume, cancel, retry, skip and approve.

use std::collections::BTreeSet;
use std::sync::Arc;

use uuid::Uuid;

use super::{lost_on_the_way, no_job};
use crate::access::Permissions;
use crate::command::{Rejection, Steering};
use crate::state::PAUSED;
use crate::state::access::lost_permissions::can_lose_permissions;
use crate::state::table::{Context, State};
use crate::{Job, JobPhase, Run, RunPhase, StepOutcome, StepWork};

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
            Steering::Cancel => {
                let meant = self.meant(id, how, machines)?;
                let may_be_second = self.is_cancelled(id) || !machines.is_empty();
                self.cancel(context, &job, (meant, may_be_second), &said);
            }
            Steering::Skip
                if self.is_pool_job(id)
                    && self
                        .runs(id)
                        .any(|run| self.claim_of(run.machine).is_some()) =>
            {
                return refuse(format!(
                    "job {id} is a claim workflow, which needs all of its steps; run `muster jobs retry {id}`"
                ));
            }
            Steering::Skip if self.is_pool_job(id) => {
                return refuse(format!(
                    "job {id} is a release, which needs all of its steps; run `muster jobs retry {id}`, or give \
                     the pool another `release_workflow` and release the machine again"
                ));
            }
            Steering::Retry | Steering::Skip | Steering::Approve => {
                for run in self.meant(id, how, machines)? {
                    self.decide(context, &job, run, how, &said);
                }
            }
        }
        self.settle_job(context, &job);
        Ok(())
    }

    /// Lets a job run on the permissions of whoever resumes it, unless its user still has them.
    fn take_over(&mut self, context: Context<'_>, job: &Job) -> Result<(), Rejection> {
        if self.may_not_run(context.actor, job, self.open_runs(job.id)) {
            return Err(lost_on_the_way(context.actor));
        }
        if self.user_of_job(job) != context.actor && !self.has_its_permissions(job) {
            self.change_status(job.id, |it| it.taken_by = Some(context.actor.clone()));
        }
        Ok(())
    }

    /// Whether the user of a job still has the permissions for it.
    fn has_its_permissions(&self, job: &Job) -> bool {
        let user = self.user_of_job(job);
        let may = |permissions: Permissions| {
            permissions
                .check_steps(self, job, self.open_runs(job.id))
                .is_ok()
        };
        !can_lose_permissions(user) || Permissions::of_user(self, &user.0).is_some_and(may)
    }

    fn open_runs(&self, job: u64) -> impl Iterator<Item = &Run> {
        let runs = self.runs(job).map(Arc::as_ref);
        runs.filter(|it| it.phase.is_open())
    }

    /// The machines that are meant. It is an error if one of them is in the wrong phase, or if there is none.
    fn meant(&self, job: u64, how: Steering, machines: &[Uuid]) -> Result<Vec<Run>, Rejection> {
        let is_meant = BTreeSet::from_iter(machines);
        let mut chosen = Vec::new();
        for run in self
            .runs(job)
            .filter(|it| is_meant.is_empty() || is_meant.contains(&it.machine))
        {
            // Without a name, this would also skip the steps that healthy machines are about to begin.
            let skips_wait =
                how == Steering::Skip && !machines.is_empty() && self.can_skip_wait(run);
            if how.fits(run.phase) || skips_wait {
                self.check_not_inspected(run)?;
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

    /// Whether nothing of a machine's step has begun, and only its own agent can begin it. A step with `one` would be
    /// skipped for all machines, although another one could do it.
    fn can_skip_wait(&self, run: &Run) -> bool {
        run.phase == RunPhase::Ready
            && run.order.is_none()
            && run.delegate.is_none()
            && run.after_reboot.is_none()
            && self
                .job(run.job)
                .is_some_and(|(job, _)| !job.is_one(run.step))
    }

    /// Takes machines out of a job, and ends it if they are its last. They do their steps of `always` first, unless
    /// they were cancelled before.
    fn cancel(
        &mut self,
        context: Context<'_>,
        job: &Job,
        (runs, may_be_second): (Vec<Run>, bool),
        said: &str,
    ) {
        let cleans = |run: &&Run| {
            let is_second = may_be_second && run.was_cancelled();
            !is_second && self.failure_of(job, run, RunPhase::Cancelled).is_some()
        };
        let cleaning = BTreeSet::from_iter(runs.iter().filter(cleans).map(|it| it.machine));
        let is_whole = runs.len() == self.count_runs(job.id, RunPhase::is_open);
        let may_clean = !is_whole || self.cancel_job(context, job, !cleaning.is_empty(), said);
        // Those that leave come first, so that none of them stays chosen for a step of `always`.
        let (staying, leaving): (Vec<_>, Vec<_>) = runs
            .into_iter()
            .partition(|it| may_clean && cleaning.contains(&it.machine));
        for mut run in leaving {
            self.call_off(context, job, &mut run, said);
            self.leave_at_once(context, job, run, RunPhase::Cancelled);
        }
        for run in staying {
            self.clean_up(context, job, run, said);
        }
    }

    /// Ends a job, or lets it go on for its steps of `always`, and says whether it goes on. These steps need the permissions of
    /// its user, or of whoever cancels it.
    fn cancel_job(
        &mut self,
        context: Context<'_>,
        job: &Job,
        has_cleanup: bool,
        said: &str,
    ) -> bool {
        let without =
            |why: &str| format!("{said}; the steps of `always` were not done, because {why}");
        let why = if !has_cleanup {
            said.to_owned()
        } else if self.is_paused() {
            without("the cluster was restored")
        } else if !self.has_its_permissions(job) && self.take_over(context, job).is_err() {
            without("permissions for them are missing")
        } else {
            self.change_status(job.id, |status| status.is_cancelled = true);
            self.set_job_phase(context, job.id, JobPhase::Running, false, said.to_owned());
            return true;
        };
        self.set_job_phase(context, job.id, JobPhase::Cancelled, false, why);
        false
    }

    /// Lets a machine that is cancelled do its steps of `always`. First it ends one of them, or what cannot be stopped.
    fn clean_up(&mut self, context: Context<'_>, job: &Job, mut run: Run, said: &str) {
        let failure = self.failure_of(job, &run, RunPhase::Cancelled);
        let is_at_one = failure
            .as_ref()
            .is_some_and(|it| it.cleanup.contains(&run.step));
        let is_rebooting =
            run.after_reboot.is_some() || job.work(run.step) == Some(&StepWork::Reboot);
        let is_unstoppable = self.may_flash(run.machine)
            || is_rebooting
            || job.task(run.step).is_some_and(|it| it.unstoppable);
        if is_at_one || is_unstoppable && run.phase == RunPhase::Running {
            return self.put_run(Run { failure, ..run });
        }
        self.call_off(context, job, &mut run, said);
        self.leave(context, job, run, RunPhase::Cancelled);
    }

    fn call_off(&mut self, context: Context<'_>, job: &Job, run: &mut Run, said: &str) {
        self.withdraw_orders(context, job, run, said);
        if run.phase == RunPhase::Running {
            run.note(context, StepOutcome::Cancelled, said, None);
        }
    }

    /// Approves, retries or skips the step of a machine. If it has done `always` since, that is about the whole workflow.
    fn decide(&mut self, context: Context<'_>, job: &Job, mut run: Run, how: Steering, said: &str) {
        self.withdraw_orders(context, job, &mut run, said);
        let has_failed = run.phase == RunPhase::Failed;
        let workflow = run.failure.take_if(|_| has_failed);
        match (how, workflow) {
            (Steering::Retry, Some(it)) => self.advance_run_from(context, job, run, it.from),
            (Steering::Retry, None) => {
                (run.repeats, run.tried) = (0, BTreeSet::new());
                self.begin(context, job, run);
            }
            (Steering::Skip, workflow) => {
                (run.start, run.delegate, run.since) = (None, None, context.at);
                run.note(context, StepOutcome::Skipped, said, None);
                self.restore_bootenv(context, job, &mut run);
                let next = workflow.map_or(run.step + 1, |it| it.until);
                self.advance_run_from(context, job, run, next);
            }
            _ => self.finish_step(context, job, run, said),
        }
    }
}

impl Run {
    fn was_cancelled(&self) -> bool {
        let failure = self.failure.as_ref();
        failure.is_some_and(|it| it.phase == RunPhase::Cancelled)
    }
}
