//! Finds network paths that only half work.
//!
//! Status messages are small, and one connection carries them both ways. So a peer looks live behind a firewall that
//! blocks its port, and behind a switch port whose MTU is too small. Each node therefore sends each live peer a large
//! probe every second, on a connection of its own. The probes also measure the round trips.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::node::{Health, HealthState, LocalNode, View};
use crate::peer::{CONNECT_TIMEOUT, DialFailure, SideChannel};
use crate::wire::proto::{PathProblem, ProbeRequest};

/// Between two probes of a path that works.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// Between two probes after a failure.
const PROBE_AGAIN: Duration = Duration::from_millis(250);
/// Longer than a dial may take, so that a failed dial tells its cause.
const PROBE_TIMEOUT: Duration = CONNECT_TIMEOUT.saturating_add(Duration::from_millis(200));
/// A probe that has no answer after so long is repeated on a new connection, while it keeps running.
const PROBE_LATE: Duration = Duration::from_millis(400);
/// Both deadlines grow by so many round trips, because a link that is full loses several packets of a probe.
const PROBE_ROUND_TRIPS: u32 = 12;
/// More than fits into a jumbo frame.
static PADDING: [u8; 10_000] = [0; 10_000];

/// A path between two live nodes that does not work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokenPath {
    /// The node that has sent the probe.
    pub from: u64,
    pub to: u64,
    problem: PathProblem,
}

impl BrokenPath {
    /// Whether the path begins or ends at this node.
    pub fn touches(&self, node: u64) -> bool {
        self.from == node || self.to == node
    }

    /// Whether the path is between these two nodes, in either direction.
    pub fn connects(&self, one: u64, other: u64) -> bool {
        one != other && self.touches(one) && self.touches(other)
    }

    /// The verdict on a node that needs this path.
    pub fn health(&self, node: &LocalNode) -> Health {
        let (from, to) = (node.name_of(self.from), node.name_of(self.to));
        match self.problem {
            PathProblem::PortBlocked => {
                let address = if self.to == node.id.0 {
                    node.options.peer_address().to_string()
                } else {
                    node.links.address_of(self.to).unwrap_or_default()
                };
                let port = address.rsplit(':').next().unwrap_or_default();
                let reason = format!(
                    "{from} hears from {to}, but cannot connect to it at {address}; open TCP port {port} of {to} in the firewall"
                );
                Health::new(HealthState::PortBlocked, reason)
            }
            PathProblem::LargePacketsLost => {
                let reason = format!(
                    "small packets get from {from} to {to}, but large ones are lost; check that their NICs and the switch \
                     ports between them have the same MTU, and that the link is not overloaded"
                );
                Health::new(HealthState::LargePacketsLost, reason)
            }
        }
    }
}

/// The connection of a probe that has worked. Or else the problem of the path, if the failure shows one.
type ProbeResult = Result<SideChannel, Option<PathProblem>>;

/// What the probes of this node and of its peers have found.
pub struct Paths {
    node: Arc<LocalNode>,
    /// By the peer that this node has probed.
    problems: Mutex<BTreeMap<u64, PathProblem>>,
}

