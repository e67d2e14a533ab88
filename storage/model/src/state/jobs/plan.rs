//! Makes a job of an order: its steps, its groups and their machines. Finds all that blocks it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::command::{Actor, JobOrder};
use crate::state::budgets::{Budget, row_cost, too_costly};
use crate::state::{PAUSED, State};
use crate::{
    Bootenv, Environment, Hardware, Job, JobStep, LOCAL, Machine, Run, RunPhase, Task, Timestamp,
    Work, Workflow, WorkflowStep, cost,
};

/// How deep workflows may be nested.
const DEPTH_MAX: usize = 8;

/// The most steps that are looked at for one order, those that name other workflows included.
const VISITS_MAX: usize = 16 * Job::STEPS_MAX;

/// The param with the serials of the disks that tasks may erase.
const ERASE_DISKS: &str = "erase-disks";

/// How long a step waits for its machine, in seconds. Large machines need ten minutes for their firmware alone.
pub(super) const BOOT_SECS: u32 = 1800;
const INSTALL_SECS: u32 = 4 * 3600;

const NO_AGENT: &str = "it has no agent; run `muster machines enroll MACHINE`";
const NO_NEW_AGENT: &str =
    "its new system would have no agent; run `muster params set install-agent true`";

/// A job that is not stored yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// The job.
    pub job: Job,
    /// Its machines, in the order of their names.
    pub runs: Vec<Run>,
    /// The names of the workflows in it.
    pub workflows: BTreeSet<String>,
    /// The params that name steps.
    pub step_params: BTreeSet<String>,
    /// All that blocks it, each with the machines that it is about.
    pub obstacles: BTreeMap<String, Vec<String>>,
}

/// A machine of a job, with what it is made of.
type Member<'a> = (&'a Machine, Option<&'a Hardware>);

/// Which machines do a group, and how many at a time.
#[derive(Clone, Default)]
struct Group<'a> {
    on: Vec<(&'a String, &'a String)>,
    one: bool,
    at_once: Option<u32>,
}

struct Planner<'a> {
    state: &'a State,
    plan: Plan,
    groups: Vec<Group<'a>>,
    /// Whether the next step belongs to the last group.
    is_group_open: bool,
    /// Whether a param has named the present workflow. A group in it would split the group around it.
    is_in_hook: bool,
    visits: usize,
    /// What the rows of the machines cost so far.
    cost_of_runs: u64,
}

impl State {
    /// What an order would become now.
    pub fn plan(&self, order: &JobOrder, by: &Actor, at: Timestamp) -> Plan {
        let found = order.machines.iter().filter_map(|uuid| {
            Some((
                self.machine_with_uuid(*uuid)?,
                self.inventory(*uuid).map(|it| &it.sighting.hardware),
            ))
        });
        let mut plan = self.plan_for(order, (by, at), found.collect());
        let gone = order
            .machines
            .iter()
            .filter(|it| self.machine_with_uuid(**it).is_none());
        plan.obstacles
            .extend(gone.map(|uuid| (format!("machine `{uuid}` does not exist"), Vec::new())));
        plan
    }

    /// As [`State::plan`], for machines that need not be stored yet.
    pub(in crate::state) fn plan_for(
        &self,
        order: &JobOrder,
        (by, at): (&Actor, Timestamp),
        machines: Vec<Member<'_>>,
    ) -> Plan {
        let job = Job {
            id: self.next_job(),
            name: order.name.clone(),
            steps: Vec::new(),
            at_once: Vec::new(),
            tasks: BTreeMap::new(),
            params: order.params.clone(),
            sealed: order.sealed.clone(),
            tolerate: order.tolerate,
            power: order.power,
            ordered_at: at,
            ordered_by: by.clone(),
        };
        let plan = Plan {
            job,
            runs: Vec::new(),
            workflows: BTreeSet::new(),
            step_params: BTreeSet::new(),
            obstacles: BTreeMap::new(),
        };
        let mut planner = Planner {
            state: self,
            plan,
            groups: Vec::new(),
            is_group_open: false,
            is_in_hook: false,
            visits: 0,
            cost_of_runs: 0,
        };
        planner.add_named(&order.name, &Group::default(), &mut Vec::new());
        planner.limit_groups(order.at_once);
        planner.add_machines(machines);
        planner.check_disks(&order.disks);
        planner.check_cost();
        planner.plan
    }

