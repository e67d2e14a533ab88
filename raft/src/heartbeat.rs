//! Peers tell each other how they are, several times a second, on one stream for each direction of
//! dialling. Small messages of their services (gossip) travel on the same streams.

mod dialler;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt};
use muster_storage::{NodeId, State};
use parking_lot::Mutex;
use tokio::sync::{broadcast, watch};
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

use crate::artifacts::Artifacts;
use crate::digests;
use crate::drain::Drain;
use crate::fork::ForkGuard;
use crate::health::HealthMonitor;
use crate::leadership::ended_leader;
use crate::lease_promises::LeasePromises;
use crate::membership::learn_addresses;
use crate::node::{Health, LocalNode, View};
use crate::rollback::Rollback;
use crate::tls::PeerTrust;
use crate::wire::proto;
use crate::wire::proto::beat::Beat as Kind;
use dialler::PeerDialler;

/// Between two statuses.
const BEAT: Duration = Duration::from_millis(200);
/// Between two attempts to reach a peer, and two looks for silent ones.
const LOOK: Duration = Duration::from_millis(100);
/// Gossip travels on the stream that its sender has dialled. When that has been silent for so long, it takes the one
/// that the peer has dialled.
const GOSSIP_DETOUR: Duration = Duration::from_millis(450);
/// A gossip message is small or is not sent.
const GOSSIP_MAX: usize = 16 << 10;
/// Gossip that a slow listener may fall behind by.
const GOSSIP_BACKLOG: usize = 4096;

/// The parts of a node that contribute to its status, or need the statuses of its peers.
pub struct StatusSources {
    pub node: Arc<LocalNode>,
    pub drain: Arc<Drain>,
    pub artifacts: Arc<Artifacts>,
    pub promises: Arc<LeasePromises>,
    pub health: Arc<HealthMonitor>,
    pub rollback: Arc<Rollback>,
    pub fork_guard: Arc<ForkGuard>,
    pub trust: PeerTrust,
}

/// Tells peers how this node is, and hears how they are.
pub struct Heartbeats {
    sources: StatusSources,
    /// When each peer last answered on the stream that this node has dialled.
    answered: Mutex<BTreeMap<u64, Instant>>,
    /// What is to be gossiped to peers.
    gossip_out: broadcast::Sender<Bytes>,
    /// What peers gossip.
    gossip_in: broadcast::Sender<(NodeId, Bytes)>,
}

impl Heartbeats {
    /// Nothing is said yet.
    pub fn new(sources: StatusSources) -> Arc<Self> {
        Arc::new(Self {
            sources,
            answered: Mutex::default(),
            gossip_out: broadcast::Sender::new(GOSSIP_BACKLOG),
            gossip_in: broadcast::Sender::new(GOSSIP_BACKLOG),
        })
    }

    /// Tells all reachable peers something small, at once and without any promise.
    pub fn gossip(&self, message: Bytes) {
        if message.len() <= GOSSIP_MAX {
            // There may be no peer.
            let _ = self.gossip_out.send(message);
        }
    }

    /// What peers gossip from now on.
    pub fn gossips(&self) -> broadcast::Receiver<(NodeId, Bytes)> {
        self.gossip_in.subscribe()
    }

    /// How this node is. It never waits for the state, because peers take silence for death.
    fn status(&self) -> proto::Beat {
        let node = &self.sources.node;
        let progress = *node.progress.borrow();
        let fault = node.fault();
        let marks = digests::told(node);
        let ended = ended_leader(node).unwrap_or(0);
        let view = node.exact_view();
        let vouch = self.sources.promises.vouch_lately();
        let status = proto::Status {
            revision: progress.revision.0,
            applied: progress.applied,
            leader: view.leader.unwrap_or(0),
            quorum: fault.is_none() && view.leads_quorum(node.id.0),
            version: node.options.version.clone(),
            last_log: view.last_log,
            wall: node.memory.clock().wall(),
            time: node.memory.clock().now().unwrap_or(0),
            marks,
            // A node that does not take part any more counts as dead, and says why.
            fault: fault.unwrap_or_default(),
            draining: *node.draining.borrow(),
            ended,
            transfers: Some(self.sources.drain.transfers.running()),
            vouch: Some(vouch.message()),
            holdings: Some(self.sources.artifacts.mark()),
            address: node.options.peer_address().to_string(),
            replication: Some(self.sources.health.report(&view)),
            synced_revision: self.sources.promises.synced_revision().0,
            echo: Some(node.peers.echo()),
            measurements: Some(node.measurements_of(node.id.0).into()),
        };
        proto::Beat {
            beat: Some(Kind::Status(status)),
        }
    }

    /// Takes what a peer said.
    fn take(&self, from: u64, beat: proto::Beat) {
        match beat.beat {
            Some(Kind::Status(status)) => {
                if status.time != 0 {
                    self.sources.node.memory.clock().learn(status.time);
                }
                if let Some(mark) = status.holdings {
                    self.sources.artifacts.heard(from, mark);
                }
                self.sources.fork_guard.check_status(from, &status);
                self.sources.rollback.heard(from, &status);
                learn_addresses(&self.sources.node, &status);
                self.sources.node.peers.heard(from, status);
            }
            Some(Kind::Gossip(bytes)) if bytes.len() <= GOSSIP_MAX => {
                // Nobody may be listening.
                let _ = self.gossip_in.send((NodeId(from), bytes));
            }
            _ => {}
        }
    }

