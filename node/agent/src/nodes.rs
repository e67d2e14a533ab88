//! HTTPS to whichever node answers. The kernel's command line has the digest of the cluster's authority.
//!
//! The agent opens its connections itself. It must check certificates whatever its clock says, and watch the socket of a
//! held call after TLS has ended. Libraries for HTTP offer neither.

use std::fs::File;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use muster_agent_protocol::messages::{Authorities, HOLD_SECS, Login, MESSAGE_MAX};
use muster_agent_protocol::{Sha256, printable};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore,
    SignatureScheme, StreamOwned,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use socket2::{SockRef, TcpKeepalive};

use crate::AgentError;

/// How long a connection, and each part of an answer, may take.
const CONNECT: Duration = Duration::from_secs(3);
const ANSWER: Duration = Duration::from_secs(15);

/// How long a node may take to copy a file to the others.
const SPREAD: Duration = Duration::from_secs(600);

/// After so long a silence the kernel asks whether the node is still there, each second and three times.
const KEEPALIVE: Duration = Duration::from_secs(7);

/// The longest program or file, in bytes.
const FILE_MAX: usize = 64 << 20;

type TlsStream = StreamOwned<ClientConnection, TcpStream>;

/// The nodes of a cluster.
pub struct Nodes {
    /// The one that answered last is first.
    addresses: Vec<SocketAddr>,
    authorities: Authorities,
    tls: Option<Arc<ClientConfig>>,
    /// Further lines for the head of each request.
    headers: String,
}

impl Nodes {
    pub fn new(urls: &str, authorities: Authorities) -> Result<Self, String> {
        let addresses = urls
            .split(',')
            .map(|it| it.trim_start_matches("https://").parse())
            .collect::<Result<_, _>>();
        let addresses =
            addresses.map_err(|_| "MUSTER_NODES must have URLs such as https://192.0.2.11:8092")?;
        Ok(Self {
            addresses,
            authorities,
            tls: None,
            headers: String::new(),
        })
    }

    /// Trusts these CAs from the next call on.
    pub fn trust(&mut self, authorities: Authorities) {
        if self.authorities != authorities {
            (self.authorities, self.tls) = (authorities, None);
        }
    }

    pub fn logged_in(self, Login { machine, secret }: &Login) -> Self {
        self.with_token(&format!("{machine}:{secret}"))
    }

    pub fn with_token(self, token: &str) -> Self {
        Self {
            headers: format!("Authorization: Bearer {token}\r\n"),
            ..self
        }
    }

    /// Reads a file from the first node that gives it.
    pub fn get(&mut self, path: &str) -> Result<Vec<u8>, String> {
        let line = format!("GET {path}");
        self.first_answer(|stream, head| exchange(stream, &line, head, &[], FILE_MAX))
    }

    /// Sends a request to the first node that takes it.
    pub fn post<A: DeserializeOwned>(
        &mut self,
        path: &str,
        request: &impl Serialize,
    ) -> Result<A, String> {
        self.ask_any(path, request, false)
    }

    /// As [`Nodes::post`], for a request that a node may hold.
    pub fn wait_for<A: DeserializeOwned>(
        &mut self,
        path: &str,
        request: &impl Serialize,
    ) -> Result<A, String> {
        self.ask_any(path, request, true)
    }

    /// Streams so many bytes of a file to the node that has answered last.
    pub fn upload(&mut self, path: &str, file: File, size: u64) -> Result<(), AgentError> {
        let address = *self.addresses.first().ok_or("no node is known")?;
        let mut stream = secured(address, self.tls(address)?)?;
        let head = format!(
            "POST {path} HTTP/1.0\r\nHost: {address}\r\n{}Content-Length: {size}\r\n\r\n",
            self.headers
        );
        stream.write_all(head.as_bytes())?;
        if std::io::copy(&mut file.take(size), &mut stream)? < size {
            return Err("a file has become shorter while it was sent".into());
        }
        stream.flush()?;
        stream.sock.set_read_timeout(Some(SPREAD))?;
        answer_from(stream, MESSAGE_MAX).map(drop)
    }

