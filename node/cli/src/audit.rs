//! `muster audit`: lists, exports and verifies the audit record.

mod table;

use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_types::audit::{AuditQuery, Head, LIST_AUDIT, VERIFY_AUDIT, VerifyQuery};
use muster_types::limits::PAGE_DEFAULT;
use muster_types::query::Order;
use serde_json::Value;

use super::{CliError, Context, moment, output};
use crate::requests::{items, read};

/// How long a node may take for one answer. It may have to read the whole record.
const PATIENCE: Duration = Duration::from_secs(600);

/// How many entries a list has, unless a time or a limit is given.
const LIST_DEFAULT: u64 = 100;

/// The same if a time is given. A list is held in memory; an export is not.
const LIST_SINCE: u64 = 10_000;

/// `muster audit`.
#[derive(Debug, Subcommand)]
pub enum AuditVerb {
    /// Show the newest entries, in the order in which they were written.
    List {
        #[command(flatten)]
        filter: Filter,
        /// Show at most this many entries. Default: 100, or 10000 with `--since`.
        #[arg(long, short = 'n', value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        limit: Option<u64>,
    },
    /// Print all entries as JSON lines, oldest first.
    Export(Filter),
    /// Check that no entry was changed or removed. The exit code is 1 if one was.
    Verify {
        /// Also check that the audit log still has this entry: a head that an earlier run printed.
        #[arg(long, value_name = "ID:DIGEST")]
        head: Option<Head>,
    },
}

/// Which entries.
#[derive(Debug, Args)]
pub struct Filter {
    /// Only what this user did, or the person with this login name behind `sudo`.
    #[arg(long, value_name = "NAME")]
    actor: Option<String>,
    /// Only this kind of thing, for example `machines`, `nodes`, `tokens` or `installs`.
    #[arg(long)]
    kind: Option<String>,
    /// Only things with this name. Installs have the name of their machine, and tokens that of their user.
    #[arg(long, value_name = "NAME")]
    key: Option<String>,
    /// Only this action, for example `created`, `updated`, `deleted` or `signed_on`.
    #[arg(long)]
    action: Option<String>,
    /// Only this outcome.
    #[arg(long, value_parser = ["done", "refused", "failed"])]
    outcome: Option<String>,
    /// Only from this time on, for example `2d`, `yesterday` or `2026-12-22 03:14`.
    #[arg(long, value_name = "TIME", value_parser = moment::parse, allow_hyphen_values = true)]
    since: Option<String>,
    /// Only up to this time. A day without a time means its beginning.
    #[arg(long, value_name = "TIME", value_parser = moment::parse, allow_hyphen_values = true)]
    until: Option<String>,
}

impl Filter {
    fn query(self, order: Order) -> Result<AuditQuery, CliError> {
        Ok(AuditQuery {
            actor: self.actor,
            kind: self.kind,
            key: self.key,
            action: self.action,
            outcome: read(&self.outcome.into())?,
            since: self.since,
            until: self.until,
            order,
            ..AuditQuery::default()
        })
    }
}

pub async fn run(context: &Context, verb: AuditVerb) -> Result<(), CliError> {
    match verb {
        AuditVerb::List { filter, limit } => list(context, filter, limit).await,
        AuditVerb::Export(filter) => {
            let print = |items: Vec<Value>| {
                context.printer.text(
                    &items
                        .iter()
                        .map(|it| it.to_string() + "\n")
                        .collect::<String>(),
                )
            };
            pages(context, filter.query(Order::Oldest)?, u64::MAX, print)
                .await?
                .report()
        }
        AuditVerb::Verify { head } => verify(context, head).await,
    }
}

async fn list(context: &Context, filter: Filter, limit: Option<u64>) -> Result<(), CliError> {
    let limit = limit.unwrap_or(if filter.since.is_some() {
        LIST_SINCE
    } else {
        LIST_DEFAULT
    });
    let mut entries = Vec::new();
    let collect = |items: Vec<Value>| {
        entries.extend(items);
        Ok(())
    };
    let left_out = pages(context, filter.query(Order::Newest)?, limit, collect).await?;
    entries.reverse();
    crate::actors::name_machines(context, &mut entries).await;
    match context.printer.for_programs() {
        true => context.printer.list(entries, &[])?,
        false => table::print(context.printer, &read::<Vec<_>>(&entries.into())?)?,
    }
    left_out.report()
}

/// What the pages did not have.
#[derive(Default)]
struct LeftOut {
    more: bool,
    hidden: bool,
    lost: Vec<String>,
}

impl LeftOut {
    fn report(self) -> Result<(), CliError> {
        if self.more {
            eprintln!(
                "muster: there are older entries; raise --limit, or run `muster audit export`"
            );
        }
        if self.hidden {
            eprintln!("muster: you see only the entries about things that you may read");
        }
        match self.lost.is_empty() {
            true => Ok(()),
            false => Err(CliError::PartlyDone(format!(
                "{}; run `muster audit verify`",
                self.lost.join("\nmuster: ")
            ))),
        }
    }
}

/// Passes at most `left` entries to `each`, page by page.
async fn pages(
    context: &Context,
    mut query: AuditQuery,
    mut left: u64,
    mut each: impl FnMut(Vec<Value>) -> Result<(), CliError>,
) -> Result<LeftOut, CliError> {
    let mut left_out = LeftOut {
        more: true,
        ..LeftOut::default()
    };
    while left_out.more && left > 0 {
        query.limit = Some(left.min(PAGE_DEFAULT as u64) as usize);
        let call = ApiCall::to(&LIST_AUDIT, &[])
            .with(&query)
            .patience(PATIENCE);
        let (page, json) = context.client.ask_with_json(call).await?;
        query.after = page.next;
        left_out.more = query.after.is_some();
        left_out.hidden |= page.partial;
        left_out.lost.extend(page.lost);
        left = left.saturating_sub(page.items.len() as u64);
        each(items(json))?;
    }
    Ok(left_out)
}

async fn verify(context: &Context, head: Option<Head>) -> Result<(), CliError> {
    let head = head.map(|head| head.to_string());
    let call = ApiCall::to(&VERIFY_AUDIT, &[]).with(&VerifyQuery { head });
    let (report, json) = context
        .client
        .ask_with_json(call.patience(PATIENCE))
        .await?;
    let (printer, columns) = (
        context.printer,
        ["stream", "first", "last", "entries", "files"],
    );
    match printer.for_programs() {
        true => printer.object(&json)?,
        false => printer.text(&output::table(&report.streams, &columns))?,
    }
    if !report.whole {
        return Err(CliError::Failed(report.problems.join("\nmuster: ")));
    }
    printer.done(&format!(
"\nThe audit log is intact on node {}. Keep its head in another place, and give it to --head next time:\n{}",
report.node, report.head.as_deref().unwrap_or("-")
))
}
