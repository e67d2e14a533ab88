//! What connections to other people's servers have in common: whom they trust, and how their errors are told.

use std::error::Error;
use std::sync::Arc;

pub use muster_common::tls::crypto;
use muster_common::tls::{ServerChain, Trust, Verifier};
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, ConfigBuilder, RootCertStore, WantsVerifier};
use rustls_platform_verifier::BuilderVerifierExt as _;

/// The most characters of a cause. The other server chooses a part of the text.
const CAUSE_MAX: usize = 300;

/// The start of every HTTP client. Nodes of 0.8.0 leave fields out of some lists for a client without a `User-Agent`.
pub fn http() -> reqwest::ClientBuilder {
    reqwest::Client::builder().user_agent(concat!("muster/", env!("CARGO_PKG_VERSION")))
}

/// For requests with credentials, which no redirect may lead to another server.
pub fn http_without_redirects(tls: ClientConfig) -> reqwest::ClientBuilder {
    http()
        .tls_backend_preconfigured(tls)
        .redirect(reqwest::redirect::Policy::none())
}

/// TLS that trusts only the certificates in `ca_pem`, or without it those that the host trusts. Reading the latter blocks.
pub fn tls(ca_pem: Option<&str>) -> Result<ClientConfig, String> {
    let builder = builder()?;
    let builder = match ca_pem {
        Some(pem) => {
            let given = Given::read(pem, Arc::clone(builder.crypto_provider()))?;
            builder
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(Verifier(given)))
        }
        None => builder.with_platform_verifier().map_err(|error| {
            format!(
                "this host trusts no CA ({error}); install the package ca-certificates, or set `ca`"
            )
        })?,
    };
    Ok(builder.with_no_client_auth())
}

/// TLS that trusts nobody, for a client of plain HTTP. It also works on a host without a trust store.
pub fn unused_tls() -> Result<ClientConfig, String> {
    Ok(builder()?
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth())
}

/// As [`tls`], on a thread that may block.
pub async fn load_tls(ca_pem: Option<String>) -> Result<ClientConfig, String> {
    let loaded = tokio::task::spawn_blocking(move || tls(ca_pem.as_deref())).await;
    loaded.map_err(|error| error.to_string())?
}

fn builder() -> Result<ConfigBuilder<ClientConfig, WantsVerifier>, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(crypto()));
    builder
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())
}

/// The innermost cause of an error, as one short line.
pub fn cause(error: &dyn Error) -> String {
    let whole = muster_common::root_cause(error);
    // The library for TLS adds a link to its manual for programmers.
    let text: String = whole
        .split(": https://docs.")
        .next()
        .unwrap_or_default()
        .chars()
        .filter(|c| !c.is_control())
        .take(CAUSE_MAX)
        .collect();
    match ["UnknownIssuer", "BadSignature", "CaUsedAsEndEntity"]
        .iter()
        .any(|word| text.contains(word))
    {
        true => "its certificate is not from a trusted certificate authority; put the CA into `ca`"
            .to_owned(),
        false => text,
    }
}

/// Trusts the certificates that somebody has given: as authorities, or as a server's own.
#[derive(Debug)]
struct Given {
    certificates: Vec<CertificateDer<'static>>,
    verifier: Arc<WebPkiServerVerifier>,
}

impl Given {
    fn read(pem: &str, provider: Arc<CryptoProvider>) -> Result<Self, String> {
        const ADVICE: &str = "give the text of the PEM file with its line breaks, from `-----BEGIN CERTIFICATE-----` on";
        if pem.contains("PRIVATE KEY-----") {
            return Err(
                "contains a private key, which others could read here; give only the certificate"
                    .to_owned(),
            );
        }
        let damaged = || format!("has a certificate that cannot be read; {ADVICE}");
        let lines: Vec<&str> = pem
            .lines()
            .map(|line| line.trim_start_matches('\u{feff}').trim())
            .collect();
        let certificates: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(lines.join("\n").as_bytes()).collect();
        let certificates = certificates.map_err(|_| damaged())?;
        let mut roots = RootCertStore::empty();
        for certificate in &certificates {
            roots.add(certificate.clone()).map_err(|_| damaged())?;
        }
        let verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
        let verifier = verifier.map_err(|_| format!("has no certificate; {ADVICE}"))?;
        Ok(Self {
            certificates,
            verifier,
        })
    }
}

impl Trust for Given {
    fn check(&self, chain: ServerChain<'_>) -> Result<(), rustls::Error> {
        let ServerChain { own, name, .. } = chain;
        let usual = &self.verifier;
        match usual.verify_server_cert(own, chain.issuers, name, &[], chain.now) {
            // `openssl req -x509` marks a certificate as an authority, and the verifier refuses those for servers. It
            // has checked the dates before that.
            Err(rustls::Error::InvalidCertificate(CertificateError::Other(_)))
                if self.certificates.iter().any(|given| **given == **own) =>
            {
                verify_server_name(&ParsedCertificate::try_from(own)?, name)
            }
            verdict => verdict.map(drop),
        }
    }
}
