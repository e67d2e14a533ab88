//! A cluster of one in memory, for tests.

use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use muster_storage::blobs::Blobs;
use muster_storage::engine::Engine;
use muster_storage::schema::CURRENT;
use uuid::Uuid;

use super::assemble::{Setup, assemble};
use super::found::{NewCluster, founding, propose_founding};
use crate::cluster::Cluster;
use crate::host::NodeHost;
use crate::identity::Identity;
use crate::listen_addresses::ListenAddresses;
use crate::options::{Limits, NodeOptions, Start, Timing};
use crate::store::OpenStores;

impl Cluster {
    /// A cluster of one in memory, without a network, for tests.
    ///
    /// # Panics
    /// When it cannot be made, which in a test is a failure.
    pub async fn solo() -> Self {
        solo(None).await
    }

    /// Like [`Cluster::solo`], as in an upgrade: it behaves as an older schema.
    ///
    /// # Panics
    /// When it cannot be made, which in a test is a failure.
    pub async fn solo_at(schema: u16) -> Self {
        solo_on(Engine::memory(), None, schema).await
    }

    /// Like [`Cluster::solo`], with the bytes of artifacts kept in `dir`.
    ///
    /// # Panics
    /// When it cannot be made, which in a test is a failure.
    pub async fn solo_in(dir: &Path) -> Self {
        solo(Some(dir.to_owned())).await
    }

    /// Like [`Cluster::solo`], on these stores.
    ///
    /// # Panics
    /// When it cannot be made, which in a test is a failure.
    pub async fn solo_on(engine: Engine) -> Self {
        solo_on(engine, None, CURRENT).await
    }

    /// Makes a write on this node alone, behind the cluster's back, for tests.
    pub fn diverge(&self, proposal: muster_storage::Proposal) {
        self.parts.node.memory.tamper(proposal);
    }
}

async fn solo(blobs_dir: Option<PathBuf>) -> Cluster {
    solo_on(Engine::memory(), blobs_dir, CURRENT).await
}

#[allow(clippy::expect_used)]
async fn solo_on(engine: Engine, blobs_dir: Option<PathBuf>, schema: u16) -> Cluster {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let options = NodeOptions {
        data_dir: scratch.path().to_owned(),
        node_name: "solo".into(),
        advertise: IpAddr::V4(Ipv4Addr::LOCALHOST),
        listen: ListenAddresses::default(),
        peer_port: 8093,
        api_port: 8092,
        boot_port: 8091,
        version: env!("CARGO_PKG_VERSION").into(),
        start: Start::Resume,
        timing: Timing::default(),
        witness: false,
        room: None,
        limits: Limits::default(),
        unsafe_no_sync: false,
    };
    let identity = Identity {
        cluster_id: Uuid::new_v4(),
        node_id: 1,
        complete: true,
        has_log: true,
    };
    let new = NewCluster::generate(identity.cluster_id, &options).expect("certificates");
    let mut founding =
        founding(&new, identity.cluster_id, String::new(), &options).expect("a founding record");
    founding.member.max_schema = schema;
    let blobs = Blobs::open(blobs_dir.as_deref().unwrap_or(scratch.path())).expect("blobs");
    let setup = Setup {
        identity,
        engine: OpenStores(engine),
        snapshots: scratch.path().join("snapshots"),
        blobs,
        certificate_pem: Some(new.certificate_pem),
        ca_pem: new.authority.pem().to_owned(),
        key: new.key,
        sealers: new.sealer.into(),
        bootstrap: Vec::new(),
        scratch: Some(scratch),
        config: options.raft_config().expect("a valid configuration"),
        host: NodeHost::Real,
        options,
    };
    let cluster = assemble(setup, None).await.expect("a node in memory");
    propose_founding(&cluster, founding)
        .await
        .expect("a founding");
    let revision = cluster.parts.node.progress.borrow().revision;
    cluster.applied(revision).await;
    cluster
}
