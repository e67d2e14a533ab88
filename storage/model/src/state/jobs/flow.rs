//! Moves one machine from step to step.

use std::collections::BTreeSet;
use std::sync::Arc;

use uuid::Uuid;

use super::JobReason;
use super::blocks::StepEntry;
use super::plan::BOOT_SECS;
use crate::state::DISCOVERY;
use crate::state::table::{Context, State};
use crate::{
    GrantLapse, Job, LapsedStep, Run, RunPhase, ScriptLog, StepOutcome, StepResult, StepWork,
};

/// How long an agent that should be running may take to ask for its step, in seconds.
pub(super) const AGENT_SECS: u32 = 180;

/// The same, if another machine can do the step in its place.
pub(super) const PASS_ON_SECS: u32 = 30;

/// The most results that are kept for one machine in a job.
const RESULTS_MAX: usize = 2 * Job::STEPS_MAX;

/// The longest message of a result, in characters.
const MESSAGE_MAX: usize = 500;

impl Run {
    /// Notes how the present attempt has ended.
    pub(super) fn note(
        &mut self,
        context: Context<'_>,
        outcome: StepOutcome,
        message: &str,
        log: Option<ScriptLog>,
    ) {
        if self.results.len() >= RESULTS_MAX {
            self.results.remove(0);
        }
        self.results.push(StepResult {
            step: self.step,
            start: self.start.map(|it| it.id),
            outcome,
            message: one_line(message),
            lapse: None,
            log,
            began_at: self.since,
            ended_at: context.at,
            delegate: self.delegate,
            files: Vec::new(),
        });
    }

    /// Whether it was cancelled during its present step, which therefore must not run again.
    pub(super) fn is_called_off(&self) -> bool {
        let failure = self.failure.as_ref();
        failure.is_some_and(|failure| !failure.cleanup.contains(&self.step))
    }

    /// Says how its present step has ended badly.
    fn what_ended(&self, job: &Job, how: &str) -> JobReason {
        let work = job.work(self.step);
        if let Some((work, lapse)) = work.zip(self.lapse()) {
            return JobReason::Lapse(Box::new(LapsedStep {
                work: work.clone(),
                machine: self.name.clone(),
                lapse: lapse.clone(),
                is_cleanup: self.failure.is_some(),
            }));
        }
        let work = work.map(ToString::to_string).unwrap_or_default();
        JobReason::Text(format!(
            "`{work}` {how} on {}: {}",
            self.name,
            self.message()
        ))
    }

    /// The same machine at another step, which it has not begun.
    pub(super) fn at_step(self, job: &Job, step: usize) -> Self {
        let around = job.blocks_of(step).map(|(number, _)| number);
        Self {
            step,
            start: None,
            order: None,
            after_reboot: None,
            repeats: 0,
            entered: around.filter(|it| self.entered.contains(it)).collect(),
            delegate: None,
            tried: BTreeSet::new(),
            former_bootenv: None,
            ..self
        }
    }
}

