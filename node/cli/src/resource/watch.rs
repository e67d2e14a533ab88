//! `muster RESOURCE watch` and `muster events watch`: print changes as they happen.

use clap::Args;
use muster_client::ClientError;
use muster_types::resource::event_kind;
use serde_json::Value;

use super::select::Selector;
use crate::{CliError, Context};

/// What `watch` takes.
#[derive(Debug, Args)]
pub struct WatchOptions {
    /// Start after this revision.
    #[arg(long, value_name = "REVISION")]
    after: Option<u64>,
    /// Begin with all that exists.
    #[arg(long, conflicts_with = "after")]
    list: bool,
    /// Only changes that concern this machine.
    #[arg(long, value_name = "MACHINE")]
    machine: Option<String>,
    /// Only changes that concern machines with this label: NAME, NAME=VALUE or NAME!=VALUE.
    #[arg(short, long, value_name = "LABEL[=VALUE]")]
    label: Vec<String>,
}

pub async fn run(
    context: &Context,
    kinds: Option<&str>,
    options: WatchOptions,
) -> Result<(), CliError> {
    crate::progress::turn_off();
    let condition = Selector {
        label: options.label,
        conditions: Vec::new(),
    }
    .condition()?;
    let filters = [
        ("where", condition.as_deref()),
        ("machine", options.machine.as_deref()),
        ("list", options.list.then_some("true")),
    ];
    let mut query: Vec<_> = filters
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .collect();
    let mut seen = options.after.map(|after| after.to_string());
    // Only a watch has filters and the steps of boots, which are left out unless they are asked for.
    let mut events = if query.is_empty()
        && kinds.is_none_or(|kind| event_kind(kind).is_ok_and(|it| it != "step"))
    {
        query.extend(kinds.map(|kind| ("kind", kind)));
        context.client.events(&query, seen.clone())
    } else {
        query.extend(kinds.map(|kinds| ("kinds", kinds)));
        context.client.watch(&query, seen.clone())
    };
    loop {
        let event = match (events.next().await, &seen) {
            // The stream broke, and the login has expired meanwhile.
            (
                Err(ClientError::Problem {
                    status: 401,
                    detail,
                    ..
                }),
                Some(seen),
            ) => {
                let go_on = format!("{detail}; log in again, and continue with --after {seen}");
                return Err(CliError::Failed(go_on));
            }
            (event, _) => event?,
        };
        if event.event == "gone" {
            return Err(CliError::Failed(event.data));
        }
        seen = event.id.clone().or(seen);
        let value: Value = serde_json::from_str(&event.data)
            .map_err(|error| CliError::Failed(format!("cannot read an event: {error}")))?;
        context.printer.event(&value)?;
    }
}
