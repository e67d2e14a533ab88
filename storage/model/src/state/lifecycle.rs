//! Maintenance and retirement, which people set. `disks` follows what is on a machine's disks, `status` says where the
//! machine stands, and `deleted` keeps what a deletion would lose.

mod deleted;
mod diskless;
mod disks;
pub(super) mod encryption;
mod given_up;
mod host_keys;
mod passphrases;
mod status;
mod table;
mod unseen_writes;

pub use status::MachineStatus;
pub(super) use table::LifecycleTables;

use std::borrow::Cow;
use std::sync::Arc;

use uuid::Uuid;

use super::row::{RowKey, StateRow};
use super::table::{Context, State};
use crate::command::{Effect, LifecycleCommand, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::journal::Act;
use crate::rules::check_reason;
use crate::{Lifecycle, ServiceNote};

impl State {
    /// The lifecycle of a machine.
    pub fn lifecycle(&self, machine: Uuid) -> Cow<'_, Lifecycle> {
        if let Some(known) = self.lifecycles.present.get(&machine) {
            return Cow::Borrowed(known);
        }
        Cow::Owned(Lifecycle {
            machine,
            ..Lifecycle::default()
        })
    }

    /// Set while a machine is in maintenance.
    pub fn maintenance(&self, machine: Uuid) -> Option<&ServiceNote> {
        self.lifecycles.present.get(&machine)?.maintenance.as_ref()
    }

    /// Set if a machine is retired.
    pub fn retirement(&self, machine: Uuid) -> Option<&ServiceNote> {
        self.lifecycles.present.get(&machine)?.retired.as_ref()
    }

    pub(super) fn execute_lifecycle(
        &mut self,
        context: Context<'_>,
        command: &LifecycleCommand,
    ) -> Result<Effect, Rejection> {
        match command {
            LifecycleCommand::Maintenance { machine, reason } => {
                self.set_maintenance(context, *machine, reason.as_deref())?
            }
            LifecycleCommand::Retirement { machine, reason } => {
                let mut lifecycle = self
                    .lifecycle(self.named_machine(*machine)?.uuid)
                    .into_owned();
                if update_note(context, &mut lifecycle.retired, reason.as_deref())? {
                    let action = if reason.is_some() {
                        "retired"
                    } else {
                        "unretired"
                    };
                    self.write_lifecycle(context, lifecycle, action, reason.as_deref());
                }
            }
            LifecycleCommand::RestoreDisk { machine } => self.restore_disk(*machine)?,
            LifecycleCommand::KeepPruned { name, set } => self.keep_pruned(name, set),
            LifecycleCommand::PurgeSecrets { machine, revision } => {
                self.purge_secrets(context, *machine, *revision)
            }
            LifecycleCommand::ResealSecrets(deleted) => self.reseal_deleted(deleted)?,
            LifecycleCommand::ResealPassphrase {
                machine,
                former,
                sealed,
            } => self.reseal_passphrase(*machine, former, sealed)?,
            LifecycleCommand::ReportHostKeys {
                machine,
                attempt,
                keys,
            } => self.store_host_keys(*machine, *attempt, keys)?,
            LifecycleCommand::ReportDisklessBoot {
                machine,
                report,
                node,
            } => self.store_diskless_report(context, *machine, report, *node)?,
            LifecycleCommand::KeepHostKey { name, key } => {
                self.store_host_key(context, name, key)?
            }
        }
        Ok(Effect::Done)
    }

    fn set_maintenance(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        reason: Option<&str>,
    ) -> Result<(), Rejection> {
        let mut lifecycle = self
            .lifecycle(self.named_machine(machine)?.uuid)
            .into_owned();
        if !update_note(context, &mut lifecycle.maintenance, reason)? {
            return Ok(());
        }
        if reason.is_some() {
            self.write_lifecycle(context, lifecycle, "maintenance_started", reason);
        } else {
            self.write_lifecycle(context, lifecycle, "maintenance_ended", None);
            self.alert_remaining_fault(context, machine);
        }
        Ok(())
    }

    /// Stores what a person has set, with its event and its entry in the audit log.
    fn write_lifecycle(
        &mut self,
        context: Context<'_>,
        lifecycle: Lifecycle,
        action: &str,
        reason: Option<&str>,
    ) {
        let subject = Subject::Lifecycle(Box::new(lifecycle.without_passphrases()));
        self.changed(context, ChangeAction::Updated, subject.clone());
        if let Some(act) = self.act_on_machine(context, action, lifecycle.machine, subject) {
            let detail = reason.unwrap_or_default().to_owned();
            self.append_act(context, Act { detail, ..act });
        }
        self.put_lifecycle(lifecycle);
    }

    /// Stores a change that no other event tells of.
    fn announce_lifecycle(&mut self, context: Context<'_>, lifecycle: Lifecycle) {
        let subject = Subject::Lifecycle(Box::new(lifecycle.without_passphrases()));
        self.changed(context, ChangeAction::Updated, subject);
        self.put_lifecycle(lifecycle);
    }

    pub(super) fn put_lifecycle(&mut self, lifecycle: Lifecycle) {
        let key = RowKey::Lifecycle(lifecycle.machine);
        self.put(key, Some(StateRow::Lifecycle(Arc::new(lifecycle))));
    }
}

/// Sets or clears a note, and returns whether that has changed it.
fn update_note(
    context: Context<'_>,
    note: &mut Option<ServiceNote>,
    reason: Option<&str>,
) -> Result<bool, Rejection> {
    reason.map_or(Ok(()), check_reason)?;
    if !ServiceNote::changes(note.as_ref(), reason) {
        return Ok(false);
    }
    *note = reason.map(|reason| ServiceNote {
        reason: reason.to_owned(),
        at: note.as_ref().map_or(context.at, |known| known.at),
        by: context.actor.clone(),
    });
    Ok(true)
}
