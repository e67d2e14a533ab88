//! How far one machine has come in a job, and how its steps have ended.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{AgentProcess, DiskGrant, GrantLapse, NameOrder, Revision, Sha256, Timestamp};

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
    /// Whether numbers count by their value in that order. A job keeps the order with which it began.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sorts_by_number: bool,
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
    pub after_reboot: Option<NextAction>,
    /// How often the step has run again by itself.
    pub repeats: u32,
    /// How its attempts have ended, the oldest first.
    pub results: Vec<StepResult>,
    /// The steps in its groups that it does not do.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<usize>,
    /// Those of them that it would do, had their condition not been false at the order.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unmet: BTreeSet<usize>,
    /// For each step that another machine does for it, the number of the list in [`crate::Job::delegates`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub delegates: BTreeMap<usize, usize>,
    /// For each step whose task has a profile, the name of that.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub profiles: BTreeMap<usize, String>,
    /// The blocks that it has begun and not left.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub entered: BTreeSet<usize>,
    /// The machine that does the present step for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<Uuid>,
    /// The machines that were to do that and have not answered.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub tried: BTreeSet<Uuid>,
    /// The bootenv that its steps `boot` have given it, until it is installed or leaves the job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootenv: Option<String>,
    /// The bootenv that it gets back if its step `boot` is given up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_bootenv: Option<String>,
    /// Set if it does the steps of `always` after a failure or a cancel, or has done them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<RunFailure>,
    /// The diskless bootenv that a step `boot` has overwritten in the machine's row. Only schema 9 writes this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diskless_bootenv: Option<String>,
    /// For each step that installs or erases, what it may destroy.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub grants: BTreeMap<usize, DiskGrant>,
}

/// A failure or a cancel after which a machine does the steps of `always`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Failure")]
pub struct RunFailure {
    /// The step at which the machine has stopped.
    pub step: usize,
    /// The phase that it gets afterwards.
    pub phase: RunPhase,
    /// The steps that it does first.
    pub cleanup: Vec<usize>,
    /// The first step of the outermost workflow that they belong to. A retry begins there.
    pub from: usize,
    /// The step after that workflow. A skip goes on there.
    pub until: usize,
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
    /// It has a place, and waits for its turn to reboot, or for the machine that does a step with `one`.
    Waiting,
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
#[serde(rename_all = "snake_case", rename = "Sequel")]
pub enum NextAction {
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
    /// Set in place of `message` if it has failed because its grant had lapsed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lapse: Option<Box<GrantLapse>>,
    /// What the script has printed. None until its agent has reported.
    pub log: Option<ScriptLog>,
    /// When it began.
    pub began_at: Timestamp,
    /// When it ended.
    pub ended_at: Timestamp,
    /// The machine that has done it for this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<Uuid>,
    /// The files that the script has sent back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<ReturnedFile>,
}

/// A file that a script has sent back. The bytes are a blob, which is kept as long as the job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReturnedFile {
    /// Its name.
    pub name: String,
    /// The digest of the blob.
    pub sha256: Sha256,
    /// Its length.
    pub size: u64,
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
    /// Its condition was false, or a person has said to go on without it.
    Skipped,
    /// A person has ended it.
    Cancelled,
}

/// What a script has printed. The bytes are a blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Log")]
pub struct ScriptLog {
    /// The digest of the blob.
    pub sha256: Sha256,
    /// Its length.
    pub size: u64,
    /// How many bytes are missing after the first [`ScriptLog::HEAD`].
    pub left_out: u64,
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
    /// The machine that does the step for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<Uuid>,
    /// Only in the audit log: set if the step has failed because its grant had lapsed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lapse: Option<Box<GrantLapse>>,
}

impl RunPhase {
    /// Every phase.
    pub const ALL: [Self; 12] = [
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
        Self::Waiting,
    ];

    /// Whether the machine is still in the job.
    pub fn is_open(self) -> bool {
        !matches!(self, Self::Done | Self::Dropped | Self::Cancelled)
    }

    /// Whether the machine counts against `at_once`.
    pub fn has_slot(self) -> bool {
        self.is_open() && !matches!(self, Self::Later | Self::Queued)
    }

    /// Whether a person must say how the machine goes on.
    pub fn is_stuck(self) -> bool {
        matches!(self, Self::Failed | Self::Interrupted)
    }
}

impl Run {
    /// The order of the machines of its job.
    pub fn name_order(&self) -> NameOrder {
        match self.sorts_by_number {
            true => NameOrder::Numbers,
            false => NameOrder::Bytes,
        }
    }

    /// The most times that a step runs again by itself.
    pub const REPEATS_MAX: u32 = 5;

    /// Its last result. After the steps of `always`, that is still the one with which it has stopped.
    pub fn last_result(&self) -> Option<&StepResult> {
        let has_stopped = self
            .failure
            .as_ref()
            .is_some_and(|it| it.phase == self.phase);
        let mut newest_first = self.results.iter().rev();
        newest_first.find(|it| !has_stopped || it.step == self.step)
    }

    /// The message of its [last result](Self::last_result).
    pub fn message(&self) -> &str {
        self.last_result().map_or("", |it| &it.message)
    }

    /// The lapse in its [last result](Self::last_result).
    pub fn lapse(&self) -> Option<&GrantLapse> {
        self.last_result()?.lapse.as_deref()
    }

    /// The machine whose agent does the present step.
    pub fn worker(&self) -> Uuid {
        self.delegate.unwrap_or(self.machine)
    }

    /// The profile of the task of a step, if it has one.
    pub fn profile(&self, step: usize) -> Option<&str> {
        self.profiles.get(&step).map(String::as_str)
    }

    /// All starts that it has had, each with the machine that has done the step for it.
    pub(crate) fn starts(&self) -> impl Iterator<Item = (Revision, Option<Uuid>)> {
        let past = self.results.iter();
        let past = past.filter_map(|it| Some((it.start?, it.delegate)));
        past.chain(self.start.map(|it| (it.id, self.delegate)))
    }
}

impl ScriptLog {
    /// How many bytes are kept of the beginning of a log.
    pub const HEAD: u64 = muster_agent_protocol::messages::LOG_HEAD;

    /// How many bytes are kept of its end.
    pub const TAIL: u64 = muster_agent_protocol::messages::LOG_TAIL;
}

words!(RunPhase: Later = "later", Queued = "queued", Paused = "paused", Ready = "ready", Running = "running", Asking = "asking", Failed = "failed", Interrupted = "interrupted", Done = "done", Dropped = "dropped", Cancelled = "cancelled", Waiting = "waiting");
