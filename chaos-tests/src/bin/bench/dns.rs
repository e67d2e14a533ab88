//! `muster-bench dns`: one follower of three nodes and dnsmasq have the same names, and dnsperf asks them in turns.

use std::fs;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Child;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{self, Lab, LabHost, wait_until};

use crate::table::{median, progress, ratios, table};

const ZONE: &str = "lab.example";
const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 2);
const DNSMASQ: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 3);

/// The address of the first name. The others follow.
const FIRST: Ipv4Addr = Ipv4Addr::new(10, 80, 0, 1);

/// Reservations in one `muster apply`.
const BUNDLE: usize = 1000;

/// How long a server may take until it has all names.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Args)]
pub struct DnsBenchFlags {
    /// How many names the servers have.
    #[arg(long, default_value_t = 10_000)]
    names: u16,
    /// How often everything is measured.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
}

pub fn run(flags: DnsBenchFlags) -> Result<()> {
    let lab = Lab::new()?;
    let cluster = LabCluster::found_in(lab.clone(), 3)?;
    reserve(&cluster, flags.names)?;
    let follower = cluster.node((cluster.leader()? + 1) % 3).address();
    let _dnsmasq = Dnsmasq::start(&lab, flags.names)?;
    let client = Dnsperf::new(&lab, flags.names)?;
    for server in [follower, DNSMASQ] {
        wait_until("answers", PATIENCE, || client.rate(server, 0.2).map(Some))?;
    }
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for round in 0..flags.rounds {
        for (who, server, rates) in [
            ("Muster", follower, &mut ours),
            ("dnsmasq", DNSMASQ, &mut theirs),
        ] {
            let rate = client.rate(server, flags.seconds)?;
            progress(round, flags.rounds, &format!("{who}: {rate:.0} queries/s"));
            rates.push(rate);
        }
    }
    let row = format!(
        "{} | {:.0} | {:.0} | {}",
        flags.names,
        median(ours.clone()),
        median(theirs.clone()),
        ratios(ours, theirs)
    );
    let head = "names | Muster /s | dnsmasq /s | ratio | rounds";
    println!(
        "{}",
        table("DNS by UDP, 100 queries in flight", head, [row])
    );
    Ok(())
}

fn address(number: u16) -> Ipv4Addr {
    Ipv4Addr::from_bits(FIRST.to_bits() + u32::from(number))
}

/// Gives the cluster its names, each by a reservation.
fn reserve(cluster: &LabCluster, names: u16) -> Result<()> {
    cluster.apply(&format!(
        "- {{kind: subnet, name: bench, cidr: 10.64.0.0/10}}\n- {{kind: zone, name: {ZONE}}}\n"
    ))?;
    let reservations: Vec<String> = (0..names).map(reservation).collect();
    for bundle in reservations.chunks(BUNDLE) {
        cluster.apply(&bundle.concat())?;
    }
    cluster.wait_settled(PATIENCE)
}

fn reservation(number: u16) -> String {
    let [high, low] = number.to_be_bytes();
    format!(
        "- {{kind: reservation, name: h{number}, address: {}, mac: '06:00:00:00:{high:02x}:{low:02x}'}}\n",
        address(number)
    )
}

/// Writes a file with a line for each name.
fn write_lines(lab: &Lab, file: &str, names: u16, line: fn(u16) -> String) -> Result<PathBuf> {
    let path = lab.dir().join(file);
    let text: String = (0..names).map(line).collect();
    fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    Ok(path)
}

/// Runs until it is dropped.
struct Dnsmasq(Child);

impl Dnsmasq {
    fn start(lab: &Lab, names: u16) -> Result<Self> {
        let line = |number: u16| format!("{} h{number}.{ZONE}\n", address(number));
        let hosts = write_lines(lab, "hosts", names, line)?;
        let process = lab
            .host("dnsmasq", Some(DNSMASQ))?
            .command("dnsmasq")
            .args(["--keep-in-foreground", "--conf-file=/dev/null"])
            .args(["--user=root", "--pid-file=", "--no-resolv", "--no-hosts"])
            .arg(format!("--addn-hosts={}", hosts.display()))
            .spawn()
            .context("starting dnsmasq (`deploy/build/setup.sh bench` installs it)")?;
        Ok(Self(process))
    }
}

impl Drop for Dnsmasq {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The client, which asks for all names in turn.
struct Dnsperf {
    host: LabHost,
    queries: PathBuf,
}

impl Dnsperf {
    fn new(lab: &Lab, names: u16) -> Result<Self> {
        let line = |number: u16| format!("h{number}.{ZONE} A\n");
        Ok(Self {
            host: lab.host("client", Some(CLIENT))?,
            queries: write_lines(lab, "queries", names, line)?,
        })
    }

    /// Answers a second. Fails unless the server knows all names that it is asked for.
    fn rate(&self, server: Ipv4Addr, seconds: f64) -> Result<f64> {
        let mut command = self.host.command("dnsperf");
        command
            .args(["-s", &server.to_string(), "-l", &seconds.to_string()])
            .args(["-q", "100", "-t", "1", "-d"])
            .arg(&self.queries);
        let report = lab::run(&mut command)?;
        let field = |name: &str| {
            let mut lines = report.lines();
            lines.find_map(|line| Some(line.trim().strip_prefix(name)?.trim()))
        };
        let codes = field("Response codes:").unwrap_or_default();
        ensure!(
            codes.starts_with("NOERROR") && !codes.contains(','),
            "{server} does not know all names: {report}"
        );
        let rate = field("Queries per second:").and_then(|text| text.parse().ok());
        rate.with_context(|| format!("no rate in {report}"))
    }
}
