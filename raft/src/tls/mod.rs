//! Transport security: mutual TLS 1.3 between peers, the API's server side, and the joiner's first
//! call, which trusts by the hash in its token.

pub(crate) mod authority;
mod ca_succession;
mod config;
mod holder;
pub(crate) mod key_succession;
mod peer_trust;
pub(crate) mod recovery_proof;
mod sealers;
pub(crate) mod token;

pub use authority::{
    ANY_PEER, Authority, Certificate, CertificateNames, LIFE, NodeKey, Request, Sealer, cluster_in,
    is_peer_name, peer_in, peer_name,
};
pub use config::{
    Dialler, ShownCertificate, api_server, crypto, join_client, peer_client, peer_server,
    proof_client,
};
pub use holder::{CertificateHolder, Credential};
pub use key_succession::KeySuccession;
pub use peer_trust::PeerTrust;
pub use recovery_proof::RecoveryClaim;
pub use sealers::Sealers;
pub use token::Token;

use std::sync::{Arc, OnceLock};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use sha2::{Digest, Sha256};
use uuid::Uuid;

use crate::ClusterError;

/// Hash by which a join token pins the authority. Of several, that is the first, which signs.
pub fn pin(ca_pem: &str) -> Result<[u8; 32], ClusterError> {
    Ok(Sha256::digest(parse_pem(ca_pem)?).into())
}

fn parse_pem(pem: &str) -> Result<CertificateDer<'static>, ClusterError> {
    CertificateDer::from_pem_slice(pem.as_bytes())
        .map_err(|error| ClusterError::Corrupt(format!("certificate: {error}")))
}

/// The certificate that a peer presented, and of which it has the key. It is read at every call
/// of a connection, so clones share the results.
#[derive(Clone, Debug)]
pub struct PeerCertificate(Arc<Presented>);

#[derive(Debug)]
struct Presented {
    certificate: CertificateDer<'static>,
    key_hash: [u8; 32],
    /// The certificate of its CA, not checked yet.
    issuer: Option<CertificateDer<'static>>,
    /// The succession of its keys, and then that of its CA, not checked yet.
    succession: Box<[CertificateDer<'static>]>,
    /// The node that it was found to be made for.
    made_for: OnceLock<(Uuid, u64)>,
}

impl PeerCertificate {
    /// Takes a chain: the peer's own, the authority's, and the successions.
    pub fn new(chain: &[CertificateDer<'_>]) -> Option<Self> {
        let (certificate, others) = chain.split_first()?;
        Self::with_issuers(certificate, others)
    }

    fn with_issuers(
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
    ) -> Option<Self> {
        let mut others = others.iter().map(|other| other.clone().into_owned());
        let parsed = ParsedCertificate::try_from(certificate).ok()?;
        let key_hash = Sha256::digest(parsed.subject_public_key_info()).into();
        Some(Self(Arc::new(Presented {
            certificate: certificate.clone().into_owned(),
            key_hash,
            issuer: others.next(),
            succession: others.collect(),
            made_for: OnceLock::new(),
        })))
    }

    /// The hash of its public key.
    pub fn key_hash(&self) -> [u8; 32] {
        self.0.key_hash
    }

    /// Whether the CA that it shows has issued it, and has a key that `is_wanted`.
    fn has_issuer(&self, is_wanted: impl FnOnce([u8; 32]) -> bool) -> bool {
        self.0.issuer.as_ref().is_some_and(|issuer| {
            key_succession::key_hash(issuer).is_some_and(is_wanted)
                && key_succession::is_issued(&self.0.certificate, issuer)
        })
    }

    /// Whether its CA has replaced one with such a key, in one rotation or in several.
    fn has_issuer_after(&self, earlier_keys: &[[u8; 32]], rotated_by: Option<Uuid>) -> bool {
        self.has_issuer(|present| {
            let mut keys = earlier_keys.iter();
            keys.any(|earlier| {
                ca_succession::follows(&self.0.succession, rotated_by, present, *earlier)
            })
        })
    }

    /// Whether it was made for this node of this cluster.
    pub fn is_for(&self, cluster: Uuid, node: u64) -> bool {
        if self.0.made_for.get() == Some(&(cluster, node)) {
            return true;
        }
        let Ok(parsed) = ParsedCertificate::try_from(&self.0.certificate) else {
            return false;
        };
        let named = ServerName::try_from(peer_name(cluster, node))
            .is_ok_and(|name| rustls::client::verify_server_name(&parsed, &name).is_ok());
        if named {
            // One that was made for two nodes is read anew for the second.
            let _ = self.0.made_for.set((cluster, node));
        }
        named
    }

    /// Whether it has the expected key, which is in the record of the node with this name, or a key that has
    /// replaced it.
    pub fn has_key(&self, name: &str, expected: [u8; 32]) -> bool {
        self.0.key_hash == expected
            || ServerName::try_from(name).is_ok_and(|name| {
                key_succession::leads(&self.0.succession, &name, self.0.key_hash, expected)
            })
    }
}
