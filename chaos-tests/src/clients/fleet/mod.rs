//! Many simulated machines at once: DORA, loader, DORA of iPXE, script, initrd and kernel, DORA of the OS,
//! callback. Hundreds share one host: each sends DHCP with its own MAC, and the host takes their addresses.
//!
//! [`machine`] simulates one machine, [`segment`] does its DHCP, [`ipxe`] runs its script, and [`progress`] records its
//! stages. The machines of a [`hall`] boot when their BMCs switch them on.

pub mod hall;
pub mod ipxe;
pub mod machine;
pub mod progress;
pub mod racks;
pub mod report;
pub mod segment;

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};

use crate::clients::dhcp::{LabDhcpClient, Port};
use crate::clients::ethernet::{PacketSocket, mac_text};
use crate::lab::cluster::LabCluster;
use crate::lab::content::{self, BOOTENV, INITRD, KERNEL, TEMPLATE};
use crate::lab::node::LabNode;
use crate::lab::{Lab, LabHost, wait_until};
use machine::{Content, Machine, Model};
use progress::{FleetProgress, Journal, Stage};
use report::{FleetReport, MachineResult};
use segment::Segment;

/// The most machines in one run. Each machine needs a thread.
pub const MACHINES_MAX: u32 = 1000;

/// The machines' network: wider than the nodes', and mostly free, as provisioning networks are.
const NETWORK: &str = "10.77.0.0/16";
const SUBNET: &str = "\
kind: subnet
name: lab
cidr: 10.77.0.0/16
pools: [10.77.4.0-10.77.11.255]
routers: [10.77.0.1]
lease_secs: 3600
";

/// The sizes of kernel and initrd: large enough that most machines are in a transfer at any time, and small enough for
/// many machines.
const KERNEL_SIZE: usize = 768 * 1024;
const INITRD_SIZE: usize = 512 * 1024;

/// Hardware address of the host that all machines are on.
const HOST_MAC: &str = "02:6d:ff:00:00:05";

/// How long a cluster may take to recover.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The options of a run.
#[derive(Clone, Copy, Debug)]
pub struct FleetPlan {
    /// How many machines are switched on.
    pub machines: u32,
    /// The period over which the machines are switched on.
    pub spread: Duration,
    /// The leader is killed when this share of the machines has its script. With None, it is not killed.
    pub kill_at: Option<f64>,
    /// The time after which a machine that is not up counts as lost.
    pub timeout: Duration,
}

/// Starts machines, and kills the leader in the middle. The cluster has recovered at the end.
pub fn boot(cluster: &LabCluster, plan: &FleetPlan) -> Result<FleetReport> {
    let kill = |begun: &Started<'_>| {
        let Some(share) = plan.kill_at else {
            return Ok(None);
        };
        let enough = (f64::from(plan.machines) * share).ceil() as usize;
        wait_until("machines to have scripts", plan.timeout, || {
            let over = (begun.over)() || begun.progress.reached(Stage::Script) >= enough;
            Ok(over.then_some(()))
        })?;
        kill_leader(cluster, begun.at, begun.progress).map(Some)
    };
    let (mut report, killed) = boot_while(cluster, plan, kill)?;
    report.killed = killed;
    Ok(report)
}

/// The machines of a run in progress.
pub struct Started<'a> {
    /// When the run started.
    pub at: Instant,
    /// How many machines have passed each stage.
    pub progress: &'a FleetProgress,
    /// Whether all machines have finished.
    pub over: &'a dyn Fn() -> bool,
}

