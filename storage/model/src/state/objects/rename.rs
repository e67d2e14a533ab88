//! Renames a machine. Its claim, agent, reservations, install and timeline refer to its UUID, so they stay as they are.

use crate::command::{Effect, MachineRename, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::rules::{invalid, is_at, not_found};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Machine, Object, ObjectKind, StoredRecord};

const KIND: ObjectKind = ObjectKind::Machine;

impl State {
    pub(in crate::state) fn rename_machine(
        &mut self,
        context: Context<'_>,
        rename: &MachineRename,
    ) -> Result<Effect, Rejection> {
        let machine = self.named_machine(rename.machine)?.clone();
        let old = self.object(KIND, &machine.name).cloned();
        let old = old.ok_or_else(|| not_found(KIND, &machine.name))?;
        is_at(old.revision, rename.read)?;
        if machine.name == rename.name {
            return Ok(Effect::Done);
        }
        if self.object(KIND, &rename.name).is_some() {
            return Err(Rejection::Exists {
                kind: KIND.to_string(),
                key: rename.name.clone(),
            });
        }
        self.check_unlocked(&machine)?;
        // The scripts of a job may already have passed the old name to other machines.
        self.check_in_no_job(&machine)?;
        let object = renamed(&machine, rename)?;
        self.check_object_cost(Some(&old.object), &object)?;

        self.put(RowKey::Object(KIND, machine.name.clone()), None);
        // If the sets followed the machine, a site file that still has the old name would prune it.
        self.leave_all_sets(KIND, &machine.name);
        if let Some(violation) = object.against(self).into_iter().next() {
            return Err(violation);
        }
        let record = StoredRecord {
            revision: context.revision,
            created_at: old.created_at,
            updated_at: context.at,
            object: object.clone(),
        };
        self.put(
            RowKey::Object(KIND, rename.name.clone()),
            Some(StateRow::Object(Box::new(record))),
        );
        self.changed(context, ChangeAction::Updated, Subject::Object(object));
        Ok(Effect::Done)
    }
}

fn renamed(machine: &Machine, rename: &MachineRename) -> Result<Object, Rejection> {
    let mut object = Object::Machine(Machine {
        name: rename.name.clone(),
        ..machine.clone()
    });
    for (name, secret) in object.sealed_mut() {
        let missing = || invalid("sealed", "a rename must encrypt every secret again");
        secret.clone_from(rename.sealed.get(&name).ok_or_else(missing)?);
    }
    Ok(object)
}
