//! The listeners of the API: HTTPS for everyone, and a Unix socket for local users.
//!
//! The server listens before the node belongs to a cluster. Its router and its certificate are set as soon as they are
//! known.

mod balancers;
mod certificate;
mod client_limit;
mod header_timeout;
mod limited_body;
mod linger;
mod listeners;
mod plain_http;

pub use balancers::client_address;
pub(crate) use client_limit::REFUSED;
pub use client_limit::{ClientLimit, ClientPermit};
pub use limited_body::{BodyError, read_limited};
pub use linger::Linger;
pub use listeners::Listeners;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::{Extensions, Request};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use muster_raft::Cluster;
use parking_lot::RwLock;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::{TcpStream, UnixListener};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;

use crate::auth::Peer;
use balancers::{Announced, NoClientNamed};
use header_timeout::{HeaderTimeout, Requests};
use linger::Socket;

/// Most open connections on each of the two listeners.
const CONNECTIONS_MAX: usize = 8192;

/// Length of the HTTP/2 connection preface (RFC 9113 §3.4).
const PREFACE: usize = 24;

/// The interval and the time-out of HTTP/2 keep-alive pings.
const PING: (Duration, Duration) = (Duration::from_secs(20), Duration::from_secs(10));

/// Time-out for the TLS handshake, and for the headers of a request from their first byte.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Time-out for an idle connection. It is longer than that of most clients.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// How long open requests may take once the server stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause after an error of `accept`, which usually means that no file descriptor is left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The id of the process that sent a request on the socket.
#[derive(Clone, Copy, Debug)]
pub struct PeerProcess(pub i32);

/// The current router and TLS configuration.
#[derive(Clone)]
pub struct Serving {
    served: Arc<RwLock<(Router, Arc<rustls::ServerConfig>)>>,
    cluster: Arc<OnceLock<Cluster>>,
}

impl Serving {
    /// Serves `router` with the certificate in `tls`.
    pub fn new(router: Router, tls: Arc<rustls::ServerConfig>) -> Self {
        Self {
            served: Arc::new(RwLock::new((router, tls))),
            cluster: Arc::default(),
        }
    }

    /// Replaces both. Open connections use the new router too.
    pub fn set(&self, router: Router, tls: Arc<rustls::ServerConfig>) {
        *self.served.write() = (router, tls);
    }

    /// As [`Serving::set`], with the certificates and the balancers of a cluster.
    pub fn set_for(&self, router: Router, cluster: &Cluster) {
        self.cluster.get_or_init(|| cluster.clone());
        self.set(router, certificate::tls(cluster));
    }

    fn is_balancer(&self, address: IpAddr) -> bool {
        self.cluster
            .get()
            .is_some_and(|it| it.read(|state| balancers::is_balancer(state, address)))
    }

    fn router(&self) -> Router {
        self.served.read().0.clone()
    }

    fn tls(&self) -> Arc<rustls::ServerConfig> {
        Arc::clone(&self.served.read().1)
    }
}

/// Serves HTTPS until `stop`; then lets open requests end.
pub async fn serve_tls(listener: impl Into<Listeners>, serving: Serving, stop: CancellationToken) {
    let listener: Listeners = listener.into();
    let connections = Connections::new(serving);
    let client_limit = ClientLimit::of(CONNECTIONS_MAX / 2, "api");
    while let Some((stream, peer, permit)) = connections.accept(&stop, || listener.accept()).await {
        let (serving, client_limit) = (connections.serving.clone(), client_limit.clone());
        let watcher = connections.graceful.watcher();
        tokio::spawn(async move {
            let accepted = handshake(stream, peer, &serving, &client_limit);
            match tokio::time::timeout(HANDSHAKE_TIMEOUT, accepted).await {
                Ok(Ok(Some(Accepted {
                    stream,
                    known,
                    client_permit,
                }))) => {
                    let version = match stream.get_ref().1.alpn_protocol() {
                        Some(b"h2") => Http::Two,
                        _ => Http::One,
                    };
                    serve(stream, version, (Peer::Remote, known), serving, watcher).await;
                    drop(client_permit);
                }
                Ok(Ok(None)) => {}
                Ok(Err(error)) => {
                    metrics::counter!(MALFORMED, "service" => "api").increment(1);
                    tracing::debug!(%peer, %error, "TLS handshake failed");
                }
                Err(_) => tracing::debug!("TLS handshake took too long"),
            }
            drop(permit);
        });
    }
    connections.finish().await;
}

