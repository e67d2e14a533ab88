//! Which certificates a node accepts from its peers: those of the cluster's CAs, and those with the key of a member.
//!
//! The second kind keeps members together through a rotation of the CA, however long one of them was away (ADR 49).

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

use super::PeerCertificate;
use super::config::{any_time, bad};
use crate::Error;

/// The CAs that are trusted at a moment.
struct Authorities {
    pem: String,
    roots: Arc<RootCertStore>,
    clients: Arc<dyn ClientCertVerifier>,
}

impl Authorities {
    fn new(pem: &str) -> Result<Arc<Self>, Error> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            roots.add(certificate.map_err(bad)?).map_err(bad)?;
        }
        let roots = Arc::new(roots);
        let clients =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), crypto().into());
        Ok(Arc::new(Self {
            pem: pem.to_owned(),
            clients: clients.build().map_err(bad)?,
            roots,
        }))
    }
}

/// Checks the certificates of peers. Clones share the CAs.
#[derive(Clone)]
pub struct PeerTrust {
    authorities: Arc<RwLock<Arc<Authorities>>>,
    is_of_member: Arc<dyn Fn(&PeerCertificate) -> bool + Send + Sync>,
}

impl PeerTrust {
    /// Trusts the CAs in `pem`, and the certificates that have the recorded key of the member that they name.
    pub fn new(
        pem: &str,
        is_of_member: impl Fn(&PeerCertificate) -> bool + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        Ok(Self {
            authorities: Arc::new(RwLock::new(Authorities::new(pem)?)),
            is_of_member: Arc::new(is_of_member),
        })
    }

    /// The certificates of the trusted CAs.
    pub fn pem(&self) -> String {
        self.authorities().pem.clone()
    }

    /// Trusts other CAs from now on.
    pub fn set(&self, pem: &str) -> Result<(), Error> {
        *self.authorities.write() = Authorities::new(pem)?;
        Ok(())
    }

    /// Whether a CA that is trusted now has issued a certificate.
    pub fn has_issued(&self, certificate: &PeerCertificate) -> bool {
        let clients = &self.authorities().clients;
        clients
            .verify_client_cert(&certificate.0.certificate, &[], any_time())
            .is_ok()
    }

    fn authorities(&self) -> Arc<Authorities> {
        Arc::clone(&self.authorities.read())
    }

    /// Lifts the refusal of a chain if it is a member's.
    fn unless_of_member(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        refusal: rustls::Error,
    ) -> Result<(), rustls::Error> {
        let chain = std::iter::once(own).chain(others);
        let chain: Vec<_> = chain.map(|link| link.clone().into_owned()).collect();
        match PeerCertificate::new(&chain) {
            Some(presented) if (self.is_of_member)(&presented) => Ok(()),
            _ => Err(refusal),
        }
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
        .or_else(|refusal| self.unless_of_member(own, issuers, refusal))?;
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
        if let Err(refusal) = self
            .authorities()
            .clients
            .verify_client_cert(own, others, now)
        {
            self.unless_of_member(own, others, refusal)?;
        }
        Ok(ClientCertVerified::assertion())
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
