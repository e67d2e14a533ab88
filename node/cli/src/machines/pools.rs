//! `muster machines withdraw`, `claims` and `pools`.

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_types::claims::{
    ClaimsQuery, LIST_POOL_USAGE, LIST_POOLED, WITHDRAW_MACHINES, Withdrawal,
};
use muster_types::objects::GET_OBJECT;
use serde_json::Value;

use super::changes::Targets;
use crate::requests::items;
use crate::resource::Mode;
use crate::{CliError, Context};

/// A column that is shown only if a claim expires.
const EXPIRES_AT: &str = "expires_at";

/// What a table shows of the machines of pools.
const COLUMNS: &[&str] = &[
    "machine", "pool", "phase", "holder", "user", "since", EXPIRES_AT, "job", "why",
];

/// What `claims` takes.
#[derive(Debug, Args)]
pub struct ClaimsOptions {
    /// Only the machines of this pool.
    #[arg(long, value_name = "POOL")]
    pool: Option<String>,
    /// Only the machines of this holder.
    #[arg(long, value_name = "NAME")]
    holder: Option<String>,
}

pub async fn withdraw(context: &Context, mut targets: Targets) -> Result<(), CliError> {
    targets.machines = targets.machines.narrowed("claim and claim.phase != held");
    let mut machines = targets.machines.find_some(context, "machines").await?;
    targets.many("withdraw").ask(&mut machines, Vec::new())?;
    let mode = targets.consent.mode;
    let call = ApiCall::to(&WITHDRAW_MACHINES, &[]).body(&Withdrawal { machines });
    let answer = context.client.json(mode.of(call)).await?;
    print(context, answer, mode)
}

pub async fn claims(context: &Context, options: ClaimsOptions) -> Result<(), CliError> {
    let ClaimsOptions { pool, holder } = options;
    let query = ClaimsQuery { holder, pool };
    let call = ApiCall::to(&LIST_POOLED, &[]).with(&query);
    let answer = context.client.json(call).await?;
    let is_empty = answer["items"].as_array().is_some_and(Vec::is_empty);
    if let Some(pool) = query.pool.filter(|_| is_empty) {
        // Its name may be misspelled. A user who may not read pools is not told.
        let call = ApiCall::to(&GET_OBJECT, &["pools", &pool]);
        if let Err(missing @ ClientError::Problem { status: 404, .. }) =
            context.client.json(call).await
        {
            return Err(missing.into());
        }
    }
    print(context, answer, Mode::default())
}

pub async fn usage(context: &Context) -> Result<(), CliError> {
    let call = ApiCall::to(&LIST_POOL_USAGE, &[]);
    let answer = context.client.json(call).await?;
    let columns = ["pool", "free", "busy", "held", "releasing", "failed"];
    context.printer.list(items(answer), &columns)
}

/// Prints a page of the machines of pools.
pub fn print(context: &Context, page: Value, mode: Mode) -> Result<(), CliError> {
    let machines = items(page);
    let mut columns = COLUMNS.to_vec();
    if !machines
        .iter()
        .any(|machine| machine[EXPIRES_AT].is_string())
    {
        columns.retain(|column| *column != EXPIRES_AT);
    }
    context.printer.list(machines, &columns)?;
    mode.remind();
    Ok(())
}
