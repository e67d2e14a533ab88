//! `when` and `one`: whether a machine does the steps that it comes to, and when it must wait for another machine.

use uuid::Uuid;

use super::variables::Variables;
use crate::expression::When;
use crate::state::table::{Context, State};
use crate::{Block, ChosenMachine, Job, Run, RunPhase, StepOutcome};

/// What a machine does at a step that it comes to.
pub(super) enum StepEntry {
    /// It leaves out all steps before this one.
    Skips { until: usize },
    /// It begins the step. If it was chosen just now and does not answer, another machine may be chosen.
    Begins { may_pass_on: bool },
}

impl State {
    /// The machine that does the steps of a block with `one`.
    pub(super) fn choice(&self, job: u64, block: usize) -> Option<ChosenMachine> {
        let (_, status) = self.job(job)?;
        status.chosen.iter().find(|it| it.block == block).copied()
    }

    /// The machines that were chosen in a job and have not answered, the latest last.
    pub(super) fn silent(&self, job: u64) -> &[Uuid] {
        self.job(job).map_or(&[], |(_, status)| &status.silent)
    }

    /// Whether a machine with a place waits for the one that does its step, or for its turn to reboot. A task without
    /// `reboots` may have run on all machines at once, and must not take them all down.
    pub(super) fn must_wait(&self, job: &Job, run: &Run) -> bool {
        if run.after_reboot.is_some() {
            let is_announced = job.task(run.step).is_some_and(|it| it.reboots);
            let mut rebooting = self.jobs.rebooting(job.id);
            return !is_announced && rebooting.any(|it| it != run.machine);
        }
        let mut choices = job
            .blocks_of(run.step)
            .filter_map(|(block, _)| self.choice(job.id, block));
        choices.any(|it| it.machine != run.machine && !it.is_done)
    }

    /// Decides about the blocks around the step of a machine that it has not begun yet. The error is why a condition
    /// cannot be decided.
    pub(super) fn enter_blocks(
        &mut self,
        context: Context<'_>,
        job: &Job,
        run: &mut Run,
    ) -> Result<StepEntry, String> {
        let around = Vec::from_iter(job.blocks_of(run.step));
        for (number, block) in &around {
            if self
                .choice(job.id, *number)
                .is_some_and(|it| it.machine != run.machine)
            {
                return Ok(StepEntry::Skips { until: block.until });
            }
        }
        for (number, block) in &around {
            if !run.entered.contains(number) && !self.holds(job, run, block)? {
                let when = block.when.as_deref().unwrap_or_default();
                let why = format!("its condition is false: {when}");
                run.note(context, StepOutcome::Skipped, &why, None);
                return Ok(StepEntry::Skips { until: block.until });
            }
            run.entered.insert(*number);
        }
        let mut may_pass_on = false;
        for (number, block) in around.into_iter().filter(|(_, it)| it.one) {
            if self.choice(job.id, number).is_none() {
                let choice = ChosenMachine {
                    block: number,
                    machine: run.machine,
                    is_done: false,
                };
                self.change_status(job.id, |status| status.chosen.push(choice));
                may_pass_on =
                    self.has_other_candidates(job, run) && !self.continues(job, run, block);
            }
        }
        Ok(StepEntry::Begins { may_pass_on })
    }

    fn holds(&self, job: &Job, run: &Run, block: &Block) -> Result<bool, String> {
        let (Some(text), Some(machine)) = (&block.when, self.machine_with_uuid(run.machine)) else {
            return Ok(true);
        };
        let variables = Variables::of_block(self, job, run, block, machine);
        let decided = When::parse(text).and_then(|it| variables.holds(&it));
        decided.map_err(|why| format!("its condition cannot be decided: {why}"))
    }

    /// Whether a block goes on with what this machine has begun: it has done the `one` just before, or cleans up in it.
    fn continues(&self, job: &Job, run: &Run, block: &Block) -> bool {
        let before = block
            .from
            .checked_sub(1)
            .into_iter()
            .flat_map(|it| job.blocks_of(it));
        let mut choices = before.filter_map(|(number, _)| self.choice(job.id, number));
        run.has_stopped_in(block) || choices.any(|it| it.machine == run.machine)
    }

    /// A machine that was silent before is the last hope of its group, and gets the usual time.
    fn has_other_candidates(&self, job: &Job, run: &Run) -> bool {
        let mut queue = self.runs_in(job.id, RunPhase::Queued);
        job.group_of(run.step).is_some_and(|it| job.is_for_one(it))
            && !self.silent(job.id).contains(&run.machine)
            && queue.any(|it| it.machine != run.machine)
    }

    /// Lets another machine do the step that the chosen one has not asked for, or has declined.
    pub(super) fn reassign_step(&mut self, context: Context<'_>, job: &Job, mut run: Run) {
        let silent = run.worker();
        self.change_status(job.id, |status| {
            status.silent.retain(|it| *it != silent);
            status.silent.push(silent);
        });
        if let Some(delegate) = run.delegate.take() {
            run.tried.insert(delegate);
            return self.begin(context, job, run);
        }
        self.give_up_choices(job.id, run.machine);
        self.set_phase(context, run, RunPhase::Queued, None);
    }

    /// Lets other machines do the blocks that a machine was chosen for and has not finished.
    pub(super) fn give_up_choices(&mut self, job: u64, machine: Uuid) {
        let stays = |it: &ChosenMachine| it.is_done || it.machine != machine;
        self.change_status(job, |status| status.chosen.retain(stays));
    }

    /// Notes the blocks that a machine was chosen for and leaves for its next step. One in which it has stopped is not
    /// done: it waits for a retry, or goes to another machine.
    pub(super) fn finish_choices(&mut self, job: &Job, run: &Run, next: Option<usize>) {
        let may_be_retried = run
            .failure
            .as_ref()
            .is_some_and(|it| it.phase == RunPhase::Failed);
        let stays = |choice: &mut ChosenMachine| {
            let own = job
                .blocks
                .get(choice.block)
                .filter(|_| choice.machine == run.machine);
            let left =
                own.filter(|block| !choice.is_done && next.is_none_or(|it| it >= block.until));
            let Some(block) = left else {
                return true;
            };
            choice.is_done = !run.has_stopped_in(block);
            choice.is_done || may_be_retried
        };
        self.change_status(job.id, |status| status.chosen.retain_mut(stays));
    }
}

impl Run {
    /// Whether it has failed or was cancelled in a block, at a step that it does not do all the same.
    fn has_stopped_in(&self, block: &Block) -> bool {
        let failure = self.failure.as_ref();
        failure.is_some_and(|it| block.contains(it.step) && !it.cleanup.contains(&it.step))
    }
}
