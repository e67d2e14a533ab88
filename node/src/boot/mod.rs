//! The boot service: the files that firmware, iPXE, kernels and installers fetch by HTTP and TFTP.
//!
//! [`Tree`] alone decides what is at a path for a client. [`serve`] offers it by HTTP, and [`crate::tftp`] by TFTP.
//! Nothing is stored for a machine in advance: scripts and files are rendered on request.

mod agent;
pub(crate) mod arch;
mod content;
mod disk;
mod diskless_report;
mod fence;
pub mod first_loader;
mod host_keys;
mod http;
pub mod https;
mod isos;
mod listing;
pub mod loaders;
mod metadata;
pub mod metrics;
pub mod names;
pub mod provenance;
pub mod recorder;
mod report;
pub mod script;
mod send_file;
mod sightings;
mod target;
mod tree;

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use muster_raft::Cluster;
use socket2::{Domain, Protocol, Socket, TcpKeepalive, Type};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

pub use content::BootContentReader;
pub use isos::Isos;
pub use recorder::Recorder;
pub use target::{BootPathTarget, without_token};
pub use tree::{Content, Problem, Requester, ResponseSource, Tree};

/// How the boot service runs.
#[derive(Clone, Debug)]
pub struct BootServiceOptions {
    /// TCP port of plain HTTP.
    pub boot_port: u16,
    /// Address that machines reach this node at.
    pub advertise: IpAddr,
    /// Directory of first-stage loaders.
    pub loader_dir: PathBuf,
    /// Records what machines fetch.
    pub recorder: Recorder,
    /// The tables of ISOs. This service keeps them up to date.
    pub isos: Isos,
}

/// Why the boot service could not start.
#[derive(Debug, thiserror::Error)]
pub enum BootServiceError {
    /// The port is taken or may not be used.
    #[error("cannot listen on TCP port {port} for boot requests")]
    Listen {
        /// The port.
        port: u16,
        /// The error from the kernel.
        source: io::Error,
    },
}

/// How long running transfers may continue after the service was told to stop.
pub(crate) const DRAIN: Duration = Duration::from_secs(5);

/// Serves HTTP until `stop` is cancelled. Then waits up to [`DRAIN`] for running requests.
pub async fn serve(
    cluster: Cluster,
    options: BootServiceOptions,
    stop: CancellationToken,
) -> Result<(), BootServiceError> {
    let port = options.boot_port;
    let listener = listen(port).map_err(|source| BootServiceError::Listen { port, source })?;
    serve_on(listener, cluster, options, stop).await;
    Ok(())
}

/// Like [`serve`], on an existing listener.
pub async fn serve_on(
    listener: TcpListener,
    cluster: Cluster,
    options: BootServiceOptions,
    stop: CancellationToken,
) {
    metrics::describe();
    tracing::info!(
        url = %format!("http://{}", SocketAddr::new(options.advertise, options.boot_port)),
        dir = %options.loader_dir.display(),
        "serving boot requests"
    );
    let tree = Tree::new(cluster.clone(), &options.loader_dir, options.recorder);
    tokio::select! {
        () = http::serve(listener, tree.sharing(&options.isos), stop) => {}
        () = options.isos.refresh(&cluster) => {}
    }
}

/// A socket for IPv6 and IPv4, or for IPv4 alone where the system has no IPv6.
fn listen(port: u16) -> io::Result<TcpListener> {
    let any = SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    let socket = match Socket::new(Domain::IPV6, Type::STREAM, Some(Protocol::TCP)) {
        Ok(socket) => {
            socket.set_only_v6(false)?;
            socket.set_reuse_address(true)?;
            socket.bind(&any.into()).map(|()| socket)
        }
        Err(error) => Err(error),
    };
    let socket = match socket {
        Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
            socket.set_reuse_address(true)?;
            socket.bind(&SocketAddr::from(([0, 0, 0, 0], port)).into())?;
            socket
        }
        bound => bound?,
    };
    // Connections inherit these: a machine that lost power must not hold one for hours.
    socket.set_tcp_keepalive(
        &TcpKeepalive::new()
            .with_time(Duration::from_secs(30))
            .with_interval(Duration::from_secs(10)),
    )?;
    socket.set_tcp_user_timeout(Some(Duration::from_secs(60)))?;
    socket.set_nonblocking(true)?;
    socket.listen(1024)?;
    TcpListener::from_std(socket.into())
}
