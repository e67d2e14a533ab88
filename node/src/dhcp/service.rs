//! The I/O around the pure rules. It decides each batch of packets under one read of the state, then sends the replies
//! and proposals.

mod deferred;
mod explain;
mod gossip;
mod loaders;
mod observed;
mod packet_view;
mod probe;
mod takeover;
mod triage;

use std::io;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::{Duration, Instant};

use dhcproto::v4::{CLIENT_PORT, MessageType};
use muster_raft::Cluster;
use muster_site::unknown_machines::BootStage;
use muster_storage::command::Sent;
use muster_storage::model::NodeId;
use muster_storage::state::Classified;
use muster_storage::state::LEASE_WITHOUT_QUORUM_SECS;
use muster_storage::{Command, ProposalOutcome, State, Timestamp};
use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use super::DhcpServiceOptions;
use super::decide::{DhcpAction, Reason, conclude};
use super::foreign::{AlertLimiter, Intruders};
use super::inbox::ReceivedPacket;
use super::metrics::{self, Commit};
use super::offers::{ClientHash, ExchangeHash, ExchangeProgress, Notice, Recent, SAME_PACKET};
use super::rank;
use super::refusals::{Refusals, Refused};
use super::relays::Relays;
use super::rendering::{self, Rendered};
use super::reply::{Destination, DhcpReply};
use super::request::Request;
use super::socket::{LinkSockets, Port};
use super::unknown_machines::UnknownMachines;
use deferred::Deferred;
use gossip::Outbox;
use loaders::Loaders;
use packet_view::PacketView;
use probe::Prober;
use triage::{Decision, Path, Stage, TriageVerdict};

/// Most requests that may wait for a commit, a read-index or a peer. More are dropped.
const WAITING_MAX: usize = 4096;

/// With fewer free slots than this, DISCOVERs get none: clients that have chosen an address come first.
const DISCOVER_SLOTS: usize = WAITING_MAX / 4;

/// How long to wait for a commit on fast disks and links. By then the client has certainly retransmitted.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long an ACK waits for this node to apply its lease, so that option 81 can tell the name.
const NAME_TIMEOUT: Duration = Duration::from_millis(250);

/// How long a node tries to catch up before it stays silent (invariant 5).
const CONFIRM_TIMEOUT: Duration = Duration::from_millis(500);

/// How long a packet is kept during an election. Clients retransmit after 4 s (RFC 2131 §4.1, PXE 2.1 §2.2.5), and the
/// wait then starts again.
const ELECTION_WAIT: Duration = Duration::from_millis(3500);

/// How old a packet may be when this node first handles it. After that, its sender has sent a copy or given
/// up. A DECLINE is not repeated, and nobody waits for it.
fn fresh_for(kind: MessageType) -> Duration {
    match kind {
        MessageType::Decline => Duration::from_secs(10),
        _ => ELECTION_WAIT,
    }
}

/// What all links share.
pub struct DhcpService {
    cluster: Cluster,
    node: NodeId,
    options: DhcpServiceOptions,
    recent: Mutex<Recent>,
    refusals: Mutex<Refusals>,
    alerts: Mutex<AlertLimiter>,
    intruders: Mutex<Intruders>,
    unknown_machines: Mutex<UnknownMachines>,
    relays: Mutex<Relays>,
    prober: Prober,
    loaders: Loaders,
    /// The live peers.
    live: watch::Receiver<Vec<u64>>,
    waiting: Arc<Semaphore>,
    outbox: Outbox,
    deferred: Deferred,
    /// Sockets that are bound to no interface, and send by the host's routes.
    routes: RwLock<Option<Arc<LinkSockets>>>,
}

/// A request that is being handled.
#[derive(Clone)]
struct Exchange {
    request: Arc<Request>,
    link: Arc<LinkSockets>,
    hash: ExchangeHash,
    received: Instant,
    rendered: Arc<Rendered>,
    holder_is_alive: bool,
}

/// A request without its link and its time of arrival.
#[derive(Clone, Copy)]
struct Asked<'a> {
    request: &'a Request,
    hash: ExchangeHash,
    rendered: &'a Rendered,
    holder_is_alive: bool,
}

impl Exchange {
    fn asked(&self) -> Asked<'_> {
        Asked {
            request: &self.request,
            hash: self.hash,
            rendered: &self.rendered,
            holder_is_alive: self.holder_is_alive,
        }
    }
}

