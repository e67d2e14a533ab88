//! Links in memory: they carry the calls of the peer protocol from the generated client to the
//! generated server of another node, late, in another order, twice, or not at all.
//!
//! What TCP promises holds: octets of one stream keep their order, and a stream that loses some is
//! broken. Separate calls overtake each other; some that Raft must bear twice are made twice.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::Frame;
use muster_raft::test_support::proto::peer_server::PeerServer;
use muster_raft::test_support::{
    Ballot, CONNECT_TIMEOUT, Gate, KEEP_ALIVE, Origin, PING_TIMEOUT, PeerCertificate, PeerService,
    SimulatedLink, members_server, proto,
};
use parking_lot::{Mutex, MutexGuard};
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::{BoxError, Service as _};

use crate::chance::Chance;
use crate::mutant::{self, Mutant};
use crate::oracle::Oracle;
use crate::site::Hardware;

/// A connection on which nothing arrives is given up after as long as this.
const GIVEN_UP: Duration = KEEP_ALIVE.saturating_add(PING_TIMEOUT);
/// Each byte of a file takes as long as this many, so that small files stand for images.
const FILE_SCALE: usize = 1000;
/// The largest message that passes a switch port with a small MTU.
const SMALL_MTU: usize = 1400;

/// How the links are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Weather {
    /// Milliseconds that a message is on its way.
    pub delay: std::ops::Range<u64>,
    /// One message in so many is lost and sent again after a while.
    pub lost: u64,
    /// One message in so many breaks its connection.
    pub breaks: u64,
    /// One call in so many arrives twice.
    pub twice: u64,
}

impl Weather {
    /// A healthy network.
    pub fn fair() -> Self {
        Self {
            delay: 0..2,
            lost: 10_000,
            breaks: 50_000,
            twice: 200,
        }
    }
}

/// A node as others reach it.
#[derive(Clone)]
struct Endpoint {
    server: PeerServer<PeerService>,
    dead: CancellationToken,
}

struct Inner {
    endpoints: BTreeMap<u64, Endpoint>,
    hardware: BTreeMap<u64, Hardware>,
    cut: BTreeSet<(u64, u64)>,
    /// The node whose firewall drops connections to its peer port.
    blocked: Option<u64>,
    /// The node whose switch port has a small MTU.
    narrow: Option<u64>,
    weather: Weather,
    messages: u64,
}

/// All links.
pub struct Net {
    inner: Mutex<Inner>,
    chance: Arc<Chance>,
    mutant: Option<Mutant>,
}

fn broken() -> Status {
    Status::unavailable("the connection broke")
}

