//! `muster-chaos dhcp failover`.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::Args;
use muster_chaos::clients::dhcp::load::DhcpLoadOutcome;
use muster_chaos::clients::dhcp::stream::{DhcpStreamReport, Phase, Stream};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::outage::{self, Outage};
use muster_chaos::lab::cluster::LabCluster;

use crate::Output;
use crate::clients::Clients;

/// The network of the lab's clients.
const SUBNET: &str = "kind: subnet
name: lab
cidr: 10.77.0.0/16
pools: [10.77.16.0-10.77.255.254]
routers: [10.77.0.1]
";

/// The flags.
#[derive(Args)]
pub struct FailoverFlags {
    #[command(flatten)]
    network: Clients,
    /// New clients a second
    #[arg(long, default_value_t = 20.0)]
    rate: f64,
    /// How long new clients start
    #[arg(long, default_value_t = 60.0, conflicts_with = "lab")]
    seconds: f64,
    /// Seconds that a client may take beyond its first time-out
    #[arg(long, value_name = "SECONDS", default_value_t = 1.5)]
    bound: f64,
    /// Starts three nodes in namespaces on this machine, and causes these outages in turn. Without it, you cause the
    /// outages
    #[arg(long, value_name = "OUTAGE", value_delimiter = ',', conflicts_with_all = ["interface", "relay"])]
    lab: Vec<Outage>,
    /// Seconds before, in and after each outage of the lab
    #[arg(long, default_value_t = 10.0)]
    each: f64,
    /// How to write the result
    #[arg(short, long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// Runs clients. Returns whether all were served in time, each with its own address.
pub fn run(flags: &FailoverFlags) -> Result<bool> {
    ensure!(flags.rate > 0.0, "nobody would ever set out");
    let report = match flags.lab.is_empty() {
        true => flags.watch()?,
        false => flags.in_lab()?,
    };
    match flags.output {
        Output::Text => println!("{report}"),
        Output::Json => println!("{}", serde_json::to_string_pretty(&report)?),
    }
    Ok(report.good())
}

impl FailoverFlags {
    fn stream(&self) -> Stream {
        Stream {
            per_second: self.rate,
            timeouts: self.network.timeouts(),
            bound: Duration::from_secs_f64(self.bound),
        }
    }

    /// Runs clients on the user's network, while the user causes outages.
    fn watch(&self) -> Result<DhcpStreamReport> {
        let port = self.network.open()?;
        let begin = Instant::now();
        let end = begin + Duration::from_secs_f64(self.seconds);
        let mut progress = OutageTicker::new();
        let outcome = self.stream().run(&port, self.clients(), |outcome| {
            progress.show(outcome);
            Instant::now() >= end
        })?;
        let phase = Phase {
            name: "all the time".to_owned(),
            from: begin,
        };
        self.stream().report(&outcome, &[phase])
    }

    fn clients(&self) -> impl Iterator<Item = LabDhcpClient> + Send {
        (0..).map(|number| self.network.client(number, true))
    }

    /// Causes outages in a lab cluster, one after the other.
    fn in_lab(&self) -> Result<DhcpStreamReport> {
        let cluster = LabCluster::found(3)?;
        cluster.apply(SUBNET)?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        let each = Duration::from_secs_f64(self.each);
        let mut progress = OutageTicker::new();
        let mut told = |outcome: &DhcpLoadOutcome| progress.show(outcome);
        outage::run_all(
            &cluster,
            &port,
            &self.stream(),
            self.clients(),
            &self.lab,
            each,
            &mut told,
        )
    }
}

/// One line a second, to show the effect of an outage.
struct OutageTicker {
    begin: Instant,
    told: u64,
    served: usize,
}

impl OutageTicker {
    fn new() -> Self {
        Self {
            begin: Instant::now(),
            told: 0,
            served: 0,
        }
    }

    fn show(&mut self, outcome: &DhcpLoadOutcome) {
        let second = self.begin.elapsed().as_secs();
        if second == self.told {
            return;
        }
        let news = outcome.given.get(self.served..).unwrap_or_default();
        let slowest = news
            .iter()
            .map(|given| given.took)
            .max()
            .unwrap_or_default();
        eprintln!(
            "{second:4} s: {:3} served, the slowest in {:.2} s; {} on their way, {} gave up",
            news.len(),
            slowest.as_secs_f64(),
            outcome.started - outcome.given.len() - outcome.gave_up.len(),
            outcome.gave_up.len()
        );
        (self.told, self.served) = (second, outcome.given.len());
    }
}
