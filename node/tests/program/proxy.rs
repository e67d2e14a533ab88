//! Commands behind a reverse proxy that limits the size of requests.

use std::fs;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::TcpListener;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;

use crate::process::workstation::Workstation;
use crate::stand_in::tls_of;

const LIMIT: u64 = 100_000;

const TOO_LARGE: &str = "HTTP/1.1 413 Request Entity Too Large\r\ncontent-type: text/html\r\ncontent-length: 13\r\n\
                         connection: close\r\n\r\n<html></html>";

/// What the proxy does with a request that is too large.
#[derive(Clone, Copy)]
enum ProxyRefusal {
    /// It reads the body, and answers.
    Answer,
    /// It closes the connection. Only a client that is not sending gets the answer.
    Close,
}

fn forward(client: impl Read + Write, socket: &Path, refusal: ProxyRefusal) -> io::Result<()> {
    let mut client = BufReader::new(client);
    let lines = client.by_ref().lines().map_while(Result::ok);
    let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
    let length = head
        .iter()
        .find_map(|line| line.strip_prefix("content-length: "));
    let length: u64 = length.map_or(0, |text| text.parse().unwrap());
    if length > LIMIT {
        match refusal {
            ProxyRefusal::Answer => drop(io::copy(
                &mut client.by_ref().take(length),
                &mut io::sink(),
            )?),
            ProxyRefusal::Close if head[0].starts_with("OPTIONS") => {}
            ProxyRefusal::Close => return Ok(()),
        }
        return client.get_mut().write_all(TOO_LARGE.as_bytes());
    }
    let mut node = UnixStream::connect(socket)?;
    write!(node, "{}\r\nconnection: close\r\n\r\n", head.join("\r\n"))?;
    io::copy(&mut client.by_ref().take(length), &mut node)?;
    io::copy(&mut node, client.get_mut()).map(drop)
}

/// Starts a proxy for the node with this data directory, and returns its URL.
fn proxy(node: &Path, refusal: ProxyRefusal) -> String {
    let (tls, socket) = (tls_of(node), node.join("muster.sock"));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for client in listener.incoming().map_while(Result::ok) {
            let session = rustls::ServerConnection::new(Arc::clone(&tls)).unwrap();
            // The client may leave at any time.
            let _ = forward(rustls::StreamOwned::new(session, client), &socket, refusal);
        }
    });
    url
}

#[test]
fn the_size_limit_of_a_proxy_is_named() {
    let user = Workstation::new();
    let site = user.site("a");
    let contents = "x".repeat(200_000);
    let template = format!("{{kind: template, name: large, contents: {contents}}}");
    fs::write(user.path("large.yaml"), template).unwrap();
    for refusal in [ProxyRefusal::Answer, ProxyRefusal::Close] {
        let url = proxy(&site.dir, refusal);
        let flags = format!("--endpoint {url} --ca-file a/ca.pem");
        user.check(&format!("{flags} machines list"), 0, "a-1");
        for line in [
            "apply -f large.yaml",
            "artifacts upload large.yaml --path large",
        ] {
            let text = user.check(&format!("{flags} {line}"), 1, "size limit of the proxy");
            assert!(text.contains("client_max_body_size"), "{text}");
        }
    }
}
