//! Why a machine cannot do its steps. The texts do not name it, so that machines with the same reason stand together.

use std::collections::BTreeSet;
use std::fmt;

use super::{ERASE_DISKS, JobPlan};
use crate::state::State;
use crate::{
    BIOS_PARAM, Block, Environment, Feature, Job, JobStep, LOCAL, Machine, RAID_PARAM, Rejection,
    Run, StepWork, Task,
};

const NO_NEW_AGENT: &str =
    "its new system would have no agent; run `muster params set install-agent true`";

/// The advice to give a param with the order. `placeholder` stands for its value.
pub(super) fn ask_for_param(state: &State, name: &str, placeholder: &str) -> String {
    match state.supports(Feature::ParamAdviceWithoutFlag) {
        true => format!("give the job the param {name}={placeholder}"),
        false => format!("add --param {name}={placeholder}"),
    }
}

/// Why a machine cannot take a job now, although nothing is wrong with the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unavailable {
    /// It is locked.
    Locked,
    /// It is in this job.
    InJob(u64),
    /// It is being installed.
    Installing,
    /// A step needs an agent, and it has none.
    NoAgent,
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Locked => f.write_str("it is locked; run `muster machines unlock MACHINE`"),
            Self::InJob(job) => write!(
                f,
                "it is in job {job}; wait for that, or run `muster jobs cancel {job}`"
            ),
            Self::Installing => f.write_str(
                "it is being installed; wait for that, or run `muster machines cancel MACHINE`",
            ),
            Self::NoAgent => f.write_str("it has no agent; run `muster machines enroll MACHINE`"),
        }
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    Unavailable(Unavailable),
    Other(String),
}

const NO_AGENT: Obstacle = Obstacle::Unavailable(Unavailable::NoAgent);

/// The reasons, each with the step that it is about, if it is about one.
#[derive(Default)]
pub(super) struct PreflightErrors(BTreeSet<(Option<usize>, Obstacle)>);

impl PreflightErrors {
    pub fn add(&mut self, why: impl Into<String>) {
        self.0.insert((None, Obstacle::Other(why.into())));
    }

    fn add_unavailable(&mut self, why: Unavailable) {
        self.0.insert((None, Obstacle::Unavailable(why)));
    }

    pub fn add_to(&mut self, step: usize, why: impl Into<String>) {
        self.0.insert((Some(step), Obstacle::Other(why.into())));
    }

    /// Removes and gives those about the steps of a block.
    pub fn take(&mut self, block: &Block) -> BTreeSet<String> {
        let all = std::mem::take(&mut self.0).into_iter();
        let (inside, others) = all.partition(|(step, _)| step.is_some_and(|it| block.contains(it)));
        self.0 = others;
        Self(inside).all()
    }

    /// The first reason that makes the machine unavailable.
    pub fn unavailable(&self) -> Option<Unavailable> {
        self.0.iter().find_map(|(_, obstacle)| match obstacle {
            Obstacle::Unavailable(why) => Some(*why),
            Obstacle::Other(_) => None,
        })
    }

    pub fn all(self) -> BTreeSet<String> {
        let texts = self.0.into_iter().map(|(_, obstacle)| match obstacle {
            Obstacle::Unavailable(why) => why.to_string(),
            Obstacle::Other(why) => why,
        });
        texts.collect()
    }
}

/// Adds why a machine cannot do its steps, and forgets the reasons about steps that it does not do.
pub(super) fn obstacles(
    state: &State,
    plan: &JobPlan,
    run: &Run,
    machine: &Machine,
    found: &mut PreflightErrors,
) {
    let job = &plan.job;
    let is_done = |step: usize| job.is_step_of(run, step);
    found.0.retain(|(step, _)| step.is_none_or(is_done));
    of_machine(state, plan, machine, found);
    of_agents(state, job, run, machine, found);
    of_tasks(state, job, run, machine, found);
}

