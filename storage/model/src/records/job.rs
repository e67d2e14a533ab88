//! Jobs: what was ordered, how far it has come, and what its steps leave.

mod run;

pub use run::{
    NextAction, ReturnedFile, Run, RunChange, RunFailure, RunPhase, ScriptLog, Start, StepOutcome,
    StepResult,
};

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::command::Actor;
use crate::{FirmwareUpdate, LOCAL, LapsedStep, PowerAction, Revision, Sealed, Task, Timestamp};

/// One run of a task or a workflow on some machines, as it was ordered. It never changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Job {
    /// Its number. This is the key.
    pub id: u64,
    /// The name of the task or the workflow.
    pub name: String,
    /// Its steps, with those of other workflows in their places.
    pub steps: Vec<JobStep>,
    /// How many machines may be in each group at a time.
    pub at_once: Vec<u32>,
    /// Its tasks as they were at the order.
    pub tasks: BTreeMap<String, Task>,
    /// Params that come before those of the machines.
    pub params: BTreeMap<String, Value>,
    /// Those of them that are secure.
    pub sealed: BTreeMap<String, Sealed>,
    /// How many machines may fail before it pauses.
    pub tolerate: u32,
    /// Whether a machine that does not answer fails, and does not pause the job.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_independent: bool,
    /// Whether `install` and `boot` restart machines by their BMCs.
    pub power: bool,
    /// When it was ordered.
    pub ordered_at: Timestamp,
    /// Who ordered it.
    pub ordered_by: Actor,
    /// The steps that have `when`, `one` or `always`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocks: Vec<Block>,
    /// Lists of machines that may do steps for others, each in the order of their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delegates: Vec<Vec<Uuid>>,
    /// Whether its only task came with the order, and is no object.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inline: bool,
    /// Whether its scripts get reservations without their machines, because the token of its request may not read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_reservations: bool,
    /// The schema at its order. None for a job from before schema 7, which every claim steers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<u16>,
    /// The requested machines that it has left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<SkippedTarget>,
}

/// A machine that a job was requested for, and runs without.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SkippedTarget {
    /// The machine.
    pub machine: Uuid,
    /// Its name at that time.
    pub name: String,
    /// Why, as a word of the API.
    pub reason: String,
    /// Why, for people.
    pub detail: String,
}

/// Steps in a row for which one rule holds. Of two blocks with a common step, one is inside the other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Block {
    /// Its first step.
    pub from: usize,
    /// The step after its last.
    pub until: usize,
    /// A machine does these steps only if this holds when it comes to them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
    /// The params that the steps around give to that condition.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// Whether only one machine does them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub one: bool,
    /// The first of those steps that also run after a failure or a cancel.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub always: Option<usize>,
}

/// Which machines may do a step for another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delegation {
    /// The name of a machine, or a selector.
    pub on: String,
    /// A condition that the machine must meet when it is chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
}

/// The machine that does the steps of a block with `one`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Choice")]
pub struct ChosenMachine {
    /// The block.
    pub block: usize,
    /// The machine.
    pub machine: Uuid,
    /// Whether it has come to the end of the block.
    pub is_done: bool,
}

/// A step of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobStep {
    /// Its group. The groups run one after the other.
    pub group: usize,
    /// What it does.
    pub work: StepWork,
    /// How long it may take, in seconds.
    pub timeout_secs: u32,
    /// Params that come before all others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// Set if another machine does it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<Delegation>,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Work")]
pub enum StepWork {
    /// Runs the task with this name.
    Task(String),
    /// Installs with this bootenv.
    Install(String),
    /// Boots this bootenv.
    Boot(String),
    /// Reboots.
    Reboot,
    /// Switches the machine.
    Power(PowerAction),
    /// Waits for a yes to this question.
    Approve(String),
    /// Updates firmware.
    Firmware(Box<FirmwareUpdate>),
    /// Applies the wanted BIOS settings.
    Bios,
    /// Gives the BMC a generated password, unless it has one.
    BmcPassword,
    /// Creates the wanted RAID volumes.
    Raid,
}

