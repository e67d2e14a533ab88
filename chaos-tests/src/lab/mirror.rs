//! A Debian mirror in the lab. It passes requests for files on to the archive that the host's apt uses, and nothing
//! else: machines in the lab still have no way out.

use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, thread};

use anyhow::{Context, Result};
use socket2::SockRef;

use crate::lab::{Lab, ROUTER, run};

/// The path of the mirror on the lab's router.
const ROOT: &str = "/debian";

/// The mirror. It takes no more connections when it is dropped.
#[derive(Debug)]
pub struct Mirror {
    listener: TcpListener,
    url: String,
}

impl Mirror {
    /// Starts it on the lab's router.
    pub fn serve(lab: &Lab) -> Result<Self> {
        Self::serve_with(lab, None)
    }

    /// As [`Mirror::serve`]. The files in the directory `own` take the place of the archive's.
    pub fn serve_with(lab: &Lab, own: Option<PathBuf>) -> Result<Self> {
        let upstream = of_host()?;
        let listener = lab.inside(|| Ok(TcpListener::bind((ROUTER, 0))?))?;
        let url = format!("http://{}{ROOT}", listener.local_addr()?);
        let accepting = listener.try_clone()?;
        // Only the socket is in the lab. These threads, and so curl, are on the host's network.
        thread::spawn(move || {
            for client in accepting.incoming().map_while(Result::ok) {
                let (upstream, own) = (upstream.clone(), own.clone());
                thread::spawn(move || answer(&client, &upstream, own.as_deref()));
            }
        });
        Ok(Self { listener, url })
    }

    /// Where machines find it, without a slash at the end.
    pub fn url(&self) -> &str {
        &self.url
    }
}

impl Drop for Mirror {
    fn drop(&mut self) {
        let _ = SockRef::from(&self.listener).shutdown(Shutdown::Both);
    }
}

/// The URL of the Debian archive that the host's apt uses.
fn of_host() -> Result<String> {
    let known = run(Command::new("apt-get")
        .args(["indextargets", "--format", "$(REPO_URI)"])
        .args(["Origin: Debian", "Label: Debian", "Component: main"]))?;
    let first = known.lines().next();
    let first = first.context("apt knows no archive of Debian: add one and run apt-get update")?;
    Ok(first.trim_end_matches('/').to_owned())
}

/// Answers the requests of one connection.
fn answer(mut client: &TcpStream, upstream: &str, own: Option<&Path>) -> Result<()> {
    client.set_nodelay(true)?;
    let mut lines = BufReader::new(client).lines().map_while(Result::ok);
    while let Some(request) = lines.next() {
        lines.find(String::is_empty).context("half a request")?;
        let (status, body) = match file_of(&request) {
            Some(path) => match own.and_then(|own| fs::read(own.join(path)).ok()) {
                Some(body) => ("200 OK", body),
                None => fetch(&format!("{upstream}/{path}"))?,
            },
            None => ("403 Forbidden", Vec::new()),
        };
        let length = body.len();
        let head = format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\n\r\n");
        client.write_all(head.as_bytes())?;
        client.write_all(&body)?;
    }
    Ok(())
}

/// The path in the archive that a request line asks for.
fn file_of(request: &str) -> Option<&str> {
    let (target, _) = request.strip_prefix("GET ")?.split_once(' ')?;
    let path = target.strip_prefix(ROOT)?.strip_prefix('/')?;
    let path = path.trim_start_matches('/');
    let climbs = path.to_lowercase().replace("%2e", ".").contains("..");
    (!climbs).then_some(path)
}

fn fetch(url: &str) -> Result<(&'static str, Vec<u8>)> {
    /// How curl ends when the server refuses.
    const REFUSED: i32 = 22;
    let fetched = Command::new("curl")
        .args(["--silent", "--fail", "--location", "--globoff"])
        .args(["--max-time", "600", url])
        .output()
        .context("starting curl")?;
    Ok(match fetched.status.code() {
        Some(0) => ("200 OK", fetched.stdout),
        Some(REFUSED) => ("404 Not Found", Vec::new()),
        _ => ("502 Bad Gateway", Vec::new()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_the_archive_are_passed_on() {
        for (request, file) in [
            ("GET /debian/pool/a.deb HTTP/1.1", Some("pool/a.deb")),
            ("GET /debian//dists/x HTTP/1.1", Some("dists/x")),
            ("POST /debian/pool/a.deb HTTP/1.1", None),
            ("GET /debian-other/a HTTP/1.1", None),
            ("GET /debian/.%2E/a HTTP/1.1", None),
            ("GET http://example.org/debian/a HTTP/1.1", None),
        ] {
            assert_eq!(file_of(request), file, "{request}");
        }
    }
}
