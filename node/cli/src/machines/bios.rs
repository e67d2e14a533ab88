//! `muster machines bios`: reads BIOS settings, compares them with the wanted ones, and applies these.

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::BIOS_PARAM;
use muster_types::bulk::{BULK_BIOS_MACHINES, BiosAll};
use muster_types::cluster::Nothing;
use muster_types::power::{APPLY_BIOS, Bios, GET_BIOS};
use muster_types::values::to_json;
use serde_json::{Value, json};

use super::power::{ASK_WAIT, PowerTargets, with_bmc};
use crate::resource::{Machines, MachinesOrAll, each};
use crate::{CliError, Context};

/// What can be done with BIOS settings.
#[derive(Debug, Subcommand)]
pub enum BiosCommand {
    /// Print the BIOS settings of a machine, without passwords.
    Get(Machines),
    /// List the BIOS settings that differ from the param `bios-settings`.
    ///
    /// The exit code is 1 if any differ.
    Diff(MachinesOrAll),
    /// Give machines the BIOS settings of their param `bios-settings`.
    ///
    /// A machine whose settings differ is shut down and powered on. It is done when the BMC reports the new values.
    Apply(PowerTargets),
}

pub async fn run(context: &Context, command: BiosCommand) -> Result<(), CliError> {
    match command {
        BiosCommand::Get(machines) => {
            let settings = async |machine: &str| {
                Ok(read(context, machine)
                    .await?
                    .settings
                    .iter()
                    .map(to_json)
                    .collect())
            };
            each::list(context, &machines, columns(context), settings).await
        }
        BiosCommand::Diff(selection) => {
            diff(context, &with_bmc(context, selection.machines).await?).await
        }
        BiosCommand::Apply(targets) => {
            let for_one = |machine: &str| ApiCall::to(&APPLY_BIOS, &[machine]).body(&Nothing {});
            let for_all = |at_once, batch| {
                (
                    ApiCall::to(&BULK_BIOS_MACHINES, &[]),
                    BiosAll { at_once, batch },
                )
            };
            targets
                .request(context, "configure and possibly restart", for_one, for_all)
                .await
        }
    }
}

/// CSV keeps its released columns.
fn columns(context: &Context) -> &'static [&'static str] {
    if context.printer.is_sheet() {
        &["name", "value", "wanted"]
    } else {
        &["name", "value", "wanted", "pending"]
    }
}

async fn read(context: &Context, machine: &str) -> Result<Bios, CliError> {
    let call = ApiCall::to(&GET_BIOS, &[machine]).patience(ASK_WAIT);
    Ok(context.client.ask(call).await?)
}

async fn diff(context: &Context, machines: &[String]) -> Result<(), CliError> {
    let answers = each::read_all(machines, async |machine| read(context, machine).await).await?;
    let rows: Vec<Value> = answers
        .iter()
        .flat_map(|(_, bios)| differences(bios))
        .collect();
    let differs = !rows.is_empty();
    if differs || context.printer.for_programs() {
        context
            .printer
            .list(rows, &[&["machine"], columns(context)].concat())?;
    }
    each::check_all_read(machines, answers.len())?;
    if differs {
        Err(CliError::Differs)
    } else {
        Ok(())
    }
}

/// A row for each setting that differs. Warns of other pending values.
fn differences(
    Bios {
        machine, settings, ..
    }: &Bios,
) -> Vec<Value> {
    let mut rows = Vec::new();
    if settings.iter().all(|setting| setting.wanted.is_null()) {
        eprintln!("muster: {machine} has no param `{BIOS_PARAM}`");
        return rows;
    }
    for setting in settings {
        if setting.differs {
            rows.push(json!({"machine": machine, "name": setting.name, "value": setting.value, "wanted": setting.wanted, "pending": setting.pending}));
        } else if let Some(pending) = &setting.pending {
            eprintln!(
                "muster: warning: {machine}: `{}` becomes {pending} at the next restart",
                setting.name.escape_debug()
            );
        }
    }
    rows
}
