//! The request that installs the machine of an instance again, and its check in a plan. Nothing here releases a machine.

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_model::HIDDEN;
use muster_types::claims::{Claim, REBUILD_CLAIM, Rebuild};
use serde_json::Value as Json;

use super::checks::is_wrong_input;
use super::claims::{self, Holding, only_machine};
use super::plan::{self, INPUTS, text};
use crate::site;
use crate::value::Value;

/// The warnings of a plan. A mistake fails it, but not what may pass, such as maintenance: that would block all other changes.
pub async fn check(
    client: Option<&ApiClient>,
    planned: &Value,
    config: &Value,
) -> Result<Vec<String>, String> {
    let name = text(planned, "name");
    let mut warnings = vec![format!(
        "the update in place rebuilds machine `{name}`: its OS disk is erased"
    )];
    let order = order(planned, config)?;
    let is_known = INPUTS.iter().all(|name| config.get(name).is_known());
    if let Some(client) = client.filter(|_| is_known) {
        match client.ask(call(&order).dry_run()).await {
            Ok(claim) => {
                only_machine(&claim)?;
                warnings.extend(claim.warnings);
            }
            Err(error) if is_wrong_input(&error) => {
                return Err(refusal(planned, error));
            }
            Err(error) => warnings.push(refusal(planned, error)),
        }
    }
    Ok(warnings)
}

/// Requests the rebuild.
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
    client
        .ask(call(&order))
        .await
        .map_err(|error| refusal(planned, error))
}

fn call(order: &Rebuild) -> ApiCall<Claim, Rebuild> {
    ApiCall::to(&REBUILD_CLAIM, &[]).body(order)
}

fn refusal(instance: &Value, error: ClientError) -> String {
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
