//! The rows of discovery, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::records::HardwareMarks as _;
use crate::state::indexes::update;
use crate::state::{RowKey, StateRow};
use crate::{Discovered, FormerMark, Inventory, Mac, Machine, Mark, Tally, Timestamp};

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct DiscoveryTables {
    pub discovered: BTreeMap<Mac, Arc<Discovered>>,
    pub inventories: BTreeMap<Uuid, Arc<Inventory>>,
    /// Dry runs share these, because there can be a million.
    pub former: Arc<BTreeMap<Mark, FormerMark>>,
    /// How many former marks each user has removed.
    pub removed: BTreeMap<String, usize>,
    pub tallies: BTreeMap<String, Tally>,
    /// Each MAC that a discovered machine claims, with the key of this machine.
    pub claims: BTreeSet<(Mac, Mac)>,
    /// The discovered machines that are not ignored, by when they were last seen.
    pub unseen: BTreeSet<(Timestamp, Mac)>,
    /// The marks of the machines that are ignored.
    pub ignored: BTreeSet<(Mark, Mac)>,
    /// The marks in the hardware of known machines.
    pub marks: BTreeSet<(Mark, Uuid)>,
    /// The serials that known machines have as labels.
    pub labelled: BTreeSet<(Mark, Uuid)>,
    /// The names of expected machines, by their serials.
    pub expected: BTreeMap<Mark, String>,
    /// The host names, addresses and hosts of BMCs that expected machines will have, with their names.
    pub promised: BTreeSet<(String, String)>,
}

impl DiscoveryTables {
    pub fn rows(&self) -> impl Iterator<Item = StateRow> {
        self.timed_rows()
            .chain(self.inventories.values().cloned().map(StateRow::Inventory))
            .chain(self.former.values().cloned().map(StateRow::FormerMark))
    }

    /// The rows with times that rules compare with the present.
    pub fn timed_rows(&self) -> impl Iterator<Item = StateRow> {
        let discovered = self.discovered.values().cloned().map(StateRow::Discovered);
        discovered.chain(self.tallies.values().cloned().map(StateRow::Tally))
    }

    /// Writes or deletes a row. Returns the old one.
    pub fn index(&mut self, key: &RowKey, row: Option<StateRow>) -> Option<StateRow> {
        let old = match key {
            RowKey::Discovered(mac) => self.discovered.remove(mac).map(StateRow::Discovered),
            RowKey::Inventory(machine) => self.inventories.remove(machine).map(StateRow::Inventory),
            RowKey::Tally(rule) => self.tallies.remove(rule).map(StateRow::Tally),
            RowKey::FormerMark(mark) => Arc::make_mut(&mut self.former)
                .remove(mark)
                .map(StateRow::FormerMark),
            _ => None,
        };
        self.derive(old.as_ref(), false);
        self.derive(row.as_ref(), true);
        match row {
            Some(StateRow::Discovered(it)) => drop(self.discovered.insert(it.sighting.mac, it)),
            Some(StateRow::Inventory(it)) => drop(self.inventories.insert(it.machine, it)),
            Some(StateRow::Tally(it)) => drop(self.tallies.insert(it.rule.clone(), it)),
            Some(StateRow::FormerMark(former)) => {
                drop(Arc::make_mut(&mut self.former).insert(former.mark.clone(), former))
            }
            _ => {}
        }
        old
    }

    /// Follows a machine that comes or goes.
    pub fn index_machine(&mut self, machine: &Machine, comes: bool) {
        update(
            &mut self.labelled,
            Mark::of_label(machine).map(|it| (it, machine.uuid)),
            comes,
        );
    }

    fn derive(&mut self, row: Option<&StateRow>, comes: bool) {
        match row {
            Some(StateRow::Discovered(it)) => {
                let key = it.sighting.mac;
                let marks = it.sighting.hardware.marks().filter(|_| it.ignored);
                update(&mut self.ignored, marks.map(|mark| (mark, key)), comes);
                update(
                    &mut self.claims,
                    it.sighting.macs().map(|mac| (mac, key)),
                    comes,
                );
                update(
                    &mut self.unseen,
                    (!it.ignored).then_some((it.seen_at, key)),
                    comes,
                );
            }
            Some(StateRow::Inventory(it)) => {
                let marks = it.sighting.hardware.marks();
                update(&mut self.marks, marks.map(|mark| (mark, it.machine)), comes);
            }
            Some(StateRow::FormerMark(FormerMark {
                removed_by: Some(user),
                ..
            })) => self.count_removed(user, comes),
            _ => {}
        }
    }

    fn count_removed(&mut self, user: &str, comes: bool) {
        let count = self.removed.entry(user.to_owned()).or_default();
        *count = count.saturating_add_signed(if comes { 1 } else { -1 });
        if *count == 0 {
            self.removed.remove(user);
        }
    }
}
