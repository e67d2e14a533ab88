//! Private parts that the tests in `raft/tests/parts` call, by the module that has them.
#![allow(missing_docs)]

pub mod artifacts_former {
    pub use crate::artifacts::former::Former;
}
pub mod artifacts_holdings {
    pub use crate::artifacts::holdings::{Holdings, mark};
}
pub mod artifacts_keep {
    pub use crate::artifacts::keep::Keep;
}
pub mod artifacts_redundancy {
    pub use crate::artifacts::redundancy::{FileKind, Redundancy};
}
pub mod backup_seal {
    pub use crate::backup::seal::{open, seal};
}
pub mod clock {
    pub use crate::clock::{AGREE, Clock, agreed};
}
pub mod credentials {
    pub use crate::credentials::is_due;
}
pub mod digests {
    pub use crate::digests::{DigestVerdict, judge};
}
pub mod disk_room {
    pub use muster_common::reserve::{DiskSpace, RESERVE};

    pub use crate::disk::room::{ENOUGH, Room, check_for_artifact, check_for_start};
}
pub mod disk_stall {
    pub use crate::disk::stall::Pending;
}
pub mod drain {
    pub use crate::drain::is_unneeded;
    pub use crate::outage::can_write;
}
pub mod fork {
    pub use crate::fork::{LossDetector, contradicts};
}
pub mod health_progress {
    pub use crate::health::progress::{LogSample, ProgressTracker};
}
pub mod identity {
    pub use crate::identity::{Files, RECOVERED};
}
pub mod keyring {
    use muster_storage::model::SealedKey;
    use muster_storage::state::ClusterIdentity;
    use uuid::Uuid;

    pub use crate::keyring::NONCE;
    use crate::tls::Sealer;
    use crate::{ClusterError, Keyring};

    pub fn generate(cluster: Uuid) -> Keyring {
        Keyring::generate(cluster)
    }
    pub fn open(cluster: &ClusterIdentity, sealer: &Sealer) -> Result<Keyring, ClusterError> {
        Keyring::open(cluster, sealer)
    }
    pub fn of_cluster(keyring: Keyring, cluster: Uuid) -> Keyring {
        keyring.of_cluster(cluster)
    }
    pub fn sealed(keyring: &Keyring, sealer: &Sealer) -> Result<Vec<SealedKey>, ClusterError> {
        keyring.sealed(sealer)
    }
    pub fn with_new_key(keyring: Keyring) -> Keyring {
        keyring.with_new_key()
    }
}
pub mod latency {
    pub use crate::latency::RecentDurations;
}
pub mod leadership_election_timer {
    pub use crate::leadership::election_timer::{
        ElectionSample, ElectionStep, ElectionTimer, TICK,
    };
}
pub mod leadership_ended_leader {
    pub use crate::leadership::ended_leader::{Observer, stands};
}
pub mod lease_promises_record {
    pub use crate::lease_promises::record::{Moment, PROMISED_MAX, Promises};
}
pub mod lease_promises_vouch {
    pub use crate::lease_promises::vouch::Vouch;
}
pub mod membership_lost_learners {
    pub use crate::membership::lost_learners::{PATIENCE, Silent};
}
pub mod membership_replace {
    pub use crate::membership::replace::{Health, ReplacementStep, Seen, next_step};
}
pub mod membership_voters {
    pub use crate::membership::voters::next_step;
}
pub mod node_view {
    pub use crate::node::view::View;
}
pub mod peer_commits {
    pub use crate::peer::commits::Commits;
}
pub mod peer_dial {
    pub use crate::peer::dial::{DialFailure, PAUSE, RESET_RETRIES};
}
pub mod peer_refusal {
    pub use crate::peer::refusal::PeerRefusal;
}
pub mod peer_server_listen {
    pub use crate::peer_server::listen::{HANDSHAKES_MAX, MEMBER_HANDSHAKES_MAX, Places};
}
pub mod proposals_batch {
    pub use crate::proposals::batch::{Batches, Limits};
}
pub mod proposals_forward {
    pub use crate::proposals::forward::certainly_not_done;
}
pub mod proposals_ticket {
    pub use crate::proposals::ticket::{Ticket, octets};
}
pub mod requests {
    pub use crate::requests::{decode, encode, no_answer};
}
pub mod swap {
    pub use crate::swap::PARTS;
}
pub mod store_marks {
    pub use crate::store::marks::{EVERY, KEPT, Marks};
}
pub mod store_snapshot {
    pub use crate::store::snapshot::{MANIFEST, Receiver, Snapshot, describe, list};
}
pub mod tls_authority {
    pub use crate::tls::authority::{Sealer, peer_name};
}
pub mod tls_key_succession {
    pub use crate::tls::key_succession::{KEPT, key_hash, leads};
}
pub mod tls_recovery_proof {
    pub use crate::tls::recovery_proof::RecoveryClaim;
}
pub mod tls_token {
    pub use crate::tls::token::Token;
}
pub mod types {
    pub use crate::types::{Address, LogId, Vote};
}
pub mod upgrade {
    pub use crate::upgrade::{Schemas, judge, unsure};
}
