//! Whether machines reach the boot services of each node (ADR 39).
//!
//! A node cannot see its own firewall or VLAN. So its peers [`probe`] it in the machines' [`networks`], and tell each other
//! what has answered. Each node draws the same [`verdict`] from that. Nothing is written.

mod networks;
pub(crate) mod probe;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use ipnet::IpNet;
use muster_raft::{Cluster, ServedNetwork};
use muster_storage::NodeId;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::gossip::{Gossip as _, received};
use networks::BootNetwork;
use probe::BootService;
use verdict::ProbeReport;
pub use verdict::Unreachable;

/// The time of a round of probes, and of each probe on a fast link.
const ROUND: Duration = Duration::from_secs(1);
/// Rounds take longer on a site with many networks, so that a node sends no more probes than this in a second.
const PROBES_PER_ROUND: usize = 32;
/// A service is silent after so many probes in a row have failed.
const FAILURES: u32 = 3;

/// A service at one address of a peer.
type ProbeTarget = (BootService, SocketAddr);

/// What the probes of all nodes have found. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Reachability(Arc<Mutex<ProbeResults>>);

#[derive(Debug, Default)]
struct ProbeResults {
    networks: Vec<BootNetwork>,
    /// The last report of each live node, this one too.
    reports: BTreeMap<NodeId, ProbeReport>,
    unreachable: Vec<Unreachable>,
}

impl Reachability {
    /// The nodes that machines do not reach, each with the cause.
    pub fn unreachable(&self) -> Vec<Unreachable> {
        self.0.lock().unreachable.clone()
    }

    /// Whether machines do not reach a node at its address in this network.
    pub fn is_unreachable_in(&self, node: NodeId, network: IpNet) -> bool {
        let results = self.0.lock();
        results
            .unreachable
            .iter()
            .any(|found| found.node == node && network.contains(&found.address))
    }

    /// Probes the peers, and takes their reports. Never ends.
    pub async fn run(self, cluster: Cluster, tftp_port: u16) {
        tokio::join!(
            self.take_reports(&cluster),
            self.probe_peers(&cluster, tftp_port)
        );
    }

    async fn take_reports(&self, cluster: &Cluster) {
        let mut reports = received(cluster);
        while let Some((node, report)) = reports.next().await {
            self.note(cluster, node, report);
        }
    }

    async fn probe_peers(&self, cluster: &Cluster, tftp_port: u16) {
        let mut failures = BTreeMap::<ProbeTarget, u32>::new();
        loop {
            let targets = self.begin_round(cluster);
            let round = sleep(ROUND * (1 + targets.len() / PROBES_PER_ROUND) as u32);
            let patience = ROUND + cluster.latency().for_retransmission();
            let probes = targets
                .iter()
                .map(|(service, socket)| service.answers(*socket, patience));
            let answers = join_all(probes).await;
            failures.retain(|target, _| targets.contains(target));
            let mut report = ProbeReport {
                tftp_port,
                without_carrier: self.addresses_without_carrier().await,
                ..ProbeReport::default()
            };
            for ((service, socket), has_answered) in targets.into_iter().zip(answers) {
                let count = failures.entry((service, socket)).or_default();
                *count = if has_answered {
                    0
                } else {
                    count.saturating_add(1)
                };
                if has_answered {
                    report.answered.insert((service, socket.ip()));
                } else if *count >= FAILURES {
                    report.silent.insert((service, socket.ip()));
                }
            }
            report.tell(cluster);
            self.note(cluster, cluster.node_id(), report);
            round.await;
        }
    }

    /// Reads the networks again, and returns what to probe. A peer that sends no report is too old to answer probes.
    fn begin_round(&self, cluster: &Cluster) -> BTreeSet<ProbeTarget> {
        let mut peers = cluster.peers();
        peers.retain(|peer| peer.live);
        let is_live = |node: NodeId| peers.iter().any(|peer| peer.id == node);
        let networks = cluster.read(|state| networks::of(state, is_live));
        let mut results = self.0.lock();
        results.reports.retain(|node, _| is_live(*node));
        let mut targets = BTreeSet::new();
        for network in networks
            .iter()
            .filter(|network| network.nodes.contains_key(&cluster.node_id()))
        {
            for peer in peers.iter().filter(|peer| !peer.own) {
                if let (Some(address), Some(report)) =
                    (network.nodes.get(&peer.id), results.reports.get(&peer.id))
                {
                    targets.insert((
                        BootService::Tftp,
                        SocketAddr::new(*address, report.tftp_port),
                    ));
                    targets.insert((BootService::Http, SocketAddr::new(*address, peer.boot_port)));
                }
            }
        }
        results.networks = networks;
        targets
    }

    async fn addresses_without_carrier(&self) -> BTreeSet<IpAddr> {
        if self.0.lock().networks.is_empty() {
            return BTreeSet::new();
        }
        // The call waits for a lock of the kernel.
        tokio::task::spawn_blocking(probe::addresses_without_carrier)
            .await
            .unwrap_or_default()
    }

    fn note(&self, cluster: &Cluster, node: NodeId, report: ProbeReport) {
        let (unreachable, served) = {
            let mut results = self.0.lock();
            results.reports.insert(node, report);
            results.unreachable = verdict::judge(&results.networks, &results.reports);
            let served = results.networks.iter().map(|network| ServedNetwork {
                name: network.name(),
                nodes: verdict::serving(network, &results.unreachable),
            });
            (results.unreachable.clone(), served.collect())
        };
        cluster.set_served_networks(served);
        let addresses = cluster.read(|state| {
            unreachable
                .iter()
                .map(|found| found.address_in_scripts(state))
                .collect()
        });
        cluster.unreachable_addresses().set(addresses);
    }
}
