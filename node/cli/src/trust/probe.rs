//! Finds out which authority a server claims to have. The handshake is always refused, so no request is sent.
//!
//! Nodes of all versions present the certificate of their authority after their own.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use muster_client::outbound::{self, crypto};
use muster_client::{Advice, ClientError};
use muster_common::root_cause;
use muster_common::tls::{ServerChain, Trust, Verifier};
use rustls::pki_types::CertificateDer;
use rustls::{CertificateError, ClientConfig};

use super::authority::Authority;
use crate::CliError;

/// The authority that an endpoint presents. Nothing about it is verified.
pub async fn presented(endpoint: &str, timeout: Duration) -> Result<Authority, CliError> {
    let setup = |error: &dyn std::error::Error| ClientError::Setup(error.to_string());
    let recorder = Arc::new(Verifier(Recorder::default()));
    let tls = ClientConfig::builder_with_provider(Arc::new(crypto()))
        .with_safe_default_protocol_versions()
        .map_err(|error| setup(&error))?
        .dangerous()
        .with_custom_certificate_verifier(recorder.clone())
        .with_no_client_auth();
    // An HTTP client takes the same way as later requests, also through a proxy.
    let http = outbound::http()
        .tls_backend_preconfigured(tls)
        .https_only(true)
        .timeout(timeout);
    let http = http.build().map_err(|error| setup(&error))?;
    let failure = http.head(endpoint).send().await.err();
    let Verifier(Recorder(recorded)) = &*recorder;
    let (problem, next) = match recorded.get() {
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
    Err(CliError::Api(ClientError::Unreachable {
        target: endpoint.to_owned(),
        problem,
        advice: Advice {
            text: next.to_owned(),
            lasting: false,
        },
    }))
}

/// Keeps the last issuer in the chain of a server, and trusts nobody.
#[derive(Debug, Default)]
struct Recorder(OnceLock<Option<CertificateDer<'static>>>);

impl Trust for Recorder {
    fn check(&self, chain: ServerChain<'_>) -> Result<(), rustls::Error> {
        let last = chain.issuers.last().cloned();
        self.0.get_or_init(|| last.map(CertificateDer::into_owned));
        Err(CertificateError::UnknownIssuer.into())
    }
}
