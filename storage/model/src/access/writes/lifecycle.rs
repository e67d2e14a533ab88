//! The permissions for maintenance and retirement. Both do less than a lock, so they are fields of the machine too.

use super::{Check, Denied};
use crate::ObjectKind;
use crate::access::{AccessTarget, Scope, Verb};
use crate::command::LifecycleCommand;

impl Check<'_> {
    pub(super) fn lifecycle(&self, command: &LifecycleCommand) -> Result<(), Denied> {
        let writes = |machine, field| {
            self.permissions.require(
                Verb::Write,
                &AccessTarget::machine(self.machine(machine)?).field(field),
            )
        };
        match command {
            LifecycleCommand::Maintenance { machine, .. } => writes(*machine, "maintenance"),
            LifecycleCommand::Retirement { machine, .. } => writes(*machine, "retired"),
            LifecycleCommand::RestoreDisk { machine } => self.permissions.require(
                Verb::Write,
                &AccessTarget::machine(self.machine(*machine)?).any_field(),
            ),
            // It stands in for a deletion, so a prune needs no further permission.
            LifecycleCommand::KeepPruned { name, .. } => self
                .stored(Verb::Delete, ObjectKind::Machine, name)
                .map(drop),
            LifecycleCommand::PurgeSecrets { machine, revision } => {
                match self.state.deleted_machine(*machine, *revision) {
                    Some(deleted) => self
                        .permissions
                        .require(Verb::Delete, &AccessTarget::machine(&deleted.machine())),
                    None => self
                        .permissions
                        .require(Verb::Delete, &AccessTarget::any(Scope::MACHINES)),
                }
            }
            LifecycleCommand::ResealSecrets(_)
            | LifecycleCommand::ResealPassphrase { .. }
            | LifecycleCommand::ReportHostKeys { .. }
            | LifecycleCommand::ReportDisklessBoot { .. }
            | LifecycleCommand::KeepHostKey { .. } => self
                .permissions
                .require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
        }
    }
}
