//! Starting a node: it founds a cluster, joins one or resumes, and then all its parts are started.

mod assemble;
mod found;
mod join;
#[cfg(feature = "test-support")]
mod solo;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use muster_storage::blobs::Blobs;
use tokio::net::TcpListener;

use crate::cluster::Cluster;
use crate::host::NodeHost;
use crate::identity::{Files, Identity};
use crate::migration::{MigrationConsent, migrate};
use crate::options::{NodeOptions, Start};
use crate::tls::NodeKey;
use crate::{ClusterError, store};
#[cfg(not(feature = "test-support"))]
use assemble::{Setup, assemble};
use found::found;
use join::{Admission, join};

// The simulation puts nodes together of parts of its own.
#[cfg(feature = "test-support")]
pub use assemble::{Setup, assemble, meet_peers};
#[cfg(feature = "test-support")]
pub use found::{NewCluster, founding, propose_founding};

impl Cluster {
    /// Starts a node: resumes what its directory holds, or founds or joins a cluster.
    ///
    /// Joining waits until a member answers, however long that takes.
    pub async fn start(mut options: NodeOptions) -> Result<Self, ClusterError> {
        let files = Files::open(&options.data_dir)?;
        let known = files.identity()?.filter(|identity| identity.complete);
        if let Some(identity) = known {
            if let Some(why) = files.diverged()? {
                return Err(ClusterError::Diverged(why));
            }
            let dir = options.data_dir.clone();
            let migrated =
                tokio::task::spawn_blocking(move || migrate(&dir, MigrationConsent::default()));
            migrated
                .await
                .map_err(|error| ClusterError::Stopped(error.to_string()))??;
            let listener = listen(&mut options).await?;
            return resume(options, &files, identity, Vec::new(), listener).await;
        }
        match options.start.clone() {
            Start::Resume => Err(ClusterError::NoCluster(options.data_dir)),
            Start::Found {
                admin_password_hash,
            } => {
                let listener = listen(&mut options).await?;
                found(options, &files, admin_password_hash, listener).await
            }
            Start::Join { peers, token } => {
                files.clear_unfinished()?;
                let listener = listen(&mut options).await?;
                let Admission { identity, members } =
                    join(&files, &options, &peers, &token).await?;
                resume(options, &files, identity, members, listener).await
            }
        }
    }
}

async fn listen(options: &mut NodeOptions) -> Result<TcpListener, ClusterError> {
    let local = match options.advertise {
        // Peers know no other address, so a limited node offers this port at no other.
        advertised if options.listen.listed().is_some() => advertised,
        IpAddr::V4(_) => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        IpAddr::V6(_) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
    };
    let address = SocketAddr::new(local, options.peer_port);
    let doing = || {
        ClusterError::io(format!(
            "cannot listen for peers on port {}",
            options.peer_port
        ))
    };
    let listener = TcpListener::bind(address).await.map_err(doing())?;
    options.peer_port = listener.local_addr().map_err(doing())?.port();
    Ok(listener)
}

async fn resume(
    options: NodeOptions,
    files: &Files,
    mut identity: Identity,
    bootstrap: Vec<(u64, String)>,
    listener: TcpListener,
) -> Result<Cluster, ClusterError> {
    let dir = files.dir().to_owned();
    let doing = || ClusterError::io(format!("cannot open {}", dir.display()));
    let open_dir = dir.clone();
    let opened = tokio::task::spawn_blocking(move || store::open(&open_dir, &identity));
    let engine = opened
        .await
        .map_err(|error| ClusterError::Stopped(error.to_string()))??;
    if identity.complete && !identity.has_log {
        identity.has_log = true;
        files.set_identity(&identity)?;
    }
    let key = files
        .node_key()?
        .ok_or_else(|| files.bad("node.key", "the file is missing"))
        .and_then(|pem| NodeKey::from_pem(&pem))?;
    let setup = Setup {
        identity,
        engine,
        snapshots: dir.join("snapshots"),
        blobs: Blobs::open(&dir).map_err(doing())?,
        key,
        certificate_pem: files.node_certificate()?,
        ca_pem: files.ca_pem()?,
        sealers: files.sealers()?,
        bootstrap,
        scratch: None,
        config: options.raft_config()?,
        host: NodeHost::Real,
        options,
    };
    assemble(setup, Some((files, listener))).await
}
