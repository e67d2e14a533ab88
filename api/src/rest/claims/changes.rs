//! Extends and transfers claims.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use muster_input::params::ssh_keys;
use muster_site::visible;
use muster_storage::Revision;
use muster_storage::command::ClaimCommand;
use muster_storage::model::{Feature, MachineClaim, Timestamp};
use muster_types::claims::{Claim, ClaimExtension, ClaimTransfer, NewClaim, PooledMachinePage};
use muster_types::{Code, Problem};
use serde_json::json;

use super::changed;
use crate::rest::request::body::Document;
use crate::rest::write::{AuthenticatedCaller, Caller, write};
use crate::{App, SharedApp};

/// The most SSH keys of a transfer. They go into the log before the size of the claim is checked.
const KEYS_MAX: usize = 100;

pub(super) async fn extend(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<ClaimExtension>,
) -> Result<Json<PooledMachinePage>, Problem> {
    let ClaimExtension {
        pool,
        holder,
        ttl_secs,
        never,
        claim,
    } = body.read()?;
    if never == ttl_secs.is_some() {
        return Err(Problem::invalid("ttl_secs", "give either this or `never`"));
    }
    let expiry = |state: &muster_storage::State| Some(state.claim(&holder, &pool)?.expiry?.at);
    let before = app.cluster.read(expiry);
    let command = ClaimCommand::Extend {
        holder: holder.clone(),
        pool: pool.clone(),
        ttl_secs,
        id: claim.map(Revision),
    };
    write(&app, caller.clone(), None, command.into()).await?;
    let mut answer = held(&app, &caller, &holder, Some(pool.as_str()));
    let after = caller.read_written(&app, expiry);
    answer.warnings.extend(shortening(before, after));
    Ok(Json(answer))
}

/// Says so if a claim ends sooner than it was to.
fn shortening(before: Option<Timestamp>, after: Option<Timestamp>) -> Option<String> {
    match (before, after?) {
        (None, _) => Some(
            "this sets an end for a claim that had none; its machines are released and erased then"
                .to_owned(),
        ),
        (Some(before), after) => (after < before)
            .then(|| format!("this shortens the claim, which was to expire at {before}")),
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
    let fact = match (new.ttl_secs, &claim.expires_at) {
        (None, Some(at)) => format!("the claim expires at {at}, and its machines are erased then"),
        (Some(_), None) => "the claim exists already, and does not expire".to_owned(),
        (None, None) | (Some(_), Some(_)) => return None,
    };
    Some(format!(
        "{fact}; to change that, run `muster machines extend --pool {} --holder {} --ttl TIME`",
        claim.pool, claim.holder
    ))
}
