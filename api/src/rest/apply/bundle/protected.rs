//! What an apply leaves as it is for machines that follow an inventory. Nobody is there to edit such a file, so one machine
//! must not hold up all others. And the inventory does not know that a machine which it has dropped is still in use.

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{Machine, Object, ObjectKind, Reservation, SetName};

use super::identity::source_id;

/// Decides for the objects of one bundle.
pub struct Protection<'a> {
    pub permissions: &'a Permissions,
    /// The set, if the bundle prunes it.
    pub pruned: Option<&'a SetName>,
    /// The names of the bundle's machines.
    pub machines: BTreeSet<String>,
}

impl Protection<'_> {
    /// The stored version of an object that must not change now, and why.
    pub fn stored_version(&self, state: &State, object: &Object) -> Option<(Object, String)> {
        let stored = &state.object(object.kind(), &object.key())?.object;
        let reason = match (stored, object) {
            (Object::Machine(old), Object::Machine(new)) => {
                source_id(new).and(state.lock(old.uuid))?;
                (old != new).then(|| "it is locked".to_owned())?
            }
            (Object::Reservation(old), Object::Reservation(new)) => {
                self.why_needed(state, owner(state, old)?, new)?
            }
            _ => return None,
        };
        Some((stored.clone(), reason))
    }

    /// Why a reservation stays with a machine that the prune would delete, if it were not in use.
    fn why_needed(&self, state: &State, machine: &Machine, new: &Reservation) -> Option<String> {
        let name = &machine.name;
        source_id(machine).and(state.applied(ObjectKind::Machine, name, self.pruned?))?;
        let is_taken = owner(state, new).is_none_or(|new| new.uuid != machine.uuid);
        let is_dropped =
            !self.machines.contains(name) && self.permissions.sees(&AccessTarget::machine(machine));
        if !is_dropped || !is_taken {
            return None;
        }
        state.why_in_use(ObjectKind::Machine, name)?;
        Some(format!("machine `{name}` stays and needs it"))
    }
}

fn owner<'a>(state: &'a State, reservation: &Reservation) -> Option<&'a Machine> {
    match reservation.machine {
        Some(uuid) => state.machine_with_uuid(uuid),
        None => state.machine_with_mac(reservation.mac?),
    }
}