fn of_machine(state: &State, plan: &JobPlan, machine: &Machine, found: &mut PreflightErrors) {
    let unordered = plan.step_params.iter();
    for name in unordered.filter(|it| !plan.job.params.contains_key(*it)) {
        if state.plain_param_in_job(&plan.job, Some(machine), name) != state.plain_param(None, name)
        {
            let advice = ask_for_param(state, name, "NAME");
            found.add(format!("it has its own value of param `{name}`, but all machines of a job have the same steps; {advice}"));
        }
    }
    if state.lock(machine.uuid).is_some() {
        found.add_unavailable(Unavailable::Locked);
    }
    let open = state.open_run(machine.uuid);
    if let Some(Run { job, .. }) = open.filter(|run| !state.may_inspect(&plan.job, run)) {
        found.add_unavailable(Unavailable::InJob(*job));
    } else if state.active_install(machine.uuid).is_some() {
        found.add_unavailable(Unavailable::Installing);
    }
}

/// Follows the machine from OS to OS, and looks whether each has the agent that its steps need.
fn of_agents(state: &State, job: &Job, run: &Run, machine: &Machine, found: &mut PreflightErrors) {
    let mut environment = match state.is_own_os(state.bootenv_of(machine)) {
        true => Environment::Os,
        false => Environment::Memory,
    };
    let mut lacks = (!state.has_agent(machine)).then_some(NO_AGENT);
    let in_os = state.agents_of(machine.uuid).and_then(|it| it.os.as_ref());
    let mut os_lacks = in_os.is_none().then_some(NO_AGENT);
    let new_os_lacks =
        (!state.wants_agent(machine)).then(|| Obstacle::Other(NO_NEW_AGENT.to_owned()));
    let mut is_diskless = state.is_diskless(state.bootenv_of(machine));
    for (number, step) in job.steps_of(run) {
        if let StepWork::Install(name) | StepWork::Boot(name) = &step.work {
            is_diskless = state.is_diskless(name);
        }
        match &step.work {
            // Each boot of a diskless OS is a first one.
            StepWork::Boot(_) if is_diskless => {
                (environment, lacks) = (Environment::Os, new_os_lacks.clone())
            }
            StepWork::Reboot if is_diskless => lacks = new_os_lacks.clone().or(lacks),
            StepWork::Install(_) => {
                os_lacks.clone_from(&new_os_lacks);
                (environment, lacks) = (Environment::Os, os_lacks.clone());
                continue;
            }
            StepWork::Boot(name) if name != LOCAL => {
                (environment, lacks) = (Environment::Memory, None)
            }
            StepWork::Power(_)
            | StepWork::Approve(_)
            | StepWork::Bios
            | StepWork::Firmware(_)
            | StepWork::BmcPassword
            | StepWork::Raid => continue,
            StepWork::Boot(_) => (environment, lacks) = (Environment::Os, os_lacks.clone()),
            StepWork::Task(_) if step.delegate.is_some() => continue,
            StepWork::Task(_) | StepWork::Reboot => {}
        }
        // A condition may be there to spare a machine without an agent.
        let may_be_spared = job.conditions(number).any(|it| it.contains("has_agent"));
        if let Some(why) = lacks
            .clone()
            .filter(|why| !may_be_spared || *why != NO_AGENT)
        {
            found.0.insert((Some(number), why));
        }
        let is_misplaced = |task: &&Task| task.runs_in.is_some_and(|it| it != environment);
        if let Some(task) = job.task(number).filter(is_misplaced) {
            found.add_to(number, task.is_misplaced());
        }
    }
}