    /// The serials of the disks that a task may erase: those that the param names, or else all that are built in.
    fn disks_to_erase(&self, job: &Job, (machine, hardware): Member<'_>) -> Vec<String> {
        match job
            .params
            .get(ERASE_DISKS)
            .or_else(|| self.plain_param(Some(machine), ERASE_DISKS))
        {
            Some(Value::Array(serials)) => serials
                .iter()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect(),
            Some(_) => Vec::new(),
            None => {
                let own = hardware
                    .into_iter()
                    .flat_map(|it| &it.disks)
                    .filter(|it| !it.removable && !it.remote);
                // Without one of its disks, a machine would seem erased and not be.
                let serials = own.map(|it| Some(it.serial.clone()).filter(|it| !it.is_empty()));
                serials.collect::<Option<_>>().unwrap_or_default()
            }
        }
    }
}

impl<'a> Planner<'a> {
    fn refuse(&mut self, why: impl Into<String>) {
        self.plan.obstacles.entry(why.into()).or_default();
    }

    /// Adds a task or a workflow. `path` has the workflows that it is in.
    fn add_named(&mut self, name: &str, group: &Group<'a>, path: &mut Vec<&'a str>) {
        if let Some(task) = self.state.get::<Task>(name) {
            self.plan
                .job
                .tasks
                .entry(task.name.clone())
                .or_insert_with(|| task.clone());
            return self.add_work(Work::Task(task.name.clone()), task.timeout(), group);
        }
        let Some(workflow) = self.state.get::<Workflow>(name) else {
            return self.refuse(format!(
                "no task or workflow has the name `{name}`; see `muster tasks list`"
            ));
        };
        if path.contains(&name) {
            return self.refuse(format!("workflow `{name}` runs itself"));
        }
        if path.len() >= DEPTH_MAX {
            return self.refuse(format!("workflows can be nested at most {DEPTH_MAX} deep"));
        }
        self.plan.workflows.insert(workflow.name.clone());
        path.push(&workflow.name);
        for step in &workflow.steps {
            self.visits += 1;
            if self.visits > VISITS_MAX || self.plan.job.steps.len() >= Job::STEPS_MAX {
                self.refuse(format!("a job can have at most {} steps", Job::STEPS_MAX));
                break;
            }
            if self.is_in_hook && step.is_group() {
                self.refuse(format!("workflow `{name}` is named by a param, so it cannot have `on`, `one` or `at_once`"));
            }
            let (was_open, known) = (self.is_group_open, self.plan.job.steps.len());
            self.is_group_open &= !step.is_group();
            let own = Group {
                on: group.on.iter().copied().chain(&step.on).collect(),
                one: group.one || step.one,
                at_once: step.at_once.into_iter().chain(group.at_once).min(),
            };
            self.add_step(step, &own, path);
            self.is_group_open = match self.plan.job.steps.len() == known {
                true => was_open,
                false => self.is_group_open && !step.is_group(),
            };
        }
        path.pop();
    }

