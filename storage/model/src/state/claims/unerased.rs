//! A machine that is deleted before its release has succeeded does not become free by coming back.

use std::sync::Arc;

use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Machine, PoolPhase, Pooled, UnerasedMachine};

/// For at least so many deleted machines, the cluster remembers when they left their pools.
const DELETED_EXITS_KEPT: usize = 1000;

impl State {
    /// Takes a machine that is deleted out of its pool, and remembers it unless it was free.
    pub(in crate::state) fn remove_from_pool(&mut self, context: Context<'_>, machine: &Machine) {
        let is_unclean = |pooled: &&Pooled| pooled.phase != PoolPhase::Free || pooled.is_withdrawn;
        let unclean = self.pooled(machine.uuid).filter(is_unclean).cloned();
        if let Some(pooled) = unclean {
            let macs = machine.macs.clone();
            let row = StateRow::Unerased(Arc::new(UnerasedMachine { pooled, macs }));
            self.put(RowKey::Unerased(machine.uuid), Some(row));
        }
        // Its exit outlives it, because `undelete` brings its UUID back.
        self.leave_pool(context, machine.uuid);
        self.trim_exits();
    }

    /// Forgets the oldest exits of deleted machines. It takes many at a time, so that few deletions read the table.
    fn trim_exits(&mut self) {
        if self.claims.exits.len() <= self.machines_by_uuid.len() + 2 * DELETED_EXITS_KEPT {
            return;
        }
        let mut exits = Vec::from_iter(self.claims.exits.values().copied());
        exits.retain(|exit| self.machine_with_uuid(exit.machine).is_none());
        exits.sort_by_key(|exit| exit.revision);
        for exit in exits.iter().rev().skip(DELETED_EXITS_KEPT) {
            self.put(RowKey::PoolExit(exit.machine), None);
        }
    }

    /// Marks the deleted machines of a restored cluster. The old cluster may have got them back, and handed them out.
    pub(in crate::state) fn doubt_unerased(&mut self) {
        for known in Vec::from_iter(self.claims.unerased.values().cloned()) {
            let mut unerased = UnerasedMachine::clone(&known);
            unerased.pooled.is_restored = true;
            self.put(
                RowKey::Unerased(known.pooled.machine),
                Some(StateRow::Unerased(Arc::new(unerased))),
            );
        }
    }

    /// Gives a machine that is free or in no pool the row of a deleted one with its UUID or one of its MACs.
    pub(in crate::state) fn recognise_unerased(&mut self, context: Context<'_>, machine: &Machine) {
        let tables = &self.claims;
        let by_mac = machine
            .macs
            .iter()
            .filter_map(|mac| tables.unerased_with(*mac));
        let mut candidates = [machine.uuid].into_iter().chain(by_mac);
        let found = candidates.find_map(|uuid| tables.unerased.get(&uuid));
        let is_clean = self
            .pooled(machine.uuid)
            .is_none_or(|own| own.phase == PoolPhase::Free);
        let Some(former) = found.filter(|_| is_clean) else {
            return;
        };
        let former = former.pooled.clone();
        self.put(RowKey::Unerased(former.machine), None);
        let why = match former.phase {
            PoolPhase::Free => former.why.clone(),
            _ => "it was deleted before its release had succeeded".to_owned(),
        };
        let returned = Pooled {
            machine: machine.uuid,
            is_withdrawn: true,
            job: None,
            why,
            unerased: None,
            ..former
        };
        self.write_pooled(context, returned);
    }
}
