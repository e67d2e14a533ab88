//! Whose word counts for the address of a client. All connections come from 127.0.0.1.

use std::net::Ipv6Addr;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::{NamedSite, handshake};

const VERSION_1: &[u8] = b"PROXY TCP4 192.0.2.7 127.0.0.1 40000 8092\r\n";

fn version_2(command: u8, family: u8, rest: &[u8]) -> Vec<u8> {
    let length = u16::try_from(rest.len()).unwrap().to_be_bytes();
    [
        &b"\r\n\r\n\0\r\nQUIT\n"[..],
        &[command, family],
        &length,
        rest,
    ]
    .concat()
}

/// Whom the node takes a client for that sends `before` ahead of TLS, and these lines of `X-Forwarded-For`.
async fn taken_for(
    site: &NamedSite,
    token: &str,
    before: &[u8],
    forwarded: &[&str],
) -> Option<String> {
    let mut stream = TcpStream::connect(site.address).await.unwrap();
    stream.set_nodelay(true).unwrap();
    for piece in before.chunks(5) {
        stream.write_all(piece).await.ok()?;
    }
    let mut stream = handshake(stream, "localhost", &site.ca).await.ok()?;
    let lines: String = forwarded
        .iter()
        .map(|it| format!("x-forwarded-for: {it}\r\n"))
        .collect();
    let request = format!(
        "GET /api/v1/whoami HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n{token}\r\n{lines}\r\n"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let body: Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
    Some(body["address"].as_str().unwrap().to_owned())
}

async fn behind_balancers() -> (NamedSite, String) {
    let site = NamedSite::new(json!({"balancers": ["127.0.0.1", "198.51.100.0/28"]})).await;
    site.api
        .post("/api/v1/users", &json!({"name": "ci", "roles": ["viewer"]}))
        .await
        .expect(201);
    let token = site.api.token("ci").await;
    (site, token)
}

#[tokio::test]
async fn the_client_is_the_last_address_that_is_no_balancer() {
    let (site, token) = behind_balancers().await;
    let cases: &[(&[&str], &str)] = &[
        (&[], "127.0.0.1"),
        (&["192.0.2.7"], "192.0.2.7"),
        (&["192.0.2.66, 192.0.2.7,198.51.100.3"], "192.0.2.7"),
        (&["192.0.2.66", "192.0.2.7", "198.51.100.3"], "192.0.2.7"),
        (&["größer, 192.0.2.7:40000"], "192.0.2.7"),
        (&["192.0.2.66, unknown"], "127.0.0.1"),
        (&["[2001:db8::7]:40000"], "2001:db8::7"),
        (&["::ffff:192.0.2.7, ::ffff:198.51.100.3"], "192.0.2.7"),
    ];
    for (lines, client) in cases {
        assert_eq!(
            taken_for(&site, &token, b"", lines).await.as_deref(),
            Some(*client),
            "{lines:?}"
        );
    }
}

#[tokio::test]
async fn a_client_behind_a_tcp_balancer_cannot_name_itself() {
    let (site, token) = behind_balancers().await;
    let with_extension = [192, 0, 2, 7, 127, 0, 0, 1, 156, 64, 31, 156, 4, 0, 1, 0];
    let ipv6 = [
        &"2001:db8::7".parse::<Ipv6Addr>().unwrap().octets()[..],
        &[1; 20],
    ]
    .concat();
    let cases: &[(&[u8], Option<&str>)] = &[
        (VERSION_1, Some("192.0.2.7")),
        (
            b"PROXY TCP6 2001:db8::7 ::1 40000 8092\r\n",
            Some("2001:db8::7"),
        ),
        (&version_2(0x21, 0x11, &with_extension), Some("192.0.2.7")),
        (&version_2(0x21, 0x21, &ipv6), Some("2001:db8::7")),
        (b"PROXY UNKNOWN\r\n", Some("127.0.0.1")),
        (&version_2(0x20, 0x11, &with_extension), Some("127.0.0.1")),
        // An HTTP balancer in front of the TCP balancer.
        (
            b"PROXY TCP4 198.51.100.3 127.0.0.1 40000 8092\r\n",
            Some("192.0.2.66"),
        ),
        (&VERSION_1.repeat(2), None),
        (b"PROXY TCP4 client 127.0.0.1 40000 8092\r\n", None),
        (&[b'P'; 200], None),
        (&version_2(0x21, 0x11, &[192, 0, 2, 7]), None),
        (&version_2(0x31, 0x11, &with_extension), None),
    ];
    for (before, client) in cases {
        let found = taken_for(&site, &token, before, &["192.0.2.66"]).await;
        assert_eq!(found.as_deref(), *client, "{}", before.escape_ascii());
    }
}

#[tokio::test]
async fn nobody_else_is_believed() {
    let (site, token) = behind_balancers().await;
    site.set(json!({"balancers": ["198.51.100.3"]})).await;
    let found = taken_for(&site, &token, b"", &["192.0.2.7, 198.51.100.3"]).await;
    assert_eq!(found.as_deref(), Some("127.0.0.1"));
    assert_eq!(taken_for(&site, &token, VERSION_1, &[]).await, None);
}
