//! Programs repeat their requests. So a holder loses its say over a machine that may have another user by now.

use uuid::Uuid;

use crate::command::Rejection;
use crate::state::table::State;
use crate::{PoolPhase, Pooled};

impl State {
    /// Why a machine can be released only by its name, and only by somebody who manages its pool.
    pub fn why_operator_releases(&self, pooled: &Pooled) -> Option<&'static str> {
        Some(match pooled.phase {
            PoolPhase::Held if pooled.needs_confirmation => "its claim is from before a restore",
            PoolPhase::Failed if pooled.is_restored => "its release is from before a restore",
            PoolPhase::Failed if pooled.is_withdrawn => "an operator has withdrawn it",
            PoolPhase::Failed if pooled.is_reused || self.has_purpose(pooled.machine) => {
                "it has got another use"
            }
            _ => return None,
        })
    }

    /// Why the holder of a machine can only read it for now.
    pub fn why_holder_waits(&self, pooled: &Pooled) -> Option<String> {
        if pooled.needs_confirmation {
            let (holder, user) = pooled.holder.as_ref().zip(pooled.user.as_ref())?;
            return Some(format!(
                "the claim of `{holder}` is from before a restore, and its machines may have another user by now; \
                 an operator confirms it with `muster machines transfer --holder {holder} --to {}`",
                user.0
            ));
        }
        pooled.handover.map(|_| format!("the claim workflow of pool `{}` has not succeeded yet; see `muster machines claims`", pooled.pool))
    }

    /// Refuses a request of a claim from before a restore.
    pub(super) fn check_confirmed(&self, pooled: &Pooled) -> Result<(), Rejection> {
        let why = self
            .why_holder_waits(pooled)
            .filter(|_| pooled.needs_confirmation);
        why.map_or(Ok(()), |why| Err(Rejection::Conflict(why)))
    }

    /// Notes that a machine whose release has failed gets an install that is no step of that release.
    pub(in crate::state) fn note_reuse(&mut self, machine: Uuid) {
        if let Some(pooled) = self.pooled(machine)
            && pooled.phase == PoolPhase::Failed
            && self
                .open_run(machine)
                .is_none_or(|run| Some(run.job) != pooled.job)
        {
            self.put_pooled(Pooled {
                is_reused: true,
                ..pooled.clone()
            });
        }
    }
}