    fn add_step(&mut self, step: &WorkflowStep, group: &Group<'a>, path: &mut Vec<&'a str>) {
        let timeout = |usual| step.timeout_secs.unwrap_or(usual);
        let written = step.task.as_ref().or(step.workflow.as_ref());
        if let Some(name) = self.name(written) {
            let is_task = self.state.get::<Task>(&name).is_some();
            if step.task.as_ref() == Some(&name) && self.state.get::<Workflow>(&name).is_some()
                || step.workflow.as_ref() == Some(&name) && is_task
            {
                let kind = if is_task { "task" } else { "workflow" };
                self.refuse(format!("`{name}` is a {kind}; write `{kind}: {name}`"));
            }
            let outer = self.is_in_hook;
            self.is_in_hook |= written != Some(&name);
            self.add_named(&name, group, path);
            self.is_in_hook = outer;
        } else if let Some(name) = self.name(step.install.as_ref()) {
            self.check_bootenv(&name, true);
            self.add_work(Work::Install(name), timeout(INSTALL_SECS), group);
        } else if let Some(name) = self.name(step.boot.as_ref()) {
            self.check_bootenv(&name, false);
            self.add_work(Work::Boot(name), timeout(BOOT_SECS), group);
        } else if let Some(action) = step.power {
            self.add_work(Work::Power(action), timeout(BOOT_SECS), group);
        } else if let Some(question) = &step.approve {
            self.add_work(Work::Approve(question.clone()), 0, group);
        } else if step.reboot {
            self.add_work(Work::Reboot, timeout(BOOT_SECS), group);
        }
    }

    /// A name as it is, or the value of the param that it stands for. None leaves the step out.
    fn name(&mut self, written: Option<&String>) -> Option<String> {
        let Some(param) = written?.strip_prefix('$') else {
            return written.cloned();
        };
        self.plan.step_params.insert(param.to_owned());
        let value = self
            .plan
            .job
            .params
            .get(param)
            .or_else(|| self.state.plain_param(None, param));
        let name = value.and_then(Value::as_str).map(str::to_owned);
        if name.is_none() {
            self.refuse(format!(
                "a step takes its name from param `{param}`; add --param {param}=NAME"
            ));
        }
        name.filter(|it| !it.is_empty())
    }

    fn check_bootenv(&mut self, name: &str, installs: bool) {
        match self.state.bootenv(name).map(|it| it.installs) {
            None if name == LOCAL && !installs => {}
            None if Bootenv::is_built_in(name) => self.refuse(format!("no step can use the bootenv `{name}` so")),
            None => self.refuse(format!("bootenv `{name}` does not exist; for a system of Muster, run `muster media add {name}`")),
            Some(true) if !installs => self.refuse(format!("bootenv `{name}` installs; write `install: {name}`")),
            Some(false) if installs => self.refuse(format!("bootenv `{name}` installs nothing; write `boot: {name}`")),
            Some(_) => {}
        }
    }

    fn add_work(&mut self, work: Work, timeout_secs: u32, group: &Group<'a>) {
        if !std::mem::replace(&mut self.is_group_open, true) {
            self.groups.push(group.clone());
        }
        let group = self.groups.len().saturating_sub(1);
        self.plan.job.steps.push(JobStep {
            group,
            work,
            timeout_secs,
        });
    }

    /// A limit in the workflow may protect a quorum, so an order can only lower it.
    fn limit_groups(&mut self, ordered: Option<u32>) {
        let job = &self.plan.job;
        let limit = |(number, group): (usize, &Group<'_>)| {
            let mut steps = job.steps.iter().enumerate();
            let disrupts = steps.any(|(step, it)| it.group == number && job.disrupts(step));
            let said = group.at_once.into_iter().chain(ordered).min();
            said.unwrap_or(if disrupts { 1 } else { u32::MAX }).max(1)
        };
        self.plan.job.at_once = self.groups.iter().enumerate().map(limit).collect();
    }

