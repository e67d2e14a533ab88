//! Finds the machines that have a label. This is an index over the stored rows, and is not stored itself.

use std::collections::BTreeSet;
use std::sync::Arc;

use uuid::Uuid;

use crate::state::State;
use crate::state::indexes::{short_hash, update};
use crate::{Machine, NameOrder, Object, ObjectKind, StoredRecord};

/// Each machine by a hash of each of its labels. The texts themselves would take several times the memory.
#[derive(Clone, Debug, Default)]
pub(in crate::state) struct LabelIndex(BTreeSet<(u32, Uuid)>);

impl LabelIndex {
    pub fn index_machine(&mut self, machine: &Machine, comes: bool) {
        let labels = machine.labels.iter();
        let entries = labels.map(|(name, value)| (hash(name, value), machine.uuid));
        update(&mut self.0, entries, comes);
    }
}

fn hash(name: &str, value: &str) -> u32 {
    short_hash(name.bytes().chain(*b"=").chain(value.bytes()))
}

impl State {
    /// The machines that may have this label, in the order of their names. None if there are more than `max`.
    pub fn machines_maybe_labelled(
        &self,
        name: &str,
        value: &str,
        order: NameOrder,
        max: usize,
    ) -> Option<Vec<&Arc<StoredRecord<Object>>>> {
        let hash = hash(name, value);
        let entries = self
            .labels
            .0
            .range((hash, Uuid::nil())..=(hash, Uuid::max()));
        if entries.clone().nth(max).is_some() {
            return None;
        }
        let names = entries.filter_map(|(_, uuid)| self.machines_by_uuid.get(uuid));
        let mut names = Vec::from_iter(names);
        names.sort_unstable_by(|one, other| order.compare(one, other));
        let records = names.into_iter();
        Some(
            records
                .filter_map(|name| self.object(ObjectKind::Machine, name))
                .collect(),
        )
    }
}