    fn ask_any<A: DeserializeOwned>(
        &mut self,
        path: &str,
        request: &impl Serialize,
        may_be_held: bool,
    ) -> Result<A, String> {
        let body = serde_json::to_vec(request).map_err(|it| it.to_string())?;
        let line = format!("POST {path}");
        self.first_answer(|mut stream, head| {
            let answer = exchange(&mut stream, &line, head, &body, MESSAGE_MAX)?;
            if may_be_held {
                stream
                    .sock
                    .set_read_timeout(Some(ANSWER + Duration::from_secs(HOLD_SECS)))?;
                // However the wait ends, the next call follows.
                let _ = stream.sock.read(&mut [0]);
            }
            Ok(serde_json::from_slice(&answer)?)
        })
    }

    /// Asks one node after the other. The error is the refusal of a node, if there is one, because a dead node says less.
    fn first_answer<A>(
        &mut self,
        ask: impl Fn(TlsStream, (SocketAddr, &str)) -> Result<A, AgentError>,
    ) -> Result<A, String> {
        let mut worst = None;
        for address in self.addresses.clone() {
            let stream = self.tls(address).and_then(|tls| secured(address, tls));
            match stream.and_then(|stream| ask(stream, (address, self.headers.as_str()))) {
                Ok(answer) => return Ok(answer),
                Err(error) if error.is::<std::io::Error>() => {
                    worst = worst.or(Some(format!("{address}: {error}")))
                }
                Err(error) => worst = Some(format!("{address}: {error}")),
            }
            self.addresses.rotate_left(1);
            // The nodes may have switched to the next CA.
            if self.authorities.next_ca_sha256.is_some() {
                self.tls = None;
            }
        }
        Err(worst.unwrap_or_default())
    }

    /// The first time, this fetches the authority from whoever is there, and checks its digest.
    fn tls(&mut self, address: SocketAddr) -> Result<Arc<ClientConfig>, AgentError> {
        if let Some(tls) = &self.tls {
            return Ok(Arc::clone(tls));
        }
        let pem = exchange(
            secured(address, trusting(None)?)?,
            "GET /ca.pem",
            (address, ""),
            &[],
            64 << 10,
        )?;
        let (digest, trusted) = (sha256(&pem), &self.authorities);
        if digest != trusted.ca_sha256 && Some(digest) != trusted.next_ca_sha256 {
            return Err("this node belongs to another cluster, or the cluster has a new CA; then run `muster machines enroll` again".into());
        }
        let mut authority = RootCertStore::empty();
        authority.add(CertificateDer::from_pem_slice(&pem)?)?;
        Ok(Arc::clone(self.tls.insert(trusting(Some(authority))?)))
    }
}

pub fn sha256(bytes: &[u8]) -> String {
    Sha256::of(bytes).to_string()
}

/// Fetches a program from the boot service of a node.
pub fn download(url: &str) -> Result<Vec<u8>, AgentError> {
    let (address, path) = url
        .trim_start_matches("http://")
        .split_once('/')
        .ok_or("the URL has no path")?;
    let address = address.parse()?;
    exchange(
        connect(address, ANSWER)?,
        &format!("GET /{path}"),
        (address, ""),
        &[],
        FILE_MAX,
    )
}

#[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
fn crypto() -> CryptoProvider {
    let mut provider = ring::default_provider();
    // A node would choose P-384, which costs it ten times as much for each call.
    provider.kx_groups = vec![ring::kx_group::X25519];
    provider
}

fn trusting(authority: Option<RootCertStore>) -> Result<Arc<ClientConfig>, AgentError> {
    let provider = crypto();
    let verifier = OfCluster {
        authority,
        algorithms: provider.signature_verification_algorithms,
    };
    let config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()?;
    Ok(Arc::new(
        config
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_no_client_auth(),
    ))
}

pub fn connect(address: SocketAddr, patience: Duration) -> std::io::Result<TcpStream> {
    let socket = TcpStream::connect_timeout(&address, CONNECT)?;
    let keepalive = TcpKeepalive::new()
        .with_time(KEEPALIVE)
        .with_interval(Duration::from_secs(1))
        .with_retries(3);
    SockRef::from(&socket).set_tcp_keepalive(&keepalive)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(patience))?;
    socket.set_write_timeout(Some(ANSWER))?;
    Ok(socket)
}

fn secured(address: SocketAddr, tls: Arc<ClientConfig>) -> Result<TlsStream, AgentError> {
    // A node that is stopped still takes connections, and must not cost the patience for an answer.
    let (mut connection, mut socket) = (
        ClientConnection::new(tls, ServerName::from(address.ip()))?,
        connect(address, CONNECT)?,
    );
    connection.complete_io(&mut socket)?;
    socket.set_read_timeout(Some(ANSWER))?;
    Ok(StreamOwned::new(connection, socket))
}

