//! What is known of the conditions of a job at its order.

use std::cell::Cell;
use std::collections::BTreeMap;

use super::variables::Variables;
use crate::expression::{Variable, When};
use crate::state::State;
use crate::{Block, Job, Machine, Run, StepWork, Task};

impl State {
    /// Whether a condition is false, by values that the job cannot change before it comes to the block.
    pub(super) fn stays_false(
        &self,
        job: &Job,
        run: &Run,
        machine: &Machine,
        block: &Block,
        when: &When,
    ) -> bool {
        let variables = Variables::of_block(self, job, run, block, machine);
        let is_certain = Cell::new(true);
        let lookup = |variable: &Variable| {
            is_certain.set(is_certain.get() && !can_change(job, block, variable));
            variables.get(variable)
        };
        when.holds(&lookup) == Ok(false) && is_certain.get()
    }

    /// Whether a condition around a step stays false. The order has left the step out only if that condition is a
    /// [fixed](fixed_conditions) one, which `params.fresh and outputs.due` is not.
    pub(in crate::state) fn is_ruled_out(&self, job: &Job, run: &Run, step: usize) -> bool {
        self.machine_with_uuid(run.machine).is_some_and(|machine| {
            job.blocks_of(step).any(|(_, block)| {
                condition_of(block)
                    .is_some_and(|when| self.stays_false(job, run, machine, block, &when))
            })
        })
    }
}

/// The conditions that ask for nothing that the job can change before, by the numbers of their blocks.
pub(super) fn fixed_conditions(job: &Job) -> BTreeMap<usize, When> {
    let fixed = |(number, block): (usize, &Block)| {
        let when = condition_of(block)?;
        (!when.asks(&|variable| can_change(job, block, variable))).then_some((number, when))
    };
    job.blocks.iter().enumerate().filter_map(fixed).collect()
}

fn condition_of(block: &Block) -> Option<When> {
    When::parse(block.when.as_ref()?).ok()
}

/// Whether a job can change a variable before a machine comes to a block.
fn can_change(job: &Job, block: &Block, variable: &Variable) -> bool {
    // Another machine may be ahead, and keep it in a profile.
    let keeps = |step, name: &String| {
        let task = job
            .task(step)
            .filter(|it| step < block.from || it.profile.is_some());
        task.is_some_and(|task| task.kept().any(|it| it == name))
    };
    let installs = |step| {
        matches!(
            job.work(step),
            Some(StepWork::Install(_) | StepWork::Boot(_))
        )
    };
    let sets_bmc = |step| {
        let task = job.task(step);
        task.is_some_and(|task| task.keeps.iter().any(|it| it == Task::BMC))
    };
    match variable {
        Variable::Output(_) | Variable::JobFailed => true,
        Variable::Param(name) => (0..job.steps.len()).any(|step| keeps(step, name)),
        Variable::HasAgent => (0..block.from).any(installs),
        Variable::HasOs => (0..block.from).any(|step| job.destroys(step)),
        Variable::HasBmc => (0..block.from).any(sets_bmc),
        Variable::Label(_) | Variable::MachineName => false,
    }
}
