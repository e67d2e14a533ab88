//! The parts of a node that tests and the simulation use, and the hooks by which the simulation replaces the host.
//!
//! Only dev-dependencies enable the feature `test-support`, so a release does not contain this module.

mod defects;
mod host;
mod wire;

pub use defects::Defect;
pub(crate) use defects::{drop_late_answer, outcomes_before_commit, trusted_wall};
pub use host::SimulatedHost;
pub use wire::{SimulatedLink, Wire};

pub use crate::cluster::Parts;
pub use crate::disk::Disk;
pub use crate::host::Host;
pub use crate::identity::Identity;
pub use crate::membership::members;
pub use crate::peer::{CONNECT_TIMEOUT, Gate, KEEP_ALIVE, PING_TIMEOUT, REMOVED, root_cause};
pub use crate::peer_server::{Origin, Service, members_server};
pub use crate::proposals::PROPOSAL_BYTES_MAX;
pub use crate::start::{NewCluster, Setup, assemble, founding, meet_peers, propose_founding};
pub use crate::store::{LogStore, OpenStores, StateMachine, SyncWorker, Waiter, note};
pub use crate::tls::{Authority, Credential, KeySuccession, LIFE, NodeKey, PeerCertificate};
pub use crate::types::{Membership, TypeConfig};
pub use crate::wire::{Ballot, proto};

impl crate::Cluster {
    /// The parts of this node.
    pub fn parts(&self) -> &Parts {
        &self.parts
    }
}
