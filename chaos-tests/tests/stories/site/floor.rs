//! The servers of a site, and how far each has come.
//!
//! They and their BMCs stand behind two routers, so the kernel's neighbour table sees two hosts. A server is a
//! task, and has a thread only while it boots.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::LabBmcs;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use nix::sys::resource::{Resource, getrlimit};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;

use super::server::FloorServer;
use crate::routed_network::RoutedNetwork;

/// How many unknown servers are on at a time. A large site lets each pause for 100 s between its reports, so fewer
/// would be slower than the nodes allow.
const UNKNOWN_MAX: usize = 400;

/// How many servers make a TLS handshake with one node at a time. Real ones have a processor each. If thousands of these
/// began together, as after the restart of a node, each would be slower than a node allows, and begin again.
const HANDSHAKES_MAX: usize = 32;

/// The open files that are needed beside one for each agent: for polls, boots and installers.
const SPARE_FILES: usize = 3000;

/// How many servers of each stage a summary describes.
const DESCRIBED_MAX: usize = 5;

/// What a server is doing, in the order of its life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    #[default]
    NeverOn,
    BootsDiscovery,
    ReportsHardware,
    WaitsForPower,
    BootsInstaller,
    Installs,
    BootsDisk,
    Enrolls,
    WaitsForTask,
    RunsTask,
    Done,
}

/// What has happened to one server.
#[derive(Clone, Debug, Default)]
pub struct ServerHistory {
    pub stage: Stage,
    /// The address of its last OS.
    pub address: Option<Ipv4Addr>,
    pub installs: usize,
    /// The scripts that its agent was given.
    pub scripts: Vec<String>,
    /// The last thing that went wrong, also if a further try has succeeded.
    pub setback: Option<String>,
}

/// The servers `p0`, `p1` …, which are off at first.
pub struct Floor {
    pub bmcs: LabBmcs,
    pub network: Arc<RoutedNetwork>,
    /// The places for handshakes with each node.
    pub handshakes: Vec<Semaphore>,
    /// An unknown server needs a place here to be switched on.
    pub unknown: Semaphore,
    records: Vec<Mutex<ServerHistory>>,
    /// How far the last third of the servers may come.
    allowed: Mutex<Stage>,
}

impl Floor {
    pub fn new(cluster: &LabCluster, count: usize) -> Result<Arc<Self>> {
        let (_, files) = getrlimit(Resource::RLIMIT_NOFILE)?;
        ensure!(
            files >= u64::try_from(count + SPARE_FILES)?,
            "each agent needs an open file; raise `ulimit -Hn`"
        );
        let hosts = Vec::from_iter(cluster.nodes().iter().map(LabNode::host));
        Ok(Arc::new(Self {
            network: RoutedNetwork::new(cluster)?,
            bmcs: LabBmcs::start_routed(cluster.lab(), count, &hosts)?,
            handshakes: Vec::from_iter(hosts.iter().map(|_| Semaphore::new(HANDSHAKES_MAX))),
            unknown: Semaphore::new(UNKNOWN_MAX),
            records: Vec::from_iter((0..count).map(|_| Mutex::default())),
            allowed: Mutex::default(),
        }))
    }

    /// Lets the servers live while a story runs. A floor does this once.
    pub fn play(self: &Arc<Self>, story: impl FnOnce() -> Result<()>) -> Result<()> {
        self.network.play(|runtime| {
            for number in 0..self.count() {
                runtime.spawn(FloorServer::new(self, number).live());
            }
            story()
        })
    }

    pub fn count(&self) -> usize {
        self.records.len()
    }

    pub fn record(&self, number: usize) -> MutexGuard<'_, ServerHistory> {
        self.records[number].lock()
    }

    /// How many servers are at this stage, or further.
    pub fn reached(&self, stage: Stage) -> usize {
        let records = self.records.iter();
        records.filter(|it| it.lock().stage >= stage).count()
    }

    /// Lets the last third of the servers come so far. They wait for this, so that no phase ends before its restart.
    pub fn allow(&self, stage: Stage) {
        *self.allowed.lock() = stage;
    }

    pub fn may_reach(&self, number: usize, stage: Stage) -> bool {
        number < self.count() * 2 / 3 || stage <= *self.allowed.lock()
    }

    /// Says which servers are at which stage before this one.
    pub fn behind(&self, goal: Stage) -> String {
        let mut stages = BTreeMap::<Stage, Vec<usize>>::new();
        for number in 0..self.count() {
            let stage = self.record(number).stage;
            stages.entry(stage).or_default().push(number);
        }
        let mut lines = Vec::new();
        for (stage, numbers) in stages.range(..goal) {
            lines.push(format!("{} at {stage:?}, among them:", numbers.len()));
            for number in numbers.iter().copied().take(DESCRIBED_MAX) {
                let done = self.bmcs.get(number).done.join(" ");
                let setback = self.record(number).setback.clone().unwrap_or_default();
                lines.push(format!(
                    "  p{number}; controller: {done}; last setback: {setback}"
                ));
            }
        }
        lines.join("\n")
    }
}
