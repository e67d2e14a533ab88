//! Which certificates a node accepts from its peers: those of the cluster's CAs or of their successors, and those with the
//! key of a member.
//!
//! So members stay together through a rotation of the CA, however long one of them was away (ADR 49 and 51).

use std::fmt;
use std::sync::Arc;

use muster_common::tls::{ServerChain, Trust, algorithms, crypto};
use parking_lot::RwLock;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use uuid::Uuid;

use super::config::{any_time, bad};
use super::key_succession::key_hash;
use super::{KeySuccession, PeerCertificate};
use crate::ClusterError;

/// The CAs that are trusted at a moment.
struct Authorities {
    pem: String,
    /// The hashes of their keys.
    keys: Vec<[u8; 32]>,
    /// The same for the CAs that they have replaced.
    former_keys: Vec<[u8; 32]>,
    roots: Arc<RootCertStore>,
    clients: Arc<dyn ClientCertVerifier>,
}

impl Authorities {
    fn new(pem: &str, former_keys: Vec<[u8; 32]>) -> Result<Arc<Self>, ClusterError> {
        let (mut roots, mut keys) = (RootCertStore::empty(), Vec::new());
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            let certificate = certificate.map_err(bad)?;
            keys.extend(key_hash(&certificate));
            roots.add(certificate).map_err(bad)?;
        }
        let roots = Arc::new(roots);
        let clients =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), crypto().into());
        Ok(Arc::new(Self {
            pem: pem.to_owned(),
            keys,
            former_keys,
            clients: clients.build().map_err(bad)?,
            roots,
        }))
    }
}

/// Checks the certificates of peers. Clones share the CAs.
#[derive(Clone)]
pub struct PeerTrust {
    cluster: Uuid,
    authorities: Arc<RwLock<Arc<Authorities>>>,
    is_of_member: Arc<dyn Fn(&PeerCertificate) -> bool + Send + Sync>,
}

impl PeerTrust {
    /// Trusts the CAs in `pem`, and the certificates that have the recorded key of the member that they name.
    pub fn new(
        cluster: Uuid,
        pem: &str,
        is_of_member: impl Fn(&PeerCertificate) -> bool + Send + Sync + 'static,
    ) -> Result<Self, ClusterError> {
        Ok(Self {
            cluster,
            authorities: Arc::new(RwLock::new(Authorities::new(pem, Vec::new())?)),
            is_of_member: Arc::new(is_of_member),
        })
    }

    /// The certificates of the trusted CAs.
    pub fn pem(&self) -> String {
        self.authorities().pem.clone()
    }

    /// Trusts other CAs from now on. `succession` is that of the first one.
    pub fn set(&self, pem: &str, succession: &str) -> Result<(), ClusterError> {
        let present = key_hash(&super::parse_pem(pem)?).unwrap_or_default();
        let former_keys = KeySuccession::parse(succession, present)?.former_keys();
        *self.authorities.write() = Authorities::new(pem, former_keys)?;
        Ok(())
    }

    /// Whether a CA that is trusted now has issued a certificate, or one with which this cluster has replaced such a CA.
    /// The rotations of another cluster do not count: a restore may have gone back behind a CA that was stolen later.
    pub fn has_issued(&self, certificate: &PeerCertificate) -> bool {
        let Authorities { clients, keys, .. } = &*self.authorities();
        let verified = clients.verify_client_cert(&certificate.0.certificate, &[], any_time());
        verified.is_ok() || certificate.has_issuer_after(keys, Some(self.cluster))
    }

    /// Whether a certificate is that of a peer.
    pub fn accepts(&self, certificate: &PeerCertificate) -> bool {
        (self.is_of_member)(certificate) || self.has_issued(certificate)
    }

    /// Whether a CA has issued it that this node knows to be replaced.
    pub fn is_of_former_ca(&self, certificate: &PeerCertificate) -> bool {
        certificate.has_issuer(|key| self.authorities().former_keys.contains(&key))
    }

    fn authorities(&self) -> Arc<Authorities> {
        Arc::clone(&self.authorities.read())
    }
}

impl fmt::Debug for PeerTrust {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("PeerTrust").finish_non_exhaustive()
    }
}

impl Trust for PeerTrust {
    fn check(&self, chain: ServerChain<'_>) -> Result<(), rustls::Error> {
        let ServerChain { own, issuers, .. } = chain;
        let (parsed, roots) = (ParsedCertificate::try_from(own)?, &self.authorities().roots);
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            roots,
            issuers,
            chain.now,
            algorithms().all,
        )
        .or_else(|refusal| {
            let Some(shown) = PeerCertificate::with_issuers(own, issuers) else {
                return Err(refusal);
            };
            if self.accepts(&shown) {
                return Ok(());
            }
            // A cluster that was restored from this one, and has rotated since, is refused for its name.
            if shown.has_issuer_after(&self.authorities().keys, None) {
                verify_server_name(&parsed, chain.name)?;
            }
            Err(refusal)
        })?;
        verify_server_name(&parsed, chain.name)
    }
}

impl ClientCertVerifier for PeerTrust {
    /// A node that joins has no certificate.
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        // A removed node has a certificate of a former CA. The listener tells it only that it was removed.
        let may_connect = |shown| self.accepts(&shown) || self.is_of_former_ca(&shown);
        let verified = self
            .authorities()
            .clients
            .verify_client_cert(own, others, now);
        verified.or_else(|refusal| {
            let shown = PeerCertificate::with_issuers(own, others);
            let verified = shown
                .is_some_and(may_connect)
                .then(ClientCertVerified::assertion);
            verified.ok_or(refusal)
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &algorithms())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &algorithms())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}
