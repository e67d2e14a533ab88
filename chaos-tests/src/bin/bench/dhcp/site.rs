//! One contender: its servers, and the relay of its clients.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Binding, Task, Timeouts};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::faults::slow_disk;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{Lab, node};

use super::kea::Kea;

/// The relay's address.
pub const RELAY: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 2);

/// Two million addresses, on the subnet that has the relay and the servers in it.
pub const CIDR: &str = "10.64.0.0/10";
/// The pool in it.
pub const POOL: &str = "10.80.0.0-10.111.255.255";
/// The same for all.
pub const LEASE_SECS: u32 = 3600;

/// As on a SATA SSD without protection against power loss.
const SLOW_SYNC: Duration = Duration::from_millis(5);

/// Which server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum DhcpServerKind {
    /// Three nodes of Muster
    Muster,
    /// The same on disks whose syncs take 5 ms longer
    SlowDisks,
    /// Two servers of Kea, hot-standby, multi-threaded
    KeaHa,
    /// One server of Kea, multi-threaded
    Kea,
    /// Three nodes of the binary that `--before` names
    #[value(skip)]
    Before,
}

impl DhcpServerKind {
    /// All that are measured unless flags say otherwise.
    pub const ALL: [Self; 4] = [Self::Muster, Self::SlowDisks, Self::KeaHa, Self::Kea];

    /// In tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Muster => "Muster",
            Self::SlowDisks => "Muster, 5 ms syncs",
            Self::KeaHa => "Kea HA",
            Self::Kea => "Kea alone",
            Self::Before => "Muster before",
        }
    }
}

/// Its processes, and its clients.
pub struct DhcpBenchSite {
    pub kind: DhcpServerKind,
    pub port: Port,
    /// The number of the next client that was never seen.
    pub next: u32,
    /// Leases that may be renewed.
    pub given: Vec<Binding>,
    servers: Servers,
}

enum Servers {
    Muster(LabCluster),
    Kea(Kea),
}

impl DhcpBenchSite {
    /// Starts the servers and waits until they serve. Nodes of Muster run this binary, if there is one.
    pub fn start(kind: DhcpServerKind, binary: Option<&Path>) -> Result<Self> {
        let lab = Lab::new()?;
        let relay = lab.host("relay", Some(RELAY))?;
        let (servers, addresses) = match kind {
            DhcpServerKind::Muster | DhcpServerKind::SlowDisks | DhcpServerKind::Before => {
                let cluster = match kind {
                    DhcpServerKind::SlowDisks => slow_disk::found_cluster(lab, SLOW_SYNC)?,
                    _ => LabCluster::found_by(lab, 3, binary)?,
                };
                cluster.apply(&subnet())?;
                let nodes = cluster.nodes().iter();
                let addresses = nodes.map(|node| node.address()).collect::<Vec<_>>();
                (Servers::Muster(cluster), addresses)
            }
            DhcpServerKind::KeaHa | DhcpServerKind::Kea => {
                let kea = Kea::start(&lab, if kind == DhcpServerKind::Kea { 1 } else { 2 })?;
                let addresses = kea.addresses().collect();
                (Servers::Kea(kea), addresses)
            }
        };
        let port = Port::relay(&relay, &addresses, Vec::new())?;
        let site = Self {
            kind,
            port,
            next: 1,
            given: Vec::new(),
            servers,
        };
        site.wait_serving()?;
        Ok(site)
    }

    fn wait_serving(&self) -> Result<()> {
        let timeouts = Timeouts {
            waits: vec![Duration::from_millis(500); 240],
            restart_after: None,
        };
        let first = std::iter::once(Task::acquire(LabDhcpClient::numbered(1, 0)));
        let all = Arrivals::InFlight(1);
        let outcome = load::run(&self.port, first, all, &timeouts, |_| false)?;
        ensure!(
            outcome.gave_up.is_empty(),
            "{} does not serve: {}",
            self.kind.name(),
            self.logs()
        );
        Ok(())
    }

    fn logs(&self) -> String {
        match &self.servers {
            Servers::Muster(cluster) => cluster.logs(),
            Servers::Kea(kea) => kea.logs(),
        }
    }

    /// The processes of its servers.
    pub fn pids(&self) -> Result<Vec<u32>> {
        match &self.servers {
            Servers::Muster(cluster) => {
                let pids = cluster.nodes().iter().map(|node| node.pid());
                pids.collect::<Option<_>>().context("a node has ended")
            }
            Servers::Kea(kea) => Ok(kea.pids()),
        }
    }

    /// Processor time that all its servers have used.
    pub fn processor_time(&self) -> Result<Duration> {
        self.pids()?.into_iter().map(node::processor_time).sum()
    }
}

fn subnet() -> String {
    format!(
        "kind: subnet\nname: bench\ncidr: {CIDR}\npools: [{POOL}]\nrouters: [10.77.0.1]\n\
         lease_secs: {LEASE_SECS}\n"
    )
}
