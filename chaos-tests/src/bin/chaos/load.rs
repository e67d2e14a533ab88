//! `muster-chaos dhcp load`.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Binding, DhcpLoadOutcome, Task};
use muster_chaos::clients::dhcp::summary::{Duplicate, Summary, given_twice};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet::mac_text;
use muster_chaos::lab::node;
use serde::{Deserialize, Serialize};

use crate::Output;
use crate::clients::Clients;

/// The number of distinct MACs.
const CLIENTS_MAX: u32 = 1 << 24;

/// RELEASEs get no answer, so they are sent slowly enough not to be dropped.
const RELEASES_PER_SECOND: f64 = 1000.0;
/// How often `--audit` sends the RELEASE of an address that stays bound.
const RELEASE_ROUNDS: usize = 5;
/// By then a node has handled or dropped all that it had received.
const RELEASE_WAIT: Duration = Duration::from_secs(3);

/// The flags.
#[derive(Args)]
pub struct LoadFlags {
    #[command(flatten)]
    network: Clients,
    /// Closed loop: N clients are in flight at any time
    #[arg(long, value_name = "N", default_value_t = 16, conflicts_with = "rate")]
    in_flight: usize,
    /// Open loop: N clients start each second, served or not
    #[arg(long, value_name = "N")]
    rate: Option<f64>,
    /// The most clients that start
    #[arg(long, value_name = "N", default_value_t = CLIENTS_MAX)]
    clients: u32,
    /// The first client's number
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    first: u32,
    /// No client starts after this time
    #[arg(long, default_value_t = 10.0)]
    seconds: f64,
    /// Seconds at the start that rates and latencies leave out
    #[arg(long, value_name = "SECONDS", default_value_t = 1.0)]
    warm: f64,
    /// Afterwards the served clients renew (REBINDING) for SECONDS seconds
    #[arg(long, value_name = "SECONDS")]
    renew: Option<f64>,
    /// Clients are PXE ROMs, and are told what to boot
    #[arg(long)]
    pxe: bool,
    /// Compares every ACK with `muster leases list`, which MUSTER_* variables configure as always
    #[arg(long)]
    audit: bool,
    /// Releases all addresses at the end
    #[arg(long)]
    release: bool,
    /// How to write the result
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// The results.
#[derive(Serialize)]
struct LoadReport {
    /// DISCOVER to ACK.
    seek: Summary,
    /// REQUEST to ACK of renewals.
    renew: Option<Summary>,
    /// Addresses that two clients were given, in all.
    given_twice: Vec<Duplicate>,
    /// Acknowledged leases that are not recorded for their client; None without `--audit`.
    unrecorded: Option<Vec<String>>,
}

/// Returns whether no address had two owners and none was lost.
pub fn run(flags: &LoadFlags) -> Result<bool> {
    ensure!(
        flags.rate.is_none_or(|rate| rate > 0.0) && flags.in_flight > 0,
        "nobody would ever set out"
    );
    ensure!(
        flags.warm < flags.seconds,
        "all of the time is left out for warming up"
    );
    let port = flags.network.open()?;
    let last = flags.first.saturating_add(flags.clients).min(CLIENTS_MAX);
    let numbers = flags.first..last;
    let seeking = |until: Instant| {
        numbers
            .map(|number| Task::acquire(flags.network.client(number, flags.pxe)))
            .take_while(move |_| Instant::now() < until)
    };
    let (outcome, window) = flags.phase(&port, flags.seconds, flags.in_flight, seeking)?;
    let seek = Summary::of(&outcome, &window)?;
    let mut given = outcome.given;
    let renew = match flags.renew {
        Some(seconds) if !given.is_empty() => {
            let (outcome, window) = flags.renew(&port, seconds, &given)?;
            let summary = Summary::of(&outcome, &window)?;
            given.extend(outcome.given);
            Some(summary)
        }
        _ => None,
    };
    let report = LoadReport {
        seek,
        renew,
        given_twice: given_twice(&given),
        unrecorded: flags.audit.then(|| unrecorded(&given)).transpose()?,
    };
    match flags.output {
        Output::Text => println!("{report}"),
        Output::Json => println!("{}", serde_json::to_string_pretty(&report)?),
    }
    if flags.release {
        release(&port, &given, flags.audit)?;
    }
    let lost = report.unrecorded.is_some_and(|lost| !lost.is_empty());
    Ok(report.given_twice.is_empty() && !lost)
}

impl LoadFlags {
    /// One run of clients, and its measured time.
    fn phase<I: Iterator<Item = Task>>(
        &self,
        port: &Port,
        seconds: f64,
        in_flight: usize,
        tasks: impl FnOnce(Instant) -> I,
    ) -> Result<(DhcpLoadOutcome, Range<Instant>)> {
        let arrivals = match self.rate {
            Some(rate) => Arrivals::PerSecond(rate),
            None => Arrivals::InFlight(in_flight),
        };
        let begin = Instant::now();
        let end = begin + Duration::from_secs_f64(seconds);
        let timeouts = self.network.timeouts();
        let outcome = load::run(port, tasks(end), arrivals, &timeouts, |_| false)?;
        // All may have been served before the time was over.
        let end = end.min(Instant::now());
        let start = begin + Duration::from_secs_f64(self.warm);
        let start = if start < end { start } else { begin };
        Ok((outcome, start..end))
    }

