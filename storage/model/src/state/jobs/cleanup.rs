//! `always`: the steps that a machine does after a failure or a cancel, before it has failed or leaves its job.

use crate::state::table::{Context, State};
use crate::{Block, Job, Run, RunFailure, RunPhase, StepOutcome, StepResult};

impl State {
    pub(super) fn is_cancelled(&self, job: u64) -> bool {
        self.job(job).is_some_and(|(_, status)| status.is_cancelled)
    }

    /// Gives a machine the phase `Failed`, `Dropped` or `Cancelled`, after the steps of `always` if it has any to do.
    pub(super) fn leave(&mut self, context: Context<'_>, job: &Job, mut run: Run, phase: RunPhase) {
        let Some(failure) = self.failure_of(job, &run, phase) else {
            return self.leave_at_once(context, job, run, phase);
        };
        self.restore_bootenv(context, job, &mut run);
        if phase != RunPhase::Failed {
            self.give_up_choices(job.id, run.machine);
        }
        run.failure = Some(failure);
        self.advance_run_from(context, job, run, 0);
    }

    pub(super) fn leave_at_once(
        &mut self,
        context: Context<'_>,
        job: &Job,
        mut run: Run,
        phase: RunPhase,
    ) {
        // A machine that has failed may still be retried.
        if phase != RunPhase::Failed {
            self.restore_bootenv(context, job, &mut run);
            self.give_up_choices(job.id, run.machine);
        }
        self.set_phase(context, run, phase, None);
    }

    /// What a machine does on its way to this phase. None if it has no step of `always` to do.
    ///
    /// One that has failed keeps its place, and a person may retry it. So it cleans up only within its group.
    pub(super) fn failure_of(&self, job: &Job, run: &Run, phase: RunPhase) -> Option<RunFailure> {
        let group = self.job(job.id).map(|(_, status)| status.group);
        let is_due = |(number, block): &(usize, &Block)| match job.has_groups_in(block) {
            true => phase != RunPhase::Failed && job.group_of(block.from) <= group,
            false => run.entered.contains(number),
        };
        let first = match &run.failure {
            Some(done) if run.phase == RunPhase::Failed => done.until,
            _ if phase == RunPhase::Cancelled && !run.phase.is_stuck() => run.step,
            _ => run.step + 1,
        };
        let around = Vec::from_iter(job.blocks_of(run.step).filter(is_due));
        let is_in_always = |block: &Block| block.always.is_some_and(|always| run.step >= always);
        // The `always` of a nested workflow is a part of each workflow around it.
        let cleans_up_inside = around.iter().any(|(_, block)| is_in_always(block));
        let mut failure: Option<RunFailure> = None;
        for (number, block) in around {
            // After a failure in `always` itself, a person may retry that very step.
            let is_retried = phase == RunPhase::Failed && is_in_always(block) && failure.is_none();
            let Some(always) = block.always.filter(|_| !is_retried) else {
                continue;
            };
            // A machine that has not begun may stand in for one that has, or have no other steps in the workflow.
            let has_begun =
                run.entered.contains(&number) || is_in_always(block) || cleans_up_inside;
            let is_its =
                |step: &usize| job.is_step_of(run, *step) && (has_begun || job.is_one(*step));
            let outermost = failure.get_or_insert_with(|| RunFailure {
                step: run.failure.as_ref().map_or(run.step, |it| it.step),
                phase,
                cleanup: Vec::new(),
                from: block.from,
                until: block.until,
            });
            let steps = always.max(first)..block.until;
            outermost.cleanup.extend(steps.filter(is_its));
        }
        let mut failure = failure?;
        failure
            .cleanup
            .retain(|step| Self::may_clean_up(run, *step));
        failure.cleanup.sort_unstable();
        failure.cleanup.dedup();
        Some(failure).filter(|it| !it.cleanup.is_empty())
    }

    /// A cancel of the whole job adds no step for a machine that was cancelled before. That one may stand in `always`
    /// only to do a step with `one` for other machines.
    fn may_clean_up(run: &Run, step: usize) -> bool {
        match &run.failure {
            Some(earlier) if earlier.phase == RunPhase::Cancelled => {
                earlier.cleanup.contains(&step)
            }
            _ => true,
        }
    }

    /// Whether a machine would do a step of `always` that destroys data, if it were cancelled now.
    pub(in crate::state) fn erases_on_cancel(&self, job: &Job, run: &Run) -> bool {
        let failure = self.failure_of(job, run, RunPhase::Cancelled);
        failure.is_some_and(|failure| failure.cleanup.iter().any(|step| job.destroys(*step)))
    }

    /// What is said of a job that was cancelled, when its machines have cleaned up.
    pub(super) fn after_cancel(&self, job: u64) -> String {
        let has_failed = |run: &Run, result: &StepResult| {
            let is_cleanup = run
                .failure
                .as_ref()
                .is_some_and(|it| it.cleanup.contains(&result.step));
            is_cleanup && result.outcome == StepOutcome::Failed
        };
        let runs = self.runs(job);
        match runs
            .filter(|run| run.results.iter().any(|it| has_failed(run, it)))
            .count()
        {
            0 => "the steps of `always` are done".to_owned(),
            count => format!("a step of `always` has failed on {count} of its machines"),
        }
    }
}
