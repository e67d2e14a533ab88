//! `muster leases import`: sends the leases of another server to the cluster, and says what became of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use muster_client::ApiCall;
use muster_import::lease_files::Contents;
use muster_model::command::OldLease;
use muster_model::listing::shortened;
use muster_types::leases::{IMPORT_LEASES, ImportResult, ImportedLease, OldLeases};
use serde_json::json;

use crate::{CliError, Context};

/// How many addresses of one cause, and how many faults, people are shown. JSON has all.
const SHOWN_MAX: usize = 10;

/// What `import` takes.
#[derive(Debug, Args)]
pub struct ImportOptions {
    /// Lease files, of one server or of several; `-` for standard input. Beside Kea's file, those that end with `.1`,
    /// `.2` and `.completed` are read too.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Say what would be imported, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

pub async fn run(context: &Context, options: &ImportOptions) -> Result<(), CliError> {
    let now = u32::try_from(jiff::Timestamp::now().as_second()).unwrap_or_default();
    let mut contents = Contents::read(&options.files, now)?;
    let mut leases = Vec::from_iter(std::mem::take(&mut contents.leases).into_values());
    leases.sort_by_key(|it| (it.mac, Reverse(it.recency())));

    let mut items = Vec::new();
    for leases in requests(&leases) {
        let call = ApiCall::to(&IMPORT_LEASES, &[]).body(&OldLeases { leases });
        let answer = context
            .client
            .ask(if options.dry_run {
                call.dry_run()
            } else {
                call
            })
            .await;
        if answer.is_err() && !items.is_empty() && !options.dry_run {
            eprintln!(
                "muster: the first {} leases are done; run the command again for the others",
                items.len()
            );
        }
        items.extend(answer?.items);
    }
    items.sort_by_cached_key(|it| it.address.parse::<std::net::Ipv4Addr>().ok());

    let remarks = Vec::from_iter(
        contents
            .remarks
            .iter()
            .map(|(remark, place)| format!("{place}: {remark}")),
    );
    if context.printer.for_programs() {
        let Contents { files, faults, .. } = &contents;
        context.printer.object(
            &json!({"files": files, "items": items, "faults": faults, "warnings": remarks}),
        )?;
    } else {
        context
            .printer
            .text(&for_people(&contents, &items, options.dry_run))?;
    }
    for remark in remarks {
        eprintln!("muster: warning: {remark}");
    }
    let left_out = items
        .iter()
        .filter(|it| why_left_out(&it.result).is_some())
        .count();
    match (left_out, contents.faults.len()) {
        (0, 0) => Ok(()),
        (left_out, faults) => Err(CliError::PartlyDone(format!(
            "not all leases are kept (left out: {left_out}, unreadable: {faults}); fix the causes, and import again"
        ))),
    }
}

/// The leases of one MAC stay together, so that a dry run sees them together. No leases are one request too, which
/// checks the login.
fn requests(leases: &[OldLease]) -> Vec<Vec<OldLease>> {
    let mut requests = vec![Vec::new()];
    for part in leases
        .chunk_by(|a, b| a.mac == b.mac)
        .flat_map(|it| it.chunks(OldLease::AT_ONCE_MAX))
    {
        match requests.last_mut() {
            Some(last) if last.len() + part.len() <= OldLease::AT_ONCE_MAX => {
                last.extend_from_slice(part)
            }
            _ => requests.push(part.to_vec()),
        }
    }
    requests
}

fn why_left_out(result: &ImportResult) -> Option<&'static str> {
    match result {
        ImportResult::Taken => {
            Some("Muster keeps the address for another client; see `muster leases why ADDRESS`")
        }
        ImportResult::NoSubnet => Some("no subnet has the address; create the subnet first"),
        ImportResult::NoClient => Some(
            "the lease has neither a MAC nor a client identifier, or one that 1,000 leases have already",
        ),
        _ => None,
    }
}

fn for_people(contents: &Contents, items: &[ImportedLease], is_dry_run: bool) -> String {
    use ImportResult::{Changed, Ended, Extended, Known, New};
    let count = |results: &[ImportResult]| {
        items
            .iter()
            .filter(|it| results.contains(&it.result))
            .count()
    };
    let mut lines = vec![
        format!("Read {}.", contents.files.join(", ")),
        format!(
            "{}: {} new, {} changed, {} unchanged, {} ended.",
            if is_dry_run {
                "Leases (dry run)"
            } else {
                "Leases"
            },
            count(&[New]),
            count(&[Changed, Extended]),
            count(&[Known]),
            count(&[Ended]),
        ),
    ];
    let mut by_cause = BTreeMap::<_, Vec<_>>::new();
    for item in items {
        let left_out = why_left_out(&item.result).map(|why| ("left out", why));
        let moves = item
            .moves
            .as_deref()
            .map(|why| ("will get another address", why));
        if let Some(cause) = left_out.or(moves) {
            by_cause
                .entry(cause)
                .or_default()
                .push(item.address.clone());
        }
    }
    for ((what, why), addresses) in by_cause {
        lines.push(format!("{} {what}: {why}", addresses.len()));
        lines.push(format!("  {}", first_of(&addresses, ", ")));
    }
    if !contents.faults.is_empty() {
        lines.push(format!("{} unreadable:", contents.faults.len()));
        lines.push(format!("  {}", first_of(&contents.faults, "\n  ")));
    }
    lines.join("\n") + "\n"
}

fn first_of(all: &[String], separator: &str) -> String {
    shortened(all, SHOWN_MAX, " (`-o json` has all)").join(separator)
}
