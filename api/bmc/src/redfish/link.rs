//! HTTPS to a BMC that is known by the digest of its certificate.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::{HeaderMap, Request, StatusCode, Version};
use http_body_util::{BodyExt as _, Limited};
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper_util::rt::TokioIo;
use muster_client::outbound::{cause, crypto};
use muster_model::{BmcCause, BmcProblem, Sha256, Turn, printable};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme,
};
use serde_json::Value;
use socket2::SockRef;
use tokio::net::TcpStream;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::messages::reason_in;
use super::payload::Payload;
use super::tasks::has_failed;
use crate::{BmcTarget, CONNECT, problem};

/// How long a handshake may take.
const HANDSHAKE: Duration = Duration::from_secs(15);

/// The time limits of a connection.
#[derive(Clone, Copy)]
pub struct Timeouts {
    /// For bytes that the BMC does not take.
    stall: Duration,
    /// For a request and its answer.
    answer: Duration,
}

impl Timeouts {
    pub const USUAL: Self = Self {
        stall: Duration::from_secs(Turn::SEND_SECS),
        answer: Duration::from_secs(30),
    };

    /// An iDRAC 10 answers a change of its BIOS after 70 s.
    pub const CHANGE: Self = Self {
        answer: Duration::from_secs(150),
        ..Self::USUAL
    };

    /// Allows for 400 MB at 3 Mbit/s, and ends before a new leader stops waiting for the update (ADR 35).
    pub const UPLOAD: Self = Self {
        stall: Duration::from_secs(60),
        answer: Duration::from_secs(20 * 60),
    };
}

/// A connection. Dropping it discards what was not delivered yet.
pub struct RedfishLink {
    /// The digest of the certificate. The BMC has proved that it has the key.
    pub certificate: Sha256,
    sender: SendRequest<Payload>,
    task: AbortHandle,
    answer_max: usize,
    /// The passwords, as in a Basic login and as they are. Some BMCs repeat a request in their error.
    secrets: Vec<String>,
}

/// What a BMC has answered.
#[derive(Clone)]
pub struct RedfishAnswer {
    pub status: StatusCode,
    pub headers: HeaderMap,
    version: Version,
    /// Null if it is not JSON. Show none of its messages: they may have the password.
    pub body: Value,
    /// The message of its error or its task, without secrets.
    message: Option<String>,
}