    fn renew(
        &self,
        port: &Port,
        seconds: f64,
        given: &[Binding],
    ) -> Result<(DhcpLoadOutcome, Range<Instant>)> {
        // A client has one request in flight.
        let in_flight = self.in_flight.min(given.len());
        self.phase(port, seconds, in_flight, |until| {
            let again = given.iter().cycle();
            again
                .map(|given| Task::renew(LabDhcpClient::new(given.mac), given.address))
                .take_while(move |_| Instant::now() < until)
        })
    }
}

/// Releases all addresses. A busy node may drop a RELEASE, or bind the address again for a renewal that it handles late.
/// With `audit`, such addresses are found and released again.
fn release(port: &Port, given: &[Binding], audit: bool) -> Result<()> {
    let mut held: BTreeMap<_, _> = given.iter().map(|given| (given.mac, given)).collect();
    for _ in 0..RELEASE_ROUNDS {
        for given in held.values() {
            if let Some(server) = given.server {
                port.send(&LabDhcpClient::new(given.mac).release(given.address, server))?;
                std::thread::sleep(Duration::from_secs_f64(1.0 / RELEASES_PER_SECOND));
            }
        }
        if !audit {
            return Ok(());
        }
        std::thread::sleep(RELEASE_WAIT);
        let is_bound = bound_leases()?;
        held.retain(|_, given| is_bound(given));
        if held.is_empty() {
            return Ok(());
        }
    }
    eprintln!(
        "{} addresses are still bound; their leases will expire",
        held.len()
    );
    Ok(())
}

/// A lease, as the command line lists it.
#[derive(Deserialize)]
struct Lease {
    address: Ipv4Addr,
    mac: Option<String>,
    state: String,
}

/// Lists the leases, and returns a test of whether an address is bound to its client.
fn bound_leases() -> Result<impl Fn(&Binding) -> bool> {
    let output = Command::new(node::binary()?)
        .args(["-o", "json", "leases", "list"])
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .context("starting `muster leases list`")?;
    ensure!(
        output.status.success(),
        "`muster leases list` failed; it is configured by MUSTER_ENDPOINT and the like"
    );
    let leases: Vec<Lease> =
        serde_json::from_slice(&output.stdout).context("reading `muster leases list`")?;
    let bound: BTreeMap<Ipv4Addr, Option<String>> = leases
        .into_iter()
        .filter(|lease| lease.state == "bound")
        .map(|lease| (lease.address, lease.mac))
        .collect();
    Ok(move |given: &Binding| bound.get(&given.address) == Some(&Some(mac_text(given.mac))))
}

/// Acknowledged leases that the cluster does not record for their client.
fn unrecorded(given: &[Binding]) -> Result<Vec<String>> {
    let is_bound = bound_leases()?;
    let held: BTreeMap<_, _> = given.iter().map(|given| (given.mac, given)).collect();
    let lost = held.values().filter(|given| !is_bound(given));
    Ok(lost
        .map(|given| format!("{} of {}", given.address, mac_text(given.mac)))
        .collect())
}

impl Display for LoadReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DISCOVER to ACK\n{}", self.seek)?;
        if let Some(renew) = &self.renew {
            write!(f, "\n\nREBINDING to ACK\n{renew}")?;
        }
        match &self.unrecorded {
            None => {}
            Some(lost) if lost.is_empty() => write!(f, "\n\nevery ACK is recorded")?,
            Some(lost) => {
                write!(f, "\n\n{} ACKs ARE NOT RECORDED:", lost.len())?;
                for one in lost {
                    write!(f, "\n{one}")?;
                }
            }
        }
        match self.given_twice.len() {
            0 => write!(f, "\nno address was given twice"),
            count => write!(f, "\n{count} ADDRESSES WERE GIVEN TWICE"),
        }
    }
}
