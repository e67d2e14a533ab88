//! `muster machines firmware`.

use clap::Subcommand;
use muster_client::ApiCall;
use muster_types::fields::FIRMWARE;
use muster_types::health::GET_MACHINE_FIRMWARE;

use super::firmware_update;
use super::health::{BmcSelection, rows_of};
use crate::{CliError, Context};

/// What can be done with the firmware of machines.
#[derive(Debug, Subcommand)]
pub enum FirmwareVerb {
    /// Ask BMCs for firmware versions.
    ///
    /// The table has all components of machines that you name, and otherwise the BIOS and the BMC of each machine.
    List(BmcSelection),
    /// Update one component from an artifact.
    Update(Box<firmware_update::UpdateOptions>),
}

pub async fn run(context: &Context, verb: FirmwareVerb) -> Result<(), CliError> {
    match verb {
        FirmwareVerb::List(selection) => list(context, &selection).await,
        FirmwareVerb::Update(options) => firmware_update::run(context, *options).await,
    }
}

async fn list(context: &Context, selection: &BmcSelection) -> Result<(), CliError> {
    let call =
        |machine: &str| ApiCall::to(&GET_MACHINE_FIRMWARE, &[machine]).with(&selection.query());
    let answers = selection.ask(context, FIRMWARE, call).await?;
    if selection.chosen.machines.keys.is_empty() || context.printer.for_programs() {
        context.printer.list(
            answers.clone(),
            &["machine", "model", "bios", "bmc", "problem"],
        )?;
    } else {
        context.printer.list(
            rows_of(&answers, "components"),
            &["machine", "name", "version", "id"],
        )?;
    }
    selection.check(&answers)
}
