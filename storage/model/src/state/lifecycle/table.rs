//! The rows about the lifecycle of machines, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::state::indexes::update;
use crate::state::row::{RowKey, StateRow};
use crate::{DeletedMachine, Lifecycle, Mac, Revision, Timestamp};

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct LifecycleTables {
    pub(in crate::state) present: BTreeMap<Uuid, Arc<Lifecycle>>,
    pub(super) deleted: BTreeMap<(Uuid, Revision), Arc<DeletedMachine>>,
    pub(super) deleted_by_mac: BTreeSet<(Mac, Revision, Uuid)>,
    pub(super) deleted_by_name: BTreeSet<(String, Revision, Uuid)>,
    /// By where the BMCs are for which they keep passwords.
    pub(in crate::state) deleted_by_bmc: BTreeSet<(Option<String>, Revision, Uuid)>,
    pub(super) deleted_by_time: BTreeSet<(Timestamp, RowKey)>,
}

impl LifecycleTables {
    /// Writes or deletes a row. Returns the old one.
    pub fn index(&mut self, key: &RowKey, row: Option<StateRow>) -> Option<StateRow> {
        match (key, row) {
            (RowKey::Lifecycle(machine), Some(StateRow::Lifecycle(new))) => {
                self.present.insert(*machine, new).map(StateRow::Lifecycle)
            }
            (RowKey::Lifecycle(machine), _) => {
                self.present.remove(machine).map(StateRow::Lifecycle)
            }
            (RowKey::DeletedMachine(machine, revision), row) => {
                let old = self.deleted.remove(&(*machine, *revision));
                if let Some(old) = &old {
                    self.list(key, old, false);
                }
                if let Some(StateRow::DeletedMachine(new)) = row {
                    self.list(key, &new, true);
                    self.deleted.insert((*machine, *revision), new);
                }
                old.map(StateRow::DeletedMachine)
            }
            _ => None,
        }
    }

    fn list(&mut self, key: &RowKey, deleted: &DeletedMachine, comes: bool) {
        update(
            &mut self.deleted_by_time,
            [(deleted.at, key.clone())],
            comes,
        );
        let (at, uuid) = (deleted.revision, deleted.lifecycle.machine);
        let named = (deleted.name.clone(), at, uuid);
        update(&mut self.deleted_by_name, [named], comes);
        let macs = deleted.macs.iter().map(|mac| (*mac, at, uuid));
        update(&mut self.deleted_by_mac, macs, comes);
        let places = deleted
            .bmc_passwords
            .iter()
            .map(|kept| (kept.bmc.key(), at, uuid));
        update(&mut self.deleted_by_bmc, places, comes);
    }

    pub fn rows(&self) -> impl Iterator<Item = StateRow> {
        let present = self.present.values().cloned().map(StateRow::Lifecycle);
        present.chain(self.deleted.values().cloned().map(StateRow::DeletedMachine))
    }
}