/// How far a job has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobStatus {
    /// The job. This is the key.
    pub job: u64,
    /// The name of its task or workflow.
    pub name: String,
    /// Whether it goes on.
    pub phase: JobPhase,
    /// The group that runs.
    pub group: usize,
    /// Whether only `resume` ends its pause. A pause for a failure also ends when no failed machine is left.
    pub is_held: bool,
    /// Why it has this phase.
    pub why: String,
    /// The parts of that reason which `why` lacks: the step that has paused it, and the first that has failed in a clean-up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lapsed: Vec<LapsedStep>,
    /// Since when.
    pub since: Timestamp,
    /// Who has taken it over from a user who lost the permissions for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<Actor>,
    /// Whether it was cancelled, and has gone on only for the steps of `always`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cancelled: bool,
    /// Who was chosen for its steps with `one`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub chosen: Vec<ChosenMachine>,
    /// The machines that were chosen and have not answered, the latest last. Others are chosen before them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<Uuid>,
}

/// Whether a job goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobPhase {
    /// Steps begin.
    Running,
    /// No machine gets a place. If the job is held, no step begins either.
    Paused,
    /// All machines have done all steps.
    Done,
    /// It has come to its end, but without some machines.
    Failed,
    /// Somebody has ended it.
    Cancelled,
}

/// A value that a step leaves for later steps. It is deleted when its job ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Output {
    /// The job. With the next two fields this is the key.
    pub job: u64,
    /// The machine that has left it. Nil for the copy of the newest output with this name.
    pub machine: Uuid,
    /// Its name.
    pub name: String,
    /// Its value.
    pub value: OutputValue,
    /// In that copy, the step that has left it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<usize>,
    /// For a secret, the machine on which its script has run. That can be a delegate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<Uuid>,
}

/// The value of an output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutputValue {
    /// A text.
    Plain(String),
    /// A secret text, encrypted for [`Output::place`].
    Sealed(Sealed),
}

impl Job {
    /// The most steps of a job.
    pub const STEPS_MAX: usize = 256;

    /// The most machines of a job.
    pub const MACHINES_MAX: usize = 20_000;

    /// The most that the params of an order may [`cost`](crate::cost()).
    pub const PARAMS_COST_MAX: u64 = 4 << 20;

    /// The most that a job may cost when it is ordered, with its tasks and its machines. 20,000 machines take a third.
    pub const COST_MAX: u64 = 64 << 20;

    /// The place for which a secure param of an order is encrypted.
    pub fn place(param: &str) -> String {
        format!("job param {param}")
    }

    /// What a step does.
    pub fn work(&self, step: usize) -> Option<&StepWork> {
        self.steps.get(step).map(|it| &it.work)
    }

    /// The task of a step, if it has one.
    pub fn task(&self, step: usize) -> Option<&Task> {
        match self.work(step)? {
            StepWork::Task(name) => self.tasks.get(name),
            _ => None,
        }
    }

    /// Whether a step erases the disks of a run.
    pub fn erases_disks(&self, run: &Run, step: usize) -> bool {
        self.task(step)
            .is_some_and(|task| task.erases_disks == Some(true))
            && !run.delegates.contains_key(&step)
    }

    /// Whether any step of a run does.
    pub fn erases_any(&self, run: &Run) -> bool {
        self.steps_of(run)
            .any(|(step, _)| self.erases_disks(run, step))
    }

    /// The steps of a machine, each with its number.
    pub fn steps_of<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = (usize, &'a JobStep)> {
        self.steps
            .iter()
            .enumerate()
            .filter(|(number, _)| self.is_step_of(run, *number))
    }

    /// Whether a machine is to do this step, unless `when` or `one` decides otherwise later.
    pub fn is_step_of(&self, run: &Run, step: usize) -> bool {
        let group = self.group_of(step);
        group.is_some_and(|it| run.groups.contains(&it)) && !run.left_out.contains(&step)
    }

    /// The group of a step.
    pub fn group_of(&self, step: usize) -> Option<usize> {
        self.steps.get(step).map(|it| it.group)
    }

    /// The blocks around a step, each with its number, the outer ones first.
    pub fn blocks_of(&self, step: usize) -> impl Iterator<Item = (usize, &Block)> {
        let all = self.blocks.iter().enumerate();
        all.filter(move |(_, it)| it.contains(step))
    }

    /// The conditions under which a step is done.
    pub fn conditions(&self, step: usize) -> impl Iterator<Item = &str> {
        self.blocks_of(step)
            .filter_map(|(_, it)| it.when.as_deref())
    }

    /// Whether only one machine does a step.
    pub fn is_one(&self, step: usize) -> bool {
        self.blocks_of(step).any(|(_, it)| it.one)
    }

    /// Whether a step also runs after a failure or a cancel.
    pub fn is_always(&self, step: usize) -> bool {
        let mut firsts = self.blocks_of(step).filter_map(|(_, it)| it.always);
        firsts.any(|first| first <= step)
    }

