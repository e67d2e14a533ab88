//! Installs of machines: their orders, attempts and results. Also the locks that prevent them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::command::Actor;
use crate::{DiskGrant, DiskUnlock, GrantLapse, LOCAL, NodeId, Revision, Timestamp};

/// The path in the timeline by which an installer has asked whether it may write.
pub const CONFIRM_INSTALL: &str = "meta-data?confirm=install";

/// An order to install a machine, and its progress. A machine has at most one.
/// When it has ended, the next order replaces it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Install {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// The revision of the order. It identifies this install among all installs of the machine.
    pub order: Revision,
    /// The bootenv that installs the machine.
    pub bootenv: String,
    /// The medium from which it has booted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub medium: Option<String>,
    /// The most attempts that it can take. 0 after a restore: see [`Install::is_suspended`].
    pub attempts: u32,
    /// The number of the present attempt, from 1. It is 0 before the first attempt.
    pub attempt: u32,
    /// How far the install has come.
    pub phase: InstallPhase,
    /// Whether a node has sent the kernel of the present attempt. If so, the next boot is the next attempt.
    pub started: bool,
    /// When it was ordered.
    pub ordered_at: Timestamp,
    /// Who ordered it.
    pub ordered_by: Actor,
    /// When nodes served the script of the present attempt. Absent before the first attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served: Option<Served>,
    /// When and why it ended. Absent while it has not ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<Ended>,
    /// What it may erase. Absent once it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grant: Option<Box<DiskGrant>>,
    /// Set if it has ended because its grant no longer held. Then `ended` has no words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lapse: Option<Box<GrantLapse>>,
}

/// When the script of an attempt was served to the machine, and by which node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Served {
    /// When the script was first served.
    pub first_at: Timestamp,
    /// When the script was last served.
    pub at: Timestamp,
    /// The node that last served it.
    pub node: NodeId,
    /// How the OS will open its disks, by the params that the installer has got. None if it encrypts nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlock: Option<DiskUnlock>,
    /// How far the installer has come with its files. None before the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<InstallerStage>,
}

/// How far an installer has come with the files of its bootenv.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallerStage {
    /// It has fetched one.
    Reading,
    /// It has asked whether it may write, so it has all that decides its volumes.
    Writing,
}

/// When and why an install ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ended {
    /// When it ended.
    pub at: Timestamp,
    /// Why it ended, for people.
    pub why: String,
}

/// How far an install has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstallPhase {
    /// The install is ordered, but the machine has not asked for the script yet.
    Armed,
    /// An attempt is open: a node has served the script to the machine.
    Open,
    /// The machine reported that it is installed.
    Installed,
    /// The machine reported an error, or used up its attempts.
    Failed,
    /// The install was cancelled.
    Cancelled,
    /// The machine fetched the final file of an installer that cannot report. Nobody knows the result.
    Unconfirmed,
}

words!(InstallPhase: Armed = "armed", Open = "open", Installed = "installed", Failed = "failed", Cancelled = "cancelled", Unconfirmed = "unconfirmed");

impl Install {
    /// Whether it has not ended.
    pub fn is_active(&self) -> bool {
        matches!(self.phase, InstallPhase::Armed | InstallPhase::Open)
    }

    /// Whether it was ordered before a restore. It gets no further attempt, because the old cluster may have finished it.
    pub fn is_suspended(&self) -> bool {
        self.is_active() && self.attempts == 0
    }

    /// The bootenv that the machine has because of this install: the one that installs it, and `local` at the end.
    pub fn gave(&self) -> &str {
        match self.is_active() {
            true => &self.bootenv,
            false => LOCAL,
        }
    }

    /// The present attempt, or the last one if the install has ended.
    pub fn present(&self) -> Attempt {
        Attempt {
            order: self.order,
            number: self.attempt,
        }
    }

    /// Whether the token of this attempt is valid now.
    pub fn admits(&self, attempt: Attempt) -> bool {
        self.phase == InstallPhase::Open && self.is(attempt)
    }

    /// Whether this attempt is the present one, or the last one if the install has ended.
    pub fn is(&self, attempt: Attempt) -> bool {
        self.present() == attempt
    }
}

/// Identifies an install attempt of a machine. The machine's token contains it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Attempt {
    /// The revision of the install order.
    pub order: Revision,
    /// The number of the attempt, from 1.
    pub number: u32,
}

/// The result that a machine reported for an attempt. Its token proved that the machine was given this attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Verdict")]
pub struct InstallVerdict {
    /// The attempt.
    pub attempt: Attempt,
    /// The result.
    pub status: InstallStatus,
}

/// The result of an install attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Status")]
pub enum InstallStatus {
    /// The machine is installed.
    Done,
    /// The install failed.
    Failed,
    /// The machine asked for the final file of its installer. A node says this, not the machine.
    Unconfirmed,
}

/// The lock of a machine. A locked machine cannot be changed, installed or deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lock {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// Why it is locked, for people. Can be empty.
    pub reason: String,
    /// When it was locked.
    pub at: Timestamp,
    /// Who locked it.
    pub by: Actor,
}

/// The last callback of a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BootReport {
    /// The machine. This is the key.
    pub machine: Uuid,
    /// When the callback was stored.
    pub at: Timestamp,
    /// The text that the machine sent, at most 64 KiB. Bytes that are not UTF-8 are replaced.
    pub body: String,
}
