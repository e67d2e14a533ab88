//! Outages of a node or of links, while DHCP clients run.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use clap::ValueEnum;
use parking_lot::Mutex;

use crate::checks::invariant;
use crate::clients::dhcp::load::DhcpLoadOutcome;
use crate::clients::dhcp::stream::{DhcpStreamReport, Phase, Stream};
use crate::clients::dhcp::{LabDhcpClient, Port};
use crate::clients::ethernet::mac_text;
use crate::faults::network::{self, NetworkFault};
use crate::lab::cluster::LabCluster;

/// How long a cluster may take to recover.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A kind of outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Outage {
    /// SIGKILL of the node that answered last
    KillAnswering,
    /// SIGKILL of the leader
    KillLeader,
    /// SIGKILL of a follower
    KillFollower,
    /// The network of the leader is gone
    CutLeader,
    /// The network of a follower is gone
    CutFollower,
    /// The leader and the others do not reach each other; clients reach all
    Split,
}

/// An active outage.
#[derive(Debug)]
#[must_use = "the links are whole again when it is dropped"]
pub struct Ongoing {
    killed: Option<usize>,
    faults: Vec<NetworkFault>,
}

impl Outage {
    /// The name of the outage in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::KillAnswering => "answering node killed",
            Self::KillLeader => "leader killed",
            Self::KillFollower => "follower killed",
            Self::CutLeader => "leader cut off",
            Self::CutFollower => "follower cut off",
            Self::Split => "leader split from the others",
        }
    }

    /// Begins the outage. `answering` is the server identifier of the last ACK.
    pub fn begin(self, cluster: &LabCluster, answering: Option<Ipv4Addr>) -> Result<Ongoing> {
        let leader = cluster.wait_leader(TIMEOUT)?;
        let followers = || (0..cluster.nodes().len()).filter(|index| *index != leader);
        let follower = || followers().next().context("the leader is alone");
        let host = |index: usize| cluster.node(index).host();
        let kill = |index: usize| -> Result<Ongoing> {
            cluster.node(index).kill()?;
            Ok(Ongoing {
                killed: Some(index),
                faults: Vec::new(),
            })
        };
        let lose = |faults: Result<Vec<NetworkFault>>| -> Result<Ongoing> {
            Ok(Ongoing {
                killed: None,
                faults: faults?,
            })
        };
        match self {
            Self::KillAnswering => {
                let answering = answering.and_then(|address| cluster.node_at(address));
                kill(answering.context("nobody has answered yet")?)
            }
            Self::KillLeader => kill(leader),
            Self::KillFollower => kill(follower()?),
            Self::CutLeader => lose(network::cut(host(leader)).map(|cut| vec![cut])),
            Self::CutFollower => lose(network::cut(host(follower()?)).map(|cut| vec![cut])),
            Self::Split => lose(
                followers()
                    .map(|other| network::cut_between(host(leader), host(other)))
                    .collect(),
            ),
        }
    }
}

/// Runs clients during one outage after the other. Each lasts `each`, with as long before and after. Fails if an
/// acknowledged lease is lost.
pub fn run_all(
    cluster: &LabCluster,
    port: &Port,
    stream: &Stream,
    clients: impl Iterator<Item = LabDhcpClient> + Send,
    outages: &[Outage],
    each: Duration,
    watch: &mut (dyn FnMut(&DhcpLoadOutcome) + Send),
) -> Result<DhcpStreamReport> {
    let over = AtomicBool::new(false);
    let answering: Mutex<Option<Ipv4Addr>> = Mutex::default();
    let (outcome, phases) = std::thread::scope(|scope| {
        let running = scope.spawn(|| {
            stream.run(port, clients, |outcome| {
                watch(outcome);
                let server = outcome.given.last().and_then(|given| given.server);
                *answering.lock() = server;
                over.load(Ordering::Relaxed)
            })
        });
        let phases = break_in_turn(cluster, outages, each, &answering);
        over.store(true, Ordering::Relaxed);
        let outcome = running.join().map_err(|_| anyhow!("the clients broke"))??;
        anyhow::Ok((outcome, phases?))
    })?;
    let report = stream.report(&outcome, &phases)?;
    invariant::one_owner_everywhere(cluster)?;
    let bound = invariant::bound(cluster.running().next().context("no node runs")?)?;
    let lost = outcome.given.iter().find(|given| {
        let owner = bound.get(&given.address).map(|(mac, _)| mac);
        !owner.is_some_and(|owner| *owner == mac_text(given.mac))
    });
    ensure!(
        lost.is_none(),
        "{lost:?} was acknowledged and is lost\n{report}"
    );
    Ok(report)
}

fn break_in_turn(
    cluster: &LabCluster,
    outages: &[Outage],
    each: Duration,
    answering: &Mutex<Option<Ipv4Addr>>,
) -> Result<Vec<Phase>> {
    let mut phases = Vec::new();
    let mut enter = |name: &str| {
        phases.push(Phase {
            name: name.to_owned(),
            from: Instant::now(),
        });
    };
    enter("steady");
    thread::sleep(each);
    for outage in outages {
        let last = *answering.lock();
        enter(outage.name());
        let ongoing = outage.begin(cluster, last)?;
        thread::sleep(each);
        enter("and back");
        ongoing.end(cluster)?;
        thread::sleep(each);
    }
    Ok(phases)
}

impl Ongoing {
    /// Ends the outage, and waits for the cluster to recover.
    pub fn end(self, cluster: &LabCluster) -> Result<()> {
        self.faults.into_iter().for_each(NetworkFault::heal);
        if let Some(index) = self.killed {
            cluster.node(index).start()?;
        }
        cluster.wait_settled(TIMEOUT)
    }
}
