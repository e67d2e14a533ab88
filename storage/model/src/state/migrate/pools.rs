//! The marks of machines in pools for which schemas 6 and 7 have no fields.

use crate::command::Refounding;
use crate::state::table::{Context, State};
use crate::{Pooled, Revision};

impl State {
    /// Marks the rows from before a restore.
    pub(super) fn mark_restored_pools(&mut self, context: Context<'_>) {
        let restored = self
            .all_pooled()
            .filter(|pooled| self.predates_restore(pooled));
        for pooled in Vec::from_iter(restored.cloned()) {
            self.write_pooled(
                context,
                Pooled {
                    is_restored: true,
                    ..pooled
                },
            );
        }
    }

    /// Recognises an unmarked row from before a restore. The id of a node is the revision at which it joined, and all
    /// nodes of a restored cluster have joined after the entries that the restore skipped.
    fn predates_restore(&self, pooled: &Pooled) -> bool {
        let first_join = self
            .members()
            .map(|member| Revision(member.id.0).log_index())
            .min();
        let after_gap = pooled
            .revision
            .log_index()
            .saturating_add(Refounding::SKIPPED_ENTRIES);
        first_join.is_some_and(|joined| joined >= after_gap)
    }

    /// Lets the holders wait if a cluster that was restored with an older schema is migrated before it is resumed.
    pub(super) fn doubt_restored_claims(&mut self, context: Context<'_>) {
        let restored = self
            .all_pooled()
            .filter(|pooled| self.is_paused() && pooled.is_held() && pooled.is_restored);
        for pooled in Vec::from_iter(restored.cloned()) {
            self.write_pooled(
                context,
                Pooled {
                    needs_confirmation: true,
                    ..pooled
                },
            );
        }
    }

    /// Marks the machines that have got an install since their release has failed.
    pub(super) fn derive_reuses(&mut self) {
        let later = self.installs.values().filter(|install| {
            self.pooled(install.machine)
                .is_some_and(|pooled| install.ordered_at >= pooled.since)
        });
        for machine in Vec::from_iter(later.map(|install| install.machine)) {
            self.note_reuse(machine);
        }
    }
}