/// Looks whether each step has its BMC, its params and its disks.
fn of_tasks(state: &State, job: &Job, run: &Run, machine: &Machine, found: &mut PreflightErrors) {
    let params = state.params_in_job(job, Some(machine));
    let (mut kept, mut has_bmc) = (BTreeSet::new(), machine.bmc.is_some());
    for (number, step) in job.steps_of(run) {
        if job.needs_power(number) && !has_bmc {
            let why = "it has no BMC; run `muster machines bmc set MACHINE`".to_owned();
            found.add_to(number, why);
        }
        if let Some(why) = job
            .power_action(number)
            .and_then(|action| state.driver_refusal(machine, action))
        {
            found.add_to(number, why);
        }
        if step.work == StepWork::Bios && !kept.contains(&BIOS_PARAM.to_owned()) {
            let has_settings = state.wanted_bios(machine).map(|wanted| !wanted.is_empty());
            of_hardware_param(
                job,
                number,
                (BIOS_PARAM, "BIOS settings"),
                has_settings,
                found,
            );
        }
        if step.work == StepWork::Raid && !kept.contains(&RAID_PARAM.to_owned()) {
            let has_volumes = state.wanted_volumes(machine).map(|wanted| wanted.is_some());
            of_hardware_param(
                job,
                number,
                (RAID_PARAM, "RAID volumes"),
                has_volumes,
                found,
            );
        }
        let Some(task) = job.task(number) else {
            continue;
        };
        let has_value = |name: &String| {
            let is_ordered = job.params.contains_key(name) || job.sealed.contains_key(name);
            is_ordered
                || step.params.contains_key(name)
                || params.contains_key(name.as_str())
                || kept.contains(name)
                || will_be_in_profile(state, job, (run, number), name)
        };
        for name in task.needs.iter().filter(|it| !has_value(it)) {
            let task = &task.name;
            let advice = ask_for_param(state, name, "VALUE");
            let why = format!("task `{task}` needs param `{name}`; set it, or {advice}");
            found.add_to(number, why);
        }
        let has_grants = state.supports(Feature::DiskGrants);
        let needs_disks = match has_grants {
            true => task.erases_disks == Some(true),
            false => task.needs_disks(),
        };
        if needs_disks && run.disks.is_empty() && !state.releases_without_disks(job, machine) {
            found.add_to(number, format!("the serials of its disks are not known; boot it into `discovery` once, or set param `{ERASE_DISKS}`"));
        } else if !has_grants
            && job.erases_disks(run, number)
            && let Some(why) = state.spared_by_job(job, run, machine)
        {
            found.add_to(number, why);
        }
        if !has_grants
            && task.destroys
            && let Some(why) = state.kept_beyond_job(job, machine)
        {
            found.add_to(number, format!("in its storage layout, {why}"));
        }
        if task.profile.is_none() {
            kept.extend(task.kept());
        }
        has_bmc |= task.keeps.iter().any(|it| it == Task::BMC);
    }
}

/// Checks the param of a step `bios` or `raid`. `what` is what it has, for people.
fn of_hardware_param(
    job: &Job,
    step: usize,
    (param, what): (&str, &str),
    is_set: Result<bool, Rejection>,
    found: &mut PreflightErrors,
) {
    let Some(JobStep { work, params, .. }) = job.steps.get(step) else {
        return;
    };
    if params.contains_key(param) || job.params.contains_key(param) {
        found.add_to(step, format!("the step `{work}` takes `{param}` only from the machine and its profiles; set it there"));
    }
    match is_set {
        Err(why) => found.add_to(step, why.to_string()),
        // A condition may be there to spare such a machine.
        Ok(false) if job.conditions(step).next().is_none() => {
            found.add_to(
                step,
                format!("it has no wanted {what}; set the param `{param}` in one of its profiles"),
            );
        }
        Ok(_) => {}
    }
}

/// Whether the profile of a step has a param, or an earlier step of any machine may keep it there.
fn will_be_in_profile(state: &State, job: &Job, (run, step): (&Run, usize), name: &str) -> bool {
    let Some(profile) = run.profile(step) else {
        return false;
    };
    let stored = state.profile(profile);
    let earlier = (0..step).filter_map(|it| job.task(it));
    let mut kept = earlier
        .filter(|it| it.profile.is_some())
        .flat_map(Task::kept);
    stored.is_some_and(|it| it.params.contains_key(name) || it.sealed.contains_key(name))
        || kept.any(|it| it == name)
}

impl Task {
    /// Says that it must run elsewhere.
    pub(in crate::state::jobs) fn is_misplaced(&self) -> String {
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
