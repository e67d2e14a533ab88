//! `muster leases`, with `why`, which explains them, and `at`, which looks back.

mod export;
mod import;

use std::net::Ipv4Addr;

use clap::Subcommand;
use muster_client::ApiCall;
use muster_types::leases::{EXPLAIN_LEASE, GET_PAST_LEASE, LeaseStory, When};
use muster_types::values::OpenFields;
use serde::Serialize;
use serde_json::Value;

use crate::output::{plain, shown, table};
use crate::resource::Look;
use crate::{CliError, Context, moment};
use export::ExportOptions;
use import::ImportOptions;

/// What can be done with leases.
#[derive(Debug, Subcommand)]
pub enum LeaseVerb {
    /// List, get, delete, watch.
    #[command(flatten)]
    Look(Look),
    /// Explain the leases of an address or a client.
    ///
    /// The command shows who had which address and by which rule, what DHCP would answer now, and
    /// what it refused recently.
    Why {
        /// IPv4 address or MAC, or the name or UUID of a machine.
        #[arg(value_name = "ADDRESS|MAC|MACHINE")]
        key: String,
    },
    /// Show who had an address at a time.
    ///
    /// The exit code is 3 if the lease history does not go back so far.
    At {
        /// When, in your time zone: `2026-12-22 03:14`, `last tuesday 03:14`, or `2h` for two
        /// hours ago.
        #[arg(required = true)]
        time: Vec<String>,
        /// IPv4 address.
        address: String,
    },
    /// Take over the leases of ISC dhcpd, Kea or dnsmasq.
    ///
    /// You can repeat this at any time, also while Muster serves. No client loses an address that Muster has given to
    /// it. The exit code is 6 if a lease was left out, or a part of a file could not be read.
    Import(ImportOptions),
    /// Print the leases as a lease file of ISC dhcpd, Kea or dnsmasq.
    ///
    /// Each lease has its committed end. Turn the subnets off first, so that Muster gives no more leases.
    Export(ExportOptions),
}

/// A verb on leases.
pub async fn run(context: &Context, verb: LeaseVerb) -> Result<(), CliError> {
    match verb {
        LeaseVerb::Look(verb) => crate::resource::look(context, "leases", verb).await,
        LeaseVerb::Import(options) => import::run(context, &options).await,
        LeaseVerb::Export(options) => export::run(context, &options).await,
        LeaseVerb::At { time, address } => at(context, [time, vec![address]].concat()).await,
        LeaseVerb::Why { key } => {
            let call = ApiCall::to(&EXPLAIN_LEASE, &[&key]);
            let (story, json) = context.client.ask_with_json(call).await?;
            match context.printer.for_programs() {
                true => context.printer.object(&json),
                false => context.printer.text(&for_people(&key, &story)),
            }
        }
    }
}

/// The address may stand before or after the words of the time.
async fn at(context: &Context, words: Vec<String>) -> Result<(), CliError> {
    let (addresses, time): (Vec<_>, Vec<_>) = words
        .into_iter()
        .partition(|it| it.parse::<Ipv4Addr>().is_ok());
    let [address] = addresses.as_slice() else {
        let usage = "give a time and one IPv4 address, as in `muster leases at 2h 10.77.0.50`";
        return Err(CliError::Usage(usage.to_owned()));
    };
    let time = moment::parse(&time.join(" ")).map_err(CliError::Usage)?;
    let call = ApiCall::to(&GET_PAST_LEASE, &[address]).with(&When { time: Some(time) });
    let (answer, json) = context.client.ask_with_json(call).await?;
    if context.printer.for_programs() {
        return context.printer.object(&json);
    }
    let at = shown("at", &answer.at);
    context.printer.text(&match &answer.lease {
        None if answer.partial => format!("No client that you may see had {address} at {at}.\n"),
        None => format!("Nobody had {address} at {at}.\n"),
        Some(lease) => {
            let end = match lease.promised_until {
                Some(_) => "promised_until",
                None => "until",
            };
            let columns = [
                "mac", "hostname", "machine", "subnet", "since", end, "state", "client",
            ];
            let lease = table(std::slice::from_ref(lease), &columns);
            format!("This client had {address} at {at}:\n{lease}")
        }
    })
}

