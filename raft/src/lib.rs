//! How the cluster agrees: one handle, [`Cluster`], over Raft, its storage and the peer link.
//!
//! The only crate that knows openraft, tonic and prost, and that there is a leader.

// The modules are listed from the bottom to the top: each uses only modules above it in this list, or in
// the same group.

// What everything else uses.
mod clock;
mod disk;
mod error;
mod host;
mod identity;
mod latency;
mod listen_addresses;
mod options;
mod passwords;
mod telemetry;
mod threads;
mod time_correction;
mod tls;
mod types;
mod wire;

// openraft's storage, the links to peers, and what all subjects know about this node.
mod node;
mod peer;
mod store;

// Writes, reads and the log.
mod cluster_time;
mod follow;
mod proposals;
mod reads;
mod trim;

// Keys, certificates and secrets.
mod credentials;
mod keyring;
mod recoveries;
mod secrets;

// Files, which are copied outside the log.
mod artifacts;

// Who belongs to the cluster, and who leads it.
mod drain;
mod health;
mod leadership;
mod membership;
mod outage;
mod rollback;
mod status;
mod upgrade;

// What a node promises, and what nodes tell each other.
mod copies;
mod digests;
mod fork;
mod heartbeat;
mod lease_promises;
mod questions;
mod requests;
mod superseded;

// Backups, migrations, and new clusters that are made of the data of old ones.
mod backup;
mod migration;
mod recover;
mod refound;
mod swap;

// The parts put together.
mod agent_actions;
mod cluster;
mod peer_server;
mod start;

#[cfg(feature = "test-support")]
pub mod test_support;

pub use artifacts::{
    Arriving, ArtifactWriter, Kept, LastCopies, LastCopy, Placement, UPLOAD_KEPT, Upload,
    UploadNote,
};
pub use backup::{Backup, Restored, check_passphrase, restore};
pub use cluster::{Cluster, Room};
pub use credentials::{is_peer_name, site_names};
pub use disk::room_for_artifacts;
pub use drain::Transfers;
pub use error::ClusterError;
pub use follow::Follow;
pub use identity::{belongs_to_cluster, certified_address, out_of_service};
pub use keyring::{Digester, Keyring, Purpose};
pub use latency::Latency;
pub use lease_promises::{Hold, Keeper, VouchedByAll};
pub use listen_addresses::ListenAddresses;
pub use migration::{Migrated, MigrationConsent, migrate};
pub use muster_storage::backup::{ArtifactNote, Header};
pub use muster_storage::state::Gone;
pub use node::{ForeignCaller, Health, HealthState};
pub use options::{Limits, NodeOptions, Start, Timing};
pub use outage::{Outage, ServedNetwork};
pub use passwords::derive_from_password;
pub use proposals::Author;
pub use questions::Answerer;
pub use recover::{Loss, Survivor, reinstate};
pub use refound::Refounded;
pub use status::{NodeStatus, Peer, RaftStatus, Role, UnreachableAddresses};
pub use store::{Damage, Inspection, damages};
pub use telemetry::describe_metrics;
pub use threads::{aside, run_aside, runtime};
pub use tls::crypto;
pub use upgrade::Upgrade;
