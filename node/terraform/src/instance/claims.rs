//! Finds the claim of an instance. A holder's name is not enough: another state or person may use it too.

use std::time::Instant;

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::access::WHOAMI;
use muster_types::claims::{
    Claim, ClaimExtension, ClaimedMachine, ClaimsQuery, CreationPhase, EXTEND_CLAIM, FINISH_CLAIM,
    FinishedClaim, LIST_CLAIMS, LIST_POOLED, PooledMachine, RELEASE_MACHINES, Release,
};
use muster_types::objects::GET_OBJECT;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

use super::plan::{self, claim_id, text};
use super::rebuild_plan;
use crate::change::{Applied, ResourceState};
use crate::site;
use crate::value::Value;

/// Whose claim holds the machine of an instance.
pub enum Holding {
    /// That of the instance.
    Own(Box<Claim>, Box<ClaimedMachine>),
    /// The state is from 0.5.0, which has no id, and this other user has made the claim.
    OtherUser(String),
    /// This user may not read the claim, so it does not count as ended.
    Hidden,
    /// Nobody's, or a later claim with the same holder.
    Ended,
}

/// Reads who holds the machine of an instance now.
pub async fn holding(client: &ApiClient, instance: &Value) -> Result<Holding, String> {
    let page = site::read(client, &claims_of(text(instance, "holder"))).await?;
    let Some((claim, machine)) = with_machine(items(page)?, text(instance, "uuid")) else {
        return unlisted(client, instance).await;
    };
    let is_own = match claim_id(instance) {
        Some(id) => id == claim.id,
        // Only a newer provider makes such a claim, and it stores the id.
        None if claim.creation.is_some() => false,
        None => {
            let account = site::read(client, &ApiCall::to(&WHOAMI, &[]).cast()).await?;
            if account.is_none_or(|account| account["user"] != claim.user) {
                return Ok(Holding::OtherUser(claim.user));
            }
            true
        }
    };
    Ok(match is_own {
        true => Holding::Own(Box::new(claim), Box::new(machine)),
        false => Holding::Ended,
    })
}

/// A claim that is not listed has ended, or is a colleague's. Then a dry run of its release is denied.
async fn unlisted(client: &ApiClient, instance: &Value) -> Result<Holding, String> {
    let uuid = text(instance, "uuid");
    let is_its_machine = |pooled: &PooledMachine| pooled.uuid == uuid;
    let order = Release {
        machines: Vec::new(),
        holder: Some(text(instance, "holder").to_owned()),
        claim: claim_id(instance),
    };
    let deadline = Instant::now() + site::PATIENCE;
    loop {
        let call = ApiCall::to(&RELEASE_MACHINES, &[]).body(&order);
        match client.ask(call.dry_run()).await {
            Err(ClientError::Problem {
                status: 403 | 404, ..
            }) => break,
            // The permission `write` on a pool allows a release, but does not show the claim.
            Ok(released) if released.page.items.iter().any(is_its_machine) => break,
            Err(ClientError::Problem {
                status: 409 | 423, ..
            }) if order.claim.is_some() => break,
            // Without an id, such a conflict is about other machines of the holder.
            Ok(_)
            | Err(ClientError::Problem {
                status: 409 | 423, ..
            }) => return Ok(Holding::Ended),
            Err(error) => {
                let failure = site::RequestFailure::from(error);
                if !failure.may_pass || Instant::now() >= deadline {
                    return Err(failure.text);
                }
                tokio::time::sleep(site::PAUSE).await;
            }
        }
    }
    // With an id, a node refuses the dry run only if that claim exists.
    if order.claim.is_some() {
        return Ok(Holding::Hidden);
    }
    // Without it, a user who may only read is denied any release, but would have seen a claim on a machine that they see.
    let call: ApiCall = ApiCall::to(&LIST_POOLED, &[]).cast();
    let listed: Vec<PooledMachine> = items(site::read(client, &call).await?)?;
    if listed.iter().any(is_its_machine) {
        return Ok(Holding::Ended);
    }
    // A machine that was released and withdrawn has no row in a pool.
    let call: ApiCall = ApiCall::to(&GET_OBJECT, &["machines", uuid]).cast();
    match site::read(client, &call).await {
        Ok(Some(_)) => Ok(Holding::Ended),
        Err(failure) if failure.may_pass => Err(failure.text),
        Ok(None) | Err(_) => Ok(Holding::Hidden),
    }
}

