//! What a backup has pending may have happened since, and a machine may have a new user. So after a restore, all that
//! can erase a machine waits for a person.

use crate::state::table::{Context, State};
use crate::{Install, PoolPhase, Pooled, Run};

impl State {
    /// Takes their attempts from these installs of a refounded cluster, because nobody knows whether they have finished.
    pub(in crate::state) fn suspend_installs(&mut self, is_in_doubt: fn(&Install) -> bool) {
        let active = self
            .installs
            .values()
            .filter(|install| is_in_doubt(install));
        for install in Vec::from_iter(active.map(|install| Install::clone(install))) {
            self.put_install(Install {
                attempts: 0,
                started: install.served.is_some(),
                ..install
            });
        }
    }

    /// Marks the machines of pools in a restored cluster, and withdraws the free ones.
    pub(in crate::state) fn doubt_pools(&mut self, context: Context<'_>) {
        for mut pooled in Vec::from_iter(self.all_pooled().cloned()) {
            if pooled.phase == PoolPhase::Free {
                pooled.is_withdrawn = true;
                "it may have been claimed since the backup; if nobody uses it, offer it again"
                    .clone_into(&mut pooled.why);
            }
            pooled.stop_deferred_release();
            pooled.needs_confirmation = pooled.is_held();
            pooled.is_restored = true;
            self.write_pooled(context, pooled);
        }
        self.doubt_unerased();
    }

    /// Whether the old cluster may have given a machine to somebody else.
    pub fn is_restored(&self, pooled: &Pooled) -> bool {
        let is_withdrawn_by_restore = pooled.phase == PoolPhase::Free && pooled.is_withdrawn;
        pooled.is_restored || is_withdrawn_by_restore
    }

    /// Whether a machine has a step left in its job that destroys data.
    pub(in crate::state) fn may_still_erase(&self, run: &Run) -> bool {
        self.job(run.job)
            .is_some_and(|(job, _)| self.steps_left(run).any(|(step, _)| job.destroys(step)))
    }
}