    fn add_machines(&mut self, machines: Vec<Member<'_>>) {
        let (state, machines) = (
            self.state,
            BTreeMap::from_iter(machines.into_iter().map(|it| (&it.0.name, it))),
        );
        if state.is_paused() {
            self.refuse(PAUSED);
        }
        if machines.len() > Job::MACHINES_MAX {
            return self.refuse(format!(
                "a job can have at most {} machines",
                Job::MACHINES_MAX
            ));
        }
        let mut taken = BTreeSet::new();
        for (machine, hardware) in machines.into_values() {
            let is_in = |(number, group): &(usize, &Group<'_>)| {
                group
                    .on
                    .iter()
                    .all(|(name, value)| machine.labels.get(*name) == Some(value))
                    && (!group.one || taken.insert(*number))
            };
            let groups = self
                .groups
                .iter()
                .enumerate()
                .filter(is_in)
                .map(|(number, _)| number)
                .collect();
            let run = self.new_run((machine, hardware), groups);
            self.cost_of_runs = self.cost_of_runs.saturating_add(row_cost(&run));
            // The job is refused, and its plan must not take that memory either.
            if state.has_budgets() && self.cost_of_runs > Job::COST_MAX {
                let disks = Vec::new();
                self.plan.runs.push(Run { disks, ..run });
                continue;
            }
            for why in obstacles(state, &self.plan, &run, machine) {
                self.plan
                    .obstacles
                    .entry(why)
                    .or_default()
                    .push(machine.name.clone());
            }
            self.plan.runs.push(run);
        }
        if self.plan.obstacles.is_empty() && self.plan.runs.iter().all(|it| it.groups.is_empty()) {
            self.refuse("no machine has a step to do; check the machines, and the labels in `on`");
        }
    }

    /// Every node keeps the job in memory, also for some time after its end.
    fn check_cost(&mut self) {
        if !self.state.has_budgets() {
            return;
        }
        let params = cost(&self.plan.job.params);
        let whole = row_cost(&self.plan.job).saturating_add(self.cost_of_runs);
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
        } else if let Err(full) = self.state.check_room(Budget::Jobs, 0, whole) {
            self.refuse(full.to_string());
        }
    }

    /// A report or a param can change the disks while a person reads the question.
    fn check_disks(&mut self, agreed: &BTreeMap<String, Vec<String>>) {
        let Plan {
            runs, obstacles, ..
        } = &mut self.plan;
        let has_changed = |run: &&Run| agreed.get(&run.name).is_some_and(|it| *it != run.disks);
        for run in runs.iter().filter(has_changed) {
            let why = "its disks have changed since they were shown; order it again";
            obstacles
                .entry(why.to_owned())
                .or_default()
                .push(run.name.clone());
        }
    }

    fn new_run(&self, (machine, hardware): Member<'_>, groups: Vec<usize>) -> Run {
        let job = &self.plan.job;
        let mut run = Run {
            job: job.id,
            machine: machine.uuid,
            name: machine.name.clone(),
            groups,
            disks: Vec::new(),
            step: 0,
            phase: RunPhase::Later,
            since: job.ordered_at,
            deadline: None,
            start: None,
            order: None,
            after_reboot: None,
            repeats: 0,
            results: Vec::new(),
        };
        if job
            .steps_of(&run)
            .any(|(step, _)| job.task(step).is_some_and(|it| it.destroys))
        {
            run.disks = self.state.disks_to_erase(job, (machine, hardware));
        }
        run
    }
}

