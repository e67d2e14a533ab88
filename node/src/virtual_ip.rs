//! Virtual IPs: addresses that one live node holds, and that another one takes when it fails (ADR 29).
//!
//! Nodes tell each other their [`Claim`]s outside the log, so this works without a quorum. [`choice`] says who should
//! hold an address, [`keeper`] acts on that, [`link`] asks the network, [`rivals`] keeps its answers, and [`kernel`]
//! changes the host.

mod address_conflicts;
mod choice;
mod keeper;
mod kernel;
mod link;
mod neighbor_socket;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use ipnet::IpNet;
use muster_raft::Cluster;
use muster_storage::{NodeId, State};
use muster_types::cluster::{UnableNode, VirtualIp};
use parking_lot::Mutex;
use tokio::time::{Instant, interval, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::gossip::{Gossip as _, received};
use crate::minority::Minority;
use crate::reachability::Reachability;
use choice::Claim;
use keeper::Keeper;

/// A claim counts for this long. Nodes repeat theirs far more often. A slow link adds the time of a retransmission.
const FRESH: Duration = Duration::from_millis(700);

/// How often the settings are read.
const LOOK: Duration = Duration::from_millis(250);

/// How long a node that stops waits for others to take its addresses.
const HAND_OVER: Duration = Duration::from_millis(1500);

/// How long it keeps those that nobody has taken, for its transfers.
const WIND_DOWN: Duration = Duration::from_secs(4);

/// How long the nodes may take to choose the holder of a new address, and to ask the link whether it is free.
const CHOOSING: Duration = Duration::from_secs(5);

/// The most names of loaders in a claim.
const LOADERS_MAX: usize = 48;

/// What the nodes have last said about each address, this one too. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct VirtualIps {
    claims: Arc<Mutex<Claims>>,
    /// The files in the loader directory of this node.
    loaders: Arc<Mutex<Option<Vec<String>>>>,
    /// The addresses at which a service of this node does not answer.
    closed: Arc<Mutex<BTreeMap<EssentialService, BTreeSet<IpAddr>>>>,
    /// When this node began to keep each address.
    began: Arc<Mutex<BTreeMap<IpNet, Instant>>>,
    reachability: Reachability,
}

/// A service without whose port a node goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EssentialService {
    /// Port 8092.
    Api,
    /// Port 8091.
    Boot,
    /// Port 547.
    Dhcp6,
    /// Port 53.
    Dns,
    /// Port 69.
    Tftp,
}

/// Each claim with the time at which it expires.
type Claims = BTreeMap<(IpAddr, NodeId), (Claim, Instant)>;

impl VirtualIps {
    /// Which nodes machines reach. One that they do not reach leaves the addresses to the others.
    pub fn reachability(&self) -> &Reachability {
        &self.reachability
    }

    /// The addresses of the settings, whoever holds them. This node takes none that is not here yet.
    pub fn addresses(&self) -> BTreeSet<IpAddr> {
        self.began.lock().keys().map(IpNet::addr).collect()
    }

    /// Whether an address is one of them.
    pub fn contains(&self, address: IpAddr) -> bool {
        let began = self.began.lock();
        began.keys().any(|network| network.addr() == address)
    }

    /// Whether a live node holds an address.
    pub fn is_held(&self, address: IpAddr) -> bool {
        let claims = self.claims.lock();
        fresh(&claims, address).any(|(_, claim)| claim.holder.is_some())
    }

    /// Whether its holder is known to lack a file in its loader directory.
    pub fn holder_lacks(&self, address: IpAddr, name: &str) -> bool {
        let claims = self.claims.lock();
        fresh(&claims, address)
            .filter_map(|(_, it)| it.loaders.as_ref())
            .any(|files| files.iter().all(|it| it != name))
    }

    /// Sets the files in the loader directory of this node.
    pub fn set_loaders(&self, names: Vec<String>) {
        *self.loaders.lock() = (names.len() <= LOADERS_MAX).then_some(names);
    }

    /// Sets the addresses at which a service of this node does not answer. It leaves them to nodes at which it does.
    pub fn set_closed(&self, service: EssentialService, addresses: BTreeSet<IpAddr>) {
        self.closed.lock().insert(service, addresses);
    }

    fn is_closed(&self, service: EssentialService, address: IpAddr) -> bool {
        let closed = self.closed.lock();
        closed
            .get(&service)
            .is_some_and(|addresses| addresses.contains(&address))
    }

    /// Whether this node holds it.
    pub fn is_held_by(&self, node: NodeId, address: IpAddr) -> bool {
        let claims = self.claims.lock();
        fresh(&claims, address).any(|(of, claim)| of == node && claim.is_of_holder())
    }

