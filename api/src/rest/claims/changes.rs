//! Extends and transfers claims.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use muster_input::params::ssh_keys;
use muster_site::visible;
use muster_storage::Revision;
use muster_storage::command::ClaimCommand;
use muster_storage::model::{ClaimExpiry, Feature, MachineClaim, Timestamp};
use muster_types::claims::{Claim, ClaimExtension, ClaimTransfer, NewClaim, PooledMachinePage};
use muster_types::{Code, Problem};
use serde_json::json;

use super::changed;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, Caller, checked, write};
use crate::{App, SharedApp};

/// The most SSH keys of a transfer. They go into the log before the size of the claim is checked.
const KEYS_MAX: usize = 100;

pub(super) async fn extend(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<ClaimExtension>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let asked: ClaimExtension = body.read()?;
    if asked.never == asked.ttl_secs.is_some() {
        return Err(Problem::invalid("ttl_secs", "give either this or `never`"));
    }
    let command = ClaimCommand::Extend {
        holder: asked.holder.clone(),
        pool: asked.pool.clone(),
        ttl_secs: asked.ttl_secs,
        id: asked.claim.map(Revision),
    };
    // Permissions come first, because the refusal below says when the claim ends.
    let extension = checked(&app, &caller, None, command.into())?;
    let now = app.cluster.now();
    let shortening = app
        .cluster
        .read(|state| shortening(state, &asked, now).filter(|_| !caller.repeats_in(state)));
    if let Some(loss) = shortening.as_ref().filter(|_| !asked.shorten) {
        let refusal = Problem::new(Code::Conflict, format!("nothing was changed: {loss}"));
        return Err(refusal.advising("; if you mean that, add --shorten, or `shorten` in the API"));
    }
    extension.send(&app).await?;
    let mut answer = held(&app, &caller, &asked.holder, Some(asked.pool.as_str()));
    answer.warnings.extend(shortening);
    Ok(Json(answer))
}

/// Says so if a claim would end sooner than it is to. None also if the cluster will refuse the `id` or the time.
fn shortening(
    state: &muster_storage::State,
    asked: &ClaimExtension,
    now: Timestamp,
) -> Option<String> {
    let claim = state.claim(&asked.holder, &asked.pool)?;
    let is_meant = asked.claim.is_none_or(|id| id == claim.id.0);
    let ttl_secs = asked
        .ttl_secs
        .filter(|secs| is_meant && ClaimExpiry::TTL_SECS.contains(secs))?;
    // The same TTL again is never sooner, even if this node's clock is a little behind the leader's.
    let end = now.max(state.time()).plus_secs(ttl_secs);
    match claim.expiry {
        None => Some(
            "this sets an end for a claim that had none; its machines are released and erased then"
                .to_owned(),
        ),
        Some(ClaimExpiry { at, .. }) => {
            (end < at).then(|| format!("this shortens the claim, which was to expire at {at}"))
        }
    }
}

pub(super) async fn transfer(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<ClaimTransfer>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let asked: ClaimTransfer = body.read()?;
    let keys = ssh_keys::of_value(&json!(asked.ssh_keys))
        .map_err(|wrong| Problem::invalid("ssh_keys", wrong.to_string()))?;
    Problem::if_too_many("ssh_keys", keys.len(), KEYS_MAX)?;
    app.cluster
        .read(|state| check_nothing_is_handed_on(state, &caller, &asked))?;
    let former = app.cluster.read(|state| {
        state
            .held_by(&asked.holder)
            .find_map(|pooled| pooled.user.clone())
    });
    let command = ClaimCommand::Transfer {
        holder: asked.holder.clone(),
        user: asked.user.clone(),
        ssh_keys: keys,
    };
    write(&app, caller.clone(), None, command.into()).await?;
    let mut answer = held(&app, &caller, &asked.holder, None);
    if let Some(former) = former.filter(|former| former.0 != asked.user) {
        answer.warnings.push(format!(
            "the transfer cancels the pending installs and power actions of user `{}`, and takes that user's keys and secrets out of the claim; logins and disk passphrases on the installed machines stay until a rebuild",
            former.0
        ));
    }
    Ok(Json(answer))
}

/// Until a cluster is finalized, a transfer would leave the keys and secrets of the former user in the claim.
fn check_nothing_is_handed_on(
    state: &muster_storage::State,
    caller: &Caller,
    asked: &ClaimTransfer,
) -> Result<(), Problem> {
    if state.supports(Feature::DiskGrants) {
        return Ok(());
    }
    let held = state.held_by(&asked.holder);
    let held = held.filter(|pooled| visible::pooled(caller.permissions(), state, pooled));
    let claims = held.filter_map(|pooled| state.claim_of(pooled.machine));
    let by_pool = BTreeMap::from_iter(claims.map(|claim| (&claim.pool, claim)));
    let mut inputs = by_pool
        .into_values()
        .filter(|claim| claim.user.0 != asked.user)
        .flat_map(|claim| state.personal_inputs(claim));
    let stays = |name: &String| name != MachineClaim::SSH_KEYS || asked.ssh_keys.is_empty();
    match inputs.find(stays) {
        Some(name) => Err(Problem::new(
            Code::Conflict,
            format!(
                "a transfer must take `{name}` out of the claim, and only a finalized cluster does that; finish the upgrade \
                 with `muster cluster finalize`"
            ),
        )),
        None => Ok(()),
    }
}

/// The machines of a holder after a write, from one pool or from all.
fn held(app: &App, caller: &Caller, holder: &str, pool: Option<&str>) -> PooledMachinePage {
    let machines = caller.read_written(app, |state| {
        let meant = state
            .held_by(holder)
            .filter(|pooled| pool.is_none_or(|name| name == pooled.pool));
        Vec::from_iter(meant.map(|pooled| pooled.machine))
    });
    changed(app, caller, &machines)
}

/// Says so if a claim expires although its request did not ask for that, or the other way round.
pub(super) fn expiry_warning(new: &NewClaim, claim: &Claim) -> Option<String> {
    let (fact, flags) = match (new.ttl_secs, &claim.expires_at) {
        (None, Some(at)) => (
            format!("the claim expires at {at}, and its machines are erased then"),
            "--ttl TIME",
        ),
        (Some(_), None) => (
            "the claim exists already, and does not expire".to_owned(),
            "--ttl TIME --shorten",
        ),
        (None, None) | (Some(_), Some(_)) => return None,
    };
    Some(format!(
        "{fact}; to change that, run `muster machines extend --pool {} --holder {} {flags}`",
        claim.pool, claim.holder
    ))
}