/// Why a machine cannot do its steps. The texts do not name it, so that machines with the same reason stand together.
fn obstacles(state: &State, plan: &Plan, run: &Run, machine: &Machine) -> BTreeSet<String> {
    let (job, mut found) = (&plan.job, BTreeSet::new());
    for name in plan
        .step_params
        .iter()
        .filter(|it| !job.params.contains_key(*it))
    {
        if state.plain_param(Some(machine), name) != state.plain_param(None, name) {
            found.insert(format!("it has its own value of param `{name}`, but all machines of a job have the same steps; add --param {name}=NAME"));
        }
    }
    if state.lock(machine.uuid).is_some() {
        found.insert("it is locked; run `muster machines unlock MACHINE`".to_owned());
    }
    if let Some(Run { job, .. }) = state.open_run(machine.uuid) {
        found.insert(format!(
            "it is in job {job}; wait for that, or run `muster jobs cancel {job}`"
        ));
    } else if state.active_install(machine.uuid).is_some() {
        found.insert(
            "it is being installed; wait for that, or run `muster machines cancel MACHINE`"
                .to_owned(),
        );
    }
    let params = state.params(Some(machine));
    let (mut kept, mut has_bmc) = (BTreeSet::new(), machine.bmc.is_some());
    let has_agent = |environment| {
        state
            .agents_of(machine.uuid)
            .is_some_and(|it| match environment {
                Environment::System => it.system.is_some(),
                Environment::Memory => it.memory.is_some(),
            })
    };
    let mut environment = if machine.bootenv == LOCAL {
        Environment::System
    } else {
        Environment::Memory
    };
    // A machine that was given another bootenv may still run the system on its disk.
    let mut lacks =
        (!has_agent(environment) && !has_agent(Environment::System)).then_some(NO_AGENT);
    let mut system_lacks = (!has_agent(Environment::System)).then_some(NO_AGENT);
    for (number, step) in job.steps_of(run) {
        if job.needs_power(number) && !has_bmc {
            found.insert("it has no controller; run `muster machines bmc set MACHINE`".to_owned());
        }
        match &step.work {
            Work::Install(_) => {
                system_lacks = (!state.wants_agent(machine)).then_some(NO_NEW_AGENT);
                (environment, lacks) = (Environment::System, system_lacks);
                continue;
            }
            Work::Boot(name) if name != LOCAL => (environment, lacks) = (Environment::Memory, None),
            Work::Power(_) | Work::Approve(_) => continue,
            Work::Boot(_) => (environment, lacks) = (Environment::System, system_lacks),
            Work::Task(_) | Work::Reboot => {}
        }
        found.extend(lacks.map(str::to_owned));
        let Some(task) = job.task(number) else {
            continue;
        };
        if task.runs_in.is_some_and(|it| it != environment) {
            found.insert(task.is_misplaced());
        }
        for name in &task.needs {
            let is_ordered = job.params.contains_key(name) || job.sealed.contains_key(name);
            if !is_ordered && !params.contains_key(name.as_str()) && !kept.contains(name) {
                found.insert(format!(
                    "task `{}` needs param `{name}`; set it, or add --param {name}=VALUE",
                    task.name
                ));
            }
        }
        if task.script.contains("job.disks") && task.destroys && run.disks.is_empty() {
            found.insert(format!("the serials of its disks are not known; boot it into `discovery` once, or set param `{ERASE_DISKS}`"));
        }
        kept.extend(&task.keeps);
        has_bmc |= task.keeps.iter().any(|it| it == Task::BMC);
    }
    found
}

impl Task {
    /// Says that it must run elsewhere.
    pub(super) fn is_misplaced(&self) -> String {
        match self.runs_in {
            Some(Environment::Memory) => format!(
                "task `{}` runs only in memory; boot the machine into `rescue` first",
                self.name
            ),
            _ => format!(
                "task `{}` runs only in the installed system; boot the machine into `local` first",
                self.name
            ),
        }
    }
}

impl Plan {
    /// All obstacles in one text. None if there are none.
    pub fn refusal(&self) -> Option<String> {
        const NAMED: usize = 5;
        let line = |(why, machines): (&String, &Vec<String>)| match machines.split_at_checked(NAMED)
        {
            _ if machines.is_empty() => why.clone(),
            Some((first, rest @ [_, ..])) => {
                format!("{} and {} more: {why}", first.join(", "), rest.len())
            }
            _ if machines.len() == 1 => format!(
                "{0}: {1}",
                machines.concat(),
                why.replace("MACHINE", &machines.concat())
            ),
            _ => format!("{}: {why}", machines.join(", ")),
        };
        let lines = Vec::from_iter(self.obstacles.iter().map(line));
        (!lines.is_empty())
            .then(|| format!("`{}` cannot run:\n  {}", self.job.name, lines.join("\n  ")))
    }
}
