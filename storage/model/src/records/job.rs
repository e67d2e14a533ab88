//! Jobs: what was ordered, and how far each machine has come. Since schema 5.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::command::Actor;
use crate::{AgentProcess, PowerAction, Revision, Sealed, Sha256, Task, Timestamp};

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
    /// Whether `install` and `boot` restart machines by their controllers.
    pub power: bool,
    /// When it was ordered.
    pub ordered_at: Timestamp,
    /// Who ordered it.
    pub ordered_by: Actor,
}

/// A step of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobStep {
    /// Its group. The groups run one after the other.
    pub group: usize,
    /// What it does.
    pub work: Work,
    /// How long it may take, in seconds.
    pub timeout_secs: u32,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Work {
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
    /// Since when.
    pub since: Timestamp,
    /// Who has taken it over from a user who lost the rights for it. Since schema 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<Actor>,
}

/// Whether a job goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobPhase {
    /// Steps begin.
    Running,
    /// No step begins. Those that have begun go on.
    Paused,
    /// All machines have done all steps.
    Done,
    /// It has come to its end, but without some machines.
    Failed,
    /// Somebody has ended it.
    Cancelled,
}

/// One machine in one job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Run {
    /// The job. With `machine` this is the key.
    pub job: u64,
    /// The machine.
    pub machine: Uuid,
    /// Its name. Machines take their turns in the order of their names.
    pub name: String,
    /// The groups that it is in.
    pub groups: Vec<usize>,
    /// The serials of the disks that a task may erase.
    pub disks: Vec<String>,
    /// The step that it does, or does next.
    pub step: usize,
    /// How far it has come with that.
    pub phase: RunPhase,
    /// Since when.
    pub since: Timestamp,
    /// When it has waited for too long.
    pub deadline: Option<Timestamp>,
    /// What its agent was allowed to do.
    pub start: Option<Start>,
    /// The install or the power order of the step.
    pub order: Option<Revision>,
    /// Set while the reboot that a script has asked for is not over.
    pub after_reboot: Option<Sequel>,
    /// How often the step has run again by itself.
    pub repeats: u32,
    /// How its attempts have ended, the oldest first.
    pub results: Vec<StepResult>,
}

/// How far a machine has come in a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunPhase {
    /// Its next step is in a later group.
    Later,
    /// It waits for a place in the group.
    Queued,
    /// It has a place, but the job is paused.
    Paused,
    /// It has a place, and waits for its agent.
    Ready,
    /// Its step has begun.
    Running,
    /// It waits for a person to approve.
    Asking,
    /// Its step has failed. It keeps its place.
    Failed,
    /// Nobody knows how its step has ended. It keeps its place.
    Interrupted,
    /// It has done all of its steps.
    Done,
    /// It has failed, and the job has gone on without it.
    Dropped,
    /// Somebody has taken it out of the job.
    Cancelled,
}

/// The permission of one agent to run a script or to reboot (invariant 17).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Start {
    /// The revision at which it was given. It identifies it.
    pub id: Revision,
    /// The agent.
    pub by: AgentProcess,
}

/// What comes after a script that has succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sequel {
    /// The next step.
    Next,
    /// The same script.
    Again,
}

/// How one attempt of a step has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepResult {
    /// The step.
    pub step: usize,
    /// The start of its script, if one was given out.
    pub start: Option<Revision>,
    /// How it ended.
    pub outcome: StepOutcome,
    /// What the script has said of that, or why.
    pub message: String,
    /// What the script has printed. None until its agent has reported.
    pub log: Option<Log>,
    /// When it began.
    pub began_at: Timestamp,
    /// When it ended.
    pub ended_at: Timestamp,
}

/// How an attempt has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepOutcome {
    /// It has succeeded.
    Done,
    /// It has not.
    Failed,
    /// Nobody knows.
    Interrupted,
    /// A person has said to go on without it.
    Skipped,
    /// A person has ended it.
    Cancelled,
}

