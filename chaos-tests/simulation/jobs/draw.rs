//! The machines, and workflows that are drawn from the seed. What a workflow means is read here from what was drawn, and
//! never from what the engine has made of it.

use std::ops::Range;

use muster_storage::Command;
use muster_storage::command::{Admission, JobCommand, JobOrder, PutMode};
use muster_storage::model::{Mac, Object, Sha256};
use serde_json::{Value, from_str, from_value, json};
use uuid::Uuid;

use crate::chance::Chance;
use crate::mutant::Mutant;

/// The last machine. It is in no order, and only does steps for others.
const MONITOR: u8 = 9;
/// How many workflows are ordered in turn. Few runs have time for more.
const ORDERS: usize = 5;
/// With so many steps a job gets only those that it cannot do without. Longer ones would make a run longer.
const STEPS_ENOUGH: usize = 7;
/// How deep workflows are nested.
const DEPTH_MAX: usize = 2;

/// The value of a field as JSON, and the numbers of the machines that it means.
#[derive(Clone, Copy)]
pub struct DrawnSelector(&'static str, &'static [u128]);

const ON: [DrawnSelector; 4] = [
    DrawnSelector(r#"{"role": "web"}"#, &[1, 3, 5, 7]),
    DrawnSelector(r#"{"role": "db", "rack": "r2"}"#, &[2, 8]),
    DrawnSelector(r#""rack!=r0""#, &[1, 2, 4, 5, 7, 8]),
    DrawnSelector(r#""rack in (r0, r1),role!=db""#, &[1, 3, 7]),
];

/// The first is decided at the order. The second names an output, so it is decided at its step.
const WHEN: [DrawnSelector; 2] = [
    DrawnSelector(r#""machine.labels.rack != 'r1'""#, &[2, 3, 5, 6, 8]),
    DrawnSelector(
        r#""machine.labels.role == 'db' or outputs.never is defined""#,
        &[2, 4, 6, 8],
    ),
];

const DELEGATE_TO: [DrawnSelector; 3] = [
    DrawnSelector(r#""m9""#, &[9]),
    DrawnSelector(r#""role=db""#, &[2, 4, 6, 8]),
    DrawnSelector(
        r#"{"on": "role=web", "when": "machine.labels.rack == 'r1'"}"#,
        &[1, 7],
    ),
];

impl DrawnSelector {
    pub fn fits(self, machine: Uuid) -> bool {
        self.1.contains(&machine.as_u128())
    }
}

/// All machines.
pub fn machines() -> impl Iterator<Item = Uuid> {
    (1..=MONITOR).map(|it| Uuid::from_u128(it.into()))
}

/// What a step does.
#[derive(Default)]
pub enum Does {
    /// A task without `reboots`. Its script may ask for a reboot all the same.
    #[default]
    Task,
    /// One with `reboots`.
    RebootingTask,
    Reboot,
    Workflow(Workflow),
}

#[derive(Default)]
pub struct DrawnStep {
    pub does: Does,
    /// The steps of the job that it becomes.
    pub numbers: Range<usize>,
    pub on: Option<DrawnSelector>,
    pub when: Option<DrawnSelector>,
    /// Whether it has `when: job.failed`.
    pub needs_failure: bool,
    pub one: bool,
    pub at_once: Option<u32>,
    pub delegate_to: Option<DrawnSelector>,
}

pub struct Workflow {
    pub name: String,
    steps: Vec<DrawnStep>,
    always: Vec<DrawnStep>,
    /// The steps of the job that it becomes.
    pub numbers: Range<usize>,
    /// Those of them that are `always`.
    pub cleanup: Range<usize>,
}

/// A workflow, and how it is ordered.
pub struct Drawn {
    pub workflow: Workflow,
    pub order: JobOrder,
}

/// The orders of a seed. They have a generator of their own, so that they stay the same when the cluster changes.
pub fn orders(seed: u64) -> Vec<Drawn> {
    let chance = Chance::new(!seed);
    let draw = |number| {
        let mut pen = Pen {
            chance: &chance,
            next: 0,
        };
        let workflow = pen.workflow(format!("drawn-{number}"), 0);
        let order = JobOrder {
            name: workflow.name.clone(),
            machines: machines().take(usize::from(MONITOR) - 1).collect(),
            at_once: chance.pick(&[None, Some(2), Some(3), Some(3)]).flatten(),
            ..JobOrder::default()
        };
        Drawn { workflow, order }
    };
    (0..ORDERS).map(draw).collect()
}

/// Draws the steps of one job.
struct Pen<'a> {
    chance: &'a Chance,
    /// The number of the next step of the job.
    next: usize,
}

impl Pen<'_> {
    fn workflow(&mut self, name: String, depth: usize) -> Workflow {
        let from = self.next;
        let wanted = self.chance.range(if depth == 0 { 1..3 } else { 2..4 });
        let mut steps = self.steps(&name, depth, wanted);
        if depth == 0 {
            // An order in which no machine has a step is refused.
            steps.push(DrawnStep {
                numbers: self.take_number(),
                ..DrawnStep::default()
            });
        }
        let cleanup_from = self.next;
        let wanted = self.chance.pick(&[0, 0, 1, 2]).unwrap_or(0);
        let mut always = self.steps(&name, depth, wanted);
        for step in always.iter_mut().filter(|it| it.when.is_none()) {
            step.needs_failure = self.chance.once_in(5);
        }
        Workflow {
            name,
            steps,
            always,
            numbers: from..self.next,
            cleanup: cleanup_from..self.next,
        }
    }

    fn steps(&mut self, workflow: &str, depth: usize, wanted: u64) -> Vec<DrawnStep> {
        let mut steps = Vec::new();
        for _ in 0..wanted {
            if steps.is_empty() || self.next < STEPS_ENOUGH {
                steps.push(self.step(workflow, depth));
            }
        }
        steps
    }

    fn step(&mut self, workflow: &str, depth: usize) -> DrawnStep {
        let chance = self.chance;
        let from = self.next;
        let may_nest = depth < DEPTH_MAX && from < STEPS_ENOUGH;
        let nests = may_nest && chance.range(0..4) < if depth == 0 { 3 } else { 1 };
        let mut does = if nests {
            Does::Workflow(self.workflow(format!("{workflow}-{from}"), depth + 1))
        } else {
            self.take_number();
            match chance.range(0..8) {
                0 => Does::Reboot,
                1 => Does::RebootingTask,
                _ => Does::Task,
            }
        };
        let is_place = chance.range(0..6) < if nests { 4 } else { 1 };
        if is_place && let Does::Workflow(workflow) = &mut does {
            workflow.take_one_from_cleanups(false);
        }
        let can_delegate = matches!(does, Does::Task);
        DrawnStep {
            does,
            numbers: from..self.next,
            on: self.sometimes(if nests { 6 } else { 3 }, &ON),
            when: self.sometimes(6, &WHEN),
            needs_failure: false,
            one: chance.once_in(8),
            at_once: chance.pick(&[1, 2, 2, 3]).filter(|_| is_place),
            delegate_to: self.sometimes(4, &DELEGATE_TO).filter(|_| can_delegate),
        }
    }

    fn take_number(&mut self) -> Range<usize> {
        self.next += 1;
        self.next - 1..self.next
    }

    fn sometimes(&self, once_in: u64, rules: &[DrawnSelector]) -> Option<DrawnSelector> {
        let rule = self.chance.pick(rules);
        rule.filter(|_| self.chance.once_in(once_in))
    }
}

impl DrawnStep {
    fn workflow(&self) -> Option<&Workflow> {
        match &self.does {
            Does::Workflow(workflow) => Some(workflow),
            Does::Task | Does::RebootingTask | Does::Reboot => None,
        }
    }

    /// This step, and then all that are inside it.
    pub fn with_inner(&self) -> Vec<&Self> {
        let mut all = vec![self];
        all.extend(self.workflow().into_iter().flat_map(Workflow::all_steps));
        all
    }

    /// Whether `on` and `when` let a machine do it.
    pub fn is_for(&self, machine: Uuid) -> bool {
        self.on.iter().chain(&self.when).all(|it| it.fits(machine))
    }

    /// The step as a person writes it. The writes for the workflows in it are added to `writes`.
    ///
    /// With [`Mutant::OnSplitsPlace`] a step that has `on` inside hands its limit down to its own steps. Then each of
    /// those is a group of its own, with that limit.
    fn written(&self, handed_down: Option<u32>, splits: bool, writes: &mut Vec<Command>) -> Value {
        let mut at_once = self.at_once.into_iter().chain(handed_down).min();
        let mut written = match &self.does {
            Does::Task => json!({"task": "work"}),
            Does::RebootingTask => json!({"task": "restart"}),
            Does::Reboot => json!({"reboot": true}),
            Does::Workflow(workflow) => {
                let has_on = workflow.all_steps().iter().any(|it| it.on.is_some());
                workflow.write(at_once.take_if(|_| splits && has_on), splits, writes);
                json!({"workflow": workflow.name})
            }
        };
        written["one"] = json!(self.one);
        written["at_once"] = json!(at_once);
        let rules = [
            ("on", self.on),
            ("when", self.when),
            ("delegate_to", self.delegate_to),
        ];
        for (field, rule) in rules {
            if let Some(DrawnSelector(text, _)) = rule {
                written[field] = from_str(text).expect("JSON");
            }
        }
        if self.needs_failure {
            written["when"] = json!("job.failed");
        }
        written
    }
}

impl Workflow {
    /// Its steps and all inside them, each before those inside it.
    pub fn all_steps(&self) -> Vec<&DrawnStep> {
        let own = self.steps.iter().chain(&self.always);
        own.flat_map(DrawnStep::with_inner).collect()
    }

    /// The steps around a step of the job, the outer ones first, and then that step itself.
    pub fn path_to(&self, number: usize) -> Vec<&DrawnStep> {
        let mut steps = self.all_steps();
        steps.retain(|it| it.numbers.contains(&number));
        steps
    }

    /// The workflows with `always` around a step of the job, the outer ones first.
    pub fn cleaning_around(&self, number: usize) -> Vec<&Self> {
        let mut around = vec![self];
        around.extend(
            self.path_to(number)
                .into_iter()
                .filter_map(DrawnStep::workflow),
        );
        around.retain(|it| !it.cleanup.is_empty());
        around
    }

    /// An order is refused if a clean-up inside a place has `one`.
    fn take_one_from_cleanups(&mut self, is_in_cleanup: bool) {
        for (steps, cleans_up) in [(&mut self.steps, is_in_cleanup), (&mut self.always, true)] {
            for step in steps {
                step.one &= !cleans_up;
                if let Does::Workflow(inner) = &mut step.does {
                    inner.take_one_from_cleanups(cleans_up);
                }
            }
        }
    }

    fn write(&self, handed_down: Option<u32>, splits: bool, writes: &mut Vec<Command>) {
        let mut written = json!({"name": self.name});
        for (field, steps) in [("steps", &self.steps), ("always", &self.always)] {
            let steps = steps
                .iter()
                .map(|it| it.written(handed_down, splits, writes));
            written[field] = Value::Array(steps.collect());
        }
        writes.push(put(from_value(written).map(Object::Workflow)));
    }
}

/// The writes that make the tasks, the machines with their agents, and the workflows of a seed.
pub fn site(seed: u64, mutant: Option<Mutant>) -> Vec<Command> {
    let tasks = [
        json!({"name": "work", "script": "true || touch outputs/never"}),
        json!({"name": "restart", "script": "true", "reboots": true}),
    ];
    let mut writes = Vec::from(tasks.map(|it| put(from_value(it).map(Object::Task))));
    for (number, machine) in (1..).zip(machines()) {
        writes.extend(enrolled(number, machine));
    }
    let splits = mutant == Some(Mutant::OnSplitsPlace);
    for drawn in orders(seed) {
        drawn.workflow.write(None, splits, &mut writes);
    }
    writes
}

fn enrolled(number: u8, machine: Uuid) -> [Command; 3] {
    let role = match number {
        MONITOR => "monitor",
        _ if number.is_multiple_of(2) => "db",
        _ => "web",
    };
    let written = json!({
        "name": format!("m{number}"),
        "uuid": machine,
        "macs": [Mac([0x52, 0x54, 0, 2, 0, number])],
        "labels": {"role": role, "rack": format!("r{}", number % 3)},
    });
    let token = Sha256([number; 32]);
    let enroll = JobCommand::Enroll {
        machine,
        by: Admission::Invitation(token),
        secret: token,
    };
    [
        put(from_value(written).map(Object::Machine)),
        JobCommand::Invite { machine, token }.into(),
        enroll.into(),
    ]
}

/// The write of an object that was read from JSON.
pub fn put(object: serde_json::Result<Object>) -> Command {
    Command::Put {
        object: object.expect("an object"),
        mode: PutMode::Apply,
    }
}
