//! `muster machines bmc set MACHINE ID --driver NAME`.

use muster_client::ApiCall;
use muster_types::objects::{GET_OBJECT, PATCH_OBJECT, PatchBody};
use serde_json::json;

use crate::resource::Mode;
use crate::{CliError, Context};

/// Puts a power driver in place of the machine's BMC, and tries it.
pub async fn set(
    context: &Context,
    machine: &str,
    id: &str,
    driver: &str,
    mode: Mode,
) -> Result<(), CliError> {
    // A mistyped name must not cost the password of a BMC.
    context
        .client
        .ask(ApiCall::to(&GET_OBJECT, &["drivers", driver]))
        .await?;
    let bmc = json!({"driver": driver, "address": id, "user": null, "password": null, "protocol": null,
        "certificate": null, "ssh": null, "virtual_media": null});
    let call =
        ApiCall::to(&PATCH_OBJECT, &["machines", machine]).body(&PatchBody(json!({"bmc": bmc})));
    if mode.dry_run {
        return mode.write(context, call, "").await;
    }
    context.client.ask(call).await?;
    let power = super::power::ask(context, machine, true).await?;
    if let Some(problem) = &power.problem {
        eprintln!("muster: warning: the driver is set, but cannot be used yet: {problem}");
    }
    if context.printer.for_programs() {
        return context.printer.object(&json!(power));
    }
    let state = power
        .state
        .map(|state| format!(", and is {state}"))
        .unwrap_or_default();
    context
        .printer
        .done(&format!("{} has the driver {driver}{state}", power.machine))
}