fn method(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

impl Net {
    /// No node yet, in fair weather.
    pub fn new(chance: Arc<Chance>, mutant: Option<Mutant>) -> Arc<Self> {
        Arc::new(Self {
            inner: Mutex::new(Inner {
                endpoints: BTreeMap::new(),
                hardware: BTreeMap::new(),
                cut: BTreeSet::new(),
                blocked: None,
                narrow: None,
                weather: Weather::fair(),
                messages: 0,
            }),
            chance,
            mutant,
        })
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock()
    }

    /// Gives a new node its link.
    pub fn plug_in(&self, node: u64, hardware: Hardware) {
        self.lock().hardware.insert(node, hardware);
    }

    /// How long a message takes in any weather.
    fn delay(&self, from: u64, to: u64, bytes: usize) -> Duration {
        let inner = self.lock();
        let ends = inner.hardware.get(&from).zip(inner.hardware.get(&to));
        ends.map_or(Duration::ZERO, |(from, to)| from.delay_to(*to, bytes))
    }

    /// A node can be reached.
    pub fn join(&self, node: u64, service: PeerService, dead: CancellationToken) {
        let server = members_server(service);
        self.lock()
            .endpoints
            .insert(node, Endpoint { server, dead });
    }

    /// A node is gone.
    pub fn leave(&self, node: u64) {
        self.lock().endpoints.remove(&node);
    }

    /// Nothing gets from these to those.
    pub fn cut(&self, from: &[u64], to: &[u64]) {
        let mut inner = self.lock();
        for from in from {
            inner.cut.extend(to.iter().map(|to| (*from, *to)));
        }
    }

    /// No connection to this node works any more. Those that it opens itself still do.
    pub fn block_port(&self, node: u64) {
        self.lock().blocked = Some(node);
    }

    /// Only small messages get to this node, or from it.
    pub fn narrow(&self, node: u64) {
        self.lock().narrow = Some(node);
    }

    /// Repairs all cuts, firewalls and MTUs.
    pub fn heal(&self) {
        let mut inner = self.lock();
        inner.cut.clear();
        inner.blocked = None;
        inner.narrow = None;
    }

    /// Whether everything passes between two nodes, both ways.
    pub fn connects(&self, one: u64, other: u64) -> bool {
        let inner = self.lock();
        let is_impaired = |node| inner.blocked == Some(node) || inner.narrow == Some(node);
        let is_cut = inner.cut.contains(&(one, other)) || inner.cut.contains(&(other, one));
        inner.weather == Weather::fair() && !is_cut && !is_impaired(one) && !is_impaired(other)
    }

    /// Whether links lose messages, or some are cut.
    pub fn is_lossy_or_cut(&self) -> bool {
        let inner = self.lock();
        inner.weather != Weather::fair() || !inner.cut.is_empty()
    }

    /// From now on the links are like this.
    pub fn set_weather(&self, weather: Weather) {
        self.lock().weather = weather;
    }

    /// Messages carried.
    pub fn messages(&self) -> u64 {
        self.lock().messages
    }

    fn is_cut(&self, from: u64, to: u64) -> bool {
        self.lock().cut.contains(&(from, to))
    }

    fn endpoint(&self, node: u64) -> Option<Endpoint> {
        self.lock().endpoints.get(&node).cloned()
    }

    /// How long a message is on its way; nothing when it breaks its connection.
    fn fate(&self, from: u64, to: u64, bytes: usize) -> Option<Duration> {
        let weather = {
            let mut inner = self.lock();
            inner.messages += 1;
            inner.weather.clone()
        };
        if self.is_cut(from, to) || self.chance.once_in(weather.breaks) {
            return None;
        }
        let mut delay = self.delay(from, to, bytes) + self.chance.millis(weather.delay);
        if self.chance.once_in(weather.lost) {
            delay += self.chance.millis(200..900);
        }
        Some(delay)
    }

    /// Resolves when a message has arrived.
    async fn travel(&self, from: u64, to: u64, bytes: usize) -> Result<(), Status> {
        match self.fate(from, to, bytes) {
            Some(delay) => {
                sleep(delay).await;
                if !self.is_cut(from, to) {
                    return Ok(());
                }
                sleep(GIVEN_UP).await;
            }
            None if self.is_cut(from, to) => sleep(GIVEN_UP).await,
            None => sleep(self.chance.millis(0..50)).await,
        }
        Err(broken())
    }
}

/// The way from one life of a node to a peer.
#[derive(Clone)]
pub struct SimulatedLine {
    pub net: Arc<Net>,
    pub from: u64,
    pub to: u64,
    pub gate: Arc<Gate>,
    /// Ends with the caller's life.
    pub dead: CancellationToken,
    pub oracle: Arc<Oracle>,
    pub certificate: PeerCertificate,
    /// Ends with the life of the peer to which it is connected.
    pub connection: Arc<Mutex<Option<CancellationToken>>>,
}

impl SimulatedLine {
    fn round_trip(&self) -> Duration {
        self.net.delay(self.from, self.to, 0) * 2
    }

    /// A new connection takes a round trip for TCP, and one for TLS.
    async fn connect(&self, there: &Endpoint) {
        let is_new = self
            .connection
            .lock()
            .as_ref()
            .is_none_or(CancellationToken::is_cancelled);
        if is_new {
            sleep(self.round_trip() * 2).await;
            *self.connection.lock() = Some(there.dead.clone());
        }
    }

    fn is_blocked(&self) -> bool {
        self.net.lock().blocked == Some(self.to)
    }

    /// Whether a firewall or a small MTU drops a message of this call, in either direction.
    fn drops(&self, message: &[u8]) -> bool {
        let narrow = self.net.lock().narrow;
        let is_narrow = narrow == Some(self.from) || narrow == Some(self.to);
        self.is_blocked() || (is_narrow && message.len() > SMALL_MTU)
    }

    /// Resolves when a message of this call has arrived.
    async fn travel(&self, from: u64, to: u64, message: &[u8]) -> Result<(), Status> {
        if self.drops(message) {
            sleep(GIVEN_UP).await;
            return Err(broken());
        }
        self.net.travel(from, to, message.len()).await
    }

    async fn carry(self, request: Request<Body>) -> Result<Response<Body>, BoxError> {
        let called = method(request.uri().path()).to_owned();
        if self.dead.is_cancelled() {
            return Err(broken().into());
        }
        let refused = |kind: io::ErrorKind| {
            let error = io::Error::from(kind);
            self.gate.leave::<()>(&Err(io::Error::from(kind)));
            Err(tonic::ConnectError(Box::new(error)).into())
        };
        let Some(mut there) = self.net.endpoint(self.to).filter(|_| !self.is_blocked()) else {
            if self.is_blocked() || self.net.is_cut(self.from, self.to) {
                sleep(CONNECT_TIMEOUT).await;
                return refused(io::ErrorKind::TimedOut);
            }
            sleep(self.round_trip() + self.net.chance.millis(0..2)).await;
            return refused(io::ErrorKind::ConnectionRefused);
        };
        self.connect(&there).await;
        self.gate.leave(&Ok(()));
        let (parts, body) = request.into_parts();
        let mut asked = None;
        let body = if matches!(&*called, "Append" | "Pulse" | "ProposeEach" | "Snapshot") {
            self.stream(body, self.from, self.to, &self.dead, &there.dead, &called)
        } else {
            let bytes = body.collect().await?.to_bytes();
            asked = vote_asked(&called, &bytes);
            if let Some(vote) = asked {
                self.oracle.stands(self.from, vote);
            }
            self.travel(self.from, self.to, &bytes).await?;
            let bytes = self.tamper(&called, bytes);
            self.again(&called, &parts, &bytes);
            Body::new(Full::new(bytes))
        };
        let mut request = Request::from_parts(parts, body);
        request
            .extensions_mut()
            .insert(Origin::member(self.certificate.clone()));
        let dead = there.dead.clone();
        let voted_before = self.oracle.vote_of(self.to);
        let response = tokio::select! {
            biased;
            () = dead.cancelled() => return Err(broken().into()),
            response = there.server.call(request) => response?,
        };
        let (parts, body) = response.into_parts();
        let body = if matches!(&*called, "Append" | "Pulse" | "ProposeEach" | "Fetch") {
            // Mutants tamper only with the streams of requests.
            let called = if called == "Fetch" { "Fetch" } else { "" };
            self.stream(body, self.to, self.from, &dead, &self.dead, called)
        } else {
            let body = tokio::select! {
                biased;
                () = dead.cancelled() => return Err(broken().into()),
                body = body.collect() => body?,
            };
            let trailers = body.trailers().cloned();
            let bytes = body.to_bytes();
            if let Some(vote) = asked.filter(|_| is_granted(&bytes)) {
                self.oracle.granted(self.to, vote, voted_before);
            }
            self.travel(self.to, self.from, &bytes).await?;
            let bytes = match self.net.mutant {
                Some(mutant) => mutant::tamper_reply(mutant, &called, bytes),
                None => bytes,
            };
            let trailers = async move { trailers.map(Ok) };
            Body::new(Full::new(bytes).with_trailers(trailers))
        };
        Ok(Response::from_parts(parts, body))
    }

    /// Makes some calls twice, which Raft must bear.
    fn again(&self, called: &str, parts: &tonic::codegen::http::request::Parts, bytes: &Bytes) {
        let weather = self.net.lock().weather.clone();
        let bearable = matches!(
            called,
            "Vote" | "Heartbeat" | "TransferLeader" | "ReadIndex"
        );
        let made_again = called == "Propose" && self.net.mutant == Some(Mutant::ProposeTwice);
        if !(bearable || made_again) || !self.net.chance.once_in(weather.twice) {
            return;
        }
        let (line, parts, bytes) = (self.clone(), parts.clone(), bytes.clone());
        tokio::spawn(async move {
            sleep(line.net.chance.millis(0..300)).await;
            let Some(mut there) = line.net.endpoint(line.to) else {
                return;
            };
            let mut request = Request::from_parts(parts, Body::new(Full::new(bytes)));
            request
                .extensions_mut()
                .insert(Origin::member(line.certificate.clone()));
            tokio::select! {
                biased;
                () = there.dead.clone().cancelled_owned() => {}
                _ = there.server.call(request) => {}
            }
        });
    }

    fn tamper(&self, called: &str, bytes: Bytes) -> Bytes {
        match self.net.mutant {
            Some(mutant) => mutant::tamper(mutant, called, bytes),
            None => bytes,
        }
    }

    /// A body that arrives piece by piece.
    fn stream(
        &self,
        mut body: Body,
        from: u64,
        to: u64,
        sender: &CancellationToken,
        receiver: &CancellationToken,
        called: &str,
    ) -> Body {
        type Piece = (Instant, Result<Frame<Bytes>, Status>);
        let (queue, arriving) = mpsc::unbounded_channel::<Piece>();
        let scale = if called == "Fetch" { FILE_SCALE } else { 1 };
        let (line, called) = (self.clone(), called.to_owned());
        let (sender, gone) = (sender.clone(), receiver.clone());
        tokio::spawn(async move {
            let mut last = Instant::now();
            loop {
                let frame = tokio::select! {
                    biased;
                    () = sender.cancelled() => Some(Err(broken())),
                    () = gone.cancelled() => return,
                    () = queue.closed() => return,
                    frame = body.frame() => frame,
                };
                let now = Instant::now();
                let sent = match frame {
                    None => return,
                    Some(Err(status)) => (now + line.round_trip() / 2, Err(status)),
                    Some(Ok(frame)) if frame.data_ref().is_some_and(|data| line.drops(data)) => {
                        (now + GIVEN_UP, Err(broken()))
                    }
                    Some(Ok(frame)) => match line.net.fate(
                        from,
                        to,
                        scale * frame.data_ref().map_or(0, Bytes::len),
                    ) {
                        Some(delay) => {
                            // The pieces of a file fill the link, so each waits for the one before it.
                            let leaves = if called == "Fetch" {
                                last.max(now)
                            } else {
                                now
                            };
                            last = last.max(leaves + delay);
                            let frame = frame.map_data(|data| line.tamper(&called, data));
                            (last, Ok(frame))
                        }
                        None => (now + GIVEN_UP, Err(broken())),
                    },
                };
                let ends = sent.1.is_err();
                if queue.send(sent).is_err() || ends {
                    return;
                }
            }
        });
        let net = Arc::clone(&self.net);
        let pieces = futures::stream::unfold(Some(arriving), move |arriving| {
            let net = Arc::clone(&net);
            async move {
                let mut arriving = arriving?;
                let (at, piece) = arriving.recv().await?;
                sleep_until(at).await;
                if piece.is_ok() && net.is_cut(from, to) {
                    sleep(GIVEN_UP).await;
                    return Some((Err(broken()), None));
                }
                Some((piece, Some(arriving)))
            }
        });
        Body::new(StreamBody::new(Box::pin(pieces)))
    }
}

/// The one message of a call or an answer, behind what gRPC puts before it.
fn message<M: Message + Default>(frame: &[u8]) -> Option<M> {
    M::decode(frame.get(mutant::FRAME..)?).ok()
}

/// The vote that a call asks for; absent when it only asks whether it would be granted.
fn vote_asked(called: &str, frame: &[u8]) -> Option<Ballot> {
    let request: proto::VoteRequest = message(frame).filter(|_| called == "Vote")?;
    let vote = request.vote.filter(|_| !request.pre)?;
    Some((vote.term, vote.node))
}

fn is_granted(frame: &[u8]) -> bool {
    message(frame).is_some_and(|reply: proto::VoteReply| reply.granted)
}

impl SimulatedLink for SimulatedLine {
    fn call(&self, request: Request<Body>) -> BoxFuture<'static, Result<Response<Body>, BoxError>> {
        self.clone().carry(request).boxed()
    }
}
