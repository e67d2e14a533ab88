//! The rows about power, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::state::StateRow;
use crate::state::indexes::update;
use crate::{HardwareHealth, Machine, Mark, Power, PowerPhase, Revision};

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct PowerTable {
    pub rows: BTreeMap<Uuid, Arc<Power>>,
    pub health: BTreeMap<Uuid, Arc<HardwareHealth>>,
    /// The machines with open orders, by the revision of the order.
    pub open: BTreeSet<(Revision, Uuid)>,
    /// The machines that have a clean-up.
    pub with_cleanup: BTreeSet<Uuid>,
    /// How many orders of each batch are running.
    pub running: BTreeMap<String, u32>,
    /// The serials that BMCs say.
    pub serials: BTreeSet<(Mark, Uuid)>,
    /// The machines by where their BMCs are.
    pub places: BTreeSet<(String, Uuid)>,
    /// The machines by where the BMCs are for which they keep passwords.
    pub password_places: BTreeSet<(Option<String>, Uuid)>,
}

impl PowerTable {
    /// Writes or deletes a row. Returns the old one.
    pub fn index(&mut self, machine: Uuid, row: Option<StateRow>) -> Option<StateRow> {
        let old = self.rows.remove(&machine);
        if let Some(old) = &old {
            self.count(old, false);
        }
        if let Some(StateRow::Power(new)) = row {
            self.count(&new, true);
            self.rows.insert(machine, new);
        }
        old.map(StateRow::Power)
    }

    /// The same for a row about health.
    pub fn index_health(&mut self, machine: Uuid, row: Option<StateRow>) -> Option<StateRow> {
        let old = match row {
            Some(StateRow::Health(new)) => self.health.insert(machine, new),
            _ => self.health.remove(&machine),
        };
        old.map(StateRow::Health)
    }

    /// Follows a machine that comes or goes.
    pub fn index_machine(&mut self, machine: &Machine, comes: bool) {
        let place = machine.bmc.as_ref().and_then(|it| it.key());
        update(&mut self.places, place.map(|it| (it, machine.uuid)), comes);
    }

    fn count(&mut self, power: &Power, comes: bool) {
        update(
            &mut self.serials,
            Mark::of_bmc(power).map(|it| (it, power.machine)),
            comes,
        );
        update(
            &mut self.with_cleanup,
            power.cleanup.as_ref().map(|_| power.machine),
            comes,
        );
        let places = power
            .passwords
            .iter()
            .map(|kept| (kept.bmc.key(), power.machine));
        update(&mut self.password_places, places, comes);
        let Some(order) = power.open_order() else {
            return;
        };
        update(&mut self.open, [(order.order, power.machine)], comes);
        if let Some(batch) = order
            .batch
            .as_ref()
            .filter(|_| order.phase == PowerPhase::Running)
        {
            let before = self.running.remove(&batch.name).unwrap_or(0);
            let count = before.saturating_add_signed(if comes { 1 } else { -1 });
            self.running
                .extend((count > 0).then(|| (batch.name.clone(), count)));
        }
    }
}
