//! The request that installs the machine of an instance again, and its check in a plan. Nothing here releases a machine.

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_model::HIDDEN;
use muster_types::Code;
use muster_types::claims::{Claim, REBUILD_CLAIM, Rebuild};
use serde_json::Value as Json;

use super::checks::is_wrong_input;
use super::claims::{self, Holding, only_machine};
use super::plan::{self, INPUTS, REBUILD_PLAN, text};
use super::rebuild_plan;
use crate::change::ResourcePlan;
use crate::site::{self, has_code};
use crate::value::Value;

/// Adds the disks and the warnings to the plan of a rebuild. A mistake fails it, but not what may pass, such as
/// maintenance: that would block all other changes. With `changes_objects`, the same apply may also mend an install that
/// cannot be rendered.
pub async fn completed_plan(
    client: Option<&ApiClient>,
    prior: &Value,
    mut planned: Value,
    config: &Value,
    changes_objects: bool,
) -> Result<ResourcePlan, String> {
    let order = order(&planned, config)?;
    let mut warnings = Vec::new();
    if let Some(client) = client {
        rebuild_plan::check_unchanged(client, prior).await?;
        let is_known = INPUTS.iter().all(|name| config.get(name).is_known());
        let dry_run = match (is_known, config.get("bootenv").is_known()) {
            (true, _) => call(&order).dry_run(),
            (false, true) => rebuild_plan::dry_run(&planned),
            (false, false) => rebuild_plan::dry_run(prior),
        };
        match client.ask(dry_run).await {
            Ok(claim) => {
                only_machine(&claim)?;
                planned = planned.with(REBUILD_PLAN, rebuild_plan::of_answer(&claim));
                warnings = claim.warnings;
            }
            Err(error) => {
                let may_be_mended = changes_objects && has_code(&error, Code::Unrenderable.word());
                if is_known && is_wrong_input(&error) && !may_be_mended {
                    return Err(refusal(&planned, error));
                }
                warnings.push(refusal(&planned, error));
            }
        }
    }
    Ok(ResourcePlan {
        warnings,
        erasure: Some(rebuild_plan::warning(&planned)),
        ..ResourcePlan::new(prior, planned, &[])
    })
}

/// Requests the rebuild, which erases the disks of its plan or none.
pub async fn start(client: &ApiClient, planned: &Value, config: &Value) -> Result<Claim, String> {
    let Holding::Own(claim, _) = claims::holding(client, planned).await? else {
        return Err(format!(
            "the claim of `{}` has ended or is another user's, so it cannot be rebuilt",
            text(planned, "holder")
        ));
    };
    // The request is for all machines of the claim, and somebody may have added some.
    only_machine(&claim)?;
    let order = Rebuild {
        claim: Some(claim.id),
        ..order(planned, config)?
    };
    let refused = |error| refusal(planned, error);
    let shown = planned.get(REBUILD_PLAN);
    if shown.is_null() {
        // The dry run of the plan was refused. This one says why, unless that has passed.
        client.ask(call(&order).dry_run()).await.map_err(refused)?;
        return Err(rebuild_plan::changed(planned));
    }
    let request = match shown.get("digest").text() {
        Some(digest) => call(&order).query("reviewed", digest),
        None => call(&order),
    };
    client.ask(request).await.map_err(refused)
}

fn call(order: &Rebuild) -> ApiCall<Claim, Rebuild> {
    ApiCall::to(&REBUILD_CLAIM, &[]).body(order)
}

fn refusal(instance: &Value, error: ClientError) -> String {
    if has_code(&error, Code::PlanChanged.word()) {
        return rebuild_plan::changed(instance);
    }
    format!(
        "cannot rebuild machine `{}`: {}",
        text(instance, "name"),
        site::told(error)
    )
}

fn order(planned: &Value, config: &Value) -> Result<Rebuild, String> {
    let new = plan::order(&with_secrets(planned, config)?);
    Ok(Rebuild {
        holder: new.holder,
        pool: Some(new.pool),
        claim: plan::claim_id(planned),
        // A machine that is named would be installed even in maintenance.
        machines: Vec::new(),
        bootenv: new.bootenv,
        ssh_keys: new.ssh_keys,
        user_data: new.user_data,
        params: new.params,
        replace: true,
        power: *config.get("power") != Value::Bool(false),
    })
}

/// The state of an imported instance has no secrets, so they come from the configuration.
fn with_secrets(planned: &Value, config: &Value) -> Result<Value, String> {
    let mut instance = planned.clone();
    for name in INPUTS
        .into_iter()
        .filter(|name| is_hidden(planned.get(name)))
    {
        let given = config.get(name);
        if given.is_null() || is_hidden(given) {
            return Err(format!(
                "{name}: the import could not read its secrets, so a rebuild would lose them; set it in the configuration"
            ));
        }
        instance = instance.with(name, given.clone());
    }
    Ok(instance)
}

fn is_hidden(input: &Value) -> bool {
    match input.json() {
        Json::Object(params) => params.values().any(|value| value == HIDDEN),
        other => other == HIDDEN,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_rebuild_that_would_erase_other_disks_says_to_plan_again() {
        let changed = ClientError::Problem {
            status: 409,
            code: Code::PlanChanged.word().to_owned(),
            detail: "try again".to_owned(),
            body: Json::Null,
        };
        let told = refusal(&Value::Null, changed);
        assert!(told.contains("nothing was erased; plan again"), "{told}");
    }

    #[test]
    fn the_rebuild_of_an_imported_instance_loses_no_secret() {
        let instance = |given: Json| Value::config(&plan::attributes(), &given);
        let imported = instance(json!({"user_data": HIDDEN, "params": {"key": HIDDEN}}));
        let config = instance(json!({"user_data": "#!/bin/sh", "params": {"key": "herons"}}));
        let sent = order(&imported, &config).unwrap();
        assert_eq!(sent.user_data.unwrap(), "#!/bin/sh");
        assert_eq!(sent.params["key"], "herons");
        let refusal = order(&imported, &config.with("params", Value::Null)).unwrap_err();
        assert!(refusal.starts_with("params:"), "{refusal}");
    }
}
