//! Takes, renews, announces and gives up one virtual IP on this node.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use ipnet::IpNet;
use muster_raft::Cluster;
use muster_storage::Mac;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::address_conflicts::{ASK, AddressConflicts};
use super::choice::{Claim, Lacks, Standing, should_hold};
use super::kernel::{self, VirtualIpPlace};
use super::link::{self, VirtualIpLink};
use super::{EssentialService, FRESH, VirtualIps};
use crate::minority::Minority;

/// The time between two decisions, and between two claims.
pub const TICK: Duration = Duration::from_millis(100);

/// How often the holder renews the address, and how often a node looks at its interfaces.
const RENEW: Duration = Duration::from_millis(250);

/// How often a holder with a quorum announces the address.
const ANNOUNCE: Duration = Duration::from_secs(1);

/// How often a holder with a quorum asks whether another host has the address.
const CHECK: Duration = Duration::from_secs(10);

/// The times of a holder.
struct Holding {
    since: Instant,
    announced: Option<Instant>,
}

pub struct Keeper {
    network: IpNet,
    cluster: Cluster,
    all: VirtualIps,
    minority: Minority,
    /// Why this node cannot hold the address.
    problem: Option<String>,
    link: Option<VirtualIpLink>,
    holding: Option<Holding>,
    wanted_since: Option<Instant>,
    started: Instant,
    looked: Option<Instant>,
    /// The MACs of the nodes, also of those that were removed since. Such a node may not have heard of its removal.
    node_nics: BTreeSet<Mac>,
    /// The MACs of all interfaces of this host. The cluster does not store those of virtual ones without addresses.
    own_macs: BTreeSet<Mac>,
    /// Whether the kernel has refused the routing rule the last time. The log says that once.
    lacks_rule: bool,
}

impl Keeper {
    pub fn new(network: IpNet, cluster: &Cluster, all: &VirtualIps, minority: &Minority) -> Self {
        Self {
            network,
            cluster: cluster.clone(),
            all: all.clone(),
            minority: minority.clone(),
            problem: None,
            link: None,
            holding: None,
            wanted_since: None,
            started: Instant::now(),
            looked: None,
            node_nics: BTreeSet::new(),
            own_macs: BTreeSet::new(),
            lacks_rule: false,
        }
    }

    pub async fn run(mut self, stop: CancellationToken) {
        let address = self.network.addr();
        let is_allowed = blocking(|| Ok(kernel::is_allowed()))
            .await
            .unwrap_or_default();

        let (mut ticks, mut last) = (interval(TICK), Instant::now());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let answer = async {
                match &self.link {
                    Some(link) => link.socket.next().await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = stop.cancelled() => break,
                answer = answer => match answer {
                    Ok((mac, of)) if of == address => self.note_answer(mac),
                    Ok((mac, of)) => self.link.iter_mut().for_each(|it| it.note_neighbour(mac, of)),
                    Err(error) => self.fail(format!("it cannot ask the link: {error}")).await,
                },
                _ = ticks.tick() => {
                    if std::mem::replace(&mut last, Instant::now()).elapsed().as_secs() >= kernel::LIFETIME_SECS.into() {
                        // Another node has it by now, and this one has not heard of that yet.
                        self.give_up("this node was stopped").await;
                        (self.started, self.wanted_since) = (last, None);
                    }
                    self.tick(is_allowed).await;
                }
            }
        }
        self.give_up("it stops, or the settings have changed").await;
        // There may be no rule.
        let _ = blocking(move || kernel::report_closed_ports(address)).await;
    }

    async fn tick(&mut self, is_allowed: bool) {
        let (address, has_quorum) = (self.network.addr(), self.cluster.has_quorum());
        if self.looked.is_none_or(|it| it.elapsed() >= RENEW) {
            self.looked = Some(Instant::now());
            match self.look(is_allowed).await {
                Ok(()) => self.problem = None,
                Err(problem) => self.fail(problem).await,
            }
        }
        let own = Standing {
            linked: self
                .link
                .as_ref()
                .is_some_and(VirtualIpLink::hears_neighbours),
            quorum: has_quorum || self.cluster.caught_up_once() && self.minority.since().is_none(),
            serving: !self.cluster.is_draining(),
            node: self.cluster.node_id(),
        };
        let peers = self.all.of_peers(&self.cluster, address);
        let lacks = self.lacks();
        let own = own.among(&peers, lacks);
        // A node that has just started has not heard its peers yet.
        let is_wanted =
            self.started.elapsed() > FRESH && should_hold(own, self.holding.is_some(), &peers);
        self.act(is_wanted, has_quorum).await;
        let holds = self.holding.is_some() || (self.is_routed() && self.problem.is_none());
        let of_peers = peers
            .iter()
            .filter(|it| it.is_of_holder())
            .filter_map(|it| it.holder);
        let claim = Claim {
            address,
            standing: self.problem.clone().map_or(Ok(own), Err),
            holder: holds.then_some(own).or(of_peers.max()),
            loaders: holds.then(|| self.all.loaders.lock().clone()).flatten(),
            stranger: self.link.as_ref().and_then(|it| it.rivals.stranger),
            lacks,
        };
        self.all.tell(&self.cluster, claim);
    }

