//! The succession of the cluster's CAs: each one signs the key of the next, as the keys of a node do (ADR 51).
//!
//! Nodes show it in each handshake. So a node that has missed rotations recognises a peer that has joined since.

use rcgen::KeyPair;
use rustls::pki_types::{CertificateDer, ServerName};
use uuid::Uuid;

use super::key_succession::{KeySuccession, key_hash, leads};
use crate::ClusterError;

/// The name in every link. A restored or recovered cluster continues the succession that it has inherited.
const NAME: &str = "ca.muster.internal";

/// The name in the links that one cluster has made.
fn name_in(cluster: Uuid) -> String {
    format!("ca.{cluster}.muster.internal")
}

/// The succession after `cluster` has rotated from the CA with the key `old` to the one with `new`.
pub fn extend(
    line: &KeySuccession,
    cluster: Uuid,
    old: &KeyPair,
    new: &KeyPair,
) -> Result<KeySuccession, ClusterError> {
    line.extend_with_pairs(NAME, Some(name_in(cluster)), old, new)
}

/// Whether the certificates that a peer shows lead from the key of its CA back to that of an `earlier` CA. With
/// `made_by`, only the rotations of that cluster count.
pub fn follows(
    shown: &[CertificateDer<'_>],
    made_by: Option<Uuid>,
    present: [u8; 32],
    earlier: [u8; 32],
) -> bool {
    let is_present = |link: &CertificateDer<'_>| key_hash(link) == Some(present);
    let start = shown.iter().position(is_present);
    let line = start.and_then(|start| shown.get(start..));
    let name = ServerName::try_from(made_by.map_or_else(|| NAME.to_owned(), name_in));
    line.zip(name.ok())
        .is_some_and(|(line, name)| leads(line, &name, present, earlier))
}
