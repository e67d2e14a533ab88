//! `muster machines bmc rotate-password` and `muster machines bmc password`.

use muster_client::ApiCall;
use muster_types::bulk::{BULK_ROTATE_PASSWORD_MACHINES, RotatePasswordAll};
use muster_types::cluster::Nothing;
use muster_types::power::{GET_BMC_PASSWORD, PasswordState, ROTATE_BMC_PASSWORD};
use muster_types::values::to_json;

use super::power::PowerTargets;
use crate::{CliError, Context};

const COLUMNS: [&str; 5] = ["address", "user", "password", "state", "generated_at"];

pub async fn rotate(context: &Context, targets: &PowerTargets) -> Result<(), CliError> {
    let for_one = |machine: &str| ApiCall::to(&ROTATE_BMC_PASSWORD, &[machine]).body(&Nothing {});
    let for_all = |at_once, batch| {
        let call = ApiCall::to(&BULK_ROTATE_PASSWORD_MACHINES, &[]);
        (call, RotatePasswordAll { at_once, batch })
    };
    targets
        .request(context, "change the BMC password of", for_one, for_all)
        .await
}

pub async fn show(context: &Context, machine: &str, all: bool) -> Result<(), CliError> {
    let call = ApiCall::to(&GET_BMC_PASSWORD, &[machine]);
    let (found, json) = context.client.ask_with_json(call).await?;
    if all {
        return context
            .printer
            .list(found.passwords.iter().map(to_json).collect(), &COLUMNS);
    }
    if context.printer.for_programs() {
        return context.printer.object(&json);
    }
    let Some(first) = found.passwords.first() else {
        return Ok(());
    };
    if first.state != PasswordState::InUse {
        eprintln!(
            "muster: warning: this password is not known to work; add --all to see the others that Muster keeps"
        );
    }
    context.printer.text(&format!("{}\n", first.password))
}
