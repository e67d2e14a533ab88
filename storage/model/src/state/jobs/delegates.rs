//! `delegate_to`: chooses the machine that does a step for another one. That machine need not be in the job.

use uuid::Uuid;

use super::flow::{AGENT_SECS, PASS_ON_SECS};
use super::variables::Variables;
use crate::command::StepReport;
use crate::expression::When;
use crate::state::table::{Context, State};
use crate::{Environment, Job, Machine, NextAction, Run, RunPhase, StepOutcome};

/// With this output, a script that asks to run again asks for another delegate.
const DECLINE: &str = "muster-decline";

impl State {
    /// Offers the present step of a machine to the best machine that can do it now.
    pub(super) fn delegate(&mut self, context: Context<'_>, job: &Job, mut run: Run) {
        let candidates = match self.candidates(job, &run) {
            Ok(candidates) => candidates,
            Err(why) => return self.fail_step(context, job, run, &why),
        };
        // A script that runs again expects what it has left behind.
        let former = run
            .delegate
            .filter(|it| run.repeats > 0 && candidates.contains(it));
        let best = candidates.iter().min_by_key(|it| self.rank(&run, **it));
        let Some(chosen) = former.or(best.copied()) else {
            let step = job.steps.get(run.step).and_then(|it| it.delegate.as_ref());
            let when = step.and_then(|it| it.when.as_ref());
            let meets = when
                .map(|it| format!(", and meets `{it}`"))
                .unwrap_or_default();
            let why = format!(
                "no machine of `delegate_to` has an agent, and is neither locked nor being installed{meets}"
            );
            run.delegate = None;
            return self.fail_step(context, job, run, &why);
        };
        let may_pass_on = former.is_none() && candidates.len() > 1 && !run.tried.contains(&chosen);
        let secs = if may_pass_on {
            PASS_ON_SECS
        } else {
            AGENT_SECS
        };
        run.delegate = Some(chosen);
        self.set_phase(context, run, RunPhase::Ready, Some(secs.into()));
    }

    /// Whether a script says that its machine cannot do the step.
    pub(super) fn is_declined(report: &StepReport) -> bool {
        report.sequel == Some(NextAction::Again) && report.outputs.contains_key(DECLINE)
    }

    /// Gives a declined step to a candidate that has not been tried. The step fails if there is none.
    pub(super) fn pass_on(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        report: &StepReport,
    ) {
        let is_untried =
            |candidate: &Uuid| *candidate != run.worker() && !run.tried.contains(candidate);
        let candidates = self.candidates(job, &run).unwrap_or_default();
        if candidates.iter().any(is_untried) && !run.is_called_off() {
            run.note(context, StepOutcome::Skipped, &report.message, report.log);
            self.reassign_step(context, job, run);
        } else {
            self.stop_run(
                context,
                job,
                run,
                StepOutcome::Failed,
                &report.message,
                report.log,
            );
        }
    }

    /// The machines that can do the step now, in the order of their names.
    fn candidates(&self, job: &Job, run: &Run) -> Result<Vec<Uuid>, String> {
        let undecided = |why| format!("the condition of `delegate_to` cannot be decided: {why}");
        let delegation = job.steps.get(run.step).and_then(|it| it.delegate.as_ref());
        let text = delegation.and_then(|it| it.when.as_deref());
        let when = text.map(When::parse).transpose().map_err(undecided)?;
        let list = run
            .delegates
            .get(&run.step)
            .and_then(|it| job.delegates.get(*it));
        let machines = list
            .into_iter()
            .flatten()
            .filter_map(|it| self.machine_with_uuid(*it));
        let runs_in = job.task(run.step).and_then(|it| it.runs_in);
        let is_free = |machine: &&Machine| {
            self.has_agent(machine)
                && self.lock(machine.uuid).is_none()
                && self.active_install(machine.uuid).is_none()
                && runs_in.is_none_or(|it| {
                    (it == Environment::Os) == self.is_own_os(self.bootenv_of(machine))
                })
        };
        let mut candidates = Vec::new();
        for machine in self.runnable(self.user_of_job(job), machines.filter(is_free)) {
            let variables = Variables::of_step(self, job, run.step, machine);
            let meets = when.as_ref().map_or(Ok(true), |it| variables.holds(it));
            if meets.map_err(undecided)? {
                candidates.push(machine.uuid);
            }
        }
        Ok(candidates)
    }

    /// The lowest is chosen: one that answers, runs its own OS, is not the machine itself, has not failed a step of
    /// this machine (or did so longest ago), and has the least to do.
    fn rank(&self, run: &Run, candidate: Uuid) -> impl Ord + use<> {
        let was_silent = self.silent(run.job).iter().position(|it| *it == candidate);
        let last_failure = run.results.iter().rposition(|result| {
            result.delegate == Some(candidate) && result.outcome == StepOutcome::Failed
        });
        let own = self.open_run(candidate).filter(|it| it.delegate.is_none());
        let has_own_step = own.is_some_and(|it| it.phase.has_slot());
        let steps =
            [RunPhase::Ready, RunPhase::Running].map(|it| self.jobs.delegated(candidate, it).len());
        (
            run.tried.contains(&candidate),
            was_silent,
            self.machine_with_uuid(candidate)
                .is_some_and(|it| !self.is_own_os(self.bootenv_of(it))),
            candidate == run.machine,
            last_failure,
            has_own_step,
            steps.iter().sum::<usize>(),
        )
    }

    /// Whether the agent for which a step waits has run other scripts meanwhile, so that it is not silent.
    pub(super) fn was_busy(&self, run: &Run) -> bool {
        let worker = run.worker();
        let own = self.open_run(worker).filter(|it| it.machine != run.machine);
        let served = self
            .jobs
            .last_served(worker)
            .and_then(|(job, machine)| self.run_of(job, machine));
        let mut others = own.into_iter().chain(served.map(|it| &**it));
        others.any(|other| {
            let job = self.job(other.job).map(|(job, _)| job);
            let is_running = job.is_some_and(|it| it.running_script(other).is_some());
            let mut results = other.results.iter();
            is_running && other.worker() == worker
                || results.any(|it| {
                    it.log.is_some()
                        && it.delegate.unwrap_or(other.machine) == worker
                        && it.ended_at > run.since
                })
        })
    }
}