impl DhcpService {
    pub fn new(cluster: Cluster, options: DhcpServiceOptions) -> Arc<Self> {
        Arc::new(Self {
            node: cluster.node_id(),
            live: cluster.serving(),
            cluster,
            options,
            recent: Mutex::default(),
            refusals: Mutex::default(),
            alerts: Mutex::default(),
            intruders: Mutex::default(),
            unknown_machines: Mutex::default(),
            relays: Mutex::default(),
            prober: Prober::default(),
            loaders: Loaders::default(),
            waiting: Arc::new(Semaphore::new(WAITING_MAX)),
            outbox: Outbox::default(),
            deferred: Deferred::default(),
            routes: RwLock::default(),
        })
    }

    /// Sets the sockets for replies that leave the network of their request. Without them such
    /// replies leave on the interface of the request.
    pub fn set_routes(&self, routes: Option<Arc<LinkSockets>>) {
        *self.routes.write() = routes;
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock()
    }

    fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.refusals.lock()
    }

    /// Records the notices of a peer.
    pub fn record_notices(&self, peer: NodeId, bytes: &[u8]) {
        let notices = Notice::decode(bytes);
        let now = Instant::now();
        let mut recent = self.recent();
        for notice in notices {
            recent.note_of_peer(peer, notice, now);
        }
    }

    /// Whether a packet is a broadcast on a served link, or was sent to an address at which the node listens.
    fn is_addressed(&self, link: &LinkSockets, packet: &ReceivedPacket) -> bool {
        let (listen, to) = (self.cluster.listen_addresses(), packet.arrival.destination);
        (to.is_broadcast() && link.index != 0) || self.options.takes_unicast_to(listen, to.into())
    }

    /// Decides a batch of packets from one link.
    pub fn receive(self: &Arc<Self>, link: &Arc<LinkSockets>, batch: Vec<ReceivedPacket>) {
        let mut exchanges: Vec<Exchange> = batch
            .into_iter()
            .filter(|packet| self.is_addressed(link, packet))
            .filter_map(
                |packet| match Request::parse(&packet.bytes, packet.arrival) {
                    Ok(request) if super::search::is_own(&request) => None,
                    Ok(request) => Some(Exchange {
                        hash: exchange_hash(&request),
                        request: Arc::new(request),
                        link: Arc::clone(link),
                        received: packet.received,
                        rendered: Arc::default(),
                        holder_is_alive: false,
                    }),
                    Err(malformed) => {
                        tracing::debug!(interface = link.name, error = %malformed, "packet dropped");
                        metrics::dropped(malformed.label());
                        None
                    }
                },
            )
            .collect();
        metrics::received(exchanges.iter().map(|exchange| exchange.request.kind));
        exchanges.retain(|exchange| !self.is_stale(exchange));
        let cluster_view = self.cluster_view();
        let verdicts: Vec<TriageVerdict> = self.cluster.read(|state| {
            self.note_relays(state, &exchanges);
            exchanges
                .iter()
                .map(|exchange| self.triage(state, &cluster_view, exchange))
                .collect()
        });
        let mut notices = Vec::new();
        for (exchange, verdict) in exchanges.into_iter().zip(verdicts) {
            match verdict {
                TriageVerdict::Now(decision) => match decision.action {
                    DhcpAction::Reply(reply) => {
                        self.send(
                            &exchange,
                            &reply,
                            decision.path,
                            decision.client,
                            Commit::None,
                            &mut notices,
                        );
                    }
                    DhcpAction::Silent(reason) if !worth_keeping(&exchange, reason) => {
                        self.silent(&exchange, reason);
                    }
                    _ => {
                        if matches!(decision.action, DhcpAction::Propose(_)) {
                            notices
                                .push(Notice::Exchange(exchange.hash, ExchangeProgress::Proposed));
                        }
                        self.wait(&exchange.clone(), move |service| async move {
                            service.finish(exchange, *decision).await;
                        });
                    }
                },
                TriageVerdict::After(delay) => {
                    if let Some(slot) = self.slot(&exchange) {
                        self.deferred.push(exchange, delay, slot);
                    }
                }
                TriageVerdict::Render => {
                    self.wait(&exchange.clone(), move |service| async move {
                        service.evaluate_and_finish(exchange, false).await;
                    });
                }
            }
        }
        self.announce(&notices);
    }

    /// Drops a packet that waited in the kernel for too long.
    fn is_stale(&self, exchange: &Exchange) -> bool {
        let stale = exchange.received.elapsed() > fresh_for(exchange.request.kind);
        if stale {
            self.silent(exchange, Reason::Stale);
        }
        stale
    }

    /// A slot for a packet that has to wait, if one is free.
    fn slot(&self, exchange: &Exchange) -> Option<OwnedSemaphorePermit> {
        let scarce = self.waiting.available_permits() < DISCOVER_SLOTS;
        let first_to_go = exchange.request.kind == MessageType::Discover;
        match Arc::clone(&self.waiting).try_acquire_owned() {
            Ok(slot) if !(scarce && first_to_go) => Some(slot),
            _ => {
                self.silent(exchange, Reason::Overload);
                None
            }
        }
    }

    /// Spawns work that has to wait, if a slot is free.
    fn wait<F, W>(self: &Arc<Self>, exchange: &Exchange, work: F)
    where
        F: FnOnce(Arc<Self>) -> W + Send + 'static,
        W: Future<Output = ()> + Send,
    {
        if let Some(slot) = self.slot(exchange) {
            self.spawn(slot, work);
        }
    }

    fn spawn<F, W>(self: &Arc<Self>, slot: OwnedSemaphorePermit, work: F)
    where
        F: FnOnce(Arc<Self>) -> W + Send + 'static,
        W: Future<Output = ()> + Send,
    {
        let service = Arc::clone(self);
        tokio::spawn(async move {
            work(service).await;
            drop(slot);
        });
    }

    /// Decides a single packet. `unheard` means that it came from a relay, and that the nodes with a lower rank sent no
    /// notice about it.
    async fn evaluate_and_finish(self: Arc<Self>, mut exchange: Exchange, unheard: bool) {
        if self
            .cluster
            .read(|state| rendering::needed(state, &Classified::from(&exchange.request.client)))
        {
            let rendered = rendering::render(&self.cluster, &exchange.request).await;
            exchange.rendered = Arc::new(rendered);
        }
        let decision = self.evaluate(&exchange, Stage::InTurn);
        if unheard
            && matches!(
                decision.action,
                DhcpAction::Reply(_) | DhcpAction::Propose(_)
            )
        {
            self.note_unheard(&exchange);
        }
        self.finish(exchange, decision).await;
    }

    /// The nodes before this one would have answered, so the relay does not send to them.
    fn note_unheard(&self, exchange: &Exchange) {
        let cluster_view = self.cluster_view();
        let first = self
            .cluster
            .read(|state| PacketView::new(self, state, &cluster_view, exchange.asked()).first());
        let first = first.unwrap_or(self.node);
        let relay = exchange.request.giaddr;
        self.recent()
            .only_here(relay, exchange.hash, first, Instant::now());
    }

    fn progress(&self, exchange: &Exchange) -> Option<ExchangeProgress> {
        Self::progress_in(&self.recent(), exchange)
    }

    fn progress_in(recent: &Recent, exchange: &Exchange) -> Option<ExchangeProgress> {
        // A peer may have got the packet before us, and told us so before we handled it.
        let since = exchange
            .received
            .checked_sub(SAME_PACKET)
            .unwrap_or(exchange.received);
        recent.progress(exchange.hash, since, Instant::now())
    }

    /// Carries an action through to its reply.
    async fn finish(self: Arc<Self>, mut exchange: Exchange, mut decision: Decision) {
        let mut notices = Vec::new();
        let mut stage = Stage::InTurn;
        loop {
            let caught_up = match decision.action {
                DhcpAction::Reply(reply) => {
                    self.send(
                        &exchange,
                        &reply,
                        decision.path,
                        decision.client,
                        Commit::None,
                        &mut notices,
                    );
                    break;
                }
                DhcpAction::Propose(command) => {
                    self.propose(&exchange, command, decision.path, &mut notices)
                        .await;
                    break;
                }
                DhcpAction::TakeOver(takeover) => {
                    if let Some(reason) = self.take_over(&exchange, takeover).await {
                        return self.silent(&exchange, reason);
                    }
                    exchange.holder_is_alive = true;
                    decision = self.evaluate(&exchange, stage);
                    continue;
                }
                DhcpAction::Confirm if stage == Stage::CaughtUp => {
                    return self.silent(&exchange, Reason::NotCaughtUp);
                }
                DhcpAction::Confirm => self.cluster.catches_up_within(CONFIRM_TIMEOUT).await,
                DhcpAction::Silent(reason) if worth_keeping(&exchange, reason) => false,
                DhcpAction::Silent(reason) => return self.silent(&exchange, reason),
            };
            if !caught_up && let Err(reason) = self.outlast_election(&exchange).await {
                return self.silent(&exchange, reason);
            }
            if caught_up {
                stage = Stage::CaughtUp;
            }
            decision = self.evaluate(&exchange, stage);
        }
        self.announce(&notices);
    }

    /// Holds a packet until a leader is elected, and then for the delay of this node's rank. Fails with the reason why
    /// the packet is not answered.
    async fn outlast_election(&self, exchange: &Exchange) -> Result<(), Reason> {
        if exchange.received.elapsed() >= ELECTION_WAIT {
            return Err(Reason::NotCaughtUp);
        }
        let end = tokio::time::Instant::from_std(exchange.received + ELECTION_WAIT);
        let elected = tokio::time::timeout_at(end, self.cluster.outlast_election()).await;
        if elected != Ok(true) {
            return Err(Reason::NoQuorum);
        }
        let cluster_view = self.cluster_view();
        let rank = self
            .cluster
            .read(|state| PacketView::new(self, state, &cluster_view, exchange.asked()).rank());
        tokio::time::sleep(rank::delay(
            rank.unwrap_or_default(),
            exchange.request.relayed(),
        ))
        .await;
        match self.progress(exchange) {
            Some(ExchangeProgress::Answered) => Err(Reason::Answered),
            _ => Ok(()),
        }
    }

    fn commit_timeout(&self) -> Duration {
        COMMIT_TIMEOUT + self.cluster.latency().for_write()
    }

    /// Commit before promise: if the write is not committed in time, there is no reply.
    async fn propose(
        &self,
        exchange: &Exchange,
        command: Command,
        path: Path,
        notices: &mut Vec<Notice>,
    ) {
        if self.progress(exchange).is_none() {
            self.announce(&[Notice::Exchange(exchange.hash, ExchangeProgress::Proposed)]);
        }
        let proposal =
            self.cluster
                .own_proposal(self.dated(command, exchange.received, exchange.request.xid));
        let commit = self.cluster.propose(proposal);
        let began = Instant::now();
        let outcome: ProposalOutcome =
            match tokio::time::timeout(self.commit_timeout(), commit).await {
                Ok(Ok(outcome)) => outcome,
                Ok(Err(problem)) => {
                    tracing::debug!(error = %problem, "the write was not committed");
                    return self.silent(exchange, Reason::NotCommitted);
                }
                Err(_) => return self.silent(exchange, Reason::CommitTimeout),
            };
        let fqdn = exchange.request.fqdn.as_ref();
        if fqdn.is_some_and(|it| it.asks_server()) && self.cluster.read(State::serves_dns) {
            let patience = NAME_TIMEOUT.min(self.commit_timeout().saturating_sub(began.elapsed()));
            let _ = tokio::time::timeout(patience, self.cluster.applied(outcome.revision)).await;
        }
        let cluster_view = self.cluster_view();
        let reply = self.cluster.read(|state| {
            let packet = PacketView::new(self, state, &cluster_view, exchange.asked());
            packet.view(Stage::CaughtUp, |view| {
                conclude(state, &exchange.request, &outcome, view, cluster_view.now)
            })
        });
        match reply {
            Ok(Some(reply)) => {
                self.send(exchange, &reply, path, None, Commit::Waited, notices);
            }
            Ok(None) => {
                metrics::done(exchange.request.kind);
                notices.push(Notice::Exchange(exchange.hash, ExchangeProgress::Answered));
            }
            Err(reason) => {
                if let Err(rejection) = &outcome.result {
                    metrics::rejected(rejection);
                }
                self.silent(exchange, reason);
            }
        }
    }

    /// Adds the time when a packet came. A late RELEASE must not end a lease that the client has got since, and a late
    /// REQUEST must not bind an address that it has released since.
    fn dated(&self, mut command: Command, received: Instant, xid: u32) -> Command {
        let ago = u64::try_from(received.elapsed().as_millis()).unwrap_or(u64::MAX);
        let at = Timestamp(self.cluster.now().0.saturating_sub(ago));
        match &mut command {
            Command::Release { sent, .. } => *sent = Some(at),
            Command::Bind(bind) => bind.sent = Some(Sent { at, xid }),
            _ => {}
        }
        command
    }

    /// Counts a packet that is not answered, and remembers why.
    fn silent(&self, exchange: &Exchange, reason: Reason) {
        metrics::silent(std::iter::once(exchange.request.kind), reason.label());
        self.remember_silence(exchange, reason);
        if reason == Reason::NoReservation {
            self.note_unknown_boot(&exchange.request, None, BootStage::Refused);
        }
    }

    fn remember_silence(&self, exchange: &Exchange, reason: Reason) {
        tracing::debug!(
            interface = exchange.link.name,
            client = %hex::encode(exchange.request.sender()),
            kind = metrics::label(exchange.request.kind),
            reason = reason.label(),
            "not answered"
        );
        if reason.concerns_client() {
            self.note_refusal(exchange, Refused::Silent(reason));
        }
    }

    fn send(
        &self,
        exchange: &Exchange,
        reply: &DhcpReply,
        path: Path,
        client: Option<ClientHash>,
        commit: Commit,
        notices: &mut Vec<Notice>,
    ) {
        let request = &*exchange.request;
        let port = match request.arrival.boot_server {
            true => Port::BootServer,
            false => Port::Server,
        };
        let bytes = reply.encode(request);
        let destination = match reply.destination(request) {
            // A client behind a router does not receive broadcasts of this network.
            everyone
                if everyone.is_broadcast() && path.leaves && !request.ciaddr.is_unspecified() =>
            {
                Destination::Udp(SocketAddrV4::new(request.ciaddr, CLIENT_PORT))
            }
            destination => destination,
        };
        if let Err(problem) = self.send_by(exchange, port, path, destination, &bytes) {
            tracing::debug!(address = ?destination, error = %problem, "reply not sent");
            return self.silent(exchange, Reason::SendFailed);
        }
        let is_short = reply
            .lease_secs
            .is_some_and(|secs| secs <= LEASE_WITHOUT_QUORUM_SECS);
        if is_short && reply.kind == MessageType::Ack {
            self.recent().note_short_lease(reply.yiaddr, Instant::now());
        }
        notices.extend(offered(reply, client));
        notices.push(Notice::Exchange(exchange.hash, ExchangeProgress::Answered));
        metrics::answered(request.kind, reply, commit, exchange.received.elapsed());
        self.note_boot(request, reply, exchange.received);
        self.note_arch(request);
        if let Some(nak) = reply.nak {
            self.note_refusal(exchange, Refused::Nak(nak));
        }
        tracing::debug!(
            interface = exchange.link.name,
            client = %hex::encode(request.sender()),
            kind = metrics::label(reply.kind),
            address = %reply.yiaddr,
            "answered"
        );
    }
}

