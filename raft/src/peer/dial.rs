//! Connecting to a peer. The address is looked up for every attempt, and a dead peer is not tried
//! too often.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::transport::{Channel, Endpoint};
use uuid::Uuid;

use super::breakable::Breakable;
use super::{CONNECT_TIMEOUT, KEEP_ALIVE, PING_TIMEOUT};
use crate::ClusterError;
use crate::tls::{ANY_PEER, Dialler, PeerCertificate, cluster_in, peer_in};

/// Between two attempts at a peer that does not answer.
pub const PAUSE: Duration = Duration::from_millis(300);

/// A dying process closes its sockets one by one. Until the listener is closed, new connections are reset instead of
/// refused, which proves nothing. So such a dial is repeated this often, and this far apart.
pub const RESET_RETRIES: u32 = 10;
const RESET_PAUSE: Duration = Duration::from_millis(5);

/// Why a peer could not be dialled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DialFailure {
    /// Its host refused the connection.
    Refused,
    /// Its host did not answer, or there is no route to it.
    Unreachable,
    /// Its host accepted the connection, but the TLS handshake did not finish.
    HandshakeTimeout,
    /// The connection was closed during the handshake.
    Reset,
    /// The node of this cluster with this id answered.
    OtherMember(u64),
    /// A node of this cluster answered, which was restored or recovered from ours: it has the same CA, or a later one.
    RefoundedCluster(Uuid),
    /// A node with a certificate from another CA answered.
    ForeignCluster,
    /// Any other error.
    Other,
}

/// The cause of [`DialFailure::HandshakeTimeout`].
#[derive(Debug, thiserror::Error)]
#[error("the peer does not finish the TLS handshake")]
struct HandshakeTimeout;

impl DialFailure {
    fn of(error: &io::Error) -> Self {
        use io::ErrorKind as Kind;
        let cause = error.get_ref();
        if let Some(rustls::Error::InvalidCertificate(problem)) =
            cause.and_then(|cause| cause.downcast_ref())
        {
            return Self::of_certificate(problem);
        }
        match error.kind() {
            _ if cause.is_some_and(|cause| cause.is::<HandshakeTimeout>()) => {
                Self::HandshakeTimeout
            }
            Kind::ConnectionRefused => Self::Refused,
            Kind::TimedOut | Kind::HostUnreachable | Kind::NetworkUnreachable => Self::Unreachable,
            Kind::ConnectionReset | Kind::BrokenPipe | Kind::UnexpectedEof => Self::Reset,
            _ => Self::Other,
        }
    }

    /// rustls checks the signature of a certificate before its name.
    fn of_certificate(problem: &CertificateError) -> Self {
        match problem {
            CertificateError::UnknownIssuer | CertificateError::BadSignature => {
                Self::ForeignCluster
            }
            CertificateError::NotValidForNameContext {
                expected,
                presented,
            } => {
                let own = cluster_in(&expected.to_str());
                match presented.iter().find_map(|name| peer_in(name)) {
                    Some((cluster, node)) if Some(cluster) == own => Self::OtherMember(node),
                    Some((cluster, _)) => Self::RefoundedCluster(cluster),
                    None => Self::Other,
                }
            }
            _ => Self::Other,
        }
    }
}

/// Limits the attempts at one peer and remembers how the last one went.
#[derive(Default)]
pub struct Gate {
    failed: Mutex<Option<(Instant, DialFailure)>>,
}

impl Gate {
    /// Why the last attempt failed, if it did.
    pub fn failure(&self) -> Option<DialFailure> {
        self.failed.lock().map(|(_, failure)| failure)
    }

    /// The peer has connected to this node, so it is there. It may be dialled again at once.
    pub fn open(&self) {
        let mut failed = self.failed.lock();
        *failed = None;
    }

