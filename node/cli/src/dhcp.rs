//! `muster dhcp compare`: sends the exchanges of a capture to a node, and says what Muster would answer differently.

mod capture;
mod pairs;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use muster_client::ApiCall;
use muster_types::dhcp::{COMPARE_DHCP, ComparedClient, Exchange, Exchanges};
use muster_types::limits::BODY_MAX;
use serde_json::json;

use crate::{CliError, Context, files};
use pairs::Pairs;

/// How many values of one cause, and how many clients of one value, people are shown. JSON has all.
const VALUES_MAX: usize = 10;
const CLIENTS_MAX: usize = 3;

const ADVICE: &str = "capture on the old server itself, because other hosts do not see most replies: `tcpdump -i any -w old.pcap udp port 67`";

/// `muster dhcp`.
#[derive(Debug, Subcommand)]
pub enum DhcpVerb {
    /// Compare the answers of the old server, from a capture, with those that Muster would give.
    ///
    /// Capture on the old server: `tcpdump -i any -w old.pcap udp port 67`. Subnets that are off count as on. Nothing is
    /// sent to clients, and nothing is changed. The exit code is 0 without differences, 1 with some, and 2 or more for an error.
    Compare {
        /// A pcap or pcapng file, also with gzip; `-` for standard input.
        #[arg(value_name = "CAPTURE")]
        capture: PathBuf,
        /// Count only the replies of the server with this address.
        #[arg(long, value_name = "ADDRESS")]
        server: Option<Ipv4Addr>,
    },
}

pub async fn run(context: &Context, verb: DhcpVerb) -> Result<(), CliError> {
    let DhcpVerb::Compare { capture, server } = verb;
    let (exchanges, warnings) = match capture == Path::new("-") {
        true => read(io::stdin(), &capture, server)?,
        false => read(
            File::open(&capture).map_err(|it| unreadable(&capture, it))?,
            &capture,
            server,
        )?,
    };
    crate::requests::warn(&warnings);
    // In JSON, a byte takes up to three characters.
    let size = |it: &Exchange| {
        3 * (it.request.0.len() + it.reply.as_ref().map_or(0, |it| it.0.len())) + 100
    };
    let at_once =
        (BODY_MAX / exchanges.iter().map(size).max().unwrap_or(1)).clamp(1, Exchanges::MAX);
    let mut items = Vec::new();
    for part in exchanges.chunks(at_once) {
        let call = ApiCall::to(&COMPARE_DHCP, &[]).body(&Exchanges {
            exchanges: part.to_vec(),
        });
        items.extend(context.client.ask(call).await?.items);
    }
    // A client is compared once for each stage of its boot.
    let clients = BTreeSet::from_iter(items.iter().map(|it| &it.client)).len();
    let different = items.iter().filter(|it| !it.differences.is_empty());
    let same = clients - BTreeSet::from_iter(different.map(|it| &it.client)).len();
    if context.printer.for_programs() {
        context.printer.object(
            &json!({"clients": clients, "same": same, "items": items, "warnings": warnings}),
        )?;
    } else {
        let head = format!(
            "Clients compared: {clients}. The same from Muster: {same}. Different: {}.\n",
            clients - same
        );
        context.printer.text(&(head + &differences(&items)))?;
    }
    if same == clients {
        Ok(())
    } else {
        Err(CliError::Differs)
    }
}

fn unreadable(path: &Path, error: io::Error) -> CliError {
    CliError::Usage(format!("cannot read {}: {error}", files::name(path)))
}

/// The exchanges of a capture, and warnings.
fn read(
    input: impl Read,
    path: &Path,
    server: Option<Ipv4Addr>,
) -> Result<(Vec<Exchange>, Vec<String>), CliError> {
    let name = files::name(path);
    let mut pairs = Pairs::new(server);
    let losses = capture::read(input, |it| pairs.add(it)).map_err(|it| unreadable(path, it))?;
    let losses = losses
        .ok_or_else(|| CliError::Usage(format!("{name} is not a pcap or pcapng file; {ADVICE}")))?;
    let mut warnings = Vec::new();
    warnings.extend(losses.broken_after.map(|count| {
        format!("{name} is cut off or damaged after {count} packets; only these are used")
    }));
    warnings.extend(losses.other_link.map(|link| {
        format!(
            "packets of the link type {link:?} are left out; capture on Ethernet, or with `-i any`"
        )
    }));
    if losses.cut > 0 {
        warnings.push(format!(
            "DHCP packets that are cut short: {}. They are left out, and so are clients without a reply; capture whole packets, with `-s 0`",
            losses.cut
        ));
    }
    let servers = Vec::from_iter(
        pairs
            .servers
            .iter()
            .take(VALUES_MAX)
            .map(ToString::to_string),
    )
    .join(", ");
    if !pairs.has_answers() {
        let problem = match server {
            _ if !pairs.has_requests() => format!("has no DHCP requests; {ADVICE}"),
            Some(server) if !servers.is_empty() && !pairs.servers.contains(&server) => {
                format!(
                    "has no reply of {server}; give --server one of those that answer: {servers}"
                )
            }
            _ => format!("has DHCP requests, but no reply to them; {ADVICE}"),
        };
        let warnings = String::from_iter(warnings.iter().map(|it| format!("\n  {it}")));
        return Err(CliError::Usage(format!("{name} {problem}{warnings}")));
    }
    let mut exchanges = pairs.finish();
    exchanges.retain(|it| it.reply.is_some() || losses.cut == 0);
    let nowhere = exchanges
        .extract_if(.., |it| it.reply.is_none() && it.link.is_none())
        .count();
    if nowhere > 0 {
        warnings.push(format!(
            "requests without a reply whose network is unknown: {nowhere}. They are left out; capture on one interface, and give --server"
        ));
    }
    Ok((exchanges, warnings))
}

/// The differences by cause, and then by their values. The most frequent are first.
fn differences(items: &[ComparedClient]) -> String {
    let mut causes = BTreeMap::<_, BTreeMap<_, BTreeSet<_>>>::new();
    for item in items {
        for it in &item.differences {
            let values = causes.entry(&it.cause).or_default();
            values
                .entry([&it.old, &it.new])
                .or_default()
                .insert(item.client.as_deref().unwrap_or("unknown client"));
        }
    }
    let mut causes = Vec::from_iter(causes.into_iter().map(|(cause, values)| {
        (
            BTreeSet::from_iter(values.values().flatten()).len(),
            cause,
            Vec::from_iter(values),
        )
    }));
    causes.sort_by_key(|it| std::cmp::Reverse(it.0));
    let mut text = String::new();
    for (count, cause, mut values) in causes {
        let _ = writeln!(text, "\n{cause} ({})", clients(count));
        values.sort_by_key(|it| std::cmp::Reverse(it.1.len()));
        for (pair, all) in values.iter().take(VALUES_MAX) {
            let [old, new] = pair.map(|it| {
                it.as_deref()
                    .unwrap_or("nothing")
                    .replace(char::is_control, " ")
            });
            let first = Vec::from_iter(all.iter().copied().take(CLIENTS_MAX)).join(", ");
            let more = if all.len() > CLIENTS_MAX { ", …" } else { "" };
            let _ = writeln!(
                text,
                "  old: {old}; Muster: {new}\n    {}: {first}{more}",
                clients(all.len())
            );
        }
        if values.len() > VALUES_MAX {
            let _ = writeln!(
                text,
                "  and {} more (`-o json` has all)",
                values.len() - VALUES_MAX
            );
        }
    }
    text
}

fn clients(count: usize) -> String {
    format!("{count} client{}", if count == 1 { "" } else { "s" })
}