impl Paths {
    pub(super) fn new(node: &Arc<LocalNode>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            problems: Mutex::default(),
        })
    }

    /// What this node tells its peers.
    pub(super) fn report(&self) -> BTreeMap<u64, i32> {
        let problems = self.problems.lock();
        problems
            .iter()
            .map(|(peer, problem)| (*peer, i32::from(*problem)))
            .collect()
    }

    /// All broken paths between nodes that are live.
    pub fn broken(&self, view: &View) -> Vec<BrokenPath> {
        let node = &self.node;
        let mut reports = vec![(node.id.0, self.report())];
        for peer in view.nodes.keys() {
            let told = node
                .peers
                .live_contact(*peer)
                .and_then(|contact| contact.status.replication);
            reports.extend(told.map(|told| (*peer, told.broken_paths)));
        }
        let mut broken = Vec::new();
        for (from, problems) in reports {
            for (to, problem) in problems {
                let is_live = to == node.id.0 || node.peers.is_live(to);
                if is_live && let Ok(problem) = PathProblem::try_from(problem) {
                    broken.push(BrokenPath { from, to, problem });
                }
            }
        }
        broken
    }

    /// A broken path that this node cannot do without. A follower needs the leader, and any other node a quorum.
    pub(super) fn blocking_replication(&self, view: &View) -> Option<BrokenPath> {
        let own = self.node.id.0;
        let mut broken = self.broken(view);
        broken.retain(|path| path.touches(own));
        let path_to = |peer: u64| broken.iter().find(|path| path.touches(peer)).copied();
        if let (false, Some(leader)) = self.node.leadership() {
            return path_to(leader);
        }
        let is_usable =
            |peer| peer == own || (self.node.peers.is_live(peer) && path_to(peer).is_none());
        broken
            .first()
            .copied()
            .filter(|_| !view.is_quorum(is_usable))
    }

    /// Probes the path to a peer whenever the peer is live. Never ends.
    pub async fn watch(&self, peer: u64) {
        let mut channel = None;
        let mut has_failed = false;
        loop {
            sleep(if has_failed { PROBE_AGAIN } else { PROBE_EVERY }).await;
            let mut problem = None;
            if self.node.peers.is_live(peer) {
                match self.probe_twice(peer, channel.take()).await {
                    Ok(working) => channel = Some(working),
                    Err(found) => problem = found.filter(|_| self.node.peers.is_live(peer)),
                }
            }
            // A link that has just become full loses probes, but is not broken. Once a few failures have been noted as
            // measurements, the deadlines allow for its round trip, and the next failure counts.
            let is_new = problem.is_some() && !has_failed;
            if is_new && let Some(round_trip) = self.node.peers.sudden_round_trip(peer) {
                self.node.peers.note_round_trip(peer, round_trip);
                continue;
            }
            has_failed = problem.is_some();
            match problem {
                Some(problem) => self.problems.lock().insert(peer, problem),
                None => self.problems.lock().remove(&peer),
            };
        }
    }

    /// One failure may be a restart or a lost packet, and only a new connection shows the cause.
    async fn probe_twice(&self, peer: u64, open: Option<SideChannel>) -> ProbeResult {
        let mut first = std::pin::pin!(self.probe(peer, open));
        match timeout(PROBE_LATE + self.allowance(peer), &mut first).await {
            Ok(Err(Some(_))) => {
                sleep(PROBE_AGAIN).await;
                self.probe(peer, None).await
            }
            Ok(result) => result,
            Err(_) => tokio::select! {
                biased;
                Ok(working) = first => Ok(working),
                second = self.probe(peer, None) => second,
            },
        }
    }

    fn allowance(&self, peer: u64) -> Duration {
        self.node.peers.latency_to(peer).round_trip * PROBE_ROUND_TRIPS
    }

    /// Sends one probe, on a new connection unless one is open.
    async fn probe(&self, peer: u64, open: Option<SideChannel>) -> ProbeResult {
        // The time of a new connection includes its handshakes.
        let began = open.is_some().then(Instant::now);
        let mut channel = match open {
            Some(open) => open,
            None => self.node.links.side_channel(peer, None).map_err(|_| None)?,
        };
        let padding = Bytes::from_static(&PADDING);
        let call = channel.client.probe(ProbeRequest { padding });
        let result = timeout(PROBE_TIMEOUT + self.allowance(peer), call).await;
        match (result, channel.gate.failure()) {
            (_, Some(DialFailure::Refused | DialFailure::Unreachable)) => {
                Err(Some(PathProblem::PortBlocked))
            }
            (Err(_), _) | (_, Some(DialFailure::HandshakeTimeout)) => {
                Err(Some(PathProblem::LargePacketsLost))
            }
            (Ok(Err(_)), _) => Err(None),
            (Ok(Ok(_)), _) => {
                if let Some(began) = began {
                    self.node.peers.note_round_trip(peer, began.elapsed());
                }
                Ok(channel)
            }
        }
    }
}