impl RedfishLink {
    /// Connects to whoever is there.
    pub async fn open(target: &BmcTarget, timeouts: Timeouts) -> Result<Self, BmcProblem> {
        let stream = connect(target, timeouts.stall).await?;
        let failed = |error: &dyn std::error::Error| {
            let why = format!(
                "TLS with the BMC at {} failed: {}",
                target.host,
                cause(error)
            );
            problem(BmcCause::Unreachable, why)
        };
        let config = ClientConfig::builder_with_provider(Arc::new(crypto_with_fast_key_exchange()))
            .with_safe_default_protocol_versions();
        let config = config
            .map_err(|it| failed(&it))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(KeyHolder));
        let name = ServerName::try_from(target.host.clone()).map_err(|it| failed(&it))?;
        let handshake =
            TlsConnector::from(Arc::new(config.with_no_client_auth())).connect(name, stream);
        let stream = timeout(HANDSHAKE, handshake)
            .await
            .map_err(|_| silent(target))?
            .map_err(|it| no_handshake(target, &it))?;
        let shown = stream
            .get_ref()
            .1
            .peer_certificates()
            .and_then(<[_]>::first);
        let certificate = Sha256::of(shown.map_or(&[], |it| it));
        // Some BMCs read only headers in their usual spelling.
        let handshake = Builder::new()
            .title_case_headers(true)
            .handshake(TokioIo::new(stream));
        let (mut sender, connection) = handshake.await.map_err(|it| failed(&it))?;
        let task = tokio::spawn(connection).abort_handle();
        // Wait now, so that a change does not wait after its permit was checked. The first request reports a failure.
        let _ = sender.ready().await;
        Ok(Self {
            certificate,
            sender,
            task,
            answer_max: target.answer_max,
            secrets: secrets_of(target),
        })
    }

    /// Sends a request once, and reads its answer. The error says why there is none.
    pub async fn ask(
        &mut self,
        request: Request<Payload>,
        timeouts: Timeouts,
    ) -> Result<RedfishAnswer, String> {
        let token = request.headers().get("x-auth-token");
        let token = token.and_then(|it| it.to_str().ok()).map(str::to_owned);
        let secrets = Vec::from_iter(self.secrets.iter().cloned().chain(token));
        let patience = timeouts.answer;
        let asked = async {
            self.sender.ready().await?;
            let (head, body) = self.sender.send_request(request).await?.into_parts();
            let body = Limited::new(body, self.answer_max)
                .collect()
                .await?
                .to_bytes();
            let body = String::from_utf8_lossy(&body);
            // Some BMCs send Latin-1, or a byte-order mark.
            let body: Value =
                serde_json::from_str(body.trim_start_matches('\u{feff}')).unwrap_or_default();
            Ok::<_, Box<dyn std::error::Error + Send + Sync>>(RedfishAnswer {
                status: head.status,
                headers: head.headers,
                version: head.version,
                message: reason_in(&body).map(|it| masked(it, &secrets)),
                body,
            })
        };
        match timeout(patience, asked).await {
            Ok(answer) => answer
                .map_err(|error| format!("the connection to the BMC broke ({})", cause(&*error))),
            Err(_) => Err(format!(
                "the BMC did not answer within {} s",
                patience.as_secs()
            )),
        }
    }
}

/// What no message may show.
pub fn secrets_of(target: &BmcTarget) -> Vec<String> {
    let forms = target.logins.all().flat_map(|password| {
        let login = STANDARD_NO_PAD.encode(format!("{}:{}", target.user, password.text));
        [login, password.text.clone()]
    });
    forms.collect()
}

impl Drop for RedfishLink {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Offers the fastest key exchange first, because each poll is a new connection. rustls would begin with P-384, which
/// takes milliseconds. BMCs in a FIPS mode may have no other.
fn crypto_with_fast_key_exchange() -> CryptoProvider {
    CryptoProvider {
        kx_groups: vec![X25519, SECP256R1, SECP384R1],
        ..crypto()
    }
}

async fn connect(target: &BmcTarget, patience: Duration) -> Result<TcpStream, BmcProblem> {
    let mut failure = silent(target);
    for address in target.addresses(443).await? {
        match timeout(CONNECT, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                // Otherwise the kernel would deliver a step when a broken network heals, long after its turn.
                let set = SockRef::from(&stream)
                    .set_tcp_user_timeout(Some(patience))
                    .and(stream.set_nodelay(true));
                return set.map(|()| stream).map_err(|_| failure);
            }
            Ok(Err(error)) => {
                failure.detail = format!("the BMC at {address} cannot be reached: {error}")
            }
            Err(_) => {}
        }
    }
    Err(failure)
}

/// Old BMCs have only what is no longer safe. Some say so, and some close the connection.
fn no_handshake(target: &BmcTarget, error: &std::io::Error) -> BmcProblem {
    const NEEDED: &str = "TLS 1.2 or 1.3 with ECDHE, and AES-GCM or ChaCha20";
    let inner = error
        .get_ref()
        .and_then(|it| it.downcast_ref::<rustls::Error>());
    let why = match inner {
        Some(rustls::Error::InvalidCertificate(CertificateError::BadSignature)) => {
            "its key is too short, or its signature is wrong; give it a certificate with an RSA key of at least 2048 bits".to_owned()
        }
        Some(
            rustls::Error::PeerIncompatible(_)
            | rustls::Error::AlertReceived(
                AlertDescription::HandshakeFailure
                | AlertDescription::InsufficientSecurity
                | AlertDescription::ProtocolVersion,
            ),
        ) => format!(
            "it has only old TLS, such as RSA key exchange or CBC; update its firmware so that it has {NEEDED}"
        ),
        _ => format!("{}; if it is old, update its firmware so that it has {NEEDED}", cause(error)),
    };
    let why = format!(
        "TLS with the BMC at {} failed: {why}, or use IPMI with the address ipmi://HOST",
        target.host
    );
    problem(BmcCause::Unreachable, why)
}