    /// All addresses of the settings, with their holders.
    pub fn status(&self, state: &State) -> Vec<VirtualIp> {
        let name = |node: NodeId| {
            state
                .member(node)
                .map_or_else(|| node.to_string(), |it| it.name.clone())
        };
        let claims = self.claims.lock();
        let status = |network: &IpNet| {
            let claims = || fresh(&claims, network.addr());
            let unable = |(node, claim): (NodeId, &Claim)| {
                Some(UnableNode {
                    node: name(node),
                    why: claim.standing.clone().err()?,
                })
            };
            VirtualIp {
                address: network.to_string(),
                holders: claims()
                    .filter(|(_, it)| it.is_of_holder())
                    .map(|(node, _)| name(node))
                    .collect(),
                unable: claims().filter_map(unable).collect(),
                other_host: claims().find_map(|(_, it)| Some(it.stranger?.to_string())),
            }
        };
        state.virtual_ips().iter().map(status).collect()
    }

    /// The addresses that are so new to this node that they need not have a holder yet.
    pub fn new_ones(&self, state: &State) -> Vec<String> {
        let began = self.began.lock();
        let is_new = |network: &&IpNet| began.get(network).is_none_or(|at| at.elapsed() < CHOOSING);
        state
            .virtual_ips()
            .iter()
            .filter(is_new)
            .map(IpNet::to_string)
            .collect()
    }

    /// Waits a moment, until this node holds no address that another one could take. It must be draining.
    pub async fn handed_over(&self, own: NodeId) {
        let has_successor = || {
            let claims = self.claims.lock();
            claims.iter().any(|((address, node), (claim, _))| {
                // All nodes hold a routed address.
                let succeeds = |(peer, it): (NodeId, &Claim)| peer != own && it.is_of_successor();
                *node == own && claim.is_of_holder() && fresh(&claims, *address).any(succeeds)
            })
        };
        let end = Instant::now() + HAND_OVER;
        while has_successor() && Instant::now() < end {
            sleep(keeper::TICK / 2).await;
        }
    }

    /// Keeps the addresses of the settings until `stop` and the end of running transfers, and then removes them from this
    /// host.
    pub async fn run(self, cluster: Cluster, minority: Minority, stop: CancellationToken) {
        let (mut keepers, tasks) = (BTreeMap::new(), TaskTracker::new());
        let (mut looks, mut claims) = (interval(LOOK), received(&cluster));
        let wound_down = async {
            while cluster.is_draining() && cluster.transfers().running() > 0 {
                sleep(keeper::TICK).await;
            }
        };
        let mut end = std::pin::pin!(async {
            stop.cancelled().await;
            timeout(WIND_DOWN, wound_down).await
        });
        loop {
            tokio::select! {
                _ = &mut end => break,
                Some((node, claim)) = claims.next() => self.note(&cluster, node, claim),
                _ = looks.tick() => {
                    let wanted = cluster.read(State::virtual_ips);
                    keepers.retain(|network, _| wanted.contains(network));
                    self.began.lock().retain(|network, _| wanted.contains(network));
                    for network in wanted {
                        self.began.lock().entry(network).or_insert_with(Instant::now);
                        // A witness only listens, so that it can name the holders.
                        if cluster.is_witness() {
                            continue;
                        }
                        keepers.entry(network).or_insert_with(|| {
                            let stop = CancellationToken::new();
                            tasks.spawn(Keeper::new(network, &cluster, &self, &minority).run(stop.clone()));
                            stop.drop_guard()
                        });
                    }
                    self.claims.lock().retain(|_, (_, expiry)| Instant::now() < *expiry);
                }
            }
        }
        drop(keepers);
        tasks.close();
        tasks.wait().await;
    }

    fn note(&self, cluster: &Cluster, node: NodeId, claim: Claim) {
        let expiry = Instant::now() + FRESH + cluster.latency().for_retransmission();
        self.claims
            .lock()
            .insert((claim.address, node), (claim, expiry));
    }

    /// Notes the claim of this node, and sends it to the others.
    fn tell(&self, cluster: &Cluster, claim: Claim) {
        claim.tell(cluster);
        self.note(cluster, cluster.node_id(), claim);
    }

    /// The claims of live peers.
    fn of_peers(&self, cluster: &Cluster, address: IpAddr) -> Vec<Claim> {
        let peers = cluster.peers();
        let is_live = |node| peers.iter().any(|it| it.id == node && it.live && !it.own);
        let claims = self.claims.lock();
        let live = fresh(&claims, address).filter(|(node, _)| is_live(*node));
        live.map(|(_, claim)| claim.clone()).collect()
    }
}

fn fresh(claims: &Claims, address: IpAddr) -> impl Iterator<Item = (NodeId, &Claim)> {
    let all = claims.range((address, NodeId(0))..=(address, NodeId(u64::MAX)));
    all.filter(|(_, (_, expiry))| Instant::now() < *expiry)
        .map(|((_, node), (claim, _))| (*node, claim))
}
