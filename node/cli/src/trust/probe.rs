//! Finds out which authority a server claims to have. The handshake is always refused, so no request is sent.
//!
//! Nodes of all versions present the certificate of their authority after their own.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use muster_client::outbound::crypto;
use muster_client::{Advice, Error as ClientError};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};

use super::authority::Authority;
use crate::Error;

const REFUSED: rustls::Error = rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer);

/// The authority that an endpoint presents. Nothing about it is verified.
pub async fn presented(endpoint: &str, timeout: Duration) -> Result<Authority, Error> {
    let setup = |error: &dyn std::error::Error| ClientError::Setup(error.to_string());
    let recorder = Arc::new(Recorder::default());
    let tls = ClientConfig::builder_with_provider(Arc::new(crypto()))
        .with_safe_default_protocol_versions()
        .map_err(|error| setup(&error))?
        .dangerous()
        .with_custom_certificate_verifier(recorder.clone())
        .with_no_client_auth();
    // An HTTP client takes the same way as later requests, also through a proxy.
    let http = reqwest::Client::builder()
        .tls_backend_preconfigured(tls)
        .https_only(true)
        .timeout(timeout);
    let http = http.build().map_err(|error| setup(&error))?;
    let failure = http.head(endpoint).send().await.err();
    let (problem, next) = match recorder.0.get() {
        Some(Some(certificate)) => return Ok(Authority::of(certificate)),
        Some(None) => (
            "it presents no CA".to_owned(),
            "if the node is still starting or joining, try again; if this is a proxy or has a certificate of your company, give --ca-file",
        ),
        None => (
            failure.map(|error| root_cause(&error)).unwrap_or_default(),
            "check that muster is running there, and that the URL has the port of the API (default: 8092)",
        ),
    };
    Err(Error::Api(ClientError::Unreachable {
        target: endpoint.to_owned(),
        problem,
        advice: Advice {
            text: next.to_owned(),
            lasting: false,
        },
    }))
}

fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

/// Keeps the last issuer in the chain of a server, and trusts nobody.
#[derive(Debug, Default)]
struct Recorder(OnceLock<Option<CertificateDer<'static>>>);

impl ServerCertVerifier for Recorder {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.0
            .get_or_init(|| issuers.last().cloned().map(CertificateDer::into_owned));
        Err(REFUSED)
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(REFUSED)
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(REFUSED)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto()
            .signature_verification_algorithms
            .supported_schemes()
    }
}
