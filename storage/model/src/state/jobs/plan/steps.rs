//! Lays out the steps of a workflow and of those in it, with their groups and blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value;

use super::preflight::ask_for_param;
use super::{BOOT_SECS, ERASE_DISKS, JobPlan};
use crate::command::{JobOrder, Rejection};
use crate::state::State;
use crate::{
    AtOnce, Block, Bootenv, DelegateTo, FirmwareUpdate, Job, JobStep, KindOfObject, LOCAL, On,
    StepWork, Task, Workflow, WorkflowStep, cost,
};

/// How deep workflows may be nested.
const DEPTH_MAX: usize = 8;

/// The most steps that are looked at for one order, those that name other workflows included.
const VISITS_MAX: usize = 16 * Job::STEPS_MAX;

/// The most that the params of a step may cost, with those of the steps around it. Each step has a copy.
const STEP_PARAMS_COST_MAX: u64 = 64 << 10;

const INSTALL_SECS: u32 = 4 * 3600;

/// Longer than a node follows an update, before and after its restart.
const FIRMWARE_SECS: u32 = 5 * 3600;

type StepParams = Rc<BTreeMap<String, Value>>;

/// An `on`, with the params that its placeholders may name, and the steps that it is about.
pub(super) struct Chooser<'a> {
    pub on: &'a On,
    pub params: StepParams,
    pub steps: std::ops::Range<usize>,
}

/// What the steps around a step say about it.
#[derive(Clone, Default)]
struct Scope<'a> {
    /// The workflows that it is in.
    path: Vec<&'a str>,
    one: bool,
    at_once: Option<u32>,
    params: StepParams,
    delegate: Option<&'a DelegateTo>,
    /// Whether a machine keeps its place for all of them, so that they are one group.
    is_in_place: bool,
    /// Whether a param has named their workflow. A group in it would split the group around it.
    is_in_hook: bool,
    /// Whether it is among the `always` steps of a workflow that each machine does in its own place.
    is_own_cleanup: bool,
}

/// How many machines do a group at a time.
struct Group {
    at_once: Option<u32>,
    one: bool,
}

struct Layout<'a, 'p> {
    state: &'a State,
    plan: &'p mut JobPlan,
    groups: Vec<Group>,
    choosers: Vec<Chooser<'a>>,
    /// Whether the next step belongs to the last group.
    is_group_open: bool,
    visits: usize,
}

/// Fills in the steps, groups and blocks of a plan. Gives every `on` in them.
pub(super) fn lay_out<'a>(
    state: &'a State,
    plan: &mut JobPlan,
    order: &JobOrder,
) -> Vec<Chooser<'a>> {
    let mut layout = Layout {
        state,
        plan,
        groups: Vec::new(),
        choosers: Vec::new(),
        is_group_open: false,
        visits: 0,
    };
    match &order.task {
        Some(task) => layout.add_inline(task),
        None => layout.add_named(&order.name, &Scope::default()),
    }
    layout.limit_groups(order.at_once);
    let blocks = &mut layout.plan.job.blocks;
    // A block is added after those inside it.
    blocks.reverse();
    blocks.sort_by_key(|it| (it.from, Reverse(it.until)));
    layout.choosers
}

