//! `muster leases`, with `why`, which explains them, and `at`, which looks back.

use std::net::Ipv4Addr;

use clap::Subcommand;
use muster_client::{Call, Error as ClientError};
use reqwest::Method;
use serde_json::Value;

use super::super::audit::moment;
use super::super::output::{cell, plain, table};
use super::super::{Context, Error};
use super::Look;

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
    /// The exit code is 3 if the record does not go back so far.
    At {
        /// When, in your time zone: `2026-12-22 03:14`, `last tuesday 03:14`, or `2h` for two
        /// hours ago.
        #[arg(required = true)]
        time: Vec<String>,
        /// IPv4 address.
        address: String,
    },
}

/// A verb on leases.
pub async fn run(context: &Context, verb: LeaseVerb) -> Result<(), Error> {
    match verb {
        LeaseVerb::Look(verb) => super::look(context, "leases", verb).await,
        LeaseVerb::At { time, address } => at(context, [time, vec![address]].concat()).await,
        LeaseVerb::Why { key } => {
            let ask = |key: &str| {
                context
                    .client
                    .json(Call::new(Method::GET, &["leases", key, "why"]))
            };
            let story = match ask(&key).await {
                // A node of 0.2.0 does not accept a machine here: ask for its first MAC.
                Err(ClientError::Problem { status: 400, .. }) => {
                    ask(&first_card(context, &key).await?).await?
                }
                story => story?,
            };
            match context.printer.for_programs() {
                true => context.printer.object(&story),
                false => context.printer.text(&for_people(&key, &story)),
            }
        }
    }
}

/// The address may stand before or after the words of the time.
async fn at(context: &Context, words: Vec<String>) -> Result<(), Error> {
    let (addresses, time): (Vec<_>, Vec<_>) = words
        .into_iter()
        .partition(|it| it.parse::<Ipv4Addr>().is_ok());
    let [address] = addresses.as_slice() else {
        let usage = "give a time and one IPv4 address, as in `muster leases at 2h 10.77.0.50`";
        return Err(Error::Usage(usage.to_owned()));
    };
    let time = moment::parse(&time.join(" ")).map_err(Error::Usage)?;
    let call = Call::new(Method::GET, &["leases", address, "at"]).newer();
    let answer = context.client.json(call.query("time", time)).await?;
    if context.printer.for_programs() {
        return context.printer.object(&answer);
    }
    let at = cell(&answer, "at");
    context.printer.text(&match &answer["lease"] {
        Value::Null if answer["partial"] == true => {
            format!("No client that you may see had {address} at {at}.\n")
        }
        Value::Null => format!("Nobody had {address} at {at}.\n"),
        lease => {
            let columns = [
                "mac", "hostname", "machine", "subnet", "since", "until", "state", "client",
            ];
            let lease = table(std::slice::from_ref(lease), &columns);
            format!("This client had {address} at {at}:\n{lease}")
        }
    })
}

async fn first_card(context: &Context, key: &str) -> Result<String, Error> {
    let call = Call::new(Method::GET, &["machines", key]);
    let machine = context.client.json(call).await?;
    let mac = machine.pointer("/macs/0").and_then(Value::as_str);
    Ok(mac.unwrap_or(key).to_owned())
}

/// A title, and below it a line for each item; nothing if there are no items.
fn lines(title: &str, items: &[Value], line: impl Fn(&dyn Fn(&str) -> String) -> String) -> String {
    let lines = items.iter().map(|item| {
        let field = |name: &str| plain(item.get(name).unwrap_or(&Value::Null));
        format!("  {}\n", line(&field))
    });
    match items {
        [] => String::new(),
        _ => format!("{title}\n{}\n", lines.collect::<String>()),
    }
}

fn for_people(key: &str, story: &Value) -> String {
    let part = |name: &str| {
        let items = story.get(name).and_then(Value::as_array);
        items.map_or(&[][..], Vec::as_slice)
    };
    let shown = |title: &str, items: &[Value], columns: &[&str]| match items {
        [] => String::new(),
        items => format!("{title}\n{}\n", table(items, columns)),
    };
    let mut text = match (part("leases"), part("reservations")) {
        ([], []) => format!("There is no lease and no reservation for {key}.\n\n"),
        (leases, reservations) => {
            shown(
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
            ) + &shown(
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
    let since = cell(story, "history_since");
    text += &shown(
        &format!("History since {since}"),
        part("history"),
        &[
            "at", "revision", "what", "address", "mac", "machine", "node", "rule", "actor",
        ],
    );
    text += &lines("A DISCOVER now", part("now"), |it| {
        format!(
            "{} (answers first: {}), subnet {}, client {}: {} {}; {}",
            it("node"),
            it("first"),
            it("subnets"),
            it("mac"),
            it("outcome"),
            it("address"),
            it("why")
        )
    });
    text += &lines("Refused lately", part("refusals"), |it| {
        format!(
            "{}, {} s ago, {} times: {} for {} from {}: {}; {}",
            it("node"),
            it("secs_ago"),
            it("times"),
            it("type"),
            it("address"),
            it("mac"),
            it("outcome"),
            it("why")
        )
    });
    if let unheard @ [_, ..] = part("unheard") {
        let names: Vec<String> = unheard.iter().map(plain).collect();
        text += &format!("These nodes did not answer: {}.\n", names.join(", "));
    }
    text
}
