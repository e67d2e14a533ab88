//! Taking connections of peers, and of nodes that want to join.

use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use rustls::ServerConfig;
use rustls::server::Acceptor;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::server::NamedService;
use tonic::transport::Server;
use tonic::transport::server::Connected;

use super::PeerService;
use crate::peer::{Breakable, KEEP_ALIVE, MESSAGE_BYTES, PING_TIMEOUT, PeerRefusal};
use crate::tls::PeerCertificate;
use crate::wire::proto::peer_server::PeerServer;

/// Handshakes at a time. Further connections are closed at once.
pub const HANDSHAKES_MAX: usize = 64;
/// Further handshakes, only from members' addresses, so that strangers cannot keep members out.
pub const MEMBER_HANDSHAKES_MAX: usize = 32;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_millis(1500);
/// Connections that are not those of peers at a time, and how long each may last.
const JOINERS_MAX: usize = 32;
const JOINER_LIFETIME: Duration = Duration::from_secs(30);
/// Octets of a message, and calls at a time, on a connection without a certificate.
const JOIN_BYTES: usize = 64 << 10;
const JOINS_MAX: usize = 2;
/// The only calls taken without a certificate.
const OPEN_CALLS: [&str; 2] = [
    "/muster.peer.v1.Peer/Join",
    "/muster.peer.v1.Peer/ProveRecovery",
];

/// What a connection tells the service about its other end.
#[derive(Clone)]
pub struct Origin {
    /// Present if it is a peer.
    pub certificate: Option<PeerCertificate>,
    /// Whether it is a node that was removed before the CA was replaced.
    is_removed: bool,
    /// Calls that it may make at a time as a joiner.
    joins: Arc<Semaphore>,
}

#[cfg(feature = "test-support")]
impl Origin {
    /// A member's connection.
    pub fn member(certificate: PeerCertificate) -> Self {
        Self {
            certificate: Some(certificate),
            is_removed: false,
            joins: Arc::new(Semaphore::new(0)),
        }
    }
}

/// A peer's connection, which breaks when the node stops.
type PeerIo = Breakable<TlsStream<TcpStream>, Origin>;

/// All but peers get the limits of joiners. Absent when there are too many of these already.
fn admit(
    stream: TlsStream<TcpStream>,
    service: &PeerService,
    joiners: Arc<Semaphore>,
    stop: CancellationToken,
) -> Option<PeerIo> {
    let chain = stream.get_ref().1.peer_certificates();
    let shown = chain.and_then(PeerCertificate::new);
    let certificate = shown.clone().filter(|shown| service.is_of_peer(shown));
    let origin = Origin {
        is_removed: certificate.is_none() && shown.is_some_and(|it| service.is_of_removed(&it)),
        certificate,
        joins: Arc::new(Semaphore::new(JOINS_MAX)),
    };
    if origin.certificate.is_some() {
        return Some(Breakable::new(stream, origin, stop.cancelled_owned()));
    }
    let permit = joiners.try_acquire_owned().ok()?;
    Some(Breakable::new(stream, origin, async move {
        let _permit = permit;
        let _ = tokio::time::timeout(JOINER_LIFETIME, stop.cancelled()).await;
    }))
}

impl Connected for PeerIo {
    type ConnectInfo = Origin;

    fn connect_info(&self) -> Origin {
        self.info.clone()
    }
}

/// Checks connections before their calls are read. Without a certificate, only small requests for
/// [`OPEN_CALLS`] are allowed.
#[derive(Clone)]
struct PeerAcceptor {
    members: PeerServer<PeerService>,
    joiners: PeerServer<PeerService>,
}

impl NamedService for PeerAcceptor {
    const NAME: &'static str = <PeerServer<PeerService> as NamedService>::NAME;
}

impl tower::Service<http::Request<Body>> for PeerAcceptor {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let refuse = |status: Status| -> Self::Future {
            Box::pin(std::future::ready(Ok(status.into_http())))
        };
        let Some(origin) = request.extensions().get::<Origin>() else {
            return refuse(Status::internal(
                "it is not known where the connection comes from",
            ));
        };
        if origin.certificate.is_some() {
            return self.members.call(request);
        }
        if origin.is_removed {
            return refuse(PeerRefusal::removed());
        }
        if !OPEN_CALLS.contains(&request.uri().path()) {
            return refuse(Status::unauthenticated("a client certificate is required"));
        }
        let Ok(permit) = Arc::clone(&origin.joins).try_acquire_owned() else {
            return refuse(Status::resource_exhausted(
                "only one join request is allowed at a time",
            ));
        };
        let joining = self.joiners.call(request);
        Box::pin(async move {
            let reply = joining.await;
            drop(permit);
            reply
        })
    }
}