impl<'a> Layout<'a, '_> {
    /// The number of the next step.
    fn next(&self) -> usize {
        self.plan.job.steps.len()
    }

    fn add_inline(&mut self, task: &Task) {
        for wrong in task.against(self.state) {
            // Its name is that of no object.
            if !matches!(wrong, Rejection::Conflict(_)) {
                self.plan.refuse(wrong.to_string());
            }
        }
        self.add_task(task, &Scope::default());
    }

    fn add_task(&mut self, task: &Task, scope: &Scope<'a>) {
        let name = &task.name;
        if scope.delegate.is_some() && (task.destroys || task.reboots) {
            let why = format!("task `{name}` destroys or reboots, so it cannot have `delegate_to`");
            self.plan.refuse(why);
        }
        let tasks = &mut self.plan.job.tasks;
        tasks.entry(name.clone()).or_insert_with(|| task.clone());
        self.add_work(StepWork::Task(name.clone()), task.timeout(), scope);
    }

    /// Adds a task or a workflow.
    fn add_named(&mut self, name: &str, scope: &Scope<'a>) {
        if let Some(task) = self.state.get::<Task>(name) {
            return self.add_task(task, scope);
        }
        let Some(workflow) = self.state.get::<Workflow>(name) else {
            return self.plan.refuse(format!(
                "no task or workflow has the name `{name}`; see `muster tasks list`"
            ));
        };
        if scope.path.contains(&name) {
            return self.plan.refuse(format!("workflow `{name}` runs itself"));
        }
        if scope.path.len() >= DEPTH_MAX {
            let why = format!("workflows can be nested at most {DEPTH_MAX} deep");
            return self.plan.refuse(why);
        }
        self.plan.workflows.insert(workflow.name.clone());
        let mut inner = scope.clone();
        inner.path.push(&workflow.name);
        let from = self.next();
        self.add_steps(name, &workflow.steps, &inner);
        let always = self.next();
        inner.is_own_cleanup |= scope.is_in_place && !scope.one;
        self.add_steps(name, &workflow.always, &inner);
        let steps = from..self.next();
        self.plan
            .workflow_steps
            .push((workflow.name.clone(), steps));
        if always < self.next() {
            let block = Block {
                always: Some(always),
                ..Block::default()
            };
            self.add_block(from, block);
        }
    }

    fn add_steps(&mut self, workflow: &str, steps: &'a [WorkflowStep], scope: &Scope<'a>) {
        for step in steps {
            self.visits += 1;
            if self.visits > VISITS_MAX || self.next() >= Job::STEPS_MAX {
                let why = format!("a job can have at most {} steps", Job::STEPS_MAX);
                return self.plan.refuse(why);
            }
            if scope.is_in_hook && step.is_group() {
                self.plan.refuse(format!("workflow `{workflow}` is named by a param, so it cannot have `on`, `one` or `at_once`"));
            }
            if scope.is_own_cleanup && step.one {
                self.plan.refuse(format!("workflow `{workflow}` has `one` in a clean-up inside `at_once`, so that step would run while other machines still work; move it to `always` of the workflow that has the `at_once`"));
            }
            let splits = step.is_group() && !scope.is_in_place;
            let (was_open, from) = (self.is_group_open, self.next());
            self.is_group_open &= !splits;
            let own = self.scope_of(step, scope);
            self.add_step(step, &own);
            if self.next() == from {
                self.is_group_open = was_open;
                continue;
            }
            self.is_group_open &= !splits;
            self.add_rules(step, from, (scope, &own));
        }
    }

    fn scope_of(&mut self, step: &'a WorkflowStep, outer: &Scope<'a>) -> Scope<'a> {
        let params = self.params_of(step, &outer.params);
        let limit = step.at_once.as_ref().and_then(|it| self.limit(it, &params));
        let is_place = step.at_once.is_some();
        Scope {
            one: outer.one || step.one && !outer.is_in_place,
            at_once: limit.into_iter().chain(outer.at_once).min(),
            params,
            delegate: step.delegate_to.as_ref().or(outer.delegate),
            is_in_place: outer.is_in_place || is_place,
            ..outer.clone()
        }
    }

    fn params_of(&mut self, step: &WorkflowStep, outer: &StepParams) -> StepParams {
        if step.params.is_empty() {
            return Rc::clone(outer);
        }
        if cost(&step.params).saturating_add(cost(&**outer)) > STEP_PARAMS_COST_MAX {
            let most = STEP_PARAMS_COST_MAX >> 10;
            self.plan.refuse(format!(
                "the params of a step can take at most {most} KiB of memory; set large ones on a profile"
            ));
            return Rc::clone(outer);
        }
        if step.params.contains_key(ERASE_DISKS) {
            let advice = ask_for_param(self.state, ERASE_DISKS, "SERIALS");
            let why = format!("no step can set `{ERASE_DISKS}`; {advice}");
            self.plan.refuse(why);
        }
        let mut params = BTreeMap::clone(outer);
        params.extend(step.params.clone());
        Rc::new(params)
    }

    /// Notes `on`, `when` and `one` of a step, which has become the steps since `from`.
    fn add_rules(
        &mut self,
        step: &'a WorkflowStep,
        from: usize,
        (outer, own): (&Scope<'a>, &Scope<'a>),
    ) {
        if !step.on.is_empty() {
            self.choosers.push(Chooser {
                on: &step.on,
                params: Rc::clone(&own.params),
                steps: from..self.next(),
            });
        }
        if step.one && !own.one && outer.is_in_place {
            self.add_block(from, one());
        }
        if step.when.is_some() {
            let block = Block {
                when: step.when.clone(),
                params: BTreeMap::clone(&own.params),
                ..Block::default()
            };
            self.add_block(from, block);
        }
    }

    /// Adds a block with the steps since `from`.
    fn add_block(&mut self, from: usize, block: Block) {
        let until = self.next();
        self.plan.job.blocks.push(Block {
            from,
            until,
            ..block
        });
    }

    fn add_step(&mut self, step: &WorkflowStep, scope: &Scope<'a>) {
        let timeout = |usual| step.timeout_secs.unwrap_or(usual);
        let written = step.task.as_ref().or(step.workflow.as_ref());
        if let Some(name) = self.name(written, scope) {
            let is_task = self.state.get::<Task>(&name).is_some();
            if step.task.as_ref() == Some(&name) && self.state.get::<Workflow>(&name).is_some()
                || step.workflow.as_ref() == Some(&name) && is_task
            {
                let kind = if is_task { "task" } else { "workflow" };
                let why = format!("`{name}` is a {kind}; write `{kind}: {name}`");
                self.plan.refuse(why);
            }
            let inner = Scope {
                is_in_hook: scope.is_in_hook || written != Some(&name),
                ..scope.clone()
            };
            self.add_named(&name, &inner);
        } else if let Some(name) = self.name(step.install.as_ref(), scope) {
            self.check_bootenv(&name, true);
            self.add_work(StepWork::Install(name), timeout(INSTALL_SECS), scope);
        } else if let Some(name) = self.name(step.boot.as_ref(), scope) {
            self.check_bootenv(&name, false);
            self.add_work(StepWork::Boot(name), timeout(BOOT_SECS), scope);
        } else if let Some(action) = step.power {
            self.add_work(StepWork::Power(action), timeout(BOOT_SECS), scope);
        } else if let Some(update) = self.firmware_update(step, scope) {
            self.add_work(StepWork::Firmware(Box::new(update)), FIRMWARE_SECS, scope);
        } else if step.bios {
            self.add_work(StepWork::Bios, FIRMWARE_SECS, scope);
        } else if step.bmc_password {
            self.add_work(StepWork::BmcPassword, BOOT_SECS, scope);
        } else if step.raid {
            self.add_work(StepWork::Raid, FIRMWARE_SECS, scope);
        } else if let Some(question) = &step.approve {
            self.add_work(StepWork::Approve(question.clone()), 0, scope);
        } else if step.reboot {
            self.add_work(StepWork::Reboot, timeout(BOOT_SECS), scope);
        }
    }

    /// The update of a step, with the values of the params that it names.
    fn firmware_update(
        &mut self,
        step: &WorkflowStep,
        scope: &Scope<'a>,
    ) -> Option<FirmwareUpdate> {
        let written = step.firmware.as_ref()?;
        let update = FirmwareUpdate {
            artifact: self.name(Some(&written.artifact), scope)?,
            component: self
                .name(Some(&written.component), scope)
                .unwrap_or_default(),
            version: self.name(Some(&written.version), scope).unwrap_or_default(),
        };
        if let Err(wrong) = self.state.check_update(&update) {
            self.plan
                .refuse(format!("a step `firmware` is wrong: {wrong}"));
        }
        Some(update)
    }

    /// The value of a param that is the same for all machines: of the steps around, of the order, or of the site.
    fn common_param(&mut self, name: &str, params: &StepParams) -> Option<Value> {
        if let Some(value) = params.get(name) {
            return Some(value.clone());
        }
        self.plan.step_params.insert(name.to_owned());
        let ordered = self.plan.job.params.get(name);
        ordered.or(self.state.plain_param(None, name)).cloned()
    }

    /// A name as it is, or the value of the param that it stands for. None leaves the step out.
    fn name(&mut self, written: Option<&String>, scope: &Scope<'a>) -> Option<String> {
        let Some(param) = written?.strip_prefix('$') else {
            return written.cloned();
        };
        let Some(Value::String(name)) = self.common_param(param, &scope.params) else {
            let advice = ask_for_param(self.state, param, "NAME");
            self.plan.refuse(format!(
                "a step takes its name from param `{param}`; {advice}"
            ));
            return None;
        };
        Some(name).filter(|it| !it.is_empty())
    }

    fn limit(&mut self, written: &AtOnce, params: &StepParams) -> Option<u32> {
        let word = match written {
            AtOnce::Number(number) => return Some(*number),
            AtOnce::Word(word) => word,
        };
        let Some(param) = word.strip_prefix('$') else {
            return AtOnce::limit_in(word);
        };
        let limit = match self.common_param(param, params) {
            Some(Value::String(text)) => AtOnce::limit_in(&text),
            Some(Value::Number(number)) => AtOnce::limit_in(&number.to_string()),
            _ => None,
        };
        if limit.is_none() {
            let advice = ask_for_param(self.state, param, "NUMBER");
            self.plan.refuse(format!(
                "a step takes `at_once` from param `{param}`, which must be `all` or at least 1; {advice}"
            ));
        }
        limit
    }

    fn check_bootenv(&mut self, name: &str, installs: bool) {
        match self.state.bootenv(name).map(|it| it.installs) {
            None if name == LOCAL && !installs => {}
            None if Bootenv::is_built_in(name) => self.plan.refuse(format!("no step can use the bootenv `{name}` so")),
            None => self.plan.refuse(format!("bootenv `{name}` does not exist; for a system of Muster, run `muster media add {name}`")),
            Some(true) if !installs => self.plan.refuse(format!("bootenv `{name}` installs; write `install: {name}`")),
            Some(false) if installs => self.plan.refuse(format!("bootenv `{name}` installs nothing; write `boot: {name}`")),
            Some(_) => {}
        }
    }

    fn add_work(&mut self, work: StepWork, timeout_secs: u32, scope: &Scope<'a>) {
        if scope.delegate.is_some() && !matches!(work, StepWork::Task(_)) {
            let why = format!("`delegate_to` is only for tasks, and not for `{work}`");
            self.plan.refuse(why);
        }
        if !std::mem::replace(&mut self.is_group_open, true) {
            self.groups.push(Group {
                at_once: None,
                one: scope.one,
            });
        }
        if let Some(group) = self.groups.last_mut() {
            group.at_once = group.at_once.into_iter().chain(scope.at_once).min();
        }
        self.plan.job.steps.push(JobStep {
            group: self.groups.len().saturating_sub(1),
            work,
            timeout_secs,
            params: BTreeMap::clone(&scope.params),
            delegate: scope.delegate.map(DelegateTo::delegation),
        });
    }

    /// A limit in the workflow may protect a quorum, so an order can only lower it.
    fn limit_groups(&mut self, ordered: Option<u32>) {
        let job = &mut self.plan.job;
        for (number, group) in self.groups.iter().enumerate() {
            let from = job.steps.partition_point(|it| it.group < number);
            let until = job.steps.partition_point(|it| it.group <= number);
            let disrupts = (from..until).any(|step| job.disrupts(step));
            let said = group.at_once.into_iter().chain(ordered).min();
            let limit = match group.one {
                true => 1,
                false => said.unwrap_or(if disrupts { 1 } else { u32::MAX }),
            };
            job.at_once.push(limit.max(1));
            if group.one {
                job.blocks.push(Block {
                    from,
                    until,
                    ..one()
                });
            }
        }
    }
}

fn one() -> Block {
    Block {
        one: true,
        ..Block::default()
    }
}
