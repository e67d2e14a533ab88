//! Says which steps each machine of an order does, and which machines may do steps for it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::preflight::{PreflightErrors, obstacles};
use super::steps::Chooser;
use super::{ERASE_DISKS, JobMember, JobPlan};
use crate::expression::{Selector, When};
use crate::rules::check_name;
use crate::state::budgets::row_cost;
use crate::state::jobs::conditions::fixed_conditions;
use crate::state::jobs::variables::Variables;
use crate::state::{PAUSED, State};
use crate::{Hardware, Job, Machine, On, Run, RunPhase};

/// The most machines that one `delegate_to` may fit. Each step looks at all of them.
const DELEGATES_MAX: usize = 256;

/// The most different selectors of `delegate_to` in one job. Each is a search of all machines.
const SEARCHES_MAX: usize = 1000;

struct StepAssignment<'a, 'p> {
    state: &'a State,
    plan: &'p mut JobPlan,
    /// The conditions that nothing in the job can change, by the number of their block.
    fixed: BTreeMap<usize, When>,
    /// For each filled `delegate_to`, the number of its list, or why it has none.
    lists: BTreeMap<String, Result<usize, String>>,
    searches: usize,
    /// The blocks with `one` that some machine can do.
    manned: BTreeSet<usize>,
    /// For each such block, the first machine that cannot, and why.
    unfit: BTreeMap<usize, (String, BTreeSet<String>)>,
}

