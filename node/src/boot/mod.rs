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
mod piece_lists;
pub mod provenance;
pub mod recorder;
mod report;
pub mod script;
mod send_file;
mod sharing;
mod sightings;
mod target;
mod tree;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use muster_api::server::Listeners;
use muster_raft::Cluster;
use socket2::{Socket, TcpKeepalive};
use tokio_util::sync::CancellationToken;

use crate::tcp_port::TcpPort;
use crate::virtual_ip::{EssentialService, VirtualIps};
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
    virtual_ips: VirtualIps,
    stop: CancellationToken,
) -> Result<(), BootServiceError> {
    let port = options.boot_port;
    let tcp = TcpPort {
        service: EssentialService::Boot,
        port,
        configure: end_dead_connections,
    };
    let listener = tcp
        .open(cluster.listen_addresses(), &virtual_ips)
        .map_err(|source| BootServiceError::Listen { port, source })?;
    serve_on(listener, cluster, options, stop).await;
    Ok(())
}

/// Like [`serve`], on an existing listener.
pub async fn serve_on(
    listener: impl Into<Listeners>,
    cluster: Cluster,
    options: BootServiceOptions,
    stop: CancellationToken,
) {
    let listener: Listeners = listener.into();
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

/// A machine that lost power must not hold a connection for hours.
fn end_dead_connections(socket: &Socket) -> io::Result<()> {
    socket.set_tcp_keepalive(
        &TcpKeepalive::new()
            .with_time(Duration::from_secs(30))
            .with_interval(Duration::from_secs(10)),
    )?;
    socket.set_tcp_user_timeout(Some(Duration::from_secs(60)))
}
