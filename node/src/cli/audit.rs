//! `muster audit`: lists, exports and verifies the audit record.

pub mod moment;
mod table;

use std::time::Duration;

use clap::{Args, Subcommand};
use muster_api::journal::Head;
use muster_client::Call;
use muster_types::limits::PAGE_DEFAULT;
use reqwest::Method;
use serde_json::Value;

use super::output::plain;
use super::{Context, Error};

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
        /// Also check that the record still has this entry: a head that an earlier run printed.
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
    fn call(self, order: &str) -> Call {
        let parts = [
            ("actor", self.actor),
            ("kind", self.kind),
            ("key", self.key),
            ("action", self.action),
            ("outcome", self.outcome),
            ("since", self.since),
            ("until", self.until),
        ];
        let given = parts
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        given.fold(
            get(&["audit"]).query("order", order),
            |call, (name, value)| call.query(name, value),
        )
    }
}

fn get(path: &[&str]) -> Call {
    Call::new(Method::GET, path).newer().patience(PATIENCE)
}

pub async fn run(context: &Context, verb: AuditVerb) -> Result<(), Error> {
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
            pages(context, filter.call("oldest"), u64::MAX, print)
                .await?
                .report()
        }
        AuditVerb::Verify { head } => verify(context, head).await,
    }
}

async fn list(context: &Context, filter: Filter, limit: Option<u64>) -> Result<(), Error> {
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
    let left_out = pages(context, filter.call("newest"), limit, collect).await?;
    entries.reverse();
    match context.printer.for_programs() {
        true => context.printer.list(entries, &[])?,
        false => context.printer.text(&table::table(&entries))?,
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
    fn report(self) -> Result<(), Error> {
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
            false => Err(Error::PartlyDone(format!(
                "{}; run `muster audit verify`",
                self.lost.join("\nmuster: ")
            ))),
        }
    }
}

/// Passes at most `left` entries to `each`, page by page.
async fn pages(
    context: &Context,
    call: Call,
    mut left: u64,
    mut each: impl FnMut(Vec<Value>) -> Result<(), Error>,
) -> Result<LeftOut, Error> {
    let (mut next, mut left_out) = (Some(call.clone()), LeftOut::default());
    while let Some(asked) = next.take_if(|_| left > 0) {
        let limit = left.min(PAGE_DEFAULT as u64).to_string();
        let mut page = context.client.json(asked.query("limit", limit)).await?;
        next = page["next"]
            .as_str()
            .map(|after| call.clone().query("after", after));
        left_out.hidden |= page["partial"] == true;
        left_out
            .lost
            .extend(take_list(&mut page, "lost").iter().map(plain));
        let items = take_list(&mut page, "items");
        left = left.saturating_sub(items.len() as u64);
        each(items)?;
    }
    Ok(LeftOut {
        more: next.is_some(),
        ..left_out
    })
}

fn take_list(answer: &mut Value, name: &str) -> Vec<Value> {
    answer
        .get_mut(name)
        .and_then(Value::as_array_mut)
        .map(std::mem::take)
        .unwrap_or_default()
}

async fn verify(context: &Context, head: Option<Head>) -> Result<(), Error> {
    let mut call = get(&["audit", "verify"]);
    if let Some(head) = head {
        call = call.query("head", head.to_string());
    }
    let (printer, mut report) = (context.printer, context.client.json(call).await?);
    match printer.for_programs() {
        true => printer.object(&report)?,
        false => printer.list(
            take_list(&mut report, "streams"),
            &["stream", "first", "last", "entries", "files"],
        )?,
    }
    if report["whole"] != true {
        let problems: Vec<String> = take_list(&mut report, "problems")
            .iter()
            .map(plain)
            .collect();
        return Err(Error::Failed(problems.join("\nmuster: ")));
    }
    printer.done(&format!(
        "\nThe record is whole on node {}. Keep its head in another place, and give it to --head next time:\n{}",
        plain(&report["node"]),
        plain(&report["head"])
    ))
}