    /// Whether only one machine does all steps of a group.
    pub fn is_for_one(&self, group: usize) -> bool {
        self.blocks.iter().any(|it| {
            let before = it.from.checked_sub(1).and_then(|step| self.group_of(step));
            it.one
                && self.group_of(it.from) == Some(group)
                && before != Some(group)
                && self.group_of(it.until) != Some(group)
        })
    }

    /// Whether the steps of a block are in several groups.
    pub(crate) fn has_groups_in(&self, block: &Block) -> bool {
        self.group_of(block.from) != self.group_of(block.until.saturating_sub(1))
    }

    /// The start of the script that a machine is running, if it is running one.
    pub fn running_script(&self, run: &Run) -> Option<Revision> {
        let is_script = run.phase == RunPhase::Running
            && run.after_reboot.is_none()
            && self.task(run.step).is_some();
        run.start.filter(|_| is_script).map(|it| it.id)
    }

    /// Whether a step destroys data.
    pub fn destroys(&self, step: usize) -> bool {
        matches!(self.work(step), Some(StepWork::Install(_)))
            || self.task(step).is_some_and(|it| it.destroys)
    }

    /// Whether a step takes the machine out of service.
    pub fn disrupts(&self, step: usize) -> bool {
        match self.work(step) {
            None
            | Some(
                StepWork::Approve(_) | StepWork::BmcPassword | StepWork::Power(PowerAction::On),
            ) => false,
            Some(StepWork::Task(_)) => self.task(step).is_some_and(|it| it.destroys || it.reboots),
            Some(_) => true,
        }
    }

    /// Whether a step uses the BMC of the machine.
    pub fn needs_power(&self, step: usize) -> bool {
        self.power_action(step).is_some()
    }

    /// The power action that a step orders.
    pub fn power_action(&self, step: usize) -> Option<PowerAction> {
        match self.work(step)? {
            StepWork::Power(action) => Some(*action),
            StepWork::Bios => Some(PowerAction::Bios),
            StepWork::Firmware(_) => Some(PowerAction::Firmware),
            StepWork::BmcPassword => Some(PowerAction::Password),
            StepWork::Raid => Some(PowerAction::Raid),
            StepWork::Boot(bootenv) if bootenv == LOCAL => self.power.then_some(PowerAction::Cycle),
            StepWork::Install(_) | StepWork::Boot(_) => self.power.then_some(PowerAction::Netboot),
            StepWork::Task(_) | StepWork::Reboot | StepWork::Approve(_) => None,
        }
    }
}

impl Block {
    /// Whether a step is in it.
    pub fn contains(&self, step: usize) -> bool {
        (self.from..self.until).contains(&step)
    }
}

impl StepWork {
    /// Whether it is one power action, and nothing else.
    pub fn is_power_action(&self) -> bool {
        matches!(
            self,
            Self::Power(_) | Self::Bios | Self::Firmware(_) | Self::BmcPassword | Self::Raid
        )
    }
}

impl fmt::Display for StepWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Task(name) => f.write_str(name),
            Self::Install(bootenv) => write!(f, "install {bootenv}"),
            Self::Boot(bootenv) => write!(f, "boot {bootenv}"),
            Self::Firmware(update) => write!(f, "firmware {update}"),
            Self::Bios => f.write_str("bios"),
            Self::BmcPassword => f.write_str("bmc_password"),
            Self::Raid => f.write_str("raid"),
            Self::Reboot => f.write_str("reboot"),
            Self::Power(action) => write!(f, "power {action}"),
            Self::Approve(question) => write!(f, "approve: {question}"),
        }
    }
}

impl JobPhase {
    /// Whether the job has not ended.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Running | Self::Paused)
    }
}

impl Output {
    /// The most bytes in all outputs of one step.
    pub const OCTETS_MAX: usize = muster_agent_protocol::messages::OUTPUT_OCTETS_MAX;

    /// The most outputs of one step.
    pub const COUNT_MAX: usize = muster_agent_protocol::messages::OUTPUTS_MAX;

    /// Which names outputs can have, for people.
    pub const NAMES: &str = "use at most 63 letters, digits, `-` and `_`";

    /// Whether an output can have this name.
    pub fn is_name(name: &str) -> bool {
        (1..=63).contains(&name.len())
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
    }

    /// The place for which a secret output is encrypted.
    pub fn place(job: u64, name: &str) -> String {
        format!("job {job} output {name}")
    }
}

words!(JobPhase: Running = "running", Paused = "paused", Done = "done", Failed = "failed", Cancelled = "cancelled");