impl DhcpService {
    /// Sends a reply by the host's routes if it leaves the network of its request, and otherwise on
    /// the link of the request. If there is no route, it tries that link too.
    fn send_by(
        &self,
        exchange: &Exchange,
        port: Port,
        path: Path,
        destination: Destination,
        bytes: &[u8],
    ) -> io::Result<()> {
        let link = &exchange.link;
        let here = || link.send(port, path.source, destination, bytes);
        let leaves = path.leaves && link.follows_routes() && !destination.is_broadcast();
        let routes = self.routes.read();
        match routes.clone().filter(|_| leaves) {
            Some(routes) => routes
                .send(port, path.source, destination, bytes)
                .or_else(|_| here()),
            None => here(),
        }
    }
}

/// The offer that a reply makes.
fn offered(reply: &DhcpReply, client: Option<ClientHash>) -> Option<Notice> {
    let offer = reply.kind == MessageType::Offer && !reply.yiaddr.is_unspecified();
    Some(Notice::Offered(reply.yiaddr, client.filter(|_| offer)?))
}

fn exchange_hash(request: &Request) -> ExchangeHash {
    let xid = u64::from(request.xid) << 8 | u64::from(u8::from(request.kind));
    rank::mix(rank::hash(request.sender()) ^ rank::mix(xid))
}

/// Whether a packet that came while there was no leader waits for one. A RELEASE does not: the
/// client's next request may be answered before it, and then it would end a lease that was
/// confirmed since.
fn worth_keeping(exchange: &Exchange, reason: Reason) -> bool {
    reason == Reason::NoQuorum && exchange.request.kind != MessageType::Release
}
