//! Sends events to a syslog server: messages of RFC 5424, over TLS as in RFC 5425.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use muster_client::outbound;
use muster_raft::Cluster;
use muster_site::certificates::chain::Chain;
use muster_site::prepare;
use muster_storage::model::{Certificate, Object, Syslog};
use nix::sys::socket::{setsockopt, sockopt};
use rustls::pki_types::ServerName;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::body;
use super::target::Event;

/// RFC 5425 §4.1.
const PORT: u16 = 6514;

/// The kernel ends the connection if the server's host does not acknowledge bytes within this time.
const UNACKNOWLEDGED_MILLIS: u32 = 8000;

/// How long a connection must outlive a message. By then the kernel would have ended one that has lost it.
pub const DOUBT: Duration = Duration::from_secs(10);

/// How long connecting and writing may take.
const WAIT: Duration = Duration::from_secs(15);

/// The most bytes of a message. Servers cut longer ones (RFC 5425 §4.3.1), rsyslog at 8,096.
const MESSAGE_MAX: usize = 8000;

/// The most characters of a value in the structured data. The JSON has the whole value.
const VALUE_MAX: usize = 128;

/// Facility 13 (log audit) with severity 5 or 4, RFC 5424 §6.2.1.
const NOTICE: u8 = 13 * 8 + 5;
const WARNING: u8 = 13 * 8 + 4;

/// Muster has no enterprise number, and uses the one for examples (RFC 5612).
const DATA_ID: &str = "muster@32473";

/// The fields of an entry that are repeated as structured data.
const DATA: [&str; 7] = ["id", "actor", "action", "kind", "key", "outcome", "digest"];

/// Reads `HOST` or `HOST:PORT`.
pub fn server(address: &str) -> Result<(ServerName<'static>, u16), String> {
    let address = address.trim();
    let is_bare = address.ends_with(']') || address.parse::<IpAddr>().is_ok();
    let (host, port) = match address.rsplit_once(':').filter(|_| !is_bare) {
        Some((host, port)) => (host, port.parse().ok().filter(|port| *port > 0)),
        None => (address, Some(PORT)),
    };
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).ok();
    name.zip(port).ok_or_else(|| {
        "must be HOST or HOST:PORT, without a scheme; Muster always uses TLS".to_owned()
    })
}

pub struct SyslogLink(TlsStream<TcpStream>);

impl SyslogLink {
    pub async fn open(cluster: &Cluster, syslog: &Syslog) -> Result<Self, String> {
        let (name, port) = server(&syslog.address)?;
        let mut tls = outbound::load_tls(syslog.ca.clone()).await?;
        if let Some(own) = own_certificate(cluster)? {
            tls.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(own));
        }
        let tls = TlsConnector::from(Arc::new(tls));
        let connect = async {
            let stream = TcpStream::connect((name.to_str().into_owned(), port)).await?;
            setsockopt(&stream, sockopt::TcpUserTimeout, &UNACKNOWLEDGED_MILLIS)?;
            tls.connect(name, stream).await
        };
        in_time(connect).await.map(Self)
    }

    pub async fn send(&mut self, cluster: &Cluster, event: Event) -> Result<(), String> {
        let message = message(cluster, event);
        let frame = format!("{} {message}", message.len());
        in_time(async {
            self.0.write_all(frame.as_bytes()).await?;
            self.0.flush().await
        })
        .await
    }

    /// Why the connection has ended, if it has. A syslog server sends nothing while it is open.
    pub fn end(&mut self) -> Option<String> {
        Some(
            match tokio::task::unconstrained(self.0.read_u8()).now_or_never()? {
                Ok(_) => {
                    "the server sends data, so it is not a syslog server; check the port".to_owned()
                }
                Err(error) => failure(&error),
            },
        )
    }

    /// Ends the connection, and waits until the server has read everything (RFC 5425 §4.4).
    pub async fn close(&mut self) {
        if self.0.shutdown().await.is_ok() {
            let _ = self.0.read_u8().await;
        }
    }
}

/// The certificate that the syslog server gets: of those that have begun, the one that ends last.
fn own_certificate(cluster: &Cluster) -> Result<Option<CertifiedKey>, String> {
    let all = cluster.read(|state| {
        Vec::from_iter(
            state
                .all::<Certificate>()
                .filter(|it| it.for_syslog)
                .cloned(),
        )
    });
    let chains = all
        .into_iter()
        .filter_map(|it| Some((Chain::of(&it).ok()?, it)));
    let begun = chains.filter(|(chain, _)| chain.from <= cluster.now());
    let Some((chain, certificate)) = begun.max_by_key(|(chain, _)| chain.until) else {
        return Ok(None);
    };
    let key =
        prepare::open_secret(cluster, &Object::Certificate(certificate)).map_err(|it| it.detail)?;
    chain.with_key(&key).map(Some)
}

async fn in_time<T>(work: impl Future<Output = io::Result<T>>) -> Result<T, String> {
    match tokio::time::timeout(WAIT, work).await {
        Ok(done) => done.map_err(|error| failure(&error)),
        Err(_) => Err(
            "the syslog server does not answer; check that it takes TLS on this port".to_owned(),
        ),
    }
}

fn failure(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => {
            "the syslog server has closed the connection; see its log".to_owned()
        }
        _ if error.to_string().contains("CertificateRequired") => {
            "the syslog server wants a client certificate; add one with `muster certificates set NAME --for-syslog`".to_owned()
        }
        _ => format!("cannot reach the syslog server: {}", outbound::cause(error)),
    }
}

/// RFC 5424 §6.
fn message(cluster: &Cluster, Event { name, at, data, .. }: Event) -> String {
    let priority = if data["outcome"] == "done" {
        NOTICE
    } else {
        WARNING
    };
    let (host, name, id) = (
        word(cluster.node_name(), 255),
        word(&name, 32),
        cluster.cluster_id(),
    );
    let params: String = DATA
        .iter()
        .filter_map(|name| Some(param(name, data.get(name)?.as_str()?)))
        .collect();
    let head =
        format!("<{priority}>1 {at} {host} muster - {name} [{DATA_ID} cluster=\"{id}\"{params}] ");
    let data = body::fitted(data, MESSAGE_MAX.saturating_sub(head.len()), |it| {
        ascii(it).len()
    });
    head + &ascii(&data)
}

/// A field of the header.
fn word(text: &str, length: usize) -> String {
    text.chars()
        .map(|c| if c.is_ascii_graphic() { c } else { '_' })
        .take(length)
        .collect()
}

/// RFC 5424 §6.3.3.
fn param(name: &str, value: &str) -> String {
    let mut text = format!(" {name}=\"");
    for c in value.chars().take(VALUE_MAX) {
        match c {
            '"' | '\\' | ']' => text.extend(['\\', c]),
            c if c.is_control() => text.push(' '),
            c => text.push(c),
        }
    }
    text + "\""
}

/// JSON in printable ASCII. UTF-8 would need a byte order mark (RFC 5424 §6.4), which parsers of JSON refuse.
fn ascii(value: &Value) -> String {
    let mut text = String::new();
    for unit in value.to_string().encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ b' '..=b'~') => text.push(byte.into()),
            _ => text += &format!("\\u{unit:04x}"),
        }
    }
    text
}