/// A connection after its handshake.
struct Accepted {
    stream: TlsStream<Socket>,
    known: Extensions,
    /// A balancer has none, because it connects for many clients.
    client_permit: Option<ClientPermit>,
}

/// Finds the client's address, and does the TLS handshake. None if the client has too many connections.
async fn handshake(
    mut stream: TcpStream,
    mut client: SocketAddr,
    serving: &Serving,
    client_limit: &ClientLimit,
) -> io::Result<Option<Accepted>> {
    // Send small responses at once.
    let _ = stream.set_nodelay(true);
    let mut known = Extensions::new();
    if serving.is_balancer(client.ip()) {
        match balancers::announced(&mut stream).await {
            Some(Announced::Nothing) => {}
            Some(Announced::Nobody) => {
                known.insert(NoClientNamed);
            }
            Some(Announced::Client(named)) => client = named,
            None => return Err(io::Error::other("the PROXY header is malformed")),
        }
    }
    known.insert(ConnectInfo(client));
    let mut client_permit = None;
    if !serving.is_balancer(client.ip()) {
        client_permit = client_limit.take(client.ip());
        if client_permit.is_none() {
            return Ok(None);
        }
    }
    if plain_http::is_spoken(&stream).await? {
        plain_http::refuse(stream).await?;
        return Err(io::Error::other("the client speaks plain HTTP"));
    }
    let linger = Linger::default();
    known.insert(linger.clone());
    let stream = TlsAcceptor::from(serving.tls())
        .accept(Socket { stream, linger })
        .await?;
    Ok(Some(Accepted {
        stream,
        known,
        client_permit,
    }))
}

/// Serves HTTP on a Unix socket until `stop`.
pub async fn serve_unix(listener: UnixListener, serving: Serving, stop: CancellationToken) {
    let connections = Connections::new(serving);
    while let Some((stream, _, permit)) = connections.accept(&stop, || listener.accept()).await {
        let serving = connections.serving.clone();
        let watcher = connections.graceful.watcher();
        tokio::spawn(async move {
            match stream.peer_cred() {
                Ok(peer) => {
                    let mut known = Extensions::new();
                    if let Some(process) = peer.pid() {
                        known.insert(PeerProcess(process));
                    }
                    let peer = Peer::Local { uid: peer.uid() };
                    serve(stream, Http::One, (peer, known), serving, watcher).await;
                }
                Err(error) => tracing::debug!(%error, "no credentials of a socket's peer"),
            }
            drop(permit);
        });
    }
    connections.finish().await;
}

/// Listens on a Unix socket that only its owner and group may use. Replaces the stale socket of a dead process.
pub fn listen_unix(path: &Path) -> io::Result<UnixListener> {
    use std::os::unix::fs::PermissionsExt as _;
    if std::os::unix::net::UnixStream::connect(path).is_ok() {
        return Err(io::Error::new(
            io::ErrorKind::AddrInUse,
            format!("another process listens on {}", path.display()),
        ));
    }
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(path)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))?;
    Ok(listener)
}