fn silent(target: &BmcTarget) -> BmcProblem {
    let why = format!(
        "the BMC at {} does not answer; check its address, and that every node has a route to it",
        target.host
    );
    problem(BmcCause::Unreachable, why)
}

/// A message that may be stored and shown. It is shortened last, so that no half of a secret stays.
pub fn masked(message: &str, secrets: &[String]) -> String {
    printable(&without_secrets(message, secrets))
}

/// A text of the BMC with `***` in place of each secret.
pub fn without_secrets(message: &str, secrets: &[String]) -> String {
    let mut text = message.to_owned();
    for secret in secrets.iter().filter(|it| !it.is_empty()) {
        let as_json = Value::from(secret.as_str()).to_string();
        text = text.replace(&as_json, "***").replace(secret, "***");
    }
    text
}

impl RedfishAnswer {
    /// Its status and its message, for people.
    pub fn told(&self) -> String {
        let message = self.message.as_ref().map(|it| format!(" ({it})"));
        let message = message.unwrap_or_default();
        match self.has_failed_task() {
            true => format!("the BMC's task has failed{message}"),
            false => format!("the BMC answered {}{message}", self.status.as_u16()),
        }
    }

    /// Whether it is a task that has ended without success.
    pub fn has_failed_task(&self) -> bool {
        has_failed(&self.body)
    }

    /// If it says that the BMC is busy: the wait that it asks for. A date is ignored, as clocks are often wrong.
    pub fn busy_for(&self) -> Option<Duration> {
        let secs = self
            .header("retry-after")
            .and_then(|it| it.trim().parse::<u64>().ok());
        let is_busy = matches!(self.status.as_u16(), 429 | 503)
            || (secs.is_some() && self.status.as_u16() >= 400);
        is_busy.then(|| Duration::from_secs(secs.unwrap_or(0)))
    }

    /// Whether it asks for another `If-Match`.
    pub fn is_unmet(&self) -> bool {
        matches!(self.status.as_u16(), 412 | 428) || self.body.to_string().contains("Precondition")
    }

    /// Whether its connection takes another request.
    pub fn keeps_connection(&self) -> bool {
        let connection = self.header("connection").unwrap_or_default();
        match self.version {
            Version::HTTP_10 => connection.eq_ignore_ascii_case("keep-alive"),
            _ => !connection.eq_ignore_ascii_case("close"),
        }
    }

    /// The text of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }
}

/// Checks only that the server has the key of its certificate. Who may be sent a password is decided by the digest.
#[derive(Debug)]
struct KeyHolder;

impl KeyHolder {
    /// The usual check refuses certificates of X.509 version 1, which many BMCs have.
    fn check(
        message: &[u8],
        certificate: &[u8],
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let (_, parsed) = x509_parser::parse_x509_certificate(certificate)
            .map_err(|_| CertificateError::BadEncoding)?;
        let key = &parsed.public_key().subject_public_key.data;
        let schemes = crypto().signature_verification_algorithms.mapping.iter();
        let mut algorithms = schemes
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, all)| *all);
        match algorithms.any(|it| {
            it.verify_signature(key, message, signed.signature())
                .is_ok()
        }) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }
}

impl ServerCertVerifier for KeyHolder {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Self::check(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Self::check(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto()
            .signature_verification_algorithms
            .supported_schemes()
    }
}
