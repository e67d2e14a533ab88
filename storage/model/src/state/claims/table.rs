//! The rows about pools and claims, and their indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

use crate::state::indexes::update;
use crate::state::row::{RowKey, StateRow};
use crate::{Mac, MachineClaim, PoolExit, Pooled, UnerasedMachine};

/// Machines by a name.
pub(super) type Index = BTreeSet<(String, Uuid)>;

#[derive(Clone, Debug, Default)]
pub(in crate::state) struct ClaimTables {
    pub(super) pooled: BTreeMap<Uuid, Arc<Pooled>>,
    /// By holder and pool.
    pub(super) claims: BTreeMap<(String, String), Arc<MachineClaim>>,
    pub(super) by_pool: Index,
    pub(super) by_holder: Index,
    pub(super) by_user: Index,
    /// By the UUID that the machine had.
    pub(super) unerased: BTreeMap<Uuid, Arc<UnerasedMachine>>,
    unerased_by_mac: BTreeSet<(Mac, Uuid)>,
    pub(super) exits: BTreeMap<Uuid, PoolExit>,
}

impl ClaimTables {
    /// Writes or deletes a row. Returns the old one.
    pub fn index(&mut self, key: &RowKey, row: Option<StateRow>) -> Option<StateRow> {
        match key {
            RowKey::Pooled(machine) => self.index_pooled(*machine, row),
            RowKey::Unerased(machine) => self.index_unerased(*machine, row),
            RowKey::Claim(holder, pool) => {
                let key = (holder.clone(), pool.clone());
                let old = match row {
                    Some(StateRow::Claim(new)) => self.claims.insert(key, new),
                    _ => self.claims.remove(&key),
                };
                old.map(StateRow::Claim)
            }
            RowKey::PoolExit(machine) => {
                let old = match row {
                    Some(StateRow::PoolExit(new)) => self.exits.insert(*machine, new),
                    _ => self.exits.remove(machine),
                };
                old.map(StateRow::PoolExit)
            }
            _ => None,
        }
    }

    pub fn rows(&self) -> impl Iterator<Item = StateRow> {
        let pooled = self.pooled.values().cloned().map(StateRow::Pooled);
        let claims = self.claims.values().cloned().map(StateRow::Claim);
        let unerased = self.unerased.values().cloned().map(StateRow::Unerased);
        let exits = self.exits.values().copied().map(StateRow::PoolExit);
        pooled.chain(claims).chain(unerased).chain(exits)
    }

    /// The deleted machine that had this MAC and was not erased.
    pub(super) fn unerased_with(&self, mac: Mac) -> Option<Uuid> {
        let mut found = self
            .unerased_by_mac
            .range((mac, Uuid::nil())..=(mac, Uuid::max()));
        found.next().map(|(_, machine)| *machine)
    }

    fn index_unerased(&mut self, machine: Uuid, row: Option<StateRow>) -> Option<StateRow> {
        let entries = |unerased: &UnerasedMachine| {
            Vec::from_iter(unerased.macs.iter().map(|mac| (*mac, machine)))
        };
        let old = self.unerased.remove(&machine);
        if let Some(old) = &old {
            update(&mut self.unerased_by_mac, entries(old), false);
        }
        if let Some(StateRow::Unerased(new)) = row {
            update(&mut self.unerased_by_mac, entries(&new), true);
            self.unerased.insert(machine, new);
        }
        old.map(StateRow::Unerased)
    }

    fn index_pooled(&mut self, machine: Uuid, row: Option<StateRow>) -> Option<StateRow> {
        let old = self.pooled.remove(&machine);
        if let Some(old) = &old {
            self.list(old, false);
        }
        if let Some(StateRow::Pooled(new)) = row {
            self.list(&new, true);
            self.pooled.insert(machine, new);
        }
        old.map(StateRow::Pooled)
    }

    fn list(&mut self, pooled: &Pooled, comes: bool) {
        let entry = |name: &String| (name.clone(), pooled.machine);
        let holder = pooled.holder.as_ref().map(entry);
        let user = pooled.user.as_ref().map(|user| entry(&user.0));
        update(&mut self.by_pool, [entry(&pooled.pool)], comes);
        update(&mut self.by_holder, holder, comes);
        update(&mut self.by_user, user, comes);
    }
}
