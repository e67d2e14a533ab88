//! How a node is started.

use std::net::IpAddr;
use std::path::PathBuf;

use muster_storage::model::{Member, Sha256};
use muster_storage::{NodeId, schema};
use openraft::{Config, SnapshotPolicy};
use uuid::Uuid;

use crate::ClusterError;
use crate::listen_addresses::ListenAddresses;
use crate::tls::CertificateNames;

/// Everything a node needs to know to start.
#[derive(Clone)]
pub struct NodeOptions {
    /// Where it keeps its files.
    pub data_dir: PathBuf,
    /// Its name, unique among members.
    pub node_name: String,
    /// What peers and machines reach.
    pub advertise: IpAddr,
    /// Where it accepts anything. It includes `advertise`.
    pub listen: ListenAddresses,
    /// Port of the peer link; 0 takes any free one.
    pub peer_port: u16,
    /// HTTPS port of the API, for the member record.
    pub api_port: u16,
    /// HTTP port of the boot service, for the member record.
    pub boot_port: u16,
    /// Version of the binary.
    pub version: String,
    /// Whether it joins as a witness. A member stays what it has joined as.
    pub witness: bool,
    /// The room that it is in.
    pub room: Option<String>,
    /// What to do with an empty directory.
    pub start: Start,
    /// Pace of heartbeats and elections.
    pub timing: Timing,
    /// Size of the log.
    pub limits: Limits,
    /// Acknowledge without syncing. Only for the test that shows what syncing is for.
    pub unsafe_no_sync: bool,
}

/// What to do with a directory that belongs to no cluster yet. Ignored when it does.
#[derive(Clone)]
pub enum Start {
    /// Found a cluster of one.
    Found {
        /// PHC string of the first password of user `admin`.
        admin_password_hash: String,
    },
    /// Join a cluster.
    Join {
        /// `HOST:PORT` of peer links of members.
        peers: Vec<String>,
        /// What `muster cluster join-token` printed.
        token: String,
    },
    /// Refuse.
    Resume,
}

/// Pace of heartbeats and elections, in milliseconds. The same on all nodes.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Between two heartbeats of the leader.
    pub heartbeat: u64,
    /// A follower that hears nothing for this long stands for election; on slow disks and links it waits longer. Until
    /// then no voter elects another leader, but one whose process is seen to have ended is succeeded at once.
    ///
    /// It is also the leader's lease, without which it takes no writes. Only one heartbeat is in flight, so the lease
    /// must outlast two round trips.
    pub election: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat: 60,
            election: 800,
        }
    }
}

/// Size of the log. Whichever limit is reached first counts.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// A snapshot is made after so many entries.
    pub snapshot_every: u64,
    /// So many entries that are in the snapshot are kept, for followers that were away.
    pub keep: u64,
    /// A snapshot is made, and the log cut to a quarter of this, after so many octets.
    pub bytes: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            snapshot_every: 200_000,
            keep: 200_000,
            bytes: 512 << 20,
        }
    }
}

impl NodeOptions {
    /// Where peers reach this node.
    pub(crate) fn peer_address(&self) -> std::net::SocketAddr {
        (self.advertise, self.peer_port).into()
    }

    /// The member record of the node, without its room and what its services add to it.
    pub(crate) fn member(&self, id: NodeId, key_hash: Sha256) -> Member {
        Member {
            id,
            name: self.node_name.clone(),
            address: self.advertise,
            peer_port: self.peer_port,
            api_port: self.api_port,
            boot_port: self.boot_port,
            version: self.version.clone(),
            min_schema: schema::OLDEST,
            max_schema: schema::CURRENT,
            key_hash,
            identifiers: Vec::new(),
            macs: Vec::new(),
            addresses6: Vec::new(),
            witness: self.witness,
            room: None,
        }
    }

    /// What the certificate of the node says.
    pub fn names(&self, cluster: Uuid, node: u64) -> CertificateNames<'_> {
        CertificateNames {
            cluster,
            node,
            name: &self.node_name,
            address: self.advertise,
            others: &[],
        }
    }

    /// openraft's configuration. Several of its defaults are wrong for us; each is set here.
    pub fn raft_config(&self) -> Result<Config, ClusterError> {
        let Timing {
            heartbeat,
            election,
        } = self.timing;
        let Limits {
            snapshot_every,
            keep,
            ..
        } = self.limits;
        let config = Config {
            cluster_name: "muster".into(),
            heartbeat_interval: heartbeat,
            // `election_timer` starts the elections. The maximum is the leader's lease, and the minimum is the time that a
            // successor has to sync its log in a hand-over.
            election_timeout_min: election.saturating_sub(1),
            election_timeout_max: election,
            // A former leader that restarts must not campaign before its peers can tell it that it was rolled back.
            enable_leader_restore: Some(false),
            enable_pre_vote: Some(true),
            // Otherwise a leader never sends a follower again what that follower has lost. `crate::rollback` makes it safe.
            allow_log_reversion: Some(true),
            snapshot_policy: SnapshotPolicy::LogsSinceLast(snapshot_every),
            max_in_snapshot_log_to_keep: keep,
            purge_batch_size: (keep / 10).clamp(1, 10_000),
            // For the whole transfer; a peer that is gone is noticed by the transport.
            install_snapshot_timeout: 30 * 60 * 1000,
            max_payload_entries: 1024,
            api_channel_size: Some(4096),
            // Raft stops while this is full. Each commit that comes during a large entry takes a place.
            state_machine_channel_size: Some(1 << 16),
            backoff: Some("100ms 200ms ...1000ms".into()),
            ..Config::default()
        };
        config.validate().map_err(|error| {
            ClusterError::Config(format!("the timing of elections is not valid: {error}"))
        })
    }
}
