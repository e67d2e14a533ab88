//! Programs that claim machines at any node, ask again, work for a while, and release them.

use std::sync::Arc;
use std::time::Duration;

use muster_storage::command::{ClaimCommand, ClaimOrder};
use muster_storage::model::{PoolPhase, Pooled};
use muster_storage::{Effect, Rejection};
use tokio::time::sleep;

use super::{Claims, POOL, ask, user};
use crate::mutant::Mutant;

/// All holders ask on the same beat, so that their claims meet as those of one run of Terraform do.
const BEAT_MILLIS: u64 = 400;

/// One holder after the other, each with a name of its own.
pub async fn come_and_go(claims: Arc<Claims>, client: u64) {
    let chance = &claims.chance;
    let mut number = 0;
    while !claims.has_done_enough() {
        number += 1;
        let order = ClaimOrder {
            pool: POOL.to_owned(),
            holder: format!("holder-{client}-{number}"),
            count: chance.pick(&[1, 1, 2, 3]).unwrap_or(1),
            spread: chance.once_in(3).then(|| "rack".to_owned()),
            ..ClaimOrder::default()
        };
        hold(&claims, &order).await;
        claims.ledger.lock().leave(&order.holder);
        release(&claims, order.holder).await;
    }
}

/// Some holders give up, also when they do not know what has become of their claim.
async fn hold(claims: &Claims, order: &ClaimOrder) {
    let chance = &claims.chance;
    while !claim(claims, order).await {
        if chance.once_in(8) {
            return;
        }
    }
    claims.world.oracle.count("claims granted", 1);
    sleep(chance.millis(0..1500)).await;
    if chance.once_in(2) && claim(claims, order).await {
        claims.world.oracle.count("claims repeated", 1);
    }
}

/// Asks one node on the next beat. Returns whether it has named machines.
async fn claim(claims: &Claims, order: &ClaimOrder) -> bool {
    let (oracle, holder) = (&claims.world.oracle, &order.holder);
    let now = u64::try_from(oracle.now().as_millis()).unwrap_or(0);
    sleep(Duration::from_millis(BEAT_MILLIS - now % BEAT_MILLIS)).await;
    let answer = answer(claims, order).await;
    oracle.note(format!("{holder} claims {}: {answer:?}", order.count));
    // No holder sees a part of a claim that is refused, or that has no answer.
    let held = oracle.with_state(|state| state.held_by(holder).count());
    if held != 0 && held != order.count as usize {
        oracle.violated(format!("{holder} has {held} of {} machines", order.count));
    }
    match answer {
        Some(Ok(Effect::Claimed(machines))) => {
            claims.judge(|ledger| ledger.grant(holder, order.count, &machines));
            return true;
        }
        Some(Err(Rejection::NoMachines(_))) => {
            oracle.count("claims refused", 1);
            claims.judge(|ledger| ledger.refuse(holder));
        }
        Some(other) => oracle.violated(format!("the claim of {holder} ends with {other:?}")),
        None => oracle.count("claims without an answer", 1),
    }
    false
}

/// The answer of any node. The mutant is added here.
async fn answer(claims: &Claims, order: &ClaimOrder) -> Option<Result<Effect, Rejection>> {
    let life = claims.any_life()?;
    let mut searched = None;
    if claims.world.mutant == Some(Mutant::SearchThenClaim) {
        let found = life.cluster.read(|state| state.choose(order, &user()));
        searched = found.ok().filter(|it| !it.is_empty());
    }
    let written = ask(&life, ClaimCommand::Claim(order.clone()).into()).await?;
    Some(written.map(|effect| searched.map_or(effect, Effect::Claimed)))
}

/// Asks once. [`tidy_up`] sees to the rest.
async fn release(claims: &Claims, holder: String) {
    let Some(life) = claims.any_life() else {
        return;
    };
    let release = ClaimCommand::Release {
        claim: None,
        machines: Vec::new(),
        holder: Some(holder.clone()),
    };
    let answer = ask(&life, release.into()).await;
    let oracle = &claims.world.oracle;
    oracle.note(format!("{holder} releases: {answer:?}"));
    if let Some(Err(rejection)) = answer {
        oracle.violated(format!("the release of {holder} is refused: {rejection}"));
    }
}

/// Releases again where a release was lost or has failed, or where a claim came after it. It goes by what any node has
/// applied, so a machine may have another holder by now.
pub async fn tidy_up(claims: Arc<Claims>) {
    let left_by = |pooled: &Pooled| {
        let is_stuck = matches!(pooled.phase, PoolPhase::Held | PoolPhase::Failed);
        let holder = pooled.holder.clone();
        holder.filter(|it| is_stuck && claims.ledger.lock().has_left(it))
    };
    loop {
        sleep(claims.chance.millis(100..1000)).await;
        let Some(life) = claims.any_life() else {
            continue;
        };
        let holders: Vec<String> = life
            .cluster
            .read(|state| state.all_pooled().filter_map(left_by).collect());
        if let Some(holder) = claims.chance.pick(&holders) {
            release(&claims, holder).await;
        }
    }
}
