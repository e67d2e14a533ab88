//! Keys that are the same in each run.
//!
//! ring takes random numbers by a system call that [`crate::chance`] cannot replace. Its keys and ECDSA signatures would
//! change the length of log entries and snapshots, and so their time on a slow link. Ed25519 signs without random numbers.

use muster_raft::test_support::internals::keyring;
use muster_raft::test_support::internals::tls_authority::Sealer;
use muster_raft::test_support::{Authority, NewCluster, NodeKey};
use muster_raft::{ClusterError, NodeOptions};
use muster_storage::Timestamp;
use rcgen::KeyPair;
use uuid::Uuid;

/// What stands before the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410, section 7).
const PKCS8_HEADER: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];

fn key_pair(name: &str) -> KeyPair {
    let der = [&PKCS8_HEADER, format!("{name:>32}").as_bytes()].concat();
    KeyPair::try_from(der).expect("a name of up to 32 bytes")
}

/// The key of the node with this name.
pub fn node_key(name: &str) -> NodeKey {
    NodeKey(key_pair(name))
}

/// The secrets of a new cluster, whose first node has these options.
pub fn new_cluster(cluster: Uuid, options: &NodeOptions) -> Result<NewCluster, ClusterError> {
    let authority = Authority::with_key("Simulated cluster".to_owned(), key_pair("authority"))?;
    let key = node_key("founder");
    let certificate = authority.sign(&options.names(cluster, 1), &key.0, Timestamp(0))?;
    Ok(NewCluster {
        certificate_pem: certificate.pem,
        sealer: Sealer::generate(),
        keyring: keyring::generate(cluster),
        authority,
        key,
    })
}
