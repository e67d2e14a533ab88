//! The algorithms of TLS, and checks of a server's certificate other than the usual one.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};

/// The algorithms of TLS: those of ring.
#[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
pub fn crypto() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Those for signatures.
pub fn algorithms() -> WebPkiSupportedAlgorithms {
    crypto().signature_verification_algorithms
}

/// What a server presents.
pub struct ServerChain<'a> {
    /// Its certificate.
    pub own: &'a CertificateDer<'a>,
    /// The certificates after that.
    pub issuers: &'a [CertificateDer<'a>],
    /// The name that the client has asked for.
    pub name: &'a ServerName<'a>,
    /// The time of the client.
    pub now: UnixTime,
}

/// Decides whether a certificate is trusted.
pub trait Trust: std::fmt::Debug + Send + Sync {
    /// Fails if it is not.
    fn check(&self, chain: ServerChain<'_>) -> Result<(), Error>;
}

/// Leaves the certificate to a [`Trust`], and checks as usual that the server has its key.
#[derive(Debug, Default)]
pub struct Verifier<T>(pub T);

impl<T: Trust> ServerCertVerifier for Verifier<T> {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.check(ServerChain {
            own,
            issuers,
            name,
            now,
        })?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &algorithms())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &algorithms())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}
