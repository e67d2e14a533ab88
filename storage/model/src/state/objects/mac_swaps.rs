//! Lets the machines of one bundle swap their MACs, although a MAC never belongs to two machines.
//!
//! A machine gives up its MACs early, in a row without an event or a new revision. Its own write follows in the same
//! bundle, with all checks. If that is refused, this row is taken back with the others.

use std::collections::BTreeMap;

use crate::command::{Command, Rejection};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Listed as _, Machine, Object, ObjectKind, StoredRecord};

/// The last version that a bundle writes of each machine, by name.
pub(in crate::state) fn last_versions(commands: &[Command]) -> BTreeMap<&str, &Machine> {
    let machines = commands.iter().filter_map(written_machine);
    machines
        .map(|machine| (machine.name.as_str(), machine))
        .collect()
}

pub(in crate::state) fn written_machine(command: &Command) -> Option<&Machine> {
    match command {
        Command::Put { object, .. } | Command::Apply { object, .. } => Machine::of(object),
        _ => None,
    }
}

impl State {
    /// Frees the MACs that a command needs, if their machines get other ones later in the bundle.
    pub(in crate::state) fn free_swapped_macs(
        &mut self,
        context: Context<'_>,
        command: &Command,
        last_versions: &BTreeMap<&str, &Machine>,
    ) -> Result<(), Rejection> {
        let Some(taker) = written_machine(command) else {
            return Ok(());
        };
        for mac in &taker.macs {
            if let Some(owner) = self.machine_with_mac(*mac).filter(|owner| owner.name != taker.name).cloned()
                && let Some(last) = last_versions.get(owner.name.as_str())
                && !last.macs.contains(mac)
                // Without a new MAC, its own write could change nothing, and so would have no event and ignore a lock.
                && last.macs.iter().any(|new| !owner.macs.contains(new))
                && let Some(record) = self.without_given_up_macs(last)
            {
                let key = RowKey::Object(ObjectKind::Machine, owner.name.clone());
                self.put(key, Some(StateRow::Object(Box::new(record.clone()))));
                self.follow_macs(context, Some(&owner), Machine::of(&record.object))?;
            }
        }
        Ok(())
    }

    /// The stored machine with only those MACs that its next version has too.
    pub(in crate::state) fn without_given_up_macs(
        &self,
        next: &Machine,
    ) -> Option<StoredRecord<Object>> {
        let mut record = StoredRecord::clone(self.object(ObjectKind::Machine, &next.name)?);
        if let Object::Machine(machine) = &mut record.object {
            machine.macs.retain(|mac| next.macs.contains(mac));
        }
        Some(record)
    }
}
