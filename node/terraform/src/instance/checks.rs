//! What a plan asks the cluster before it replaces or destroys an instance, and so erases its machine.

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::Code;
use muster_types::claims::{CLAIM_MACHINES, Claim, NewClaim, RELEASE_MACHINES, Release};
use muster_types::objects::SEARCH;
use muster_types::selector::quoted;
use uuid::Uuid;

use super::claims::{claims_of, items};
use super::plan::{self, text};
use crate::site::{self, has_code};
use crate::value::Value;

/// The holder in a dry run, if the real one is unknown, or still has its former claim, which cannot change.
const TRIAL_HOLDER: &str = "trial-of-a-plan";

/// Whether the machine of an instance meets the `labels` and `where` of this configuration.
pub async fn machine_fits(
    client: &ApiClient,
    instance: &Value,
    config: &Value,
) -> Result<bool, String> {
    let Some(wanted) = plan::condition(config) else {
        return Ok(true);
    };
    let condition = format!("uuid={} and {wanted}", quoted(text(instance, "uuid")));
    let search = ApiCall::to(&SEARCH, &["machines"])
        .query("where", condition)
        .query("fields", "name");
    let page = site::read(client, &search.cast()).await?;
    Ok(page.is_some_and(|page| page["items"].get(0).is_some()))
}

/// Checks the claim of a new instance, and returns warnings. A typo must not show only after a machine has been erased.
///
/// `replaced` is the machine of its predecessor. OpenTofu does not tell of a tainted one, which is found by its holder.
pub async fn try_out(
    client: &ApiClient,
    planned: &Value,
    config: &Value,
    replaced: Option<Uuid>,
) -> Result<Vec<String>, String> {
    let mut order = known_order(planned, config);
    let held = match replaced {
        Some(_) => machines_in(items(site::read(client, &claims_of(&order.holder)).await?)?),
        // The plan of a first apply needs no cluster.
        None => match site::read_once(client, &claims_of(&order.holder))
            .await
            .map(items)
        {
            Ok(Ok(claims)) => machines_in(claims),
            _ => return Ok(Vec::new()),
        },
    };
    if !held.is_empty() {
        TRIAL_HOLDER.clone_into(&mut order.holder);
    }
    order.replaces = replaced.or(held.first().copied());
    let call = ApiCall::to(&CLAIM_MACHINES, &[]).body(&order);
    match client.json(call.dry_run()).await {
        Err(error) if !config.is_known() && has_code(&error, Code::Unrenderable.word()) => {
            Ok(Vec::new())
        }
        Err(error) if is_mistake(&error) => {
            match order.replaces.is_some() || is_about_holder(&error) {
                true => Err(site::told(error)),
                // The same apply may still add what a first claim lacks.
                false => Ok(vec![format!(
                    "this claim would fail now: {}",
                    site::told(error)
                )]),
            }
        }
        _ => Ok(Vec::new()),
    }
}

/// Refuses a new holder that has a claim. Even if another instance gives it up, that may happen too late, or fail.
pub async fn check_holder_is_free(client: &ApiClient, config: &Value) -> Result<(), String> {
    let Some(holder) = config.get("holder").text() else {
        return Ok(());
    };
    let claims: Vec<Claim> = items(site::read(client, &claims_of(holder)).await?)?;
    if claims.is_empty() {
        return Ok(());
    }
    Err(format!(
        "holder `{holder}` has another claim, so the replacement could fail after its machine is erased; end that claim \
         first, or choose another holder"
    ))
}

/// The claim of a plan, without the inputs that are not known yet.
fn known_order(planned: &Value, config: &Value) -> NewClaim {
    let mut order = plan::order(planned);
    if !config.get("holder").is_known() {
        TRIAL_HOLDER.clone_into(&mut order.holder);
    }
    if !config.get("params").is_known() {
        order.params.clear();
    }
    if !config.is_known() {
        // What the instance waits for may also label its machine.
        order.r#where = None;
    }
    order
}

fn machines_in(claims: Vec<Claim>) -> Vec<Uuid> {
    let machines = claims.into_iter().flat_map(|claim| claim.machines);
    machines
        .filter_map(|machine| machine.uuid.parse().ok())
        .collect()
}

/// The other uses that the release of an instance would end. The user of a plan may lack the permission to ask.
pub async fn release_warnings(client: &ApiClient, instance: &Value) -> Vec<String> {
    let release = Release {
        machines: vec![text(instance, "uuid").to_owned()],
        holder: Some(text(instance, "holder").to_owned()),
        claim: None,
    };
    let call = ApiCall::to(&RELEASE_MACHINES, &[]).body(&release);
    match client.ask(call.dry_run()).await {
        Ok(released) => released.warnings,
        Err(
            error @ ClientError::Problem {
                status: 409 | 423, ..
            },
        ) => vec![format!(
            "this release would fail now: {}",
            site::told(error)
        )],
        Err(_) => Vec::new(),
    }
}

/// Whether a node has refused what the configuration says.
pub fn is_wrong_input(error: &ClientError) -> bool {
    [Code::Invalid, Code::NotFound, Code::Unrenderable]
        .into_iter()
        .any(|code| has_code(error, code.word()))
}

fn is_about_holder(error: &ClientError) -> bool {
    matches!(error, ClientError::Problem { body, .. } if body["field"] == "holder")
}

fn is_mistake(error: &ClientError) -> bool {
    let ClientError::Problem { body, .. } = error else {
        return false;
    };
    let is = |code: Code| has_code(error, code.word());
    // The release makes room in a full pool, but not in one where no machine fits at all.
    let fits_nothing = is(Code::NoMachines) && body["matching"] == 0;
    // The user of a plan may have no permission to claim at all. One who has it lacks it for this pool or bootenv.
    let is_refused_name =
        is(Code::Forbidden) && body["key"].as_str().is_some_and(|key| !key.is_empty());
    fits_nothing || is_refused_name || is_wrong_input(error)
}
