//! What conditions and placeholders see of a machine in a job, and which outputs its scripts see.

use std::collections::BTreeMap;

use serde_json::Value;
use uuid::Uuid;

use crate::expression::{self, KnownVariable, Variable, When};
use crate::state::State;
use crate::{Block, Job, LOCAL, Machine, Output, OutputValue, PowerAction, Run};

static NO_PARAMS: BTreeMap<String, Value> = BTreeMap::new();

/// The variables of one machine at one step.
pub(super) struct Variables<'a> {
    pub state: &'a State,
    pub machine: &'a Machine,
    job: &'a Job,
    /// Those of the step.
    params: &'a BTreeMap<String, Value>,
    /// That of the task.
    profile: Option<&'a str>,
    /// Without it, the machine sees only its own outputs.
    run: Option<&'a Run>,
    /// What the step does, for the condition of a power step.
    power: Option<PowerAction>,
}

impl<'a> Variables<'a> {
    pub fn at_order(
        state: &'a State,
        job: &'a Job,
        params: &'a BTreeMap<String, Value>,
        machine: &'a Machine,
    ) -> Self {
        Self {
            state,
            machine,
            job,
            params,
            profile: None,
            run: None,
            power: None,
        }
    }

    /// For any machine, also one that is not in the job.
    pub fn of_step(state: &'a State, job: &'a Job, step: usize, machine: &'a Machine) -> Self {
        let params = job.steps.get(step).map_or(&NO_PARAMS, |it| &it.params);
        Self::at_order(state, job, params, machine)
    }

    /// For the condition of a block. That of a single task sees the same params as its script.
    pub fn of_block(
        state: &'a State,
        job: &'a Job,
        run: &'a Run,
        block: &'a Block,
        machine: &'a Machine,
    ) -> Self {
        let is_single = block.until == block.from + 1;
        Self {
            profile: run.profile(block.from).filter(|_| is_single),
            run: Some(run),
            power: job.power_action(block.from).filter(|_| is_single),
            ..Self::at_order(state, job, &block.params, machine)
        }
    }

    pub fn holds(&self, when: &When) -> Result<bool, String> {
        when.holds(&|it| self.get(it))
    }

    pub fn fill_in(&self, text: &str) -> Result<String, String> {
        expression::fill_in(text, &|it| self.get(it))
    }

    pub fn get(&self, variable: &Variable) -> KnownVariable {
        let label = |name| self.machine.labels.get(name);
        match variable {
            Variable::Param(name) => self.param(name),
            Variable::Output(name) => self.output(name),
            Variable::Label(name) => {
                label(name).map_or(KnownVariable::Undefined, |it| KnownVariable::text(it))
            }
            Variable::MachineName => KnownVariable::text(&self.machine.name),
            Variable::HasAgent => KnownVariable::Value(self.state.has_agent(self.machine).into()),
            Variable::HasBmc => KnownVariable::Value(self.has_bmc().into()),
            Variable::HasOs => KnownVariable::Value(self.state.has_os(self.machine.uuid).into()),
            Variable::JobFailed => {
                KnownVariable::Value(self.run.is_some_and(|it| it.failure.is_some()).into())
            }
        }
    }

    /// Wake-on-LAN counts as a BMC, except for a step that it cannot do.
    fn has_bmc(&self) -> bool {
        let (state, machine) = (self.state, self.machine);
        let is_beyond_waking = state.can_only_wake(machine)
            && self
                .power
                .is_some_and(|action| state.driver_refusal(machine, action).is_some());
        machine.bmc.is_some() && !is_beyond_waking
    }

    fn param(&self, name: &str) -> KnownVariable {
        let (state, job) = (self.state, self.job);
        let profile = self.profile.and_then(|it| state.profile(it));
        let is_secret = job.sealed.contains_key(name)
            || profile.is_some_and(|it| it.sealed.contains_key(name))
            || state.is_secure(name)
                && state
                    .params_in_job(job, Some(self.machine))
                    .contains_key(name);
        if is_secret {
            return KnownVariable::Secret;
        }
        let value = (self.params.get(name))
            .or(job.params.get(name))
            .or_else(|| profile?.params.get(name))
            .or_else(|| state.plain_param_in_job(job, Some(self.machine), name));
        value
            .cloned()
            .map_or(KnownVariable::Undefined, KnownVariable::Value)
    }

    fn output(&self, name: &str) -> KnownVariable {
        let seen = match self.run {
            Some(run) => self.state.outputs_seen(self.job, run),
            None => Vec::from_iter(self.state.outputs(self.job.id, self.machine.uuid)),
        };
        match seen.iter().find(|it| it.name == name).map(|it| &it.value) {
            Some(OutputValue::Plain(text)) => KnownVariable::text(text),
            Some(OutputValue::Sealed(_)) => KnownVariable::Secret,
            None => KnownVariable::Undefined,
        }
    }
}

impl State {
    /// A selector or a name of a step, with the values that its placeholders have for a machine.
    pub fn fill_in(
        &self,
        text: &str,
        job: &Job,
        step: usize,
        machine: &Machine,
    ) -> Result<String, String> {
        Variables::of_step(self, job, step, machine).fill_in(text)
    }

    /// The outputs that a machine sees: its own, and the newest of other machines from steps that were not its own.
    pub fn outputs_seen(&self, job: &Job, run: &Run) -> Vec<&Output> {
        let is_foreign =
            |it: &&Output| it.step.is_none_or(|step| !self.is_own_step(job, run, step));
        let newest = self.outputs(job.id, Uuid::nil()).filter(is_foreign);
        let all = newest.chain(self.outputs(job.id, run.machine));
        let by_name = BTreeMap::from_iter(all.map(|it| (&it.name, it)));
        by_name.into_values().collect()
    }

    /// Whether a step is one of this machine, and no other was chosen for it.
    fn is_own_step(&self, job: &Job, run: &Run, step: usize) -> bool {
        let is_for_another = |(block, _)| {
            let choice = self.choice(job.id, block);
            choice.is_some_and(|it| it.machine != run.machine)
        };
        let is_its = job.is_step_of(run, step) || run.unmet.contains(&step);
        is_its && !job.blocks_of(step).any(is_for_another)
    }

    /// Whether an agent may call from the OS that a machine runs. One that was given another bootenv may still run
    /// the OS on its disk.
    pub(super) fn has_agent(&self, machine: &Machine) -> bool {
        let agents = self.agents_of(machine.uuid);
        agents.is_some_and(|it| {
            it.os.is_some() || it.memory.is_some() && self.bootenv_of(machine) != LOCAL
        })
    }
}
