//! The permissions for renaming a machine. Rules can select machines by name, so a rename can move one between teams.

use super::{Check, Denied};
use crate::access::{AccessTarget, Verb};
use crate::command::MachineRename;
use crate::{Machine, Object};

impl Check<'_> {
    pub(super) fn rename(&self, rename: &MachineRename) -> Result<(), Denied> {
        let permissions = self.permissions;
        let old = self.machine(rename.machine)?;
        let new = Machine {
            name: rename.name.clone(),
            ..old.clone()
        };
        let before = AccessTarget::machine(old);
        let after = AccessTarget::machine(&new);
        permissions.require(Verb::Write, &before)?;
        permissions.require(Verb::Write, &after)?;
        // A hidden machine gets the same answer as a name that is free but not allowed.
        let namesake = self.state.get::<Machine>(&new.name);
        if namesake.is_some_and(|other| !permissions.sees(&AccessTarget::machine(other))) {
            return Err(permissions.lacks(Verb::Write, &after));
        }
        // A verb on only some fields counts as gained too, because the fields may differ between the names.
        let is_gained = |verb: &Verb| {
            permissions.may_by_rule(*verb, &after.any_field())
                && !permissions.may_by_rule(*verb, &before)
        };
        if let Some(verb) = Verb::ALL.into_iter().find(is_gained) {
            let why = format!(
                "the name `{}` could give you the permission `{verb}` on this machine; ask an administrator to rename it",
                new.name
            );
            return Err(Denied::because(Verb::Write, &before, why));
        }
        self.neighbours(Some(&Object::Machine(old.clone())), &Object::Machine(new))
    }
}