/// What a machine says, as a short line without control characters.
pub(super) fn one_line(message: &str) -> String {
    message
        .trim()
        .chars()
        .take(MESSAGE_MAX)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

impl State {
    /// The open run of a machine, with its job.
    pub(super) fn work_of(&self, machine: Uuid) -> Option<(Arc<Job>, Run)> {
        let run = self.open_run(machine)?;
        Some((Arc::clone(self.job(run.job)?.0), run.clone()))
    }

    /// Begins the present step of a machine that has a place.
    pub(super) fn begin(&mut self, context: Context<'_>, job: &Job, run: Run) {
        let mut run = Run {
            start: None,
            order: None,
            since: context.at,
            // It has a place, also if it leaves this step out.
            phase: if run.phase.has_slot() {
                run.phase
            } else {
                RunPhase::Ready
            },
            ..run
        };
        if !self.lets_steps_begin(job.id) {
            return self.set_phase(context, run, RunPhase::Paused, None);
        }
        if self.must_wait(job, &run) {
            return self.set_phase(context, run, RunPhase::Waiting, None);
        }
        let may_pass_on = match self.enter_blocks(context, job, &mut run) {
            Ok(StepEntry::Skips { until }) => {
                return self.advance_run_from(context, job, run, until);
            }
            Ok(StepEntry::Begins { may_pass_on }) => may_pass_on,
            Err(why) => return self.fail_step(context, job, run, &why),
        };
        if run.delegates.contains_key(&run.step) {
            return self.delegate(context, job, run);
        }
        if matches!(job.work(run.step), Some(StepWork::Install(_)))
            && let Some(lapse) = self
                .lapse_of_step(job, &run)
                .or_else(|| self.lapse_of_passphrase(run.machine))
        {
            return self.fail_lapsed_step(context, job, run, lapse);
        }
        let timeout = job.steps.get(run.step).map(|it| it.timeout_secs);
        let (phase, secs) = match job.work(run.step) {
            Some(StepWork::Approve(_)) => (RunPhase::Asking, None),
            Some(StepWork::Task(_) | StepWork::Reboot) => match self.is_up(job, &run) {
                true if may_pass_on => (RunPhase::Ready, Some(PASS_ON_SECS)),
                true => (RunPhase::Ready, Some(AGENT_SECS)),
                false => (RunPhase::Ready, Some(BOOT_SECS)),
            },
            // These wait for a restart, which the agent does if it calls.
            Some(StepWork::Install(_) | StepWork::Boot(_)) if !job.power => {
                (RunPhase::Ready, timeout)
            }
            _ => (RunPhase::Running, timeout),
        };
        // Orders are given in the name of the job's user, and not of the machine that has freed the place.
        let user = self.user_of_job(job).clone();
        let ordering = Context {
            actor: &user,
            ..context
        };
        match self.give_orders(ordering, job, &mut run) {
            Ok(has_order) => {
                run.order = has_order.then_some(context.revision);
                self.set_phase(context, run, phase, secs.map(u64::from));
            }
            Err(why) => self.fail_step(context, job, run, &why.to_string()),
        }
    }

    /// Whether its agent should be running. It may be booting after the step before, or because a person has fixed it.
    fn is_up(&self, job: &Job, run: &Run) -> bool {
        let says_nothing = |result: &StepResult| {
            result.outcome == StepOutcome::Skipped
                || job.steps.get(result.step).is_some_and(|it| {
                    it.delegate.is_some() || matches!(it.work, StepWork::Approve(_))
                })
        };
        let mut newest_first = run.results.iter().rev();
        let last = newest_first.find(|it| !says_nothing(it));
        // A dead machine must not hold up the end of a job for long.
        let has_failed_script =
            |it: &StepResult| run.failure.is_some() && job.task(it.step).is_some();
        last.is_none_or(|it| {
            it.outcome == StepOutcome::Done && job.task(it.step).is_some() || has_failed_script(it)
        })
    }

    /// Takes a machine to its next step.
    pub(super) fn advance_run(&mut self, context: Context<'_>, job: &Job, run: Run) {
        let from = run.step + 1;
        self.advance_run_from(context, job, run, from);
    }

    /// Takes a machine to the first of its steps from this one on. It keeps its place if that is in the same group.
    pub(super) fn advance_run_from(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: Run,
        from: usize,
    ) {
        let is_due = |step: &usize| {
            run.failure
                .as_ref()
                .is_none_or(|it| it.cleanup.contains(step))
        };
        let steps = job.steps_of(&run).map(|(number, _)| number);
        let next = steps.filter(is_due).find(|it| *it >= from);
        self.finish_choices(job, &run, next);
        let Some(step) = next else {
            let (step, phase) = match &run.failure {
                Some(failure) => (failure.step, failure.phase),
                None => (run.step, RunPhase::Done),
            };
            return self.set_phase(context, run.at_step(job, step), phase, None);
        };
        let has_slot = run.phase.has_slot();
        let group = self.job(job.id).map(|(_, status)| status.group);
        let run = run.at_step(job, step);
        match job.group_of(step) == group {
            true if has_slot => self.begin(context, job, run),
            true => self.set_phase(context, run, RunPhase::Queued, None),
            false => self.set_phase(context, run, RunPhase::Later, None),
        }
    }

    /// Ends the present step of a machine well.
    pub(super) fn finish_step(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        message: &str,
    ) {
        run.note(context, StepOutcome::Done, message, None);
        self.advance_run(context, job, run);
    }

    /// Ends the present step of a machine, which no script has begun, as failed.
    pub(super) fn fail_step(&mut self, context: Context<'_>, job: &Job, run: Run, why: &str) {
        self.stop_run(context, job, run, StepOutcome::Failed, why, None);
    }

    /// The same for a step whose grant no longer holds.
    pub(super) fn fail_lapsed_step(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        lapse: GrantLapse,
    ) {
        run.note(context, StepOutcome::Failed, "", None);
        if let Some(result) = run.results.last_mut() {
            result.lapse = Some(Box::new(lapse));
        }
        self.follow_failure(context, job, run, StepOutcome::Failed);
    }

    /// Ends the present step of a machine badly.
    pub(super) fn stop_run(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        outcome: StepOutcome,
        why: &str,
        log: Option<ScriptLog>,
    ) {
        // A script, an installer or a flash may still be at work, so only a person gives those up.
        let may_be_at_work = matches!(
            job.work(run.step),
            Some(StepWork::Task(_) | StepWork::Install(_) | StepWork::Firmware(_))
        );
        let outcome = match job.is_independent && !may_be_at_work {
            true => StepOutcome::Failed,
            false => outcome,
        };
        run.note(context, outcome, why, log);
        self.follow_failure(context, job, run, outcome);
    }

    /// The job goes on without the machine if it tolerates that, and pauses if not. A machine that may still be at work
    /// always keeps its place.
    pub(super) fn follow_failure(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: Run,
        outcome: StepOutcome,
    ) {
        let dropped = self.count_runs(job.id, |it| it == RunPhase::Dropped)
            + self.jobs.count_cleaning(job.id, RunPhase::Dropped);
        let (phase, how) = match outcome {
            StepOutcome::Interrupted => (RunPhase::Interrupted, "was interrupted"),
            // Each step of `always` is tried.
            _ if run.failure.is_some() => {
                let said = run.what_ended(job, "failed");
                self.tell_failed_cleanup(context, job.id, run.machine, said);
                return self.advance_run(context, job, run);
            }
            _ if u32::try_from(dropped).is_ok_and(|it| it < job.tolerate) => {
                return self.leave(context, job, run, RunPhase::Dropped);
            }
            _ => (RunPhase::Failed, "failed"),
        };
        let said = run.what_ended(job, how);
        let machine = run.machine;
        match phase {
            RunPhase::Failed => self.leave(context, job, run, phase),
            _ => self.set_phase(context, run, phase, None),
        }
        self.pause_after_failure(context, job.id, machine, said);
    }

    /// Ends the step of a machine that has been silent for too long, or lets another machine do it.
    pub(super) fn time_out(&mut self, context: Context<'_>, machine: Uuid) {
        let is_overdue = |run: &Run| run.deadline.is_some_and(|it| it <= context.at);
        let Some((job, run)) = self.work_of(machine).filter(|(_, run)| is_overdue(run)) else {
            return;
        };
        let awaits_agent = run.phase == RunPhase::Ready && run.order.is_none();
        let could_pass_on = run.deadline <= Some(run.since.plus_secs(PASS_ON_SECS.into()));
        if awaits_agent && self.was_busy(&run) {
            self.begin(context, &job, run);
        } else if awaits_agent && could_pass_on {
            self.reassign_step(context, &job, run);
        } else {
            self.give_up(context, &job, run);
        }
        self.schedule_job(context, job.id);
    }

    fn give_up(&mut self, context: Context<'_>, job: &Job, run: Run) {
        let minutes = context.at.secs_since(run.since).div_ceil(60);
        let agent = match run.delegate.and_then(|it| self.machine_with_uuid(it)) {
            Some(delegate) => format!("the agent of {}", delegate.name),
            None => "its agent".to_owned(),
        };
        let (outcome, why) = match job.work(run.step) {
            _ if run.phase == RunPhase::Ready && run.order.is_none() => {
                (StepOutcome::Failed, format!("{agent} has not called"))
            }
            Some(StepWork::Task(_)) if run.after_reboot.is_none() => (
                StepOutcome::Interrupted,
                format!("{agent} has sent no result"),
            ),
            Some(work) if work.is_power_action() || matches!(work, StepWork::Install(_)) => (
                StepOutcome::Interrupted,
                "the order has not ended".to_owned(),
            ),
            Some(StepWork::Boot(bootenv)) if bootenv == DISCOVERY => {
                let why = format!(
                    "the machine has not reported its hardware for {minutes} min; check PXE with `muster machines bmc check {}`, and that its subnet has `discovery: true`",
                    run.name
                );
                return self.stop_run(context, job, run, StepOutcome::Interrupted, &why, None);
            }
            _ => (
                StepOutcome::Interrupted,
                "the machine has not come back".to_owned(),
            ),
        };
        let why = format!("{why} for {minutes} min");
        self.stop_run(context, job, run, outcome, &why, None);
    }
}