/// Removes a socket's file when the server is done.
#[derive(Debug)]
pub struct SocketFile(pub PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

struct Connections {
    serving: Serving,
    room: Arc<Semaphore>,
    graceful: GracefulShutdown,
}

impl Connections {
    fn new(serving: Serving) -> Self {
        Self {
            serving,
            room: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            graceful: GracefulShutdown::new(),
        }
    }

    /// Accepts the next connection once a slot is free. None when the server stops.
    async fn accept<S, A, F>(
        &self,
        stop: &CancellationToken,
        accept: impl Fn() -> F,
    ) -> Option<(S, A, OwnedSemaphorePermit)>
    where
        F: Future<Output = io::Result<(S, A)>>,
    {
        loop {
            let next = async {
                let permit = Arc::clone(&self.room).acquire_owned().await;
                (permit, accept().await)
            };
            tokio::select! {
                () = stop.cancelled() => return None,
                (permit, accepted) = next => match (permit, accepted) {
                    (Ok(permit), Ok((stream, peer))) => return Some((stream, peer, permit)),
                    (_, Err(error)) => {
                        tracing::warn!(%error, "cannot accept a connection");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                    (Err(_), Ok(_)) => return None,
                },
            }
        }
    }

    async fn finish(self) {
        if tokio::time::timeout(STOP_TIMEOUT, self.graceful.shutdown())
            .await
            .is_err()
        {
            tracing::warn!("some API requests did not end in time");
        }
    }
}

/// Name of a metric.
pub(crate) const MALFORMED: &str = "muster_http_malformed_total";

/// Counts a connection that ended because the client sent malformed HTTP.
pub fn count_malformed(service: &'static str, error: &hyper::Error) {
    if error.is_parse() || error.is_incomplete_message() {
        metrics::counter!(MALFORMED, "service" => service).increment(1);
    }
}

/// The HTTP version of a connection.
pub enum Http {
    /// HTTP/1.1.
    One,
    /// HTTP/2.
    Two,
}

/// Serves one connection. Each of its requests gets what is `known` about the client.
pub async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    version: Http,
    (peer, known): (Peer, Extensions),
    serving: Serving,
    watcher: Watcher,
) {
    let requests = Arc::new(Requests::default());
    let counted = Arc::clone(&requests);
    let service = tower::service_fn(move |request: Request<Incoming>| {
        let served = counted.begin();
        let mut request = request.map(Body::new);
        request.extensions_mut().insert(peer);
        request.extensions_mut().extend(known.clone());
        let answer = serving.router().oneshot(request);
        async move { answer.await.map(|response| served.until_sent(response)) }
    });
    let service = TowerToHyperService::new(service);
    let result = match version {
        Http::One => {
            // A TLS client has already shown by its handshake that it is alive.
            let at_once = matches!(peer, Peer::Local { .. });
            let stream = HeaderTimeout::new(stream, HANDSHAKE_TIMEOUT, at_once, requests);
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE_TIMEOUT)
                .serve_connection(TokioIo::new(stream), service);
            watcher.watch(connection).await
        }
        Http::Two => {
            // No other time-out applies until the preface has arrived.
            let (mut reading, writing) = tokio::io::split(stream);
            let mut preface = [0; PREFACE];
            let read_preface = reading.read_exact(&mut preface);
            match tokio::time::timeout(HANDSHAKE_TIMEOUT, read_preface).await {
                Ok(Ok(_)) => {}
                Ok(Err(_)) | Err(_) => {
                    tracing::debug!("a client did not introduce itself");
                    return;
                }
            }
            let reading = io::Cursor::new(preface).chain(reading);
            let stream = tokio::io::join(reading, writing);
            let connection = http2::Builder::new(TokioExecutor::new())
                .timer(TokioTimer::new())
                .max_concurrent_streams(256)
                .keep_alive_interval(PING.0)
                .keep_alive_timeout(PING.1)
                .serve_connection(TokioIo::new(stream), service);
            watcher.watch(connection).await
        }
    };
    if let Err(error) = result {
        count_malformed("api", &error);
        tracing::debug!(%error, "connection ended");
    }
}
