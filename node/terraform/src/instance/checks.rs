//! What a plan asks the cluster before it replaces or destroys an instance, and so erases its machine.

use muster_client::{Call, Client, Error};
use muster_types::Code;
use muster_types::claims::{CLAIM_MACHINES, NewClaim, RELEASE_MACHINES, Release};
use muster_types::objects::SEARCH;
use muster_types::selector::quoted;

use super::plan::{self, text};
use crate::site::{self, has_code};
use crate::value::Value;

/// The holder in a dry run. The real one still has its former claim, which cannot change.
const TRIAL_HOLDER: &str = "trial-of-a-plan";

/// Whether the machine of an instance meets the `labels` and `where` of this configuration.
pub async fn machine_fits(
    client: &Client,
    instance: &Value,
    config: &Value,
) -> Result<bool, String> {
    let Some(wanted) = plan::condition(config) else {
        return Ok(true);
    };
    let condition = format!("uuid={} and {wanted}", quoted(text(instance, "uuid")));
    let search = Call::to(&SEARCH, &["machines"])
        .newer()
        .query("where", condition)
        .query("fields", "name");
    let page = site::read(client, &search.cast()).await?;
    Ok(page.is_some_and(|page| page["items"].get(0).is_some()))
}

/// Fails if the cluster would refuse what a claim brings. A typo must not show only after a machine has been erased.
pub async fn try_out(client: &Client, planned: &Value) -> Result<(), String> {
    let order = NewClaim {
        holder: TRIAL_HOLDER.to_owned(),
        ..plan::order(planned)
    };
    let call = Call::to(&CLAIM_MACHINES, &[]).newer().body(&order);
    match client.json(call.dry_run()).await {
        Err(error) if is_mistake(&error) => Err(site::told(error)),
        _ => Ok(()),
    }
}

/// The other uses that the release of an instance would end. The user of a plan may lack the permission to ask.
pub async fn release_warnings(client: &Client, instance: &Value) -> Vec<String> {
    let release = Release {
        machines: vec![text(instance, "uuid").to_owned()],
        holder: Some(text(instance, "holder").to_owned()),
        claim: None,
    };
    let call = Call::to(&RELEASE_MACHINES, &[]).newer().body(&release);
    let tried = client.ask(call.dry_run()).await;
    tried.map(|released| released.warnings).unwrap_or_default()
}

fn is_mistake(error: &Error) -> bool {
    let Error::Problem { body, .. } = error else {
        return false;
    };
    let is = |code: Code| has_code(error, code.word());
    // The release makes room in a full pool, but not in one where no machine fits at all.
    let fits_nothing = is(Code::NoMachines) && body["matching"] == 0;
    // The user of a plan may have no permission to claim at all. One who has it lacks it for this pool or bootenv.
    let is_refused_name =
        is(Code::Forbidden) && body["key"].as_str().is_some_and(|key| !key.is_empty());
    fits_nothing
        || is_refused_name
        || [Code::Invalid, Code::NotFound, Code::Unrenderable]
            .into_iter()
            .any(is)
}
