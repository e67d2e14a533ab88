//! Jobs, their logs, and the agents that do their steps.

use std::collections::BTreeMap;

use muster_model::access::{Scope, Verb};
use muster_model::command::Steering;
use muster_model::{JobPhase, RunPhase, StepOutcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::Nothing;
use crate::endpoint::Media::File;
use crate::endpoint::Needs::{OfKind, Permission};
use crate::endpoint::{Dry, Endpoint, Needs, delete, get, post};
use crate::plan::PlannedMachine;
use crate::values::{DIGEST, Done, Page, REVISION, Raw, Time};

const READS: Needs = Permission(Verb::Read, Scope::MACHINES);
const RUNS: Needs = Permission(Verb::Run, Scope::MACHINES);

endpoints! {
    /// Run a task or a workflow on machines. The answer comes when the job is committed. That of a dry run has the scripts.
    pub const ORDER_JOB: Endpoint<JobAnswer, NewJob> = post("/jobs", RUNS).dry(Dry::OwnAnswer).with_trial().takes_bundle().refuses(&[404]);
    /// List jobs, the newest first.
    pub const LIST_JOBS: Endpoint<Page<JobAnswer>, (), JobsQuery> = get("/jobs", READS).refuses(&[404]);
    /// Get a job by its number.
    pub const GET_JOB: Endpoint<JobAnswer> = get("/jobs/{key}", READS);
    /// How far the machines of a job have come, in the order of their names.
    pub const LIST_JOB_MACHINES: Endpoint<Page<JobMachine>, (), JobMachinesQuery> = get("/jobs/{key}/machines", READS);
    /// A piece of what a script has printed, also while it runs.
    pub const GET_JOB_LOG: Endpoint<JobLog, (), JobLogQuery> = get("/jobs/{key}/log", READS);
    /// A file that a script has sent back. It needs `secrets` on its machine, and on the delegate that has made it.
    pub const GET_JOB_FILE: Endpoint<Raw, (), JobFileQuery> =
        get("/jobs/{key}/file", Permission(Verb::Secrets, Scope::MACHINES)).sends(File("application/octet-stream"));
    /// Pause, resume or cancel a job, or retry, skip or approve steps of it.
    pub const STEER_JOB: Endpoint<JobAnswer, JobDecision> = post("/jobs/{key}/steer", RUNS).dry(Dry::OwnAnswer);
    /// Delete a job that has ended, with its logs and files.
    pub const DELETE_JOB: Endpoint<Done> = delete("/jobs/{key}", RUNS).dry(Dry::Report);
    /// Which agents a machine has, and the job that it is in.
    pub const GET_AGENT: Endpoint<Agent> = get("/machines/{key}/agent", OfKind(Verb::Read));
    /// Make the command that installs the agent on a running machine. Its token works once, for a day.
    pub const INVITE_AGENT: Endpoint<Invitation, Nothing> = post("/machines/{key}/agent", OfKind(Verb::Run)).dry(Dry::Report);
    /// End the credentials of the agents of a machine.
    pub const DISMISS_AGENT: Endpoint<Done> = delete("/machines/{key}/agent", OfKind(Verb::Run)).dry(Dry::Report);
}

queries! {
    /// Which jobs.
    pub struct JobsQuery {
        /// Only jobs of this machine.
        pub machine as "job_machine": Option<String>,
        /// `true`: only jobs that have not ended.
        pub open?: bool,
        /// The most jobs in the answer.
        pub limit as "jobs_limit": Option<usize>,
        /// `next` of the previous page.
        pub after as "jobs_after": Option<String>,
    }

    /// Which machines of a job.
    pub struct JobMachinesQuery {
        /// Only this machine.
        pub machine as "run_machine": Option<String>,
        /// Only machines in these phases, with commas between them.
        pub phase as "run_phase": Option<String> = "failed,interrupted",
        /// The most machines in the answer.
        pub limit as "runs_limit": Option<usize>,
        /// `next` of the previous page.
        pub after as "runs_after": Option<String>,
    }

    /// Which log, and from where.
    pub struct JobLogQuery {
        /// The machine. It can be left out if the job has only one.
        pub machine as "log_machine": Option<String>,
        /// The `attempt` of a machine or of one of its results. Default: the latest.
        pub attempt: Option<u64>,
        /// `next` of the previous piece.
        pub offset as "log_offset": Option<u64>,
    }

    /// Which file.
    pub struct JobFileQuery {
        /// The machine.
        pub machine as "job_file_machine": String = "m1",
        /// The name of the file.
        pub name as "job_file_name": String = "etcd.db",
        /// The `attempt` of its result. Default: the latest that has such a file.
        pub attempt as "job_file_attempt": Option<u64>,
    }
}

/// What to run, and where.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"run": "hello", "machines": ["m1"]}))]
#[serde(deny_unknown_fields)]
pub struct NewJob {
    /// The name of a task or a workflow.
    pub run: String,
    /// The machines, by name, UUID, MAC or address.
    pub machines: Vec<String>,
    /// Params that come before those of the machines.
    #[serde(default)]
    pub params: BTreeMap<String, Value>,
    /// How many machines may be in a group of steps at a time. It cannot raise a limit that the workflow says. Default:
    /// one if the group destroys or reboots, else all.
    #[schemars(range(min = 1))]
    pub at_once: Option<u32>,
    /// How many machines may fail before the job pauses.
    #[serde(default)]
    pub tolerate: u32,
    /// Whether the steps `install` and `boot` restart machines through their BMCs, and not through their agents.
    #[serde(default)]
    pub power: bool,
    /// The serials of the disks that a dry run has shown, by machine name. The request is refused if they have changed.
    #[serde(default)]
    pub disks: BTreeMap<String, Vec<String>>,
    /// Whether to run without the machines that are locked, busy or have no live agent. The answer lists them in
    /// `skipped`. It is refused if a step depends on the whole selection, or if no machine is left.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_unavailable: bool,
    /// Items of `machines` to leave out in any case, such as those in maintenance or those that a dry run has skipped. The
    /// job lists them in `skipped`. It is refused in the same cases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skip: Vec<String>,
}

/// The name of the field `skip_unavailable`, as problems have it.
pub const SKIP_UNAVAILABLE: &str = "skip_unavailable";

/// What a person says about a job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"action": "pause"}))]
#[serde(deny_unknown_fields)]
pub struct JobDecision {
    /// What to do.
    pub action: Steering,
    /// Only these machines. Default: all that it fits.
    #[serde(default)]
    pub machines: Vec<String>,
}

words! {
    /// Whether a job goes on.
    pub enum JobState from JobPhase { Running = "running", Paused = "paused", Done = "done", Failed = "failed", Cancelled = "cancelled" }
}

words! {
    /// How far a machine has come in a job.
    pub enum RunState from RunPhase {
        Later = "later", Queued = "queued", Paused = "paused", Ready = "ready", Running = "running", Asking = "asking",
        Waiting = "waiting", Failed = "failed", Interrupted = "interrupted", Done = "done", Dropped = "dropped",
        Cancelled = "cancelled",
    }
}

words! {
    /// How an attempt of a step has ended.
    pub enum AttemptOutcome from StepOutcome {
        Done = "done", Failed = "failed", Interrupted = "interrupted", Skipped = "skipped", Cancelled = "cancelled",
    }
}

words! {
    /// Why a job runs without a machine.
    pub enum SkipReason {
        Locked = "locked", InJob = "in_job", Installing = "installing", NoAgent = "no_agent", AgentSilent = "agent_silent",
        Maintenance = "maintenance", Retired = "retired", Firmware = "firmware", Unknown = "unknown",
    }
}

answers! {
    /// One run of a task or a workflow on some machines.
    #[serde(rename = "Job")]
    pub struct JobAnswer {
        /// Its number.
        pub id: u64 = 7,
        /// The name of its task or workflow.
        pub name: String = "hello",
        /// Whether it goes on.
        pub phase: JobState,
        /// Why it has this phase.
        pub why: Option<String> = "admin paused it",
        /// Whether only `resume` ends its pause. In a pause for a failure, machines that have a concurrency slot go on.
        pub held?: bool = false,
        /// Whether it was cancelled, and machines still do their `always` steps. A second cancel ends it immediately.
        pub cleans_up?: bool = false,
        /// Whether its task came with the request, as that of `muster exec` does.
        pub inline?: bool = false,
        /// How many machines it has.
        pub machines: usize = 40,
        /// How many of them are in each phase.
        pub counts: BTreeMap<String, usize>,
        /// Its steps.
        pub steps: Vec<JobStep>,
        /// The params of its request. Secure ones are hidden.
        pub params: crate::values::OpenFields,
        /// How many machines may fail before it pauses.
        pub tolerate: u32 = 0,
        /// When it was started.
        pub ordered_at: Time,
        /// Who started it.
        pub ordered_by: String = "admin",
        /// When it ended.
        pub ended_at: Option<Time>,
        /// Only in the dry run of a request: what its machines would get. A large job shows only the first ones.
        pub preview?: Vec<Preview>,
        /// Only in the answer to a request: what may be a mistake in it.
        pub warnings?: Vec<String>,
        /// The requested machines that it has left out.
        pub skipped?: Vec<SkippedMachine>,
        /// In a dry run: the machines that it would install or erase.
        pub plan?: Vec<PlannedMachine>,
    }

    /// A machine that was requested for a job, and was unavailable.
    pub struct SkippedMachine {
        /// Name of the machine.
        pub machine: String = "m2",
        /// In the answer to the request: the items of its `machines` that mean it.
        pub keys: Vec<String> = ["m2"],
        /// Why it was skipped. `unknown` if it was in `skip` and is available, or if the cluster could not record the reason.
        pub reason: SkipReason,
        /// The same for people, with what to do.
        pub detail: String = "it is locked; run `muster machines unlock m2`",
    }

    /// A step of a job.
    pub struct JobStep {
        /// What it does.
        pub name: String = "hello",
        /// Its group. The groups run one after the other.
        pub group: usize = 0,
        /// How many machines may be in its group at a time. Null for all.
        pub at_once: Option<u32> = 1,
        /// Whether it destroys data.
        pub destroys: bool = false,
        /// Whether it takes the machine out of service.
        pub disrupts: bool = false,
        /// The conditions that must all be true when a machine comes to it. Otherwise it is skipped.
        pub when?: Vec<String>,
        /// Whether only one machine does it, which is chosen when its turn comes.
        pub one?: bool = false,
        /// Whether it also runs after a failure or a cancel.
        pub always?: bool = false,
        /// The name or the selector of the machines of which one does it for each machine.
        pub delegate_to?: Option<String> = "role=control-plane",
        /// The condition that this delegate must meet.
        pub delegate_when?: Option<String> = "params.member is defined",
        /// Its own params, which come before all others.
        pub params?: Option<crate::values::OpenFields>,
    }

    /// What one machine would get.
    pub struct Preview {
        /// Name of the machine.
        pub machine: String = "m1",
        /// The serials of the disks that a task may erase.
        pub disks: Vec<String>,
        /// Its steps.
        pub steps: Vec<PreviewStep>,
    }

    /// One step that a machine would do.
    pub struct PreviewStep {
        /// Its place in the `steps` of the job, from 0.
        pub step: usize = 0,
        /// The script of a task, without secrets.
        pub script: Option<String> = "echo 'm1'",
    }

    /// How far one machine has come in a job.
    pub struct JobMachine {
        /// Name of the machine.
        pub machine: String = "m1",
        /// UUID of the machine.
        pub uuid: String = crate::machines::UUID,
        /// How far it has come with its step.
        pub phase: RunState,
        /// The place of that step in the `steps` of the job, from 0.
        pub step: usize = 0,
        /// Since when it has this phase.
        pub since: Time,
        /// What it waits for, or what has happened, for people.
        pub detail: String = "it waits for its agent",
        /// The groups that it is in.
        pub groups: Vec<usize>,
        /// The steps of these groups that `on` leaves out for it.
        pub left_out?: Vec<usize>,
        /// The machine that does its step for it.
        pub delegate?: Option<String> = "m2",
        /// The serials of the disks that a task may erase.
        pub disks?: Vec<String>,
        /// The id of the script that is running.
        pub attempt: Option<u64> = REVISION,
        /// How its attempts have ended, the oldest first.
        pub results: Vec<AttemptResult>,
    }

    /// How one attempt of a step has ended.
    pub struct AttemptResult {
        /// The place of the step in the `steps` of the job, from 0.
        pub step: usize = 0,
        /// How it ended.
        pub outcome: AttemptOutcome,
        /// What the script has said of that, or why.
        pub message: String = "exit code 1",
        /// The exit code of its script, if that has failed with one.
        pub exit_code?: Option<u8> = 1,
        /// The id of its script, if one was given out.
        pub attempt: Option<u64> = REVISION,
        /// The machine that did it for this one.
        pub delegate?: Option<String> = "m2",
        /// When it began.
        pub began_at: Time,
        /// When it ended.
        pub ended_at: Time,
        /// The files that its script has sent back.
        pub files?: Vec<JobFile>,
    }

    /// A file that a script has sent back.
    pub struct JobFile {
        /// Its name.
        pub name: String = "etcd.db",
        /// Its length in bytes.
        pub size: u64 = 4096,
        /// Its digest. Only for those who may fetch it, because it confirms a guess.
        pub sha256?: Option<String> = DIGEST,
    }

    /// A piece of a log.
    pub struct JobLog {
        /// The text, without secrets and control characters.
        pub text: String = "m1\n",
        /// How many bytes before it are not kept.
        pub left_out: u64 = 0,
        /// Send this as `offset` for the next piece.
        pub next: u64 = 3,
        /// Whether the log ends here.
        pub ended: bool = true,
        /// Whether the log is lost, or only on nodes that are down.
        pub missing?: bool = false,
    }

    /// The agents of a machine.
    pub struct Agent {
        /// Name of the machine.
        pub machine: String = "m1",
        /// Whether its agent has called a node in the last 75 s. `unknown` if a call may have been missed. Absent without
        /// an agent.
        pub state?: Option<crate::liveness::AgentState>,
        /// When its agent last called a node. A node that restarts forgets its calls.
        pub last_heard_at?: Option<Time>,
        /// When the agent of its installed OS enrolled.
        pub enrolled_at: Option<Time>,
        /// When an agent in memory last enrolled, as in `rescue`.
        pub enrolled_in_memory_at: Option<Time>,
        /// The job that it is in.
        pub job: Option<u64> = 7,
    }

    /// How to install the agent on a machine.
    pub struct Invitation {
        /// The command to run there, as root.
        pub command: String = "sh -c '…'",
        /// When its token expires.
        pub expires_at: Time,
    }
}
