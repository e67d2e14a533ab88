//! The commands about jobs and agents.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::{
    AgentHost, AgentProcess, Attempt, Bmc, NextAction, OutputValue, ReturnedFile, Revision,
    ScriptLog, Sealed, Sha256, SkippedTarget, Task,
};

/// A write about a job or an agent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobCommand {
    /// Orders a job.
    Order(JobOrder),
    /// A person says how a job goes on.
    Steer {
        /// The job.
        job: u64,
        /// How.
        how: Steering,
        /// Only these machines. Empty for all that it fits.
        machines: Vec<Uuid>,
    },
    /// Deletes a job that has ended, with its logs.
    Delete {
        /// The job.
        job: u64,
    },
    /// Lets an agent begin the step of its machine. The id of the start is the revision of this command.
    Start {
        /// The job.
        job: u64,
        /// The machine.
        machine: Uuid,
        /// The step.
        step: usize,
        /// The agent.
        by: AgentProcess,
        /// The machine of that agent, if it does the step for another.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        delegate: Option<Uuid>,
    },
    /// An agent with nothing to do has called, and that says something about the step of its machine.
    Appeared {
        /// The machine.
        machine: Uuid,
        /// The start that the node has read.
        start: Option<Revision>,
        /// The agent.
        by: AgentProcess,
        /// The machine of that agent, if it does the step for another.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        delegate: Option<Uuid>,
    },
    /// How a script has ended. Twice is the same as once.
    Report(Box<StepReport>),
    /// Ends the steps that have taken too long, and deletes old jobs. The leader proposes this by itself.
    Tidy,
    /// Lets one agent of a machine enroll.
    Invite {
        /// The machine.
        machine: Uuid,
        /// The digest of the token.
        token: Sha256,
    },
    /// Trades a token for a credential.
    Enroll {
        /// The machine.
        machine: Uuid,
        /// The token.
        by: Admission,
        /// The digest of the secret that the agent has chosen.
        secret: Sha256,
    },
    /// Binds the credential of the OS of a machine to its host, as that is now.
    Bind {
        /// The machine.
        machine: Uuid,
        /// The digest of the secret of its agent.
        secret: Sha256,
        /// Where that runs.
        host: AgentHost,
    },
    /// Ends the credentials of all agents of a machine.
    Dismiss {
        /// The machine.
        machine: Uuid,
    },
    /// Stores a secret of an open job under a new key.
    Reseal(ResealedJobSecret),
}

/// A secure param or a secret output of a job, encrypted again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResealedJobSecret {
    /// The job.
    pub job: u64,
    /// The machine of the output. None for a param.
    pub output_of: Option<Uuid>,
    /// The name of the param or the output.
    pub name: String,
    /// The digest of the ciphertext that it replaces.
    pub former: Sha256,
    /// The new ciphertext.
    pub sealed: Sealed,
}

/// What somebody orders.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JobOrder {
    /// The task or the workflow.
    pub name: String,
    /// The machines.
    pub machines: Vec<Uuid>,
    /// Params that come before those of the machines.
    pub params: BTreeMap<String, Value>,
    /// Those of them that are secure.
    pub sealed: BTreeMap<String, Sealed>,
    /// How many machines may be in a group at a time, unless the workflow allows fewer.
    pub at_once: Option<u32>,
    /// How many machines may fail before the job pauses.
    pub tolerate: u32,
    /// Whether `install` and `boot` restart machines by their BMCs.
    pub power: bool,
    /// The disks that a person has seen and agreed to, by the name of their machine.
    pub disks: BTreeMap<String, Vec<String>>,
    /// A task that is no object. The job runs this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<Box<Task>>,
    /// See [`Job::hides_reservations`](crate::Job::hides_reservations).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_reservations: bool,
    /// See [`Job::skipped`](crate::Job::skipped).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<SkippedTarget>,
}

/// What a person can say about a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum Steering {
    /// Begin no further step.
    Pause,
    /// Begin steps again.
    Resume,
    /// End the job, or take machines out of it.
    Cancel,
    /// Run the step that has failed or was interrupted again.
    Retry,
    /// Go on without that step.
    Skip,
    /// Say yes to the question of a step.
    Approve,
}

/// The token with which an agent enrolls. The node has checked that the cluster made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Admission {
    /// That of `machines enroll`, by its digest.
    Invitation(Sha256),
    /// That of an install.
    Install(Attempt),
    /// That of another boot.
    Boot,
    /// That of a diskless OS, by its end.
    Diskless(crate::Timestamp),
}

impl Admission {
    /// Whether the credential is kept on a disk, which can be copied to another host.
    pub fn is_for_disk(self) -> bool {
        matches!(self, Self::Invitation(_) | Self::Install(_))
    }
}

/// How a script has ended.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepReport {
    /// The job.
    pub job: u64,
    /// The machine.
    pub machine: Uuid,
    /// The start of the script.
    pub start: Revision,
    /// What it asks for, if it has succeeded. None if it has failed.
    pub sequel: Option<NextAction>,
    /// Whether it asks for a reboot first.
    pub reboot: bool,
    /// What it has said, or why it has failed.
    pub message: String,
    /// What it has printed.
    pub log: Option<ScriptLog>,
    /// What it leaves for later steps.
    pub outputs: BTreeMap<String, OutputValue>,
    /// Those outputs that become params of the machine, or of the profile of the task.
    pub params: BTreeMap<String, Value>,
    /// Those that become secure params, encrypted for that object.
    pub sealed: BTreeMap<String, Sealed>,
    /// The output that becomes its BMC.
    pub bmc: Option<Bmc>,
    /// The files that it has sent back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<ReturnedFile>,
}
