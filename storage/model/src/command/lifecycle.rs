//! The commands about maintenance, retirement and deleted machines.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Command;
use crate::{Attempt, DeletedMachine, DisklessReport, NodeId, Revision, Sealed, SetName};

/// A write about the lifecycle of one machine. Twice is the same as once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LifecycleCommand {
    /// Starts or ends maintenance.
    Maintenance {
        /// The machine.
        machine: Uuid,
        /// Why it starts, which can be empty. None ends it.
        reason: Option<String>,
    },
    /// Retires a machine, or undoes that.
    Retirement {
        /// The machine.
        machine: Uuid,
        /// Why it is retired, which can be empty. None undoes it.
        reason: Option<String>,
    },
    /// Notes that a prune would have deleted a machine, had it not been in use. Its next apply in the set clears this.
    KeepPruned {
        /// The name of the machine.
        name: String,
        /// The set.
        set: SetName,
    },
    /// Says that a machine is the deleted one with the same MAC. If its disk is unknown, it gets the record of that one.
    RestoreDisk {
        /// The machine.
        machine: Uuid,
    },
    /// Deletes the secrets of a deleted machine before its grace period ends.
    PurgeSecrets {
        /// The UUID that it had.
        machine: Uuid,
        /// The revision of its deletion.
        revision: Revision,
    },
    /// Encrypts the secrets of a deleted machine with a newer key. Nothing changes if they are gone.
    ResealSecrets(Box<DeletedMachine>),
    /// Encrypts a kept disk passphrase with a newer key. Nothing changes if it is gone.
    ResealPassphrase {
        /// The machine, which may be deleted.
        machine: Uuid,
        /// The passphrase as it was read.
        former: Sealed,
        /// The same with the newer key.
        sealed: Sealed,
    },
    /// Stores the public SSH host keys of the OS that an install has written.
    ReportHostKeys {
        /// The machine.
        machine: Uuid,
        /// The attempt whose token the report had.
        attempt: Attempt,
        /// Each as its type and its data.
        keys: Vec<String>,
    },
    /// Stores how a diskless boot has ended.
    ReportDisklessBoot {
        /// The machine.
        machine: Uuid,
        /// What it has said.
        report: Box<DisklessReport>,
        /// The node that has got the report.
        node: NodeId,
    },
    /// Gives a diskless machine its private SSH host key, unless it has one.
    KeepHostKey {
        /// The name of the machine, for which the key is encrypted.
        name: String,
        /// The key.
        key: Sealed,
    },
}

impl From<LifecycleCommand> for Command {
    fn from(command: LifecycleCommand) -> Self {
        Self::Lifecycle(Box::new(command))
    }
}