/// One request, and an answer of at most so many bytes.
fn exchange(
    mut stream: impl Read + Write,
    line: &str,
    (host, headers): (SocketAddr, &str),
    body: &[u8],
    most: usize,
) -> Result<Vec<u8>, AgentError> {
    // An answer to HTTP/1.0 has no chunks, and ends with its connection.
    let head = format!(
        "{line} HTTP/1.0\r\nHost: {host}\r\n{headers}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.as_bytes(), body].concat())?;
    answer_from(stream, most)
}

/// The body of an answer of at most so many bytes.
fn answer_from(stream: impl Read, most: usize) -> Result<Vec<u8>, AgentError> {
    let mut answer = Vec::new();
    let read = stream.take(most as u64).read_to_end(&mut answer);
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(&answer)? else {
        return Err(read.map_or_else(AgentError::from, |_| {
            "the node closed the connection".into()
        }));
    };
    let body = answer.get(length..).unwrap_or_default();
    match response.code {
        Some(200) if content_length(&response).is_some_and(|whole| body.len() < whole) => {
            Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof).into())
        }
        Some(200) => Ok(body.to_vec()),
        _ => Err(printable(&String::from_utf8_lossy(body)).into()),
    }
}

fn content_length(response: &httparse::Response<'_, '_>) -> Option<usize> {
    let mut headers = response.headers.iter();
    let header = headers.find(|header| header.name.eq_ignore_ascii_case("content-length"))?;
    std::str::from_utf8(header.value).ok()?.parse().ok()
}

/// Trusts every certificate of the cluster's authority, which signs only those of nodes.
#[derive(Debug)]
struct OfCluster {
    /// None while the agent fetches it, and trusts every server.
    authority: Option<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for OfCluster {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(authority) = &self.authority else {
            return Ok(ServerCertVerified::assertion());
        };
        let (own, all) = (ParsedCertificate::try_from(own)?, self.algorithms.all);
        let check =
            |at| verify_server_cert_signed_by_trust_anchor(&own, authority, issuers, at, all);
        // The clock of a new machine may say any year, so the certificate is checked at a time when it was valid.
        match check(now) {
            Err(rustls::Error::InvalidCertificate(
                CertificateError::NotValidYetContext { not_before: at, .. }
                | CertificateError::ExpiredContext { not_after: at, .. },
            )) => check(at)?,
            other => other?,
        }
        Ok(ServerCertVerified::assertion())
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

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, CertifiedIssuer, KeyPair, date_time_ymd};

    use super::*;

    fn authority() -> Result<CertifiedIssuer<'static, KeyPair>, AgentError> {
        Ok(CertifiedIssuer::self_signed(
            CertificateParams::default(),
            KeyPair::generate()?,
        )?)
    }

    #[test]
    fn half_a_file_from_a_dying_node_is_no_answer() {
        let whole = b"HTTP/1.0 200 OK\r\ncontent-length: 4\r\n\r\ntext".as_slice();
        assert_eq!(answer_from(whole, FILE_MAX).ok(), Some(b"text".to_vec()));
        assert!(answer_from(&whole[..whole.len() - 2], FILE_MAX).is_err());
    }

    #[test]
    fn a_wrong_clock_does_not_matter_but_a_wrong_authority_does() -> Result<(), AgentError> {
        let (own, foreign, mut roots) = (authority()?, authority()?, RootCertStore::empty());
        roots.add(own.der().clone())?;
        let verifier = OfCluster {
            authority: Some(roots),
            algorithms: crypto().signature_verification_algorithms,
        };
        let mut node = CertificateParams::default();
        (node.not_before, node.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(2030, 1, 1));
        for (issuer, is_trusted) in [(&own, true), (&foreign, false)] {
            let certificate = node.signed_by(&KeyPair::generate()?, issuer)?;
            for year in [1970, 2025, 2099] {
                let now =
                    UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 86_400));
                let verdict = verifier.verify_server_cert(
                    certificate.der(),
                    &[],
                    &"node".try_into()?,
                    &[],
                    now,
                );
                assert_eq!(verdict.is_ok(), is_trusted, "in {year}: {verdict:?}");
            }
        }
        Ok(())
    }
}
