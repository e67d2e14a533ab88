//! `muster machines unknown`.

use muster_client::ApiCall;
use muster_types::machines::{LIST_UNKNOWN_MACHINES, UnknownMachine};

use crate::requests::{Sent, pages};
use crate::{CliError, Context, confirm};

const COLUMNS: &[&str] = &[
    "mac",
    "address",
    "last_seen",
    "times",
    "boots",
    "similar_to",
];

async fn recent(context: &Context) -> Result<Vec<Sent<UnknownMachine>>, CliError> {
    Sent::all(pages(context, ApiCall::to(&LIST_UNKNOWN_MACHINES, &[]), None).await?)
}

pub async fn list(context: &Context) -> Result<(), CliError> {
    let machines = recent(context).await?;
    let advice = machines
        .first()
        .filter(|_| context.printer.is_table())
        .map(|newest| advice(newest));
    context.printer.list(Sent::json_of(machines), COLUMNS)?;
    if let Some(advice) = advice {
        eprintln!("\n{advice}");
    }
    Ok(())
}

fn advice(
    UnknownMachine {
        mac, similar_to, ..
    }: &UnknownMachine,
) -> String {
    let add =
        format!("To add and install one: muster machines install NAME --mac {mac} --bootenv OS");
    match similar_to {
        Some(name) => format!(
            "If the MAC of {name} is mistyped, correct it: muster machines edit {name}\n{add}"
        ),
        None => add,
    }
}

/// Names them below the list of discovered machines. That list stands if this one cannot be read.
pub async fn mention(context: &Context) {
    let macs: Vec<String> = recent(context)
        .await
        .iter()
        .flatten()
        .map(|machine| machine.mac.clone())
        .collect();
    if !macs.is_empty() {
        eprintln!(
            "muster: unknown MACs have asked to boot: {}; see `muster machines unknown`",
            confirm::some_of(&macs)
        );
    }
}
