//! `make bench`: three Muster nodes and three etcd members on loopback, in turns on the same disk.
//!
//! Both sync before they acknowledge, both speak TLS with each other and with the clients, both take
//! values of the same size over the same number of connections.

mod etcd;
mod failover;
mod load;
mod muster;
mod process;
mod report;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result};
use clap::Args;

use self::load::{Measured, Window};
use crate::table::progress;

/// Octets of every value that is written.
pub const VALUE_BYTES: usize = 300;
/// Connections of clients that share them: gRPC multiplexes.
pub const CHANNELS: usize = 8;

/// Election time-outs of etcd in milliseconds, when leaders are killed: one that ends where that of Muster begins, and the
/// least that etcd takes, which is five heartbeats.
const ETCD_ELECTIONS: [u16; 2] = [400, 300];

#[derive(Args)]
pub struct ClusterBenchFlags {
    /// A run of seconds with Muster alone, to test the benchmark.
    #[arg(long)]
    quick: bool,
    /// Muster alone.
    #[arg(long)]
    no_etcd: bool,
    /// How often everything is measured.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// Clients at a time.
    #[arg(long, value_delimiter = ',', default_value = "1,64,512,4096")]
    clients: Vec<usize>,
    /// Leaders killed, of each.
    #[arg(long, default_value_t = 7)]
    kills: usize,
    /// Only these: grpc, rest, reads, kills.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Where both keep their data, which decides the disk; by default beside this program.
    #[arg(long)]
    dir: Option<PathBuf>,
}

impl ClusterBenchFlags {
    fn shortened(mut self) -> Self {
        if self.quick {
            self.rounds = 1;
            self.seconds = 0.3;
            self.clients = vec![1, 8];
            self.kills = 1;
            self.no_etcd = true;
        }
        self
    }

    fn wants(&self, what: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|only| only == what)
    }

    fn window(&self) -> Window {
        Window {
            warm: Duration::from_secs_f64(self.seconds / 6.0),
            measured: Duration::from_secs_f64(self.seconds),
        }
    }
}

/// The workloads, in the order of each round.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ClusterWorkload {
    PeerWrites,
    RestWrites,
    RestReads,
    EtcdWrites,
    EtcdReads,
}

pub fn run(flags: ClusterBenchFlags) -> Result<()> {
    // An error means that it is installed already.
    #[allow(deprecated)] // As of the nodes.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let flags = flags.shortened();
    process::raise_file_limit()?;
    let place = match &flags.dir {
        Some(dir) => dir.clone(),
        None => std::env::current_exe()
            .context("finding this program")?
            .parent()
            .context("this program is in no directory")?
            .to_owned(),
    };
    let dir = tempfile::Builder::new()
        .prefix("muster-bench-")
        .tempdir_in(&place)
        .with_context(|| format!("making a directory in {}", place.display()))?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("starting a runtime")?;

    let mut muster = muster::BenchCluster::start(&dir.path().join("muster"))?;
    let start_etcd = |name: &str, timing: etcd::Timing| -> Result<Option<etcd::EtcdCluster>> {
        if flags.no_etcd {
            return Ok(None);
        }
        let etcd = etcd::EtcdCluster::start(&dir.path().join(name), timing)?;
        runtime.block_on(etcd.wait_serving())?;
        Ok(Some(etcd))
    };
    let etcd = start_etcd("etcd", etcd::Timing::Default)?;
    println!("{}", report::header(&flags));
    let cells = throughput(&flags, &runtime, &muster, etcd.as_ref())?;
    for (section, title, ours, theirs) in [
        (
            "grpc",
            "Writes over the peers' gRPC",
            ClusterWorkload::PeerWrites,
            ClusterWorkload::EtcdWrites,
        ),
        (
            "rest",
            "Writes over REST",
            ClusterWorkload::RestWrites,
            ClusterWorkload::EtcdWrites,
        ),
        (
            "reads",
            "Linearizable reads",
            ClusterWorkload::RestReads,
            ClusterWorkload::EtcdReads,
        ),
    ] {
        if flags.wants(section) {
            println!(
                "{}",
                report::throughput(title, &flags.clients, &cells, ours, theirs)
            );
        }
    }
    drop(etcd);
    if flags.wants("kills") {
        let mut others = Vec::new();
        for millis in ETCD_ELECTIONS {
            let name = format!("etcd-{millis}");
            if let Some(etcd) = start_etcd(&name, etcd::Timing::Election(millis))? {
                let name = format!("etcd, after {millis} to {} ms", 2 * millis);
                others.push((name, etcd));
            }
        }
        let gaps = failover::measure(&runtime, &mut muster, &mut others, flags.kills)?;
        println!("{}", report::failover(&gaps));
    }
    Ok(())
}

/// One measurement: a workload and a number of clients.
struct Cell {
    work: ClusterWorkload,
    clients: usize,
    measured: Measured,
}

fn throughput(
    flags: &ClusterBenchFlags,
    runtime: &tokio::runtime::Runtime,
    muster: &muster::BenchCluster,
    etcd: Option<&etcd::EtcdCluster>,
) -> Result<Vec<Cell>> {
    let mut works = Vec::new();
    if flags.wants("grpc") {
        works.push(ClusterWorkload::PeerWrites);
    }
    if flags.wants("grpc") || flags.wants("rest") {
        works.push(ClusterWorkload::EtcdWrites);
    }
    if flags.wants("rest") {
        works.push(ClusterWorkload::RestWrites);
    }
    if flags.wants("reads") {
        works.extend([ClusterWorkload::EtcdReads, ClusterWorkload::RestReads]);
    }
    let mut cells = Vec::new();
    for round in 0..flags.rounds {
        for &clients in &flags.clients {
            for &work in &works {
                let window = flags.window();
                let measured = match (work, etcd) {
                    (ClusterWorkload::PeerWrites, _) => {
                        let callers = runtime.block_on(muster.proposers(clients))?;
                        runtime.block_on(load::drive(callers, window))
                    }
                    (ClusterWorkload::RestWrites | ClusterWorkload::RestReads, _) => {
                        let write = work == ClusterWorkload::RestWrites;
                        let callers = runtime.block_on(muster.requesters(clients, write))?;
                        runtime.block_on(load::drive(callers, window))
                    }
                    (ClusterWorkload::EtcdWrites | ClusterWorkload::EtcdReads, Some(etcd)) => {
                        let write = work == ClusterWorkload::EtcdWrites;
                        let callers = runtime.block_on(etcd.callers(clients, write))?;
                        runtime.block_on(load::drive(callers, window))
                    }
                    (ClusterWorkload::EtcdWrites | ClusterWorkload::EtcdReads, None) => continue,
                };
                progress(
                    round,
                    flags.rounds,
                    &format!("{clients} clients, {}", report::line(work, &measured)),
                );
                cells.push(Cell {
                    work,
                    clients,
                    measured,
                });
            }
        }
    }
    Ok(cells)
}
