//! Holds what has happened on the machines in one job against the workflow that was drawn, and against the dry run.

use std::collections::BTreeMap;
use std::ops::Range;

use muster_storage::model::{Run, StepOutcome};
use muster_storage::state::JobPlan;
use uuid::Uuid;

use super::draw::{Does, Drawn, DrawnStep};
use super::{Act, Cancel, SimulatedEnding};

/// The error says which rule does not hold.
type JobVerdict = Result<(), String>;

/// A job that has ended.
pub struct EndedJob<'a> {
    pub drawn: &'a Drawn,
    /// What the dry run has said before the order.
    pub plan: &'a JobPlan,
    /// What the cluster says of it now.
    pub runs: &'a [Run],
    /// What has happened, in the order in which it ended.
    pub acts: Vec<&'a Act>,
    pub cancel: Option<Cancel>,
}

impl EndedJob<'_> {
    pub fn judge(&self) -> JobVerdict {
        self.places_hold()?;
        self.limits_of_dry_run_hold()?;
        self.order_of_dry_run_holds()?;
        self.machines_are_the_right_ones()?;
        self.one_is_one()?;
        self.unannounced_reboots_take_turns()?;
        self.no_step_is_left_out()?;
        self.done_is_done()
    }

    /// The acts that the job has waited for. After a cancel it goes on while a machine may still be busy.
    fn awaited(&self) -> impl Iterator<Item = &Act> {
        self.acts.iter().copied().filter(|it| !it.is_called_off)
    }

    /// Every two of them, the one that has ended first on the left.
    fn pairs(&self) -> impl Iterator<Item = (&Act, &Act)> {
        self.awaited().flat_map(move |first| {
            let later = self.awaited().filter(move |it| it.ended > first.ended);
            later.map(move |second| (first, second))
        })
    }

    fn acts_of(&self, machine: Uuid) -> impl Iterator<Item = &Act> {
        let acts = self.acts.iter().copied();
        acts.filter(move |it| it.turn.machine == machine)
    }

    fn path_to(&self, step: usize) -> Vec<&DrawnStep> {
        self.drawn.workflow.path_to(step)
    }

    /// Whether a person had asked to cancel a machine by this moment.
    fn is_cancelled(&self, machine: Uuid, moment: u64) -> bool {
        self.cancel.is_some_and(|cancel| {
            cancel.asked < moment && cancel.machine.is_none_or(|it| it == machine)
        })
    }

    /// No more machines than `limit`, and than the order allows, are between their first and their last of these steps.
    fn limit_holds(&self, steps: &Range<usize>, limit: u32, whose: &str) -> JobVerdict {
        let limit = limit.min(self.drawn.order.at_once.unwrap_or(u32::MAX));
        let mut stays: BTreeMap<Uuid, Range<u64>> = BTreeMap::new();
        for act in self.awaited().filter(|it| steps.contains(&it.turn.step)) {
            let stay = stays
                .entry(act.turn.machine)
                .or_insert(act.began..act.ended);
            *stay = stay.start.min(act.began)..act.ended;
        }
        for arrival in stays.values().map(|it| it.start) {
            let inside = stays.iter().filter(|(_, stay)| stay.contains(&arrival));
            let inside = Vec::from_iter(inside.map(|(machine, _)| machine.as_u128()));
            if u32::try_from(inside.len()).is_ok_and(|it| it > limit) {
                return Err(format!(
                    "the machines {inside:?} are in the steps {steps:?} at once, and {whose} allows {limit}"
                ));
            }
        }
        Ok(())
    }

    /// The smallest `at_once` in a place holds for all of it.
    fn places_hold(&self) -> JobVerdict {
        let steps = self.drawn.workflow.all_steps();
        for place in steps.into_iter().filter(|it| it.at_once.is_some()) {
            let limits = place.with_inner().into_iter().filter_map(|it| it.at_once);
            let limit = limits.min().unwrap_or(u32::MAX);
            self.limit_holds(&place.numbers, limit, "their place")?;
        }
        Ok(())
    }

    fn limits_of_dry_run_hold(&self) -> JobVerdict {
        let job = &self.plan.job;
        for (group, limit) in job.at_once.iter().enumerate() {
            let from = job.steps.partition_point(|it| it.group < group);
            let until = job.steps.partition_point(|it| it.group <= group);
            self.limit_holds(&(from..until), *limit, "the dry run")?;
        }
        Ok(())
    }

    /// Groups come one after the other, and so do the steps of a machine.
    fn order_of_dry_run_holds(&self) -> JobVerdict {
        let group = |act: &Act| self.plan.job.group_of(act.turn.step);
        for (first, second) in self.pairs() {
            let is_apart = first.ended < second.began;
            let holds = if first.turn.machine == second.turn.machine {
                is_apart && first.turn.step <= second.turn.step
            } else {
                group(first) == group(second) || is_apart && group(first) < group(second)
            };
            if !holds {
                return Err(format!(
                    "the dry run has said another order than {first:?} and {second:?}"
                ));
            }
        }
        Ok(())
    }

    fn machines_are_the_right_ones(&self) -> JobVerdict {
        for act in &self.acts {
            if !self.is_planned(act) {
                return Err(format!("the dry run has not said {act:?}"));
            }
            if !self.is_drawn(act) {
                return Err(format!("the workflow does not say {act:?}"));
            }
        }
        Ok(())
    }

    fn is_planned(&self, act: &Act) -> bool {
        let JobPlan { job, runs, .. } = self.plan;
        let Some(run) = runs.iter().find(|it| it.machine == act.turn.machine) else {
            return false;
        };
        let is_its_worker = match run.delegates.get(&act.turn.step) {
            Some(list) => job.delegates[*list].contains(&act.worker),
            None => act.worker == run.machine,
        };
        is_its_worker && job.is_step_of(run, act.turn.step)
    }

    fn is_drawn(&self, act: &Act) -> bool {
        let machine = act.turn.machine;
        let path = self.path_to(act.turn.step);
        let is_its_worker = match path.last().and_then(|it| it.delegate_to) {
            Some(rule) => rule.fits(act.worker),
            None => act.worker == machine,
        };
        let mut earlier = self.acts_of(machine).filter(|it| it.ended < act.began);
        let has_failed = earlier.any(|it| it.ending == SimulatedEnding::Failed)
            || self.is_cancelled(machine, act.began);
        let allows =
            |step: &&DrawnStep| step.is_for(machine) && (has_failed || !step.needs_failure);
        is_its_worker && path.iter().all(allows)
    }

    /// Only a cancel lets another machine do such a step again.
    fn one_is_one(&self) -> JobVerdict {
        for (first, second) in self.pairs() {
            let is_repeated =
                first.turn.step == second.turn.step && first.turn.machine != second.turn.machine;
            if is_repeated
                && self.path_to(first.turn.step).iter().any(|it| it.one)
                && !self.is_cancelled(first.turn.machine, second.began)
            {
                return Err(format!(
                    "two machines do a step with `one`: {first:?} and {second:?}"
                ));
            }
        }
        Ok(())
    }

    fn unannounced_reboots_take_turns(&self) -> JobVerdict {
        let is_unannounced = |act: &Act| {
            let path = self.path_to(act.turn.step);
            act.ending == SimulatedEnding::Rebooted
                && path.last().is_some_and(|it| matches!(it.does, Does::Task))
        };
        for (first, second) in self.pairs() {
            if second.began < first.ended && is_unannounced(first) && is_unannounced(second) {
                return Err(format!(
                    "two machines reboot at once without `reboots`: {first:?} and {second:?}"
                ));
            }
        }
        Ok(())
    }

    fn no_step_is_left_out(&self) -> JobVerdict {
        for run in self.runs {
            let steps = self.drawn.workflow.numbers.clone();
            for step in steps.filter(|it| self.is_owed(run.machine, *it)) {
                let has_happened = self.acts_of(run.machine).any(|it| it.turn.step == step);
                // The answer with its start may have been lost.
                let mut results = run.results.iter();
                let was_given = results.any(|it| it.step == step && it.start.is_some());
                if !has_happened && !was_given {
                    return Err(format!("{} has never got step {step}", run.name));
                }
            }
        }
        Ok(())
    }

    /// Whether a machine must get a step. After a failure or a cancel that holds for `always` of what it has begun.
    fn is_owed(&self, machine: Uuid, step: usize) -> bool {
        let is_certain = |it: &&DrawnStep| it.is_for(machine) && !it.one && !it.needs_failure;
        if !self.path_to(step).iter().all(is_certain) {
            return false;
        }
        let around = self.drawn.workflow.cleaning_around(step);
        let ends_its_workflow = |act: &Act| {
            let failed = act.turn.step;
            let common = around.iter().rfind(|it| it.numbers.contains(&failed));
            failed < step && common.is_some_and(|it| !it.cleanup.contains(&step))
        };
        let mut failures = self
            .acts_of(machine)
            .filter(|it| it.ending == SimulatedEnding::Failed);
        if failures.any(ends_its_workflow) {
            return false;
        }
        let has_begun = |steps: &Range<usize>| {
            self.acts_of(machine)
                .any(|it| steps.contains(&it.turn.step) && !self.may_stand_in(it))
        };
        let cleans_up = around
            .iter()
            .any(|it| it.cleanup.contains(&step) && has_begun(&it.numbers));
        cleans_up || !self.is_cancelled(machine, u64::MAX)
    }

    /// After a cancel, a machine that has begun nothing may do a step of `always` with `one` for those that have.
    fn may_stand_in(&self, act: &Act) -> bool {
        let step = act.turn.step;
        let around = self.drawn.workflow.cleaning_around(step);
        self.is_cancelled(act.turn.machine, act.began)
            && self.path_to(step).iter().any(|it| it.one)
            && around.iter().any(|it| it.cleanup.contains(&step))
    }

    fn done_is_done(&self) -> JobVerdict {
        for run in self.runs {
            let done = run
                .results
                .iter()
                .filter(|it| it.outcome == StepOutcome::Done);
            for step in done.map(|it| it.step) {
                let mut acts = self.acts_of(run.machine).filter(|it| it.turn.step == step);
                let has_succeeded = acts.any(|it| it.ending == SimulatedEnding::Succeeded);
                if self.plan.job.task(step).is_some() && !has_succeeded {
                    return Err(format!(
                        "step {step} of {} is said to be done, but its script has not succeeded",
                        run.name
                    ));
                }
            }
        }
        Ok(())
    }
}
