//! Makes a job of an order, and finds all that blocks it.
//!
//! `steps` lays out the steps and their groups, `machines` says who does which, and `obstacles` why one cannot.

mod machines;
mod outputs;
mod preflight;
mod profile_locks;
mod steps;

pub(in crate::state) use machines::serials_to_erase;
pub use preflight::Unavailable;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use uuid::Uuid;

use crate::command::{Actor, JobOrder};
use crate::state::State;
use crate::state::budgets::{Budget, row_cost, too_costly};
use crate::{Feature, Hardware, Job, Machine, MachinePool, Run, Timestamp, Workflow, cost};

/// How long a step waits for its machine, in seconds. Large machines need ten minutes for their firmware alone.
pub(super) const BOOT_SECS: u32 = 1800;

/// The param with the serials of the disks that tasks may erase.
pub const ERASE_DISKS: &str = "erase-disks";

/// A job that is not stored yet.
#[derive(Clone, Debug, PartialEq)]
pub struct JobPlan {
    /// The job.
    pub job: Job,
    /// Its machines, in the order of their names.
    pub runs: Vec<Run>,
    /// The names of the workflows in it.
    pub workflows: BTreeSet<String>,
    /// Each use of a workflow, with the steps that it has become.
    pub workflow_steps: Vec<(String, Range<usize>)>,
    /// The params that name steps.
    pub step_params: BTreeSet<String>,
    /// All that blocks it, each with the machines that it is about.
    pub obstacles: BTreeMap<String, Vec<String>>,
    /// The machines that block it because they cannot take a job now. They are in `obstacles` too.
    pub unavailable: BTreeMap<Uuid, Unavailable>,
}

/// A machine of a job, with what it is made of.
type JobMember<'a> = (&'a Machine, Option<&'a Hardware>);

impl State {
    /// What an order would become now.
    pub fn plan(&self, order: &JobOrder, by: &Actor, at: Timestamp) -> JobPlan {
        let mut plan = self.plan_for(order, (by, at), |_| self.members_of(order));
        let gone = order
            .machines
            .iter()
            .filter(|it| self.machine_with_uuid(**it).is_none());
        plan.obstacles
            .extend(gone.map(|uuid| (format!("machine `{uuid}` does not exist"), Vec::new())));
        plan
    }

    pub(in crate::state) fn members_of(&self, order: &JobOrder) -> Vec<JobMember<'_>> {
        let member = |uuid: &Uuid| Some((self.machine_with_uuid(*uuid)?, self.hardware(*uuid)));
        order.machines.iter().filter_map(member).collect()
    }

    /// As [`State::plan`], for machines that need not be stored yet, and may depend on the steps.
    pub(in crate::state) fn plan_for<'m>(
        &self,
        order: &JobOrder,
        (by, at): (&Actor, Timestamp),
        machines: impl FnOnce(&Job) -> Vec<JobMember<'m>>,
    ) -> JobPlan {
        let workflow = self
            .get::<Workflow>(&order.name)
            .filter(|_| order.task.is_none());
        let is_independent = workflow.is_some_and(|workflow| workflow.independent);
        let job = Job {
            id: self.next_job(),
            name: order.name.clone(),
            steps: Vec::new(),
            at_once: Vec::new(),
            tasks: BTreeMap::new(),
            params: order.params.clone(),
            sealed: order.sealed.clone(),
            tolerate: order.tolerate,
            is_independent,
            power: order.power || workflow.is_some_and(|workflow| workflow.through_bmc),
            ordered_at: at,
            ordered_by: by.clone(),
            blocks: Vec::new(),
            delegates: Vec::new(),
            is_inline: order.task.is_some(),
            hides_reservations: order.hides_reservations,
            skipped: order.skipped.clone(),
            schema: Some(self.schema()),
        };
        let mut plan = JobPlan {
            job,
            runs: Vec::new(),
            workflows: BTreeSet::new(),
            workflow_steps: Vec::new(),
            step_params: BTreeSet::new(),
            obstacles: BTreeMap::new(),
            unavailable: BTreeMap::new(),
        };
        let choosers = steps::lay_out(self, &mut plan, order);
        if !self.supports(Feature::DiskGrants) {
            self.settle_erasing_tasks(&mut plan.job);
        }
        if self.supports(Feature::NamedOutputs)
            && let Some(why) = self.why_output_is_unknown(&plan.job)
        {
            plan.refuse(why);
        }
        let machines = machines(&plan.job);
        if is_independent {
            plan.job.tolerate = u32::try_from(machines.len()).unwrap_or(u32::MAX);
        }
        let cost_of_runs = machines::add(self, &mut plan, &choosers, machines);
        for why in profile_locks::conflicts(self, &plan) {
            plan.refuse(why);
        }
        plan.check_disks(&order.disks);
        plan.check_cost(self, cost_of_runs);
        plan
    }
}

impl State {
    /// Decides once which tasks of a job erase its disks.
    pub(in crate::state) fn settle_erasing_tasks(&self, job: &mut Job) {
        let is_release = self.all::<MachinePool>().any(|pool| {
            job.name == pool.workflow() && job.ordered_by == MachinePool::actor(&pool.name)
        });
        job.tasks
            .values_mut()
            .for_each(|task| task.settle_erases_disks(is_release));
    }
}

impl JobPlan {
    fn refuse(&mut self, why: impl Into<String>) {
        self.obstacles.entry(why.into()).or_default();
    }

    fn refuse_machine(&mut self, machine: &str, why: String) {
        let machines = self.obstacles.entry(why).or_default();
        machines.push(machine.to_owned());
    }

    /// Every node keeps the job in memory, also for some time after its end.
    fn check_cost(&mut self, state: &State, cost_of_runs: u64) {
        let params = cost(&self.job.params);
        let whole = row_cost(&self.job).saturating_add(cost_of_runs);
        if params > Job::PARAMS_COST_MAX {
            self.refuse(format!(
                "params: {}",
                too_costly(params, Job::PARAMS_COST_MAX)
            ));
        } else if whole > Job::COST_MAX {
            self.refuse(format!(
                "a job can take at most {} MiB of memory with its tasks and disks; order it for fewer machines",
                Job::COST_MAX >> 20
            ));
        } else if let Err(full) = state.check_room(Budget::Jobs, 0, whole) {
            self.refuse(full.to_string());
        }
    }

    /// A report or a param can change the disks while a person reads the question.
    fn check_disks(&mut self, agreed: &BTreeMap<String, Vec<String>>) {
        let JobPlan {
            runs, obstacles, ..
        } = self;
        let has_changed = |run: &&Run| agreed.get(&run.name).is_some_and(|it| *it != run.disks);
        for run in runs.iter().filter(has_changed) {
            let why = "its disks have changed since they were shown; order it again";
            obstacles
                .entry(why.to_owned())
                .or_default()
                .push(run.name.clone());
        }
    }

    /// All obstacles in one text. None if there are none.
    pub fn refusal(&self) -> Option<String> {
        const NAMED: usize = 5;
        let line = |(why, machines): (&String, &Vec<String>)| match machines.len() {
            0 => why.clone(),
            1 => format!(
                "{0}: {1}",
                machines.concat(),
                why.replace("MACHINE", &machines.concat())
            ),
            _ => format!("{}: {why}", crate::listing::some_of(machines, NAMED)),
        };
        let lines = Vec::from_iter(self.obstacles.iter().map(line));
        (!lines.is_empty())
            .then(|| format!("`{}` cannot run:\n  {}", self.job.name, lines.join("\n  ")))
    }
}
