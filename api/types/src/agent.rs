//! What the agent on a machine and a node say to each other. It is no part of the API for users, and needs no login.
//!
//! Both sides ignore fields that they do not know, because an agent may be of another version than its node.

use muster_model::Hardware;
use serde::{Deserialize, Serialize};

/// Where an agent posts its [`Report`], on the TLS port of any node.
pub const REPORT_PATH: &str = "/agent/v1/report";

/// The longest report, in bytes.
pub const REPORT_MAX: usize = 128 << 10;

/// What an agent says, again and again while it waits. Only changes are stored.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The card that has its address.
    pub mac: String,
    /// A random text that it chose at its start. By this a node knows it again after its machine was accepted.
    pub secret: String,
    /// The token of its boot, if the machine was known then.
    pub token: String,
    /// What its machine is made of.
    pub hardware: Hardware,
}

/// What an agent is to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reply {
    /// Whether to restart the machine, because it is to boot something else.
    pub restart: bool,
    /// When to report again.
    pub again_secs: u64,
    /// A line for the screen of the machine.
    pub say: String,
}
