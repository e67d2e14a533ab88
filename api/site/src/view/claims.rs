//! The JSON form of the machines of pools.

use muster_storage::State;
use muster_storage::model::{MachinePool, PoolPhase, Pooled};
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
        why: why(state, pooled),
        preparing: pooled.handover.map(|_| true),
        restored: state.is_restored(pooled).then_some(true),
        expires_at: claim
            .and_then(|claim| claim.expiry)
            .map(|expiry| expiry.at.into()),
        set_aside: pooled.is_set_aside().then_some(true),
    }
}

fn why(state: &State, pooled: &Pooled) -> Option<String> {
    if pooled.phase == PoolPhase::Free
        && !pooled.is_withdrawn
        && let Some(why) = state.why_unwanted(pooled)
    {
        return Some(format!("no claim gets it, because it is {why}"));
    }
    let claim_workflow = state
        .get::<MachinePool>(&pooled.pool)
        .and_then(|pool| pool.claim_workflow.as_ref());
    match &pooled.failed_install {
        Some(workflow) if pooled.is_set_aside() && Some(workflow) == claim_workflow => {
            Some(format!(
                "set aside and claimed last, because workflow `{workflow}` has failed on it; fix the cause, and offer it again"
            ))
        }
        Some(bootenv) if pooled.is_set_aside() => Some(format!(
            "set aside and claimed last, because its install of `{bootenv}` has failed; fix the cause, and offer it again"
        )),
        _ => Some(super::release_failure(
            &pooled.why,
            pooled.unerased.as_deref(),
        ))
        .filter(|why| !why.is_empty()),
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
