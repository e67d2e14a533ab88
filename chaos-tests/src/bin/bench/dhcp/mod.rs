//! `make bench-dhcp`: three Muster nodes, Kea hot-standby and Kea alone, in turns, asked by the same
//! clients behind the same relay, each in a lab of namespaces of its own.

mod consoles;
mod counts;
mod kea;
mod report;
mod scale;
mod search;
mod site;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::{Args, ValueEnum};
use muster_chaos::clients::dhcp::LabDhcpClient;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Binding, DhcpLoadOutcome, Task, Timeouts};
use muster_chaos::clients::dhcp::summary::Summary;

pub use self::scale::Setup;
use self::site::{DhcpBenchSite, DhcpServerKind};
use crate::table::progress;

/// A message without an answer by then is a drop.
const DROP_AFTER: Duration = Duration::from_secs(1);

/// The most clients that renew, each repeatedly.
const RENEWING: usize = 4096;

#[derive(Args)]
pub struct DhcpBenchFlags {
    /// A run of seconds with Muster alone, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// A run of two minutes beside Kea's pair, to see whether a change has cost speed.
    #[arg(long, conflicts_with_all = ["parts", "sites", "rounds", "seconds", "in_flight"])]
    short: bool,
    /// Also measure three nodes of this binary, for example the one before a change.
    #[arg(long, value_name = "BINARY", value_parser = crate::flags::existing_binary)]
    before: Option<PathBuf>,
    /// Also count what each lease costs the servers, with `perf`.
    #[arg(long)]
    counts: bool,
    /// Only these parts.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = [DhcpBenchPart::Sites, DhcpBenchPart::Scale, DhcpBenchPart::Search, DhcpBenchPart::Consoles])]
    parts: Vec<DhcpBenchPart>,
    /// Only these sites.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = DhcpServerKind::ALL)]
    sites: Vec<DhcpServerKind>,
    /// Existing leases in the part `scale`.
    #[arg(long, default_value_t = 1_000_000)]
    leases: u32,
    /// Machines that are searched.
    #[arg(long, default_value_t = 100_000)]
    machines: u32,
    /// How often everything is measured.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 4.0)]
    seconds: f64,
    /// Clients in flight at any time.
    #[arg(long, value_delimiter = ',', default_value = "1,64,256")]
    in_flight: Vec<usize>,
}

/// A part of the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum DhcpBenchPart {
    /// Muster beside others
    Sites,
    /// Muster with large pools and many leases beside Muster with small ones and none
    Scale,
    /// Searches among many machines, and DHCP with and without them
    Search,
    /// DHCP with and without 50 open consoles
    Consoles,
}

impl DhcpBenchFlags {
    fn shortened(mut self) -> Self {
        if self.short {
            self.parts = vec![DhcpBenchPart::Sites];
            self.sites = vec![DhcpServerKind::Muster, DhcpServerKind::KeaHa];
            self.rounds = 3;
            self.seconds = 2.0;
            self.in_flight = vec![1, 64];
        }
        if self.quick {
            self.sites = vec![DhcpServerKind::Muster];
            self.rounds = 1;
            self.seconds = 1.0;
            self.in_flight = vec![8];
            self.leases = 2000;
            self.machines = 200;
        }
        if self.before.is_some() {
            self.sites.push(DhcpServerKind::Before);
        }
        self
    }

    fn scale(&self) -> scale::ScalePlan {
        scale::ScalePlan {
            rounds: u32::try_from(self.rounds).unwrap_or(u32::MAX),
            pools: if self.quick { 1 } else { 10 },
            leases: self.leases,
        }
    }
}

/// What clients ask for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DhcpWorkload {
    /// DISCOVER, OFFER, REQUEST, ACK of a client that was never seen.
    Acquire,
    /// REQUEST, ACK of a client that got its lease a moment ago.
    Renew,
}

/// One measurement.
struct Cell {
    kind: DhcpServerKind,
    work: DhcpWorkload,
    in_flight: usize,
    summary: Summary,
    /// Processors used.
    busy: f64,
}

