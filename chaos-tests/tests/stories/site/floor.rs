//! The servers of a site, and how far each has come.
//!
//! They and their controllers stand behind two routers, so the kernel's neighbour table sees two hosts. A server is a
//! task, and has a thread only while it boots.

use std::collections::BTreeMap;
use std::fs;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::{Result, anyhow, ensure};
use muster_chaos::clients::dhcp::Port;
use muster_chaos::clients::fleet::machine::Content;
use muster_chaos::clients::fleet::segment::Segment;
use muster_chaos::clients::tls::{Credentials, Target};
use muster_chaos::lab::Host;
use muster_chaos::lab::cluster::Cluster;
use muster_chaos::lab::controllers::Controllers;
use muster_chaos::lab::node::Node;
use nix::sys::resource::{Resource, getrlimit};
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::Builder;
use tokio::sync::Semaphore;

use super::server::Server;

const NETWORK: &str = "10.80.0.0/16";
const RELAY: Ipv4Addr = Ipv4Addr::new(10, 80, 0, 1);

/// The servers' subnet. Their host answers a ping to any address of it. They do not renew their leases.
pub const SUBNET: &str = "\
kind: subnet
name: floor
cidr: 10.80.0.0/16
pools: [10.80.1.0-10.80.255.200]
routers: [10.80.0.1]
lease_secs: 86400
conflict_detection: 'off'
discovery: true
";

const AGENT_PORT: u16 = 8092;

/// How many servers boot at a time. Each needs a thread for it.
const BOOTS_MAX: usize = 32;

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
pub struct Record {
    pub stage: Stage,
    /// The address of its last system.
    pub address: Option<Ipv4Addr>,
    pub installs: usize,
    /// The scripts that its agent was given.
    pub scripts: Vec<String>,
    /// The last thing that went wrong, also if a further try has succeeded.
    pub setback: Option<String>,
}

/// The servers `p0`, `p1` …, which are off at first.
pub struct Floor {
    pub controllers: Controllers,
    pub host: Host,
    pub segment: Segment<'static>,
    pub content: Content,
    /// Where agents reach the nodes.
    pub nodes: Vec<Target>,
    /// The places for handshakes with each of them.
    pub handshakes: Vec<Semaphore>,
    /// An unknown server needs a place here to be switched on.
    pub unknown: Semaphore,
    records: Vec<Mutex<Record>>,
    /// How far the last third of the servers may come.
    allowed: Mutex<Stage>,
}

impl Floor {
    pub fn new(cluster: &Cluster, count: usize) -> Result<Arc<Self>> {
        let (_, files) = getrlimit(Resource::RLIMIT_NOFILE)?;
        ensure!(
            files >= u64::try_from(count + SPARE_FILES)?,
            "each agent needs an open file; raise `ulimit -Hn`"
        );
        let lab = cluster.lab();
        let hosts = Vec::from_iter(cluster.nodes().iter().map(Node::host));
        let addresses = Vec::from_iter(cluster.nodes().iter().map(Node::address));
        let host = lab.host("floor", Some(Ipv4Addr::new(10, 77, 0, 5)))?;
        host.play_network(NETWORK, &hosts)?;
        let relay = host.inside(|| Port::relay_at(RELAY, &addresses, Vec::new()))?;
        let authority = Credentials {
            ca: fs::read_to_string(cluster.node(0).data_dir().join("ca.pem"))?,
            own: None,
        };
        let target = |address: Ipv4Addr| {
            let name = address.to_string();
            Target::new((address, AGENT_PORT).into(), &name, &authority, b"http/1.1")
        };
        Ok(Arc::new(Self {
            controllers: Controllers::start_routed(lab, count, &hosts)?,
            host,
            // Tasks cannot borrow, so the port stays until the test ends.
            segment: Segment::new(Box::leak(Box::new(relay))),
            content: Content {
                kernel: b"kernel".repeat(1000),
                initrd: b"initrd".repeat(1000),
            },
            handshakes: Vec::from_iter(addresses.iter().map(|_| Semaphore::new(HANDSHAKES_MAX))),
            nodes: addresses.into_iter().map(target).collect::<Result<_>>()?,
            unknown: Semaphore::new(UNKNOWN_MAX),
            records: Vec::from_iter((0..count).map(|_| Mutex::default())),
            allowed: Mutex::default(),
        }))
    }

    /// Lets the servers live while a story runs. A floor does this once.
    pub fn play(self: &Arc<Self>, story: impl FnOnce() -> Result<()>) -> Result<()> {
        // The workers stay in the network in which they were started, and so do the threads that they start.
        let runtime = self.host.inside(|| {
            let mut builder = Builder::new_multi_thread();
            builder.max_blocking_threads(BOOTS_MAX).enable_all();
            Ok(builder.build()?)
        })?;
        let floor = Arc::clone(self);
        let listening = std::thread::spawn(move || floor.segment.listen());
        for number in 0..self.count() {
            runtime.spawn(Server::new(self, number).live());
        }
        let result = story();
        drop(runtime);
        self.segment.close();
        listening.join().map_err(|_| anyhow!("the relay broke"))??;
        result
    }

    pub fn count(&self) -> usize {
        self.records.len()
    }

    pub fn record(&self, number: usize) -> MutexGuard<'_, Record> {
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
                let done = self.controllers.get(number).done.join(" ");
                let setback = self.record(number).setback.clone().unwrap_or_default();
                lines.push(format!(
                    "  p{number}; controller: {done}; last setback: {setback}"
                ));
            }
        }
        lines.join("\n")
    }
}