/// What a script has printed. The bytes are a blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Log {
    /// The digest of the blob.
    pub sha256: Sha256,
    /// Its length.
    pub size: u64,
    /// How many bytes are missing after the first [`Log::HEAD`].
    pub left_out: u64,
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

/// A machine of a job has another step or phase now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunChange {
    /// The job.
    pub job: u64,
    /// The machine.
    pub machine: Uuid,
    /// Its step.
    pub step: usize,
    /// Its phase.
    pub phase: RunPhase,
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
    pub fn work(&self, step: usize) -> Option<&Work> {
        self.steps.get(step).map(|it| &it.work)
    }

    /// The task of a step, if it has one.
    pub fn task(&self, step: usize) -> Option<&Task> {
        match self.work(step)? {
            Work::Task(name) => self.tasks.get(name),
            _ => None,
        }
    }

    /// The steps of a machine, each with its number.
    pub fn steps_of<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = (usize, &'a JobStep)> {
        self.steps
            .iter()
            .enumerate()
            .filter(|(_, it)| run.groups.contains(&it.group))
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
        matches!(self.work(step), Some(Work::Install(_)))
            || self.task(step).is_some_and(|it| it.destroys)
    }

    /// Whether a step takes the machine out of service.
    pub fn disrupts(&self, step: usize) -> bool {
        match self.work(step) {
            None | Some(Work::Approve(_) | Work::Power(PowerAction::On)) => false,
            Some(Work::Task(_)) => self.task(step).is_some_and(|it| it.destroys || it.reboots),
            Some(_) => true,
        }
    }

    /// Whether a step uses the controller of the machine.
    pub fn needs_power(&self, step: usize) -> bool {
        match self.work(step) {
            Some(Work::Power(_)) => true,
            Some(Work::Install(_) | Work::Boot(_)) => self.power,
            _ => false,
        }
    }
}

impl fmt::Display for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Task(name) => f.write_str(name),
            Self::Install(bootenv) => write!(f, "install {bootenv}"),
            Self::Boot(bootenv) => write!(f, "boot {bootenv}"),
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

impl RunPhase {
    /// Every phase.
    pub const ALL: [Self; 11] = [
        Self::Later,
        Self::Queued,
        Self::Paused,
        Self::Ready,
        Self::Running,
        Self::Asking,
        Self::Failed,
        Self::Interrupted,
        Self::Done,
        Self::Dropped,
        Self::Cancelled,
    ];

    /// Whether the machine is still in the job.
    pub fn is_open(self) -> bool {
        !matches!(self, Self::Done | Self::Dropped | Self::Cancelled)
    }

    /// Whether the machine counts against `at_once`.
    pub fn has_place(self) -> bool {
        self.is_open() && !matches!(self, Self::Later | Self::Queued)
    }

    /// Whether a person must say how the machine goes on.
    pub fn is_stuck(self) -> bool {
        matches!(self, Self::Failed | Self::Interrupted)
    }
}

impl Run {
    /// The most times that a step runs again by itself.
    pub const REPEATS_MAX: u32 = 5;

    /// What was last said about it.
    pub fn message(&self) -> &str {
        self.results.last().map_or("", |it| &it.message)
    }
}

impl Log {
    /// How many bytes are kept of the beginning of a log.
    pub const HEAD: u64 = 1 << 20;

    /// How many bytes are kept of its end.
    pub const TAIL: u64 = 3 << 20;
}

impl Output {
    /// The most bytes in all outputs of one step.
    pub const OCTETS_MAX: usize = 64 << 10;

    /// The most outputs of one step.
    pub const COUNT_MAX: usize = 64;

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
words!(RunPhase: Later = "later", Queued = "queued", Paused = "paused", Ready = "ready", Running = "running", Asking = "asking", Failed = "failed", Interrupted = "interrupted", Done = "done", Dropped = "dropped", Cancelled = "cancelled");
