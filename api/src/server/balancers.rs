//! The address of a client behind a load balancer. Only the `balancers` of the settings are trusted.
//!
//! A TCP balancer names the client by the PROXY protocol, and an HTTP balancer by `X-Forwarded-For`.

use std::net::{IpAddr, SocketAddr};

use axum::extract::ConnectInfo;
use axum::http::{Extensions, HeaderMap};
use muster_storage::State;
use muster_storage::model::Settings;
use ppp::{v1, v2};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;

/// How many balancers a request can have passed.
const HOPS_MAX: usize = 16;

/// The longest header of version 1.
const LINE_MAX: usize = 107;

/// The length of a header of version 2 without its addresses.
const FIXED_LENGTH: usize = 16;

/// Marks requests for which a TCP balancer named no client. Their headers come from the client, and are not trusted.
#[derive(Clone, Copy)]
pub struct NoClientNamed;

/// What a balancer sends before the TLS handshake.
pub enum Announced {
    /// Nothing: it is an HTTP balancer.
    Nothing,
    /// It names no client, for example in a health check.
    Nobody,
    /// It forwards the connection of this client.
    Client(SocketAddr),
}

pub fn is_balancer(state: &State, address: IpAddr) -> bool {
    state
        .get::<Settings>(Settings::NAME)
        .is_some_and(|it| it.is_balancer(address))
}

/// The address of the client that sent a request. None on the Unix socket.
pub fn client_address(
    state: &State,
    headers: &HeaderMap,
    extensions: &Extensions,
) -> Option<IpAddr> {
    let mut client = extensions.get::<ConnectInfo<SocketAddr>>()?.ip();
    if extensions.get::<NoClientNamed>().is_none() {
        // Each balancer appends the address that it saw. Entries before the client's may be forged.
        let lines = headers.get_all("x-forwarded-for").into_iter().rev();
        let hops = lines.flat_map(|line| line.as_bytes().rsplit(|it| *it == b','));
        for before in hops.take(HOPS_MAX).map_while(hop) {
            if !is_balancer(state, client) {
                break;
            }
            client = before;
        }
    }
    Some(client.to_canonical())
}

/// Some balancers add the port, or brackets.
fn hop(text: &[u8]) -> Option<IpAddr> {
    let text = std::str::from_utf8(text).ok()?.trim();
    let with_port = text.parse::<SocketAddr>().map(|it| it.ip());
    with_port
        .or_else(|_| text.trim_matches(['[', ']']).parse())
        .ok()
}

/// Reads a header of the PROXY protocol if one comes, and no byte after it. None if it is malformed or cut off.
pub async fn announced(stream: &mut TcpStream) -> Option<Announced> {
    let mut first = [0];
    stream.peek(&mut first).await.ok()?;
    match first {
        [b'P'] => version_1(stream).await,
        [b'\r'] => version_2(stream).await,
        _ => Some(Announced::Nothing),
    }
}

/// The PROXY protocol, §2.1.
async fn version_1(stream: &mut TcpStream) -> Option<Announced> {
    let mut line = Vec::new();
    while line.len() < LINE_MAX && !line.ends_with(b"\n") {
        line.push(stream.read_u8().await.ok()?);
    }
    Some(
        match v1::Header::try_from(line.as_slice()).ok()?.addresses {
            v1::Addresses::Tcp4(ends) => {
                Announced::Client((ends.source_address, ends.source_port).into())
            }
            v1::Addresses::Tcp6(ends) => {
                Announced::Client((ends.source_address, ends.source_port).into())
            }
            v1::Addresses::Unknown => Announced::Nobody,
        },
    )
}

/// The PROXY protocol, §2.2.
async fn version_2(stream: &mut TcpStream) -> Option<Announced> {
    // The fixed part tells the length of the rest.
    let mut bytes = vec![0; FIXED_LENGTH];
    stream.read_exact(&mut bytes).await.ok()?;
    if let Err(v2::ParseError::Partial(_, rest)) = v2::Header::try_from(bytes.as_slice()) {
        bytes.resize(FIXED_LENGTH + rest, 0);
        stream
            .read_exact(bytes.get_mut(FIXED_LENGTH..)?)
            .await
            .ok()?;
    }
    let header = v2::Header::try_from(bytes.as_slice()).ok()?;
    let is_forwarded =
        header.command == v2::Command::Proxy && header.protocol == v2::Protocol::Stream;
    Some(match header.addresses {
        v2::Addresses::IPv4(ends) if is_forwarded => {
            Announced::Client((ends.source_address, ends.source_port).into())
        }
        v2::Addresses::IPv6(ends) if is_forwarded => {
            Announced::Client((ends.source_address, ends.source_port).into())
        }
        _ => Announced::Nobody,
    })
}