/// Adds the machines to a plan that has its steps. Gives what their rows cost.
pub(super) fn add(
    state: &State,
    plan: &mut JobPlan,
    choosers: &[Chooser<'_>],
    machines: Vec<JobMember<'_>>,
) -> u64 {
    let order = state.name_order();
    let by_name = BTreeMap::from_iter(machines.into_iter().map(|it| (order.key(&it.0.name), it)));
    if state.is_paused() {
        plan.refuse(PAUSED);
    }
    if by_name.len() > Job::MACHINES_MAX {
        let most = Job::MACHINES_MAX;
        plan.refuse(format!("a job can have at most {most} machines"));
        return 0;
    }
    let mut casting = StepAssignment {
        state,
        fixed: fixed_conditions(&plan.job),
        plan,
        lists: BTreeMap::new(),
        searches: 0,
        manned: BTreeSet::new(),
        unfit: BTreeMap::new(),
    };
    let mut cost = 0_u64;
    for member in by_name.into_values() {
        let (run, found) = casting.cast(member, choosers);
        cost = cost.saturating_add(row_cost(&run));
        // The job is refused, and its plan must not take that memory either.
        if cost > Job::COST_MAX {
            let bare = new_run(state, &casting.plan.job, member.0);
            casting.plan.runs.push(bare);
            continue;
        }
        if let Some(why) = found.unavailable() {
            casting.plan.unavailable.insert(run.machine, why);
        }
        for why in found.all() {
            casting.plan.refuse_machine(&run.name, why);
        }
        casting.plan.runs.push(run);
    }
    casting.finish();
    cost
}

impl StepAssignment<'_, '_> {
    /// The row of a machine, and why it cannot do its steps.
    fn cast(&mut self, member: JobMember<'_>, choosers: &[Chooser<'_>]) -> (Run, PreflightErrors) {
        let (machine, _) = member;
        let mut found = PreflightErrors::default();
        let mut run = new_run(self.state, &self.plan.job, machine);
        let steps = self.steps_for(machine, choosers, &mut found);
        set_steps(&self.plan.job, &mut run, &steps);
        self.add_others(machine, &mut run, &mut found);
        self.leave_out_false(machine, &mut run);
        let job = &self.plan.job;
        let erases = |(step, _)| job.task(step).is_some_and(|it| it.destroys);
        if job.steps_of(&run).any(erases) {
            run.disks = self.state.disks_to_erase(job, member);
        }
        obstacles(self.state, self.plan, &run, machine, &mut found);
        self.spare_unfit(&mut run, &mut found);
        (run, found)
    }

    /// The steps whose every `on` fits a machine.
    fn steps_for(
        &mut self,
        machine: &Machine,
        choosers: &[Chooser<'_>],
        found: &mut PreflightErrors,
    ) -> BTreeSet<usize> {
        let job = &self.plan.job;
        let mut steps = BTreeSet::from_iter(0..job.steps.len());
        // The outer ones come first, so that a placeholder needs a value only where it counts.
        for chooser in choosers.iter().rev() {
            if steps.range(chooser.steps.clone()).next().is_none() {
                continue;
            }
            let variables = Variables::at_order(self.state, job, &chooser.params, machine);
            let fits = fits(chooser.on, &variables).unwrap_or_else(|why| {
                found.add(format!("`on` of step {}: {why}", chooser.steps.start + 1));
                false
            });
            if !fits {
                steps.retain(|it| !chooser.steps.contains(it));
            }
        }
        steps
    }

    /// Leaves out the steps whose condition is false and will stay so. Then the dry run and the question show them rightly.
    fn leave_out_false(&self, machine: &Machine, run: &mut Run) {
        let job = &self.plan.job;
        for (number, when) in &self.fixed {
            let Some(block) = job.blocks.get(*number) else {
                continue;
            };
            if self.state.stays_false(job, run, machine, block, when) {
                let own =
                    Vec::from_iter((block.from..block.until).filter(|it| job.is_step_of(run, *it)));
                run.left_out.extend(&own);
                run.unmet.extend(own);
            }
        }
    }

    /// Fills in the profiles of its tasks, and finds the machines that may do steps for it.
    fn add_others(&mut self, machine: &Machine, run: &mut Run, found: &mut PreflightErrors) {
        let steps = Vec::from_iter(self.plan.job.steps_of(run).map(|(number, _)| number));
        for step in steps {
            let job = &self.plan.job;
            let Some(task) = job.task(step) else {
                continue;
            };
            let fill_in = |text: &String| self.state.fill_in(text, job, step, machine);
            let name = task.name.clone();
            let mut note = |field: &str, why: String| {
                found.add_to(step, format!("`{field}` of task `{name}`: {why}"));
            };
            match task
                .profile
                .as_ref()
                .map(|it| fill_in(it).and_then(checked_name))
            {
                Some(Ok(profile)) => drop(run.profiles.insert(step, profile)),
                Some(Err(why)) => note("profile", why),
                None => {}
            }
            for selector in task.groups.values() {
                let read = |filled: String| Selector::of_workflow(&filled);
                if let Err(why) = fill_in(selector).and_then(read) {
                    note("groups", why);
                }
            }
            let delegation = job.steps.get(step).and_then(|it| it.delegate.as_ref());
            let filled = delegation.map(|it| fill_in(&it.on));
            match filled.map(|it| self.list_for(it?)) {
                Some(Ok(list)) => drop(run.delegates.insert(step, list)),
                Some(Err(why)) => note("delegate_to", why),
                None => {}
            }
        }
    }

    /// The number of the list with the machines that a name or a selector means.
    fn list_for(&mut self, text: String) -> Result<usize, String> {
        if let Some(known) = self.lists.get(&text) {
            return known.clone();
        }
        let list = self.search(&text).map(|machines| {
            self.plan.job.delegates.push(machines);
            self.plan.job.delegates.len() - 1
        });
        self.lists.insert(text, list.clone());
        list
    }

    fn search(&mut self, text: &str) -> Result<Vec<uuid::Uuid>, String> {
        if !text.contains(['=', '!', '(', ',']) {
            let named = self.state.get::<Machine>(text.trim());
            let missing = || format!("no machine has the name `{text}`; a selector has `=`");
            return named.map(|it| vec![it.uuid]).ok_or_else(missing);
        }
        self.searches += 1;
        if self.searches > SEARCHES_MAX {
            return Err(format!(
                "a job can have at most {SEARCHES_MAX} different ones; order it for fewer machines"
            ));
        }
        let selector = Selector::of_workflow(text)?;
        let fitting = self.state.all::<Machine>().filter(|it| selector.fits(it));
        let mut fitting = Vec::from_iter(fitting.take(DELEGATES_MAX + 1));
        fitting.sort_by(|one, other| self.state.name_order().compare(&one.name, &other.name));
        let machines = Vec::from_iter(fitting.iter().map(|it| it.uuid));
        match machines.len() {
            0 => Err(format!("no machine fits `{text}`")),
            1..=DELEGATES_MAX => Ok(machines),
            _ => Err(format!("more than {DELEGATES_MAX} machines fit `{text}`")),
        }
    }

    /// A machine that cannot do a block with `one` leaves it to the others. That blocks the order only if none can.
    fn spare_unfit(&mut self, run: &mut Run, found: &mut PreflightErrors) {
        let job = &self.plan.job;
        for (number, block) in job.blocks.iter().enumerate().filter(|(_, it)| it.one) {
            if !(block.from..block.until).any(|step| job.is_step_of(run, step)) {
                continue;
            }
            let reasons = found.take(block);
            if reasons.is_empty() {
                self.manned.insert(number);
                continue;
            }
            run.left_out.extend(block.from..block.until);
            let first = self.unfit.entry(number);
            first.or_insert((run.name.clone(), reasons));
        }
    }

    fn finish(self) {
        let Self { plan, manned, .. } = self;
        let unmanned = self.unfit.into_iter();
        let unmanned = unmanned.filter(|(block, _)| !manned.contains(block));
        for (_, (machine, reasons)) in unmanned {
            for why in reasons {
                let named = plan.obstacles.get(&why);
                if !named.is_some_and(|it| it.contains(&machine)) {
                    plan.refuse_machine(&machine, why);
                }
            }
        }
        if plan.obstacles.is_empty() && plan.runs.iter().all(|it| it.groups.is_empty()) {
            let advice = "check the machines, `when` and `on`; `on` takes labels, so for a name write `when: machine.name == \"NAME\"`";
            plan.refuse(format!("no machine has a step to do; {advice}"));
        }
    }
}

fn fits(on: &On, variables: &Variables<'_>) -> Result<bool, String> {
    let machine = variables.machine;
    let labels = match on {
        On::Labels(labels) => labels,
        On::Selector(text) => {
            return Ok(Selector::of_workflow(&variables.fill_in(text)?)?.fits(machine));
        }
    };
    for (name, written) in labels {
        let Some(own) = machine.labels.get(name) else {
            return Ok(false);
        };
        let has_placeholder = written.starts_with('$') || written.contains("{{");
        if own != written && !(has_placeholder && *own == variables.fill_in(written)?) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn checked_name(name: String) -> Result<String, String> {
    check_name("name", &name).map_err(|why| why.to_string())?;
    Ok(name)
}

fn set_steps(job: &Job, run: &mut Run, steps: &BTreeSet<usize>) {
    run.groups = steps.iter().filter_map(|it| job.group_of(*it)).collect();
    run.groups.dedup();
    let in_groups = job.steps_of(run).map(|(number, _)| number);
    run.left_out = in_groups.filter(|it| !steps.contains(it)).collect();
}

/// The row of a machine that has no steps yet.
fn new_run(state: &State, job: &Job, machine: &Machine) -> Run {
    Run {
        job: job.id,
        machine: machine.uuid,
        name: machine.name.clone(),
        sorts_by_number: state.supports(crate::Feature::NumbersInNames),
        groups: Vec::new(),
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
        left_out: BTreeSet::new(),
        unmet: BTreeSet::new(),
        delegates: BTreeMap::new(),
        profiles: BTreeMap::new(),
        entered: BTreeSet::new(),
        delegate: None,
        tried: BTreeSet::new(),
        bootenv: None,
        former_bootenv: None,
        diskless_bootenv: None,
        grants: BTreeMap::new(),
        failure: None,
    }
}

impl State {
    fn disks_to_erase(&self, job: &Job, (machine, hardware): JobMember<'_>) -> Vec<String> {
        let ordered = job.params.get(ERASE_DISKS);
        let listed = ordered.or_else(|| self.plain_param_in_job(job, Some(machine), ERASE_DISKS));
        serials_to_erase(listed, hardware)
    }
}

/// The serials of the disks that a task may erase: those that the param lists, or else all that are built in.
pub(in crate::state) fn serials_to_erase(
    listed: Option<&Value>,
    hardware: Option<&Hardware>,
) -> Vec<String> {
    match listed {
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
                .filter(|it| it.is_built_in());
            // Without one of its disks, a machine would seem erased and not be.
            let serials = own.map(|it| Some(it.serial.clone()).filter(|it| !it.is_empty()));
            serials.collect::<Option<_>>().unwrap_or_default()
        }
    }
}