    /// Answers a peer that dialled, for as long as `still` takes it for a member.
    pub fn answer(
        self: &Arc<Self>,
        from: u64,
        mut arriving: Streaming<proto::Beat>,
        still: impl Fn() -> Result<(), Status> + Send + 'static,
    ) -> Pin<Box<dyn Stream<Item = Result<proto::Beat, Status>> + Send>> {
        // What it says makes it live here, and a live peer may be asked something.
        if let Ok(link) = self.sources.node.links.to(from) {
            link.gate.open();
        }
        let listener = Arc::clone(self);
        let (ended, end) = tokio::sync::oneshot::channel::<Status>();
        self.sources.node.spawn(async move {
            while let Ok(Some(beat)) = arriving.message().await {
                if let Err(status) = still() {
                    // The stream may have ended already.
                    let _ = ended.send(status);
                    return;
                }
                listener.take(from, beat);
            }
        });
        let end = end.shared();
        let last = futures::stream::once(end.clone())
            .filter_map(|status| std::future::ready(status.ok().map(Err)));
        let beats = beats(Arc::clone(self), from, Direction::Answered);
        Box::pin(beats.map(Ok).take_until(end).chain(last))
    }

    /// Keeps a dialler for every other member, and looks after what peers have said.
    pub async fn run(self: Arc<Self>) {
        let node = &self.sources.node;
        let mut diallers: BTreeMap<u64, CancellationToken> = BTreeMap::new();
        let mut ticks = interval(LOOK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                () = node.stop.cancelled() => return,
                _ = ticks.tick() => {}
            }
            node.peers.refresh();
            node.refresh_latency();
            node.minority.note(node.has_quorum());
            digests::compare(node, &self.sources.drain);
            if let Some(set_back) = node.memory.read_unless_busy(State::time_set_back) {
                node.memory.clock().watch(set_back);
            }
            let members: BTreeSet<u64> =
                node.members().into_iter().map(|member| member.0).collect();
            for peer in members.iter().filter(|peer| **peer != node.id.0) {
                diallers.entry(*peer).or_insert_with(|| {
                    let stop = node.stop.child_token();
                    node.spawn(Arc::clone(&self).watch_peer(*peer, stop.clone()));
                    stop
                });
            }
            diallers.retain(|peer, stop| {
                let present = members.contains(peer);
                if !present {
                    stop.cancel();
                    node.peers.forget(*peer);
                    self.sources.artifacts.forget(*peer);
                    self.sources.rollback.forget(*peer);
                    self.answered.lock().remove(peer);
                    node.links.forget(*peer);
                }
                present
            });
        }
    }

    /// Dials and probes a peer until it leaves the cluster.
    async fn watch_peer(self: Arc<Self>, peer: u64, stop: CancellationToken) {
        tokio::select! {
            () = stop.cancelled() => {}
            () = PeerDialler::new(&self, peer).run() => {}
            () = self.sources.health.paths.watch(peer) => {}
        }
    }
}

/// Who has opened a stream.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Dialled,
    Answered,
}

/// What this node sends to one peer on one stream.
struct BeatSource {
    pulse: Arc<Heartbeats>,
    peer: u64,
    direction: Direction,
    ticks: Interval,
    gossip: broadcast::Receiver<Bytes>,
    view: watch::Receiver<Arc<View>>,
    leads: bool,
    draining: watch::Receiver<bool>,
    health: watch::Receiver<Health>,
    live: watch::Receiver<Vec<u64>>,
}

/// Statuses for ever, with what is gossiped in between.
fn beats(
    pulse: Arc<Heartbeats>,
    peer: u64,
    direction: Direction,
) -> impl Stream<Item = proto::Beat> + Send {
    let node = Arc::clone(&pulse.sources.node);
    let mut ticks = interval(BEAT);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut view = node.view.clone();
    let leads = view.borrow_and_update().leader == Some(node.id.0);
    let source = BeatSource {
        peer,
        direction,
        ticks,
        gossip: pulse.gossip_out.subscribe(),
        view,
        leads,
        draining: node.draining.subscribe(),
        health: node.health.subscribe(),
        live: node.peers.live(),
        pulse,
    };
    futures::stream::unfold(source, |mut source| async move {
        Some((source.next().await?, source))
    })
}

impl BeatSource {
    /// The next message; none when the node stops.
    async fn next(&mut self) -> Option<proto::Beat> {
        let node = &self.pulse.sources.node;
        loop {
            tokio::select! {
                () = node.stop.cancelled() => return None,
                _ = self.ticks.tick() => break,
                // Best effort: what was missed is gone.
                said = self.gossip.recv() => if let Ok(bytes) = said && self.carries_gossip() {
                    return Some(proto::Beat { beat: Some(Kind::Gossip(bytes)) });
                },
                // Nobody is to make a leader of this node any more.
                Ok(()) = self.draining.changed() => break,
                Ok(()) = self.health.changed() => break,
                // The others need not wait for a leader that has ended.
                Ok(()) = self.live.changed() => if ended_leader(node).is_some() {
                    break;
                },
                // Peers are told at once that this node leads. A new entry alone is no reason.
                Ok(()) = self.view.changed() => {
                    let led = self.leads;
                    self.leads = self.view.borrow_and_update().leader == Some(node.id.0);
                    if self.leads && !led {
                        break;
                    }
                }
            }
        }
        Some(self.pulse.status())
    }

    fn carries_gossip(&self) -> bool {
        let is_silent = |answered: &Instant| answered.elapsed() > GOSSIP_DETOUR;
        self.direction == Direction::Dialled
            || self
                .pulse
                .answered
                .lock()
                .get(&self.peer)
                .is_none_or(is_silent)
    }
}