    fn enter(&self) -> io::Result<()> {
        let mut failed = self.failed.lock();
        match &mut *failed {
            Some((at, _)) if at.elapsed() < PAUSE => Err(io::Error::new(
                io::ErrorKind::WouldBlock,
                "the peer did not answer a moment ago",
            )),
            Some((at, _)) => {
                // Others wait while this attempt runs.
                *at = Instant::now();
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Notes how a dial has ended.
    pub fn leave<T>(&self, result: &io::Result<T>) {
        let failure = result.as_ref().err().map(DialFailure::of);
        *self.failed.lock() = failure.map(|failure| (Instant::now(), failure));
    }

    /// Dials, unless the last attempt has only just failed.
    pub async fn pass<T, F>(&self, dial: impl Fn() -> F) -> io::Result<T>
    where
        F: Future<Output = io::Result<T>>,
    {
        self.enter()?;
        // Only a peer that has worked until now can be dying.
        let retries = if self.failure().is_none() {
            RESET_RETRIES
        } else {
            0
        };
        let mut result = dial().await;
        for _ in 0..retries {
            if result.as_ref().err().map(DialFailure::of) != Some(DialFailure::Reset) {
                break;
            }
            tokio::time::sleep(RESET_PAUSE).await;
            result = dial().await;
        }
        self.leave(&result);
        result
    }
}

/// Where a peer listens, and which key it must have, if that is known.
#[derive(Clone)]
pub struct DialTarget {
    /// `HOST:PORT`.
    pub address: String,
    /// Hash of its public key.
    pub key_hash: Option<[u8; 32]>,
}

/// Connects to a peer, which must show the key in its member record, or a key that has replaced it.
/// The certificate authority alone does not show whether a node is still a member.
async fn dial_peer(
    target: DialTarget,
    name: ServerName<'static>,
    tls: Dialler,
) -> io::Result<Breakable<TlsStream<TcpStream>>> {
    // This has to come before the certificate for this connection is looked up.
    let ended = tls.ended();
    let called = name.to_str().into_owned();
    let stream = dial(target.address, name, tls.config).await?;
    let chain = stream.get_ref().1.peer_certificates();
    let presented = chain.and_then(PeerCertificate::new);
    let has_key =
        |expected| presented.is_some_and(|presented| presented.has_key(&called, expected));
    if target.key_hash.is_some_and(|expected| !has_key(expected)) {
        return Err(io::Error::new(
            io::ErrorKind::PermissionDenied,
            "the node that answered does not have the member's key",
        ));
    }
    Ok(Breakable::new(stream, (), ended.cancelled_owned()))
}

async fn dial(
    address: String,
    name: ServerName<'static>,
    tls: Arc<ClientConfig>,
) -> io::Result<TlsStream<TcpStream>> {
    metrics::counter!("muster_raft_dials_total").increment(1);
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let tcp = timeout_at(deadline, TcpStream::connect(address))
        .await
        .map_err(|_| io::Error::new(io::ErrorKind::TimedOut, "the peer does not answer"))?
        .map_err(as_connect_error)?;
    tcp.set_nodelay(true)?;
    timeout_at(deadline, TlsConnector::from(tls).connect(name, tcp))
        .await
        .map_err(|_| io::Error::new(io::ErrorKind::TimedOut, HandshakeTimeout))?
}

/// Routing rules and local firewalls fail a `connect` with other errors, such as EINVAL and EPERM.
fn as_connect_error(error: io::Error) -> io::Error {
    match DialFailure::of(&error) {
        DialFailure::Other => io::Error::new(io::ErrorKind::HostUnreachable, error),
        _ => error,
    }
}

fn endpoint() -> Endpoint {
    // The connector finds the real address.
    Endpoint::from_static("https://peer")
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(PING_TIMEOUT)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20)
}

/// A channel to a peer that dials when it is needed.
pub fn peer_channel(
    name: &str,
    target: impl Fn() -> Option<DialTarget> + Send + Sync + 'static,
    tls: Dialler,
    gate: Arc<Gate>,
) -> Result<Channel, ClusterError> {
    let name = ServerName::try_from(name.to_owned())
        .map_err(|error| ClusterError::Config(format!("the peer's name is not valid: {error}")))?;
    let connector = tower::service_fn(move |_: hyper::Uri| {
        let (name, tls, gate) = (name.clone(), tls.clone(), Arc::clone(&gate));
        let target = target();
        async move {
            let unknown = || {
                io::Error::new(
                    io::ErrorKind::NotFound,
                    "the peer's address is not known yet",
                )
            };
            let target = target.ok_or_else(unknown)?;
            let dial = || dial_peer(target.clone(), name.clone(), tls.clone());
            gate.pass(dial).await.map(TokioIo::new)
        }
    });
    Ok(endpoint().connect_with_connector_lazy(connector))
}

/// A connection for the calls that need no certificate.
pub async fn join_channel(address: &str, tls: ClientConfig) -> Result<Channel, ClusterError> {
    let tls = Arc::new(tls);
    let target = address.to_owned();
    let connector = tower::service_fn(move |_: hyper::Uri| {
        let (target, tls) = (target.clone(), Arc::clone(&tls));
        async move {
            let name = ServerName::try_from(ANY_PEER)
                .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
            dial(target, name, tls).await.map(TokioIo::new)
        }
    });
    endpoint()
        .connect_with_connector(connector)
        .await
        .map_err(|error| {
            if is_without_tls(&error) {
                return ClusterError::NotPeerPort(address.to_owned());
            }
            ClusterError::Io {
                doing: format!("cannot reach {address}"),
                source: io::Error::other(crate::peer::root_cause(&error)),
            }
        })
}

/// Whether the other side has answered with something else than TLS, as the boot port does.
fn is_without_tls(error: &(dyn std::error::Error + 'static)) -> bool {
    let inner = error
        .downcast_ref::<io::Error>()
        .and_then(io::Error::get_ref);
    let of_tls = inner.and_then(|inner| inner.downcast_ref::<rustls::Error>());
    matches!(of_tls, Some(rustls::Error::InvalidMessage(_)))
        || error.source().is_some_and(is_without_tls)
}