/// Boots machines while a closure of the caller runs. All nodes run again at the end.
pub fn boot_while<T>(
    cluster: &LabCluster,
    plan: &FleetPlan,
    happens: impl FnOnce(&Started<'_>) -> Result<T>,
) -> Result<(FleetReport, T)> {
    ensure!(
        (1..=MACHINES_MAX).contains(&plan.machines),
        "one to {MACHINES_MAX} machines can be played"
    );
    let clients: Vec<LabDhcpClient> = (0..plan.machines)
        .map(|number| LabDhcpClient::numbered(7, number))
        .collect();
    let content = install(cluster, &clients, SUBNET)?;
    let lab = cluster.lab();
    let fleet_host = fleet_host(lab)?;
    for host in cluster.nodes().iter().map(LabNode::host) {
        widen(host)?;
    }
    let progress = Arc::<FleetProgress>::default();
    let began = Instant::now();
    let (results, happened) = std::thread::scope(|scope| {
        let running = scope.spawn(|| run(&fleet_host, plan, &clients, &content, &progress));
        let happened = happens(&Started {
            at: began,
            progress: &progress,
            over: &|| running.is_finished(),
        });
        let results = running.join().map_err(|_| anyhow!("the machines broke"))?;
        anyhow::Ok((results?, happened?))
    })?;
    let (results, repeats) = results;
    let report = FleetReport::new(&results, repeats, None, began.elapsed())?;
    for node in cluster.nodes().iter().filter(|node| !node.is_running()) {
        node.start()?;
    }
    cluster.wait_settled(TIMEOUT)?;
    lab.remove_host(fleet_host)?;
    Ok((report, happened))
}

/// Creates the host that runs the machines and holds their addresses.
pub fn fleet_host(lab: &Lab) -> Result<LabHost> {
    let fleet_host = lab.host(&lab.unique("hall"), Some([10, 77, 0, 5].into()))?;
    widen(&fleet_host)?;
    // The nodes' ARP caches stay valid when the machines start again.
    fleet_host.run("ip", &["link", "set", "dev", "eth0", "address", HOST_MAC])?;
    Ok(fleet_host)
}

/// Tells a host that the whole network of the machines is on its segment.
pub fn widen(host: &LabHost) -> Result<()> {
    host.run("ip", &["route", "replace", NETWORK, "dev", "eth0"])
        .map(drop)
}

/// Uploads the boot files, and creates the machines and further objects.
pub fn install(cluster: &LabCluster, clients: &[LabDhcpClient], objects: &str) -> Result<Content> {
    let content = Content {
        kernel: pattern(KERNEL_SIZE, 1),
        initrd: pattern(INITRD_SIZE, 2),
    };
    for (octets, path) in [(&content.kernel, KERNEL), (&content.initrd, INITRD)] {
        let file = cluster.lab().dir().join(path.replace('/', "-"));
        fs::write(&file, octets).with_context(|| format!("writing {}", file.display()))?;
        content::upload(cluster, &file, path)?;
    }
    let mut documents = vec![objects.to_owned(), TEMPLATE.to_owned(), BOOTENV.to_owned()];
    documents.extend(clients.iter().enumerate().map(|(number, client)| {
        content::machine(&format!("m{number}"), &mac_text(client.mac), "blue")
    }));
    cluster.apply(&documents.join("---\n"))?;
    cluster.wait_settled(TIMEOUT)?;
    Ok(content)
}

/// Pseudo-random bytes, so that a repeated or misplaced block changes the file.
fn pattern(length: usize, seed: u32) -> Vec<u8> {
    let mut state = seed;
    let next = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        state.to_be_bytes()[0]
    };
    std::iter::repeat_with(next).take(length).collect()
}

/// Runs all machines to their end. Returns their results and the DHCP retransmissions.
fn run(
    fleet_host: &LabHost,
    plan: &FleetPlan,
    clients: &[LabDhcpClient],
    content: &Content,
    progress: &Arc<FleetProgress>,
) -> Result<(Vec<MachineResult>, BTreeMap<&'static str, usize>)> {
    let port = Port::Direct(PacketSocket::open(fleet_host)?.only_datagrams()?);
    let segment = Segment::new(&port);
    let end = Instant::now() + plan.timeout;
    // Threads that are started in the host's network namespace inherit it.
    let results = fleet_host.inside(|| {
        std::thread::scope(|scope| {
            let listening = scope.spawn(|| segment.listen());
            let machines: Vec<_> = clients
                .iter()
                .zip(Model::ALL.into_iter().cycle())
                .enumerate()
                .map(|(number, (client, model))| {
                    let machine = Machine {
                        model,
                        client: client.clone(),
                        host: fleet_host,
                        segment: &segment,
                        content,
                        end,
                    };
                    let number = u32::try_from(number).unwrap_or(u32::MAX);
                    let wait = plan.spread * number / plan.machines;
                    scope.spawn(move || {
                        std::thread::sleep(wait);
                        let mut journal = Journal::new(progress);
                        let began = Instant::now();
                        let ended = machine.run(&mut journal);
                        MachineResult::new(&machine, journal, began.elapsed(), ended)
                    })
                })
                .collect();
            let results = machines
                .into_iter()
                .map(|machine| machine.join().map_err(|_| anyhow!("a machine broke")))
                .collect::<Result<Vec<_>>>();
            segment.close();
            let listened = listening
                .join()
                .map_err(|_| anyhow!("the listener broke"))?;
            listened.and(results)
        })
    })?;
    Ok((results, segment.repeats()))
}

fn kill_leader(
    cluster: &LabCluster,
    began: Instant,
    progress: &FleetProgress,
) -> Result<report::Killed> {
    let leader = cluster.wait_leader(TIMEOUT)?;
    let stages = Stage::ALL.map(|stage| (stage, progress.reached(stage)));
    cluster.node(leader).kill()?;
    Ok(report::Killed {
        node: cluster.node(leader).name().to_owned(),
        after: began.elapsed().as_secs_f64(),
        reached: stages.to_vec(),
    })
}