/// Places for connections that are in their TLS handshake. Without a place, a connection is closed.
pub struct Places {
    anyone: Arc<Semaphore>,
    members: Arc<Semaphore>,
}

impl Default for Places {
    fn default() -> Self {
        Self {
            anyone: Arc::new(Semaphore::new(HANDSHAKES_MAX)),
            members: Arc::new(Semaphore::new(MEMBER_HANDSHAKES_MAX)),
        }
    }
}

impl Places {
    /// A place for a handshake. Members have further ones of their own.
    pub fn take(&self, is_member: impl FnOnce() -> bool) -> Option<OwnedSemaphorePermit> {
        if let Ok(permit) = Arc::clone(&self.anyone).try_acquire_owned() {
            return Some(permit);
        }
        if !is_member() {
            return None;
        }
        Arc::clone(&self.members).try_acquire_owned().ok()
    }
}

async fn accept(
    listener: TcpListener,
    service: PeerService,
    tls: Arc<ServerConfig>,
    connections: mpsc::Sender<io::Result<PeerIo>>,
    stop: CancellationToken,
) {
    let places = Places::default();
    let joiners = Arc::new(Semaphore::new(JOINERS_MAX));
    loop {
        let (tcp, from) = tokio::select! {
            () = connections.closed() => return,
            accepted = listener.accept() => match accepted {
                Ok((tcp, from)) => (tcp, from.ip().to_canonical()),
                Err(error) => {
                    // Out of file descriptors, for example: others will be closed.
                    tracing::warn!(%error, "cannot accept a peer connection");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            },
        };
        let Some(permit) = places.take(|| service.is_members_address(from)) else {
            metrics::counter!("muster_raft_handshakes_failed_total").increment(1);
            continue;
        };
        let (tls, service) = (Arc::clone(&tls), service.clone());
        let (connections, stop) = (connections.clone(), stop.clone());
        let joiners = Arc::clone(&joiners);
        tokio::spawn(async move {
            let _permit = permit;
            let handshake = async {
                tcp.set_nodelay(true)?;
                let start = LazyConfigAcceptor::new(Acceptor::default(), tcp).await?;
                if let Some(name) = start.client_hello().server_name() {
                    service.note_server_name(name, from);
                }
                start.into_stream(tls).await
            };
            match tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await {
                Ok(Ok(stream)) => {
                    if let Some(io) = admit(stream, &service, joiners, stop) {
                        // The server may be stopping.
                        let _ = connections.send(Ok(io)).await;
                    }
                }
                Ok(Err(error)) => {
                    metrics::counter!("muster_raft_handshakes_failed_total").increment(1);
                    tracing::debug!(%error, "a peer connection failed its handshake");
                }
                Err(_) => {
                    metrics::counter!("muster_raft_handshakes_failed_total").increment(1);
                }
            }
        });
    }
}

/// Answers members' calls, however they are carried.
pub fn members_server(service: PeerService) -> PeerServer<PeerService> {
    PeerServer::new(service)
        .max_decoding_message_size(MESSAGE_BYTES)
        .max_encoding_message_size(MESSAGE_BYTES)
}

/// Serves peers until `stop`.
pub async fn serve(
    listener: TcpListener,
    tls: Arc<ServerConfig>,
    service: PeerService,
    stop: CancellationToken,
) {
    let (sender, connections) = mpsc::channel(HANDSHAKES_MAX);
    let door = PeerAcceptor {
        members: members_server(service.clone()),
        joiners: PeerServer::new(service.clone()).max_decoding_message_size(JOIN_BYTES),
    };
    let serving = Server::builder()
        .http2_keepalive_interval(Some(KEEP_ALIVE * 2))
        .http2_keepalive_timeout(Some(PING_TIMEOUT * 2))
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20)
        .max_concurrent_streams(1024)
        .add_service(door)
        .serve_with_incoming(ReceiverStream::new(connections));
    tokio::select! {
        () = stop.cancelled() => {}
        result = serving => if let Err(error) = result {
            tracing::error!(%error, "the peer link stopped");
        },
        () = accept(listener, service, tls, sender, stop.clone()) => {}
    }
}