/// A title, and below it a line for each item; nothing if there are no items.
fn lines(
    title: &str,
    items: &[OpenFields],
    line: impl Fn(&dyn Fn(&str) -> String) -> String,
) -> String {
    let lines = items.iter().map(|item| {
        let field = |name: &str| plain(item.get(name).unwrap_or(&Value::Null));
        format!("  {}\n", line(&field))
    });
    match items {
        [] => String::new(),
        _ => format!("{title}\n{}\n", lines.collect::<String>()),
    }
}

/// What a node would answer to a DISCOVER. Silence has no address.
fn discover_line(field: &dyn Fn(&str) -> String) -> String {
    let answer = match field("address").parse::<Ipv4Addr>() {
        Ok(address) => format!("{} {address}", field("outcome")),
        Err(_) => field("outcome"),
    };
    format!(
        "{} (answers first: {}), subnet {}, client {}: {answer}; {}",
        field("node"),
        field("first"),
        field("subnets"),
        field("mac"),
        field("why")
    )
}

/// A request that a node has refused. A field that it lacks reads as `-`.
fn refusal_line(field: &dyn Fn(&str) -> String) -> String {
    let place = match field("subnets").as_str() {
        "-" => String::new(),
        subnets => format!(" in subnet {subnets}"),
    };
    let outlook = match field("resolved").as_str() {
        "-" => "",
        _ => " (resolved since)",
    };
    format!(
        "{}, {} s ago, {} times: {} for {} from {}{place}: {}; {}{outlook}",
        field("node"),
        field("secs_ago"),
        field("times"),
        field("type"),
        field("address"),
        field("mac"),
        field("outcome"),
        field("why")
    )
}

/// A title, and below it a table; nothing if there are no items.
fn section(title: &str, items: &[impl Serialize], columns: &[&str]) -> String {
    match items {
        [] => String::new(),
        items => format!("{title}\n{}\n", table(items, columns)),
    }
}

fn for_people(key: &str, story: &LeaseStory) -> String {
    let mut text = match (&story.leases[..], &story.reservations[..]) {
        ([], []) => format!("There is no lease and no reservation for {key}.\n\n"),
        (leases, reservations) => {
            section(
                "Leases",
                leases,
                &[
                    "address",
                    "subnet",
                    "mac",
                    "client_id",
                    "hostname",
                    "machine",
                    "state",
                    "rule",
                    "node",
                    "bound_at",
                    "promised_until",
                ],
            ) + &section(
                "Reservations",
                reservations,
                &[
                    "address",
                    "mac",
                    "client_id",
                    "machine",
                    "uuid",
                    "circuit_id",
                    "remote_id",
                ],
            )
        }
    };
    if let Some(address) = &story.external_address {
        let answer = format!(
            "The machine took {address} from another DHCP server, because its subnet is in proxy mode.\n\n"
        );
        text.insert_str(0, &answer);
    }
    if let Some(machine) = &story.static_of {
        let answer = format!(
            "{key} is a static address of machine {machine}, so no new client gets it.\n\n"
        );
        text.insert_str(0, &answer);
    }
    if !story.dhcp.notes.is_empty() {
        let notes = story
            .dhcp
            .notes
            .iter()
            .map(|note| format!("  {}\n", note.text));
        text += &format!("Notes\n{}\n", notes.collect::<String>());
    }
    let since = shown("history_since", &story.history_since);
    text += &section(
        &format!("History since {since}"),
        &story.history,
        &[
            "at", "revision", "what", "address", "mac", "machine", "node", "rule", "actor",
        ],
    );
    text += &lines("A DISCOVER now", &story.dhcp.now, discover_line);
    text += &section(
        "DHCPv6 now (an address follows from prefix and MAC, and has no lease)",
        &story.dhcp6,
        &["subnet6", "address6", "last_seen_here", "why"],
    );
    text += &lines("Refused lately", &story.dhcp.refusals, refusal_line);
    if let names @ [_, ..] = &story.dhcp.unheard[..] {
        text += &format!("These nodes did not answer: {}.\n", names.join(", "));
    }
    text
}
