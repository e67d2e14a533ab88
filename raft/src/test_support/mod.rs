//! The parts of a node that tests and the simulation use, and the hooks by which the simulation replaces the host.
//!
//! Only dev-dependencies enable the feature `test-support`, so a release does not contain this module.

mod defects;
mod host;
pub mod internals;
mod wire;

pub use defects::Defect;
pub(crate) use defects::{drop_late_answer, outcomes_before_commit, trusted_wall};
pub use host::SimulatedHost;
pub use wire::{SimulatedLink, Wire};

pub use crate::cluster::Parts;
pub use crate::disk::DataDisk;
pub use crate::host::NodeHost;
pub use crate::identity::Identity;
pub use crate::membership::members;
pub use crate::peer::{CONNECT_TIMEOUT, Gate, KEEP_ALIVE, PING_TIMEOUT, REMOVED, root_cause};
pub use crate::peer_server::{Origin, PeerService, members_server};
pub use crate::proposals::PROPOSAL_BYTES_MAX;
pub use crate::start::{NewCluster, Setup, assemble, founding, meet_peers, propose_founding};
pub use crate::store::{LogStore, OpenStores, StateMachine, SyncWorker, Waiter, note};
pub use crate::tls::{Authority, Credential, KeySuccession, LIFE, NodeKey, PeerCertificate};
pub use crate::types::{Membership, TypeConfig};
pub use crate::wire::{Ballot, proto};

/// Gives the directory of a stopped node a snapshot of its rows.
pub fn snapshot_rows(dir: &std::path::Path) -> std::io::Result<()> {
    let rows = muster_storage::engine::RocksRows::open(&dir.join("state"))?;
    crate::store::Snapshot::build(&rows, &dir.join("snapshots")).map(drop)
}

impl crate::Cluster {
    /// The parts of this node.
    pub fn parts(&self) -> &Parts {
        &self.parts
    }

    /// A client for a peer that claims another id, and shows another certificate.
    pub fn dial_as(
        &self,
        id: u64,
        credential: &Credential,
        peer: muster_storage::NodeId,
    ) -> Result<crate::peer::PeerClient, crate::ClusterError> {
        let (node, trust) = (&self.parts.node, &self.parts.credentials.trust);
        let address = node.links.address_of(peer.0);
        let links = crate::peer::Links::new(
            node.cluster_id,
            (id, node.options.peer_address()),
            crate::tls::peer_client(&crate::tls::CertificateHolder::new(credential)?, trust)?,
            NodeHost::Real,
            move |_| {
                Some(crate::peer::DialTarget {
                    address: address.clone()?,
                    key_hash: None,
                })
            },
        );
        Ok(std::sync::Arc::new(links).to(peer.0)?.fast)
    }
}