    /// What this node would not serve at the address.
    fn lacks(&self) -> Lacks {
        let Some(link) = &self.link else {
            return Lacks::default();
        };
        let serves_dhcp = match link.place.network {
            IpNet::V4(network) => self.cluster.read(|state| {
                let member = state.member(self.cluster.node_id());
                member.is_some_and(|member| {
                    member.identifiers.iter().any(|own| network.contains(own))
                })
            }),
            IpNet::V6(network) => !self
                .all
                .is_closed(EssentialService::Dhcp6, network.addr().into()),
        };
        // It counts by way of the fields that all versions know, because all nodes must rank alike.
        let is_unreachable = self
            .all
            .reachability
            .is_unreachable_in(self.cluster.node_id(), self.network);
        let is_closed = |service| self.all.is_closed(service, self.network.addr());
        Lacks {
            replication: self.cluster.is_left_behind(),
            dhcp: is_unreachable || !serves_dhcp,
            dns: is_closed(EssentialService::Dns),
            tftp: is_unreachable
                || is_closed(EssentialService::Tftp)
                || is_closed(EssentialService::Boot)
                || is_closed(EssentialService::Api),
        }
    }

    /// Whether the site itself puts the address on each host, and a routing daemon announces it.
    fn is_routed(&self) -> bool {
        self.network.prefix_len() == self.network.max_prefix_len()
    }

    /// Checks that this node can hold the address, and renews it if it does.
    async fn look(&mut self, is_allowed: bool) -> Result<(), String> {
        if self.cluster.is_removed() {
            return Err("it was removed from the cluster; stop it".to_owned());
        }
        let (network, address) = (self.network, self.network.addr());
        let host = blocking(move || kernel::look(network)).await;
        let host = host.map_err(|error| format!("it cannot list its interfaces: {error}"))?;
        self.own_macs = host.macs;
        if self.is_routed() {
            if host.has_it && is_allowed {
                self.silence_closed_ports().await;
            }
            let hint = || {
                format!(
                    "its host does not have this routed address; run `ip address add {address}/32 dev lo` there"
                )
            };
            return host.has_it.then_some(()).ok_or_else(hint);
        }
        if !is_allowed {
            return Err("it may not change addresses; give it CAP_NET_ADMIN, as the unit of the package does".to_owned());
        }
        let place = host
            .place
            .ok_or_else(|| format!("it has no working interface in {}", self.network.trunc()))?;
        if host.has_it && self.holding.is_none() {
            return Err("its host has this address from somebody else; remove it there".to_owned());
        }
        if self.link.as_ref().is_none_or(|it| it.place != place) {
            self.give_up("its interface has changed").await;
            let link = VirtualIpLink::open(place);
            self.link = Some(link.map_err(|error| {
                format!("it cannot ask the link, which needs Ethernet and CAP_NET_RAW: {error}")
            })?);
        }
        self.ask_neighbours();
        if self.holding.is_none() {
            return Ok(());
        }
        // Other programs remove what they have not made: systemd-networkd does so with rules and addresses.
        self.silence_closed_ports().await;
        if host.has_it_first {
            // Added again, it comes last. If this fails, the address is gone.
            let _ = blocking(move || place.remove()).await;
        }
        renew(place).await
    }

    /// Asks whether the link works, and notes which NICs may answer as nodes.
    fn ask_neighbours(&mut self) {
        let (own, network) = (self.cluster.node_id(), self.network);
        let node_nics = &mut self.node_nics;
        let neighbours = self.cluster.read(|state| {
            node_nics.extend(state.members().flat_map(|it| it.macs.iter().copied()));
            link::neighbours(state, own, network)
        });
        if let Some(link) = &self.link {
            link.ask_neighbours(&neighbours);
        }
    }