/// The instance as it is now. Null if its claim has ended.
pub async fn read(client: &ApiClient, instance: &Value) -> Result<ResourceState, String> {
    Ok(ResourceState::of(match holding(client, instance).await? {
        Holding::Own(claim, machine) => {
            // Its create could not say so. A user who may only read cannot either, and the next read tries again.
            let _ = finish(client, &claim).await;
            rebuild_plan::refreshed(client, plan::with_claim(instance, &claim, &machine)).await
        }
        Holding::OtherUser(_) | Holding::Hidden => instance.clone(),
        Holding::Ended => Value::Null,
    }))
}

/// Says that a state has this claim, so that no other create takes it over.
pub async fn finish(client: &ApiClient, claim: &Claim) -> Result<(), ClientError> {
    if claim.creation != Some(CreationPhase::Unfinished) {
        return Ok(());
    }
    let finished = FinishedClaim {
        pool: claim.pool.clone(),
        holder: claim.holder.clone(),
        id: claim.id,
    };
    let call = ApiCall::to(&FINISH_CLAIM, &[]).body(&finished);
    client.json(call).await.map(drop)
}

/// Lets the claim of an instance expire as its new `ttl` says.
pub async fn extend(client: &ApiClient, planned: &Value) -> Result<Applied, String> {
    let holder = text(planned, "holder");
    let Holding::Own(claim, _) = holding(client, planned).await? else {
        return Err(format!(
            "the claim of `{holder}` has ended or is another user's, so its `ttl` cannot change"
        ));
    };
    let ttl_secs = plan::ttl_secs(planned)?;
    let extension = ClaimExtension {
        pool: claim.pool.clone(),
        holder: holder.to_owned(),
        ttl_secs,
        never: ttl_secs.is_none(),
        // The plan has shown the new `ttl`.
        shorten: ttl_secs.is_some(),
        claim: Some(claim.id),
    };
    let call = ApiCall::to(&EXTEND_CLAIM, &[]).body(&extension);
    let extended = client.ask(call).await.map_err(site::told)?;
    let at = extended
        .page
        .items
        .first()
        .and_then(|machine| machine.expires_at.as_ref());
    Ok(Applied {
        kept: ResourceState::of(plan::with_expiry(planned, at)),
        warnings: extended.warnings,
        error: None,
    })
}

/// The instance of a holder.
pub async fn import(client: &ApiClient, holder: &str) -> Result<ResourceState, String> {
    let claims: Vec<Claim> = items(site::read(client, &claims_of(holder)).await?)?;
    let [claim] = claims.as_slice() else {
        return Err(format!(
            "holder `{holder}` has {} claims, and an instance is one; `muster machines claims` shows the holders",
            claims.len()
        ));
    };
    Ok(ResourceState::of(plan::imported(
        claim,
        only_machine(claim)?,
    )))
}

pub fn only_machine(claim: &Claim) -> Result<&ClaimedMachine, String> {
    match claim.machines.as_slice() {
        [machine] => Ok(machine),
        all => Err(format!(
            "holder `{}` has {} machines, and an instance is one; give it a holder of its own",
            claim.holder,
            all.len()
        )),
    }
}

pub fn query(holder: &str) -> ClaimsQuery {
    ClaimsQuery {
        holder: Some(holder.to_owned()),
        pool: None,
    }
}

pub fn claims_of(holder: &str) -> ApiCall {
    ApiCall::to(&LIST_CLAIMS, &[]).with(&query(holder)).cast()
}

/// The one of these claims that has this machine.
pub fn with_machine(claims: Vec<Claim>, uuid: &str) -> Option<(Claim, ClaimedMachine)> {
    claims.into_iter().find_map(|claim| {
        let machine = claim
            .machines
            .iter()
            .find(|machine| machine.uuid == uuid)?
            .clone();
        Some((claim, machine))
    })
}

/// The items of a list. A list that is missing is not empty.
pub fn items<T: DeserializeOwned>(page: Option<Json>) -> Result<Vec<T>, String> {
    let page =
        page.ok_or("the server has no list of claims; check the `endpoints` of the provider")?;
    serde_json::from_value(page["items"].clone())
        .map_err(|error| ClientError::Unreadable(error).to_string())
}
