//! rustls configurations.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

pub use muster_common::tls::crypto;
use muster_common::tls::{ServerChain, Trust, Verifier, algorithms};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::{ParsedCertificate, ResolvesServerCert};
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

use super::holder::{CertificateHolder, ToPeers};
use super::{PeerCertificate, PeerTrust};
use crate::ClusterError;

pub fn bad(error: impl std::fmt::Display) -> ClusterError {
    ClusterError::Corrupt(format!("certificate: {error}"))
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(crypto())
}

/// Peers do not check whether certificates have expired, because a wrong clock must not take a site down. A
/// certificate is revoked by the member's record: it has another key, or is gone. See ADR 10.
#[derive(Debug)]
struct NoClock;

/// A moment at which every certificate of ours is good, whenever it was made.
pub fn any_time() -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_secs(10 * 365 * 24 * 3600))
}

impl TimeProvider for NoClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(any_time())
    }
}

/// The server side of the peer link: clients of this cluster, or joiners without a certificate.
pub fn peer_server(
    holder: &Arc<CertificateHolder>,
    trust: &PeerTrust,
) -> Result<ServerConfig, ClusterError> {
    let mut config = ServerConfig::builder_with_details(provider(), Arc::new(NoClock))
        .with_protocol_versions(&[&TLS13])
        .map_err(bad)?
        .with_client_cert_verifier(Arc::new(trust.clone()))
        .with_cert_resolver(Arc::new(ToPeers(Arc::clone(holder))));
    // A resumed session would continue with the old key of a peer.
    config.send_tls13_tickets = 0;
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(config)
}

/// The client side of the peer link.
#[derive(Clone)]
pub struct Dialler {
    pub config: Arc<ClientConfig>,
    holder: Arc<CertificateHolder>,
}

impl Dialler {
    /// Cancelled when connections that are made from now on are to end.
    pub fn ended(&self) -> CancellationToken {
        self.holder.replaced()
    }
}

/// The client side of the peer link.
pub fn peer_client(
    holder: &Arc<CertificateHolder>,
    trust: &PeerTrust,
) -> Result<Dialler, ClusterError> {
    let mut config = ClientConfig::builder_with_details(provider(), Arc::new(NoClock))
        .with_protocol_versions(&[&TLS13])
        .map_err(bad)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier(trust.clone())))
        .with_client_cert_resolver(Arc::new(ToPeers(Arc::clone(holder))));
    config.resumption = Resumption::disabled();
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Dialler {
        config: Arc::new(config),
        holder: Arc::clone(holder),
    })
}

/// The server side of the API.
pub fn api_server(shown: impl ResolvesServerCert + 'static) -> Result<ServerConfig, ClusterError> {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(bad)?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(shown));
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(config)
}

/// The joiner's first call: trusts any node under an authority with this hash.
pub fn join_client(pin: [u8; 32]) -> Result<ClientConfig, ClusterError> {
    anonymous_client(PinVerifier(pin))
}

/// The certificate that a server has shown, whoever has issued it.
#[derive(Clone, Debug, Default)]
pub struct ShownCertificate(Arc<OnceLock<PeerCertificate>>);

impl ShownCertificate {
    /// Once the connection stands, the server has proved that it has the key.
    pub fn get(&self) -> Option<&PeerCertificate> {
        self.0.get()
    }
}

impl Trust for ShownCertificate {
    /// Allows one handshake, so that no answer can come from a server with another certificate.
    fn check(&self, chain: ServerChain<'_>) -> Result<(), rustls::Error> {
        let shown = PeerCertificate::with_issuers(chain.own, chain.issuers);
        let noted = shown.and_then(|shown| self.0.set(shown).ok());
        noted.ok_or(rustls::CertificateError::ApplicationVerificationFailure.into())
    }
}

/// For one connection that asks for a proof of recovery. The caller must judge the certificate.
pub fn proof_client(shown: &ShownCertificate) -> Result<ClientConfig, ClusterError> {
    anonymous_client(shown.clone())
}

fn anonymous_client(trust: impl Trust + 'static) -> Result<ClientConfig, ClusterError> {
    let verifier = Verifier(trust);
    let mut config = ClientConfig::builder_with_details(provider(), Arc::new(NoClock))
        .with_protocol_versions(&[&TLS13])
        .map_err(bad)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(config)
}

/// Takes the authority from the presented chain, if it is the pinned one, and verifies under it.
#[derive(Debug)]
struct PinVerifier([u8; 32]);

impl Trust for PinVerifier {
    fn check(&self, chain: ServerChain<'_>) -> Result<(), rustls::Error> {
        let ServerChain { issuers, now, .. } = chain;
        let is_pinned = |issuer: &&CertificateDer<'_>| Sha256::digest(issuer)[..] == self.0;
        let authority = issuers.iter().find(is_pinned).ok_or_else(|| {
            rustls::Error::General(
                "the node that answered does not belong to the cluster of the join token".into(),
            )
        })?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone().into_owned())?;
        let parsed = ParsedCertificate::try_from(chain.own)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, issuers, now, algorithms().all)?;
        rustls::client::verify_server_name(&parsed, chain.name)
    }
}
