//! One command on many machines, without a task.

use muster_model::access::{Scope, Verb};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::Permission;
use crate::endpoint::{Dry, Endpoint, post};
use crate::jobs::JobAnswer;

endpoints! {
    /// Run a command on machines, as a job that goes on when machines fail. It also needs the right to write tasks.
    pub const EXEC_JOB: Endpoint<JobAnswer, NewCommand> = post("/exec", Permission(Verb::Run, Scope::MACHINES)).dry(Dry::OwnAnswer).with_trial().takes_bundle().refuses(&[404]);
}

/// A command, and where to run it.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"command": ["uptime"], "machines": ["m1"]}))]
#[serde(deny_unknown_fields)]
pub struct NewCommand {
    /// The program and its arguments. They are no templates. A single text is a line for `/bin/sh`.
    pub command: Vec<String>,
    /// The machines, by name, UUID, MAC or address.
    pub machines: Vec<String>,
    /// How many machines may run it at a time. Default: all.
    #[schemars(range(min = 1))]
    pub at_once: Option<u32>,
    /// After how many seconds it is stopped, and has failed. Default: an hour.
    #[schemars(range(min = 1))]
    pub timeout_secs: Option<u32>,
    /// Whether to run without the machines that are locked, busy or have no live agent. The answer lists them in
    /// `skipped`. It is refused if no machine is left.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_unavailable: bool,
    /// Items of `machines` to leave out in any case, such as those in maintenance or those that a dry run has skipped. The
    /// job lists them in `skipped`. It is refused in the same cases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skip: Vec<String>,
}
