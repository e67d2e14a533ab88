//! `muster machines health` and `muster machines locate`.

use std::time::Duration;

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _};
use muster_client::{ApiCall, ClientError};
use muster_types::fields::HEALTH;
use muster_types::health::{GET_BMC_EVENTS, GET_MACHINE_HEALTH, LOCATE_MACHINE, LocatorChange};
use muster_types::power::PowerQuery;
use muster_types::values::to_json;
use serde_json::{Value, json};

use super::power::{NONE_SELECTED, with_bmc};
use crate::requests::pages;
use crate::resource::list::search;
use crate::resource::write::Mode;
use crate::resource::{Machines, MachinesOrAll, each};
use crate::{CliError, Context};

/// How long a node may take to log in to a BMC, read a long list and log out.
const WAIT: Duration = Duration::from_secs(90);

/// How many BMCs are asked at a time.
const AT_ONCE: usize = 32;

/// The machines whose BMCs are asked.
#[derive(Debug, Args)]
pub struct BmcSelection {
    #[command(flatten)]
    pub chosen: MachinesOrAll,
    /// Ask no BMC, and show what each reported last.
    #[arg(long)]
    cached: bool,
}

#[derive(Debug, Args)]
pub struct HealthOptions {
    #[command(flatten)]
    selection: BmcSelection,
    /// Show the 100 newest hardware events of each machine.
    #[arg(long, conflicts_with = "cached")]
    events: bool,
}

#[derive(Debug, Args)]
pub struct LocateOptions {
    #[command(flatten)]
    machines: Machines,
    /// Turn the LED off.
    #[arg(long)]
    off: bool,
    #[command(flatten)]
    mode: Mode,
}

impl BmcSelection {
    pub fn query(&self) -> PowerQuery {
        PowerQuery {
            fresh: !self.cached,
        }
    }

    /// The answer of `call` for each machine. Cached answers of a search come from its `field`.
    pub async fn ask<A, B, Q>(
        &self,
        context: &Context,
        field: &str,
        call: impl Fn(&str) -> ApiCall<A, B, Q>,
    ) -> Result<Vec<Value>, CliError> {
        let mut names = self.chosen.machines.keys.clone();
        if names.is_empty() {
            let stored = self.stored(context, field).await?;
            if self.cached {
                return Ok(stored);
            }
            names.extend(
                stored
                    .iter()
                    .filter_map(|answer| answer["machine"].as_str().map(str::to_owned)),
            );
        }
        let goes_on = names.len() > 1 && !self.cached;
        let answers = futures::stream::iter(names).map(|name| {
            let call = call(&name).patience(WAIT);
            async move {
                match context.client.json(call).await {
                    // A machine that was deleted meanwhile must not hide the others.
                    Err(ClientError::Problem { detail, .. }) if goes_on => {
                        Ok(json!({"machine": name, "problem": detail}))
                    }
                    answer => answer,
                }
            }
        });
        Ok(answers.buffered(AT_ONCE).try_collect().await?)
    }

    async fn stored(&self, context: &Context, field: &str) -> Result<Vec<Value>, CliError> {
        let condition = self
            .chosen
            .machines
            .clone()
            .narrowed(field)
            .selector
            .condition()?;
        let call = search("machines", condition.as_deref()).query("fields", field);
        let found = pages(context, call, None).await?;
        if found.is_empty() {
            eprintln!("muster: {NONE_SELECTED}");
        }
        Ok(found.iter().map(|machine| machine[field].clone()).collect())
    }

    /// It is an error if a BMC was asked and could not be read.
    pub fn check(&self, answers: &[Value]) -> Result<(), CliError> {
        let problems = Vec::from_iter(answers.iter().filter_map(|answer| {
            Some(format!(
                "{}: {}",
                answer["machine"].as_str()?,
                answer["problem"].as_str()?
            ))
        }));
        if self.cached || problems.is_empty() {
            Ok(())
        } else if problems.len() == answers.len() {
            Err(CliError::Failed(problems.join("\n")))
        } else {
            Err(CliError::PartlyDone(problems.join("\n")))
        }
    }
}

/// The items of a list in each answer, with the name of their machine.
pub fn rows_of(answers: &[Value], list: &str) -> Vec<Value> {
    let mut rows = Vec::new();
    for answer in answers {
        let items = answer[list].as_array().into_iter().flatten();
        for mut row in items.filter_map(Value::as_object).cloned() {
            row.insert("machine".to_owned(), answer["machine"].clone());
            rows.push(Value::Object(row));
        }
    }
    rows
}

pub async fn run(context: &Context, options: HealthOptions) -> Result<(), CliError> {
    let HealthOptions { selection, events } = options;
    if events {
        let call = |machine: &str| ApiCall::to(&GET_BMC_EVENTS, &[machine]);
        let logs = selection.ask(context, HEALTH, call).await?;
        context.printer.list(
            rows_of(&logs, "events"),
            &["machine", "at", "severity", "message"],
        )?;
        return selection.check(&logs);
    }
    let call =
        |machine: &str| ApiCall::to(&GET_MACHINE_HEALTH, &[machine]).with(&selection.query());
    let answers = selection.ask(context, HEALTH, call).await?;
    context.printer.list(
        answers.clone(),
        &["machine", "status", "since", "faults", "problem"],
    )?;
    selection.check(&answers)
}

pub async fn locate(context: &Context, options: LocateOptions) -> Result<(), CliError> {
    let LocateOptions {
        machines,
        off,
        mode,
    } = options;
    let call = |machine: &str| {
        ApiCall::to(&LOCATE_MACHINE, &[machine])
            .body(&LocatorChange { lit: !off })
            .patience(WAIT)
    };
    let Some(machine) = machines.only() else {
        let mut names = with_bmc(context, machines.clone()).await?;
        machines.drop_skipped(context, &mut names).await?;
        return each::send(context, &names, mode, &async |machine: &str| {
            Ok(call(machine).cast())
        })
        .await?
        .report(context, mode);
    };
    let locator = context.client.ask(mode.of(call(machine))).await?;
    mode.remind();
    if context.printer.for_programs() {
        return context.printer.object(&to_json(&locator));
    }
    let verb = if mode.dry_run { "would be" } else { "is" };
    let state = match locator.off_after_secs {
        _ if off => "off".to_owned(),
        Some(secs) => format!("on for {secs} s"),
        None => "on".to_owned(),
    };
    context.printer.done(&format!(
        "{}: the locator LED {verb} {state}",
        locator.machine
    ))
}