    /// Follows the choice of the nodes, unless the link says otherwise. A node without a quorum cannot tell dead peers
    /// from those that it does not reach, so it gives way to any node that answers there.
    async fn act(&mut self, is_wanted: bool, has_quorum: bool) {
        let (address, now) = (self.network.addr(), Instant::now());
        let Some(link) = &mut self.link else { return };
        if !is_wanted {
            link.rivals = AddressConflicts::asking_from(now);
            self.wanted_since = None;
            return self.give_up("another node holds it").await;
        }
        if !has_quorum {
            link.rivals.ask_by(now + ANNOUNCE);
        }
        link.ask(
            address,
            if self.holding.is_some() {
                CHECK
            } else {
                Duration::ZERO
            },
        );
        let gives_way = link.rivals.node && !has_quorum;
        let Some(holding) = &mut self.holding else {
            let has_asked = self.wanted_since.get_or_insert(now).elapsed() >= ASK;
            if has_asked && !gives_way && link.rivals.stranger.is_none() {
                let place = link.place;
                link.rivals = AddressConflicts::asking_from(now + CHECK);
                self.take(place).await;
            }
            return;
        };
        if gives_way {
            return self
                .give_up("another node answers for it, and this one has no quorum")
                .await;
        }
        // The host of a dead holder answers until its address has expired.
        let pause = if holding.since.elapsed().as_secs() <= 2 {
            ASK
        } else {
            ANNOUNCE
        };
        // Without a quorum, a holder announces only that it has taken the address. A later announcement could draw a
        // client away from the other side of a split, just long enough to begin a transfer that neither side finishes.
        if holding
            .announced
            .is_none_or(|at| has_quorum && at.elapsed() >= pause)
        {
            holding.announced = link.socket.announce(address).ok().map(|()| now);
        }
    }

    fn note_answer(&mut self, mac: Mac) {
        let node = self.cluster.read(|state| {
            state
                .members()
                .find(|it| it.macs.contains(&mac))
                .map(|it| it.id)
        });
        // Another NIC of this host may be on the same link.
        let is_own = node == Some(self.cluster.node_id()) || self.own_macs.contains(&mac);
        let (Some(link), false) = (&mut self.link, is_own) else {
            return;
        };
        // Two nodes that have given way to each other must not try again together.
        let next = Instant::now() + ANNOUNCE.mul_f32(rand::random_range(0.3..1.0));
        if node.is_some() || self.node_nics.contains(&mac) {
            link.rivals.note_node(next);
            return;
        }
        if link.rivals.stranger.is_none() {
            tracing::warn!(address = %self.network.addr(), %mac, "a host that is no node has the virtual IP");
        }
        link.rivals.note_stranger(mac, next);
    }

    async fn take(&mut self, place: VirtualIpPlace) {
        self.silence_closed_ports().await;
        if let Err(problem) = renew(place).await {
            // The other nodes need time to see that, and to take it.
            self.looked = Some(Instant::now() + CHECK);
            return self.fail(problem).await;
        }
        tracing::info!(address = %self.network.addr(), "this node holds the virtual IP");
        // The next tick repeats it.
        let _ = self
            .link
            .as_ref()
            .map(|it| it.socket.announce(self.network.addr()));
        self.holding = Some(Holding {
            since: Instant::now(),
            announced: None,
        });
    }

    async fn silence_closed_ports(&mut self) {
        let address = self.network.addr();
        let added = blocking(move || kernel::silence_closed_ports(address)).await;
        let is_logged = std::mem::replace(&mut self.lacks_rule, added.is_err());
        if let Err(error) = added
            && !is_logged
        {
            tracing::warn!(%address, %error, "cannot add a routing rule; if this node is killed, UEFI may give up a boot");
        }
    }

    async fn fail(&mut self, problem: String) {
        self.give_up(&problem).await;
        if self.problem.as_ref() != Some(&problem) {
            tracing::warn!(address = %self.network.addr(), problem, "this node cannot hold the virtual IP");
        }
        (self.link, self.wanted_since, self.problem) = (None, None, Some(problem));
    }

    async fn give_up(&mut self, why: &str) {
        if let Some((_, place)) = self
            .holding
            .take()
            .zip(self.link.as_ref().map(|it| it.place))
        {
            // If this fails, the address is gone or expires.
            let _ = blocking(move || place.remove()).await;
            tracing::info!(address = %self.network.addr(), why, "this node gives up the virtual IP");
        }
    }
}

async fn renew(place: VirtualIpPlace) -> Result<(), String> {
    let renewed = blocking(move || place.renew()).await;
    renewed.map_err(|error| format!("the kernel refuses the address: {error}"))
}

/// These calls wait for a lock of the kernel, which a driver may hold for long.
async fn blocking<T: Send + 'static>(
    call: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(call).await?
}