pub fn run(flags: DhcpBenchFlags) -> Result<()> {
    let flags = flags.shortened();
    if flags.parts.contains(&DhcpBenchPart::Sites) {
        sites(&flags)?;
    }
    if flags.parts.contains(&DhcpBenchPart::Scale) {
        println!("{}", scale::run(&flags.scale())?);
    }
    if flags.parts.contains(&DhcpBenchPart::Search) {
        println!("{}", search::run(&flags)?);
    }
    if flags.parts.contains(&DhcpBenchPart::Consoles) {
        println!("{}", consoles::run(&flags)?);
    }
    Ok(())
}

fn sites(flags: &DhcpBenchFlags) -> Result<()> {
    let mut sites = Vec::new();
    for kind in &flags.sites {
        let binary = flags
            .before
            .as_deref()
            .filter(|_| *kind == DhcpServerKind::Before);
        sites.push(DhcpBenchSite::start(*kind, binary)?);
    }
    let mut cells = Vec::new();
    for round in 0..flags.rounds {
        for in_flight in &flags.in_flight {
            for work in [DhcpWorkload::Acquire, DhcpWorkload::Renew] {
                for site in &mut sites {
                    let cell = measure(flags, site, work, *in_flight)?;
                    progress(round, flags.rounds, &report::line(&cell));
                    cells.push(cell);
                }
            }
        }
    }
    println!("{}", report::header(flags, &sites)?);
    for (work, title) in [
        (DhcpWorkload::Acquire, "New clients, DISCOVER to ACK"),
        (DhcpWorkload::Renew, "Renewals"),
    ] {
        println!("{}", report::section(title, work, flags, &cells));
    }
    if flags.counts {
        println!("{}", counts::run(flags, &mut sites)?);
    }
    Ok(())
}

fn measure(
    flags: &DhcpBenchFlags,
    site: &mut DhcpBenchSite,
    work: DhcpWorkload,
    in_flight: usize,
) -> Result<Cell> {
    let begin = Instant::now();
    let start = begin + Duration::from_secs_f64(flags.seconds / 4.0);
    let end = start + Duration::from_secs_f64(flags.seconds);
    let busy = site.processor_time()?;
    let outcome = ask(site, work, in_flight, end)?;
    let busy = (site.processor_time()? - busy).as_secs_f64() / begin.elapsed().as_secs_f64();
    let summary = Summary::of(&outcome, &(start..end))?;
    anyhow::ensure!(
        summary.given_twice.is_empty(),
        "{}: {:?} were given twice",
        site.kind.name(),
        summary.given_twice
    );
    Ok(Cell {
        kind: site.kind,
        work,
        in_flight,
        summary,
        busy,
    })
}

/// Lets clients ask until `end`.
fn ask(
    site: &mut DhcpBenchSite,
    work: DhcpWorkload,
    in_flight: usize,
    end: Instant,
) -> Result<DhcpLoadOutcome> {
    match work {
        DhcpWorkload::Acquire => {
            let numbers = site.next..;
            let tasks = numbers.map(|number| Task::acquire(LabDhcpClient::numbered(1, number)));
            let outcome = send(site, tasks, in_flight, end)?;
            site.next += u32::try_from(outcome.started)?;
            remember(site, &outcome);
            Ok(outcome)
        }
        DhcpWorkload::Renew => {
            let holders = site.given.clone();
            let tasks = holders
                .iter()
                .cycle()
                .map(|given| Task::renew(LabDhcpClient::new(given.mac), given.address));
            send(site, tasks, in_flight.min(holders.len()), end)
        }
    }
}

/// The latest clients are the ones that renew.
fn remember(site: &mut DhcpBenchSite, outcome: &DhcpLoadOutcome) {
    let mut given: Vec<Binding> = outcome.given.iter().rev().take(RENEWING).cloned().collect();
    if !given.is_empty() {
        std::mem::swap(&mut site.given, &mut given);
    }
}

fn send(
    site: &DhcpBenchSite,
    tasks: impl Iterator<Item = Task>,
    in_flight: usize,
    end: Instant,
) -> Result<DhcpLoadOutcome> {
    let timeouts = Timeouts {
        waits: vec![DROP_AFTER],
        restart_after: None,
    };
    let tasks = tasks.take_while(|_| Instant::now() < end);
    let arrivals = Arrivals::InFlight(in_flight);
    load::run(&site.port, tasks, arrivals, &timeouts, |_| false)
}
