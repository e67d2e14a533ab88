//! HTTPS to whichever node answers. The kernel's command line has the digest of the cluster's authority.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use muster_types::agent::{REPORT_PATH, Reply, Report};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{
    WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore,
    SignatureScheme, StreamOwned,
};

/// How long a connection, and each part of an answer, may take.
const CONNECT: Duration = Duration::from_secs(3);
const ANSWER: Duration = Duration::from_secs(15);

/// The longest answer, in bytes.
const ANSWER_MAX: u64 = 64 << 10;

type Error = Box<dyn std::error::Error>;

/// The nodes of a cluster.
pub struct Nodes {
    /// The one that answered last is first.
    addresses: Vec<SocketAddr>,
    ca_sha256: String,
    authority: Option<RootCertStore>,
}

impl Nodes {
    pub fn new(urls: &str, ca_sha256: &str) -> Result<Self, String> {
        let addresses = urls
            .split(',')
            .map(|it| it.trim_start_matches("https://").parse())
            .collect::<Result<_, _>>();
        let addresses =
            addresses.map_err(|_| "MUSTER_NODES must have URLs such as https://192.0.2.11:8092")?;
        Ok(Self {
            addresses,
            ca_sha256: ca_sha256.to_owned(),
            authority: None,
        })
    }

    /// Sends a report to the first node that takes it. The error is that of the last one.
    pub fn report(&mut self, report: &Report) -> Result<Reply, String> {
        let mut last = String::new();
        for address in self.addresses.clone() {
            match self.report_to(address, report) {
                Ok(reply) => return Ok(reply),
                Err(error) => last = format!("{address}: {error}"),
            }
            self.addresses.rotate_left(1);
        }
        Err(last)
    }

    fn report_to(&mut self, address: SocketAddr, report: &Report) -> Result<Reply, Error> {
        if self.authority.is_none() {
            let pem = ask(address, None, "GET /ca.pem", &[])?;
            if hex::encode(::ring::digest::digest(&::ring::digest::SHA256, &pem)) != self.ca_sha256
            {
                return Err("this node belongs to another cluster".into());
            }
            let mut authority = RootCertStore::empty();
            authority.add(CertificateDer::from_pem_slice(&pem)?)?;
            self.authority = Some(authority);
        }
        let answer = ask(
            address,
            self.authority.clone(),
            &format!("POST {REPORT_PATH}"),
            &serde_json::to_vec(report)?,
        )?;
        Ok(serde_json::from_slice(&answer)?)
    }
}

/// One request. Without an authority it goes to whoever is there.
fn ask(
    address: SocketAddr,
    authority: Option<RootCertStore>,
    line: &str,
    body: &[u8],
) -> Result<Vec<u8>, Error> {
    #[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
    let provider = ring::default_provider();
    let verifier = OfCluster {
        authority,
        algorithms: provider.signature_verification_algorithms,
    };
    let config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()?;
    let config = config
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    let socket = TcpStream::connect_timeout(&address, CONNECT)?;
    socket.set_read_timeout(Some(ANSWER))?;
    socket.set_write_timeout(Some(ANSWER))?;
    let mut stream = StreamOwned::new(
        ClientConnection::new(Arc::new(config), ServerName::from(address.ip()))?,
        socket,
    );
    // An answer to HTTP/1.0 has no chunks, and ends with its connection.
    let head = format!(
        "{line} HTTP/1.0\r\nHost: {address}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.as_bytes(), body].concat())?;
    let mut answer = Vec::new();
    let read = stream.take(ANSWER_MAX).read_to_end(&mut answer);
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(&answer)? else {
        return Err(read.map_or_else(Error::from, |_| "the node closed the connection".into()));
    };
    let body = answer.get(length..).unwrap_or_default();
    match response.code {
        Some(200) => Ok(body.to_vec()),
        _ => Err(muster_model::printable(&String::from_utf8_lossy(body)).into()),
    }
}

/// Trusts every certificate of the cluster's authority, which signs only those of nodes.
#[derive(Debug)]
struct OfCluster {
    authority: Option<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for OfCluster {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(authority) = &self.authority else {
            return Ok(ServerCertVerified::assertion());
        };
        let own = ParsedCertificate::try_from(own)?;
        let check = |at| {
            verify_server_cert_signed_by_trust_anchor(
                &own,
                authority,
                others,
                at,
                self.algorithms.all,
            )
        };
        // The clock of a new machine may say any year, so the certificate is checked at a time when it was valid.
        match check(now) {
            Err(rustls::Error::InvalidCertificate(
                CertificateError::NotValidYetContext { not_before: at, .. }
                | CertificateError::ExpiredContext { not_after: at, .. },
            )) => check(at),
            other => other,
        }
        .map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
