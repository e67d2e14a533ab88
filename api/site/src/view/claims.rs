//! The JSON form of the machines of pools.

use muster_storage::State;
use muster_storage::model::{PoolPhase, Pooled};
use muster_types::claims::{PoolUsage, PooledMachine};

/// Where a machine stands in its pool.
pub fn pooled(state: &State, pooled: &Pooled) -> PooledMachine {
    // The row of an old event may be about an earlier claim.
    let is_present = state.tenancy(pooled.machine) == Some(pooled.revision);
    let claim = state.claim_of(pooled.machine).filter(|_| is_present);
    PooledMachine {
        machine: super::machine_name(state, pooled.machine),
        uuid: pooled.machine.to_string(),
        pool: pooled.pool.clone(),
        phase: pooled.word().into(),
        since: pooled.since.into(),
        holder: pooled.holder.clone(),
        user: pooled.user.as_ref().map(|it| it.0.clone()),
        job: pooled.job,
        why: why(pooled),
        restored: state.is_restored(pooled).then_some(true),
        expires_at: claim
            .and_then(|claim| claim.expiry)
            .map(|expiry| expiry.at.into()),
        set_aside: pooled.is_set_aside().then_some(true),
    }
}

fn why(pooled: &Pooled) -> Option<String> {
    match &pooled.failed_install {
        Some(bootenv) if pooled.is_set_aside() => Some(format!(
            "set aside and claimed last, because its install of `{bootenv}` has failed; fix the cause, and offer it again"
        )),
        _ => Some(pooled.why.clone()).filter(|why| !why.is_empty()),
    }
}

/// How the machines of a pool are used.
pub fn pool_usage(state: &State, pool: &str) -> PoolUsage {
    let mut usage = PoolUsage {
        pool: pool.to_owned(),
        ..PoolUsage::default()
    };
    for pooled in state.pooled_in(pool) {
        let count = match pooled.phase {
            PoolPhase::Free if state.why_not_free(pooled).is_some() => &mut usage.busy,
            PoolPhase::Free => &mut usage.free,
            PoolPhase::Held => &mut usage.held,
            PoolPhase::Releasing => &mut usage.releasing,
            PoolPhase::Failed => &mut usage.failed,
        };
        *count += 1;
    }
    usage
}
