//! `muster machines bios`: reads BIOS settings, compares them with the wanted ones, and applies these.

use clap::Subcommand;
use futures::StreamExt as _;
use muster_client::{Call, Error as ClientError};
use muster_model::BIOS_PARAM;
use muster_types::bulk::{BULK_BIOS_MACHINES, BiosAll};
use muster_types::cluster::Nothing;
use muster_types::power::{APPLY_BIOS, Bios, GET_BIOS};
use muster_types::values::to_json;
use serde_json::json;

use super::power::{ASK_WAIT, ASKED_AT_ONCE, NONE_SELECTED, Targets, selected, stored};
use crate::resource::select::Selector;
use crate::{Context, Error};

/// What can be done with BIOS settings.
#[derive(Debug, Subcommand)]
pub enum BiosCommand {
    /// Print the BIOS settings of a machine, without passwords.
    Get {
        /// Name, UUID, MAC or IP address of the machine.
        machine: String,
    },
    /// List the BIOS settings that differ from the param `bios-settings`.
    ///
    /// The exit code is 1 if any differ.
    Diff {
        /// Names, UUIDs, MACs or IP addresses [default: all machines that have a BMC].
        #[arg(value_name = "MACHINE", conflicts_with = "selector")]
        machines: Vec<String>,
        #[command(flatten)]
        selector: Selector,
    },
    /// Give machines the BIOS settings of their param `bios-settings`.
    ///
    /// A machine whose settings differ is shut down and powered on. It is done when the BMC reports the new values.
    Apply(Targets),
}

pub async fn run(context: &Context, command: BiosCommand) -> Result<(), Error> {
    match command {
        BiosCommand::Get { machine } => {
            let settings = read(context, &machine).await?.settings;
            context.printer.list(
                settings.iter().map(to_json).collect(),
                &["name", "value", "wanted", "pending"],
            )
        }
        BiosCommand::Diff {
            mut machines,
            selector,
        } => {
            if machines.is_empty() {
                let known = stored(context, &selected(&selector, "power")?).await?;
                machines.extend(known.into_iter().map(|power| power.machine));
            }
            diff(context, &machines).await
        }
        BiosCommand::Apply(targets) => {
            let for_one = |machine: &str| Call::to(&APPLY_BIOS, &[machine]).body(&Nothing {});
            let for_all = |at_once, batch| {
                (
                    Call::to(&BULK_BIOS_MACHINES, &[]),
                    BiosAll { at_once, batch },
                )
            };
            targets
                .request(context, "configure and possibly restart", for_one, for_all)
                .await
        }
    }
}

async fn read(context: &Context, machine: &str) -> Result<Bios, ClientError> {
    let call = Call::to(&GET_BIOS, &[machine]).newer().patience(ASK_WAIT);
    context.client.ask(call).await
}

async fn diff(context: &Context, machines: &[String]) -> Result<(), Error> {
    if machines.is_empty() {
        return Err(Error::NotFound(NONE_SELECTED.to_owned()));
    }
    let asked = futures::stream::iter(machines)
        .map(|machine| async move { (machine, read(context, machine).await) });
    let mut answers = asked.buffered(ASKED_AT_ONCE);
    let (mut rows, mut unread) = (Vec::new(), 0);
    while let Some((machine, answer)) = answers.next().await {
        match answer {
            Ok(bios) if bios.settings.iter().all(|setting| setting.wanted.is_null()) => {
                eprintln!("muster: {machine} has no param `{BIOS_PARAM}`");
            }
            Ok(bios) => {
                for setting in bios.settings.iter().filter(|setting| !setting.differs) {
                    if let Some(pending) = &setting.pending {
                        eprintln!(
                            "muster: warning: {machine}: `{}` becomes {pending} at the next restart",
                            setting.name.escape_debug()
                        );
                    }
                }
                let differing = bios.settings.iter().filter(|setting| setting.differs);
                rows.extend(differing.map(|setting| {
                    json!({"machine": bios.machine, "name": setting.name, "value": setting.value, "wanted": setting.wanted, "pending": setting.pending})
                }));
            }
            Err(error) if machines.len() == 1 => return Err(error.into()),
            Err(error) => {
                eprintln!("muster: {machine}: {error}");
                unread += 1;
            }
        }
    }
    let differs = !rows.is_empty();
    if differs || context.printer.for_programs() {
        context
            .printer
            .list(rows, &["machine", "name", "value", "wanted", "pending"])?;
    }
    match (unread, differs) {
        (0, false) => Ok(()),
        (0, true) => Err(Error::Differs),
        _ => Err(Error::PartlyDone(format!(
            "{unread} of {} machines cannot be compared",
            machines.len()
        ))),
    }
}
