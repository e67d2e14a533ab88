//! The requests that the OSes of simulated servers send to nodes.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::http::Url;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpSocket;
use tokio::time::timeout;
use uuid::Uuid;

/// How long a node may take for an answer.
pub const ANSWER: Duration = Duration::from_secs(20);

/// What a node knows a request by.
pub struct Caller {
    pub address: Ipv4Addr,
    pub bearer: Option<String>,
}

impl Caller {
    /// `line` has the method and the path.
    pub fn request(&self, line: &str, body: &str) -> String {
        let mut head = format!("{line} HTTP/1.0\r\nContent-Length: {}\r\n", body.len());
        if let Some(bearer) = &self.bearer {
            head += &format!("Authorization: Bearer {bearer}\r\n");
        }
        format!("{head}\r\n{body}")
    }

    pub async fn fetch(&self, url: String) -> Result<String> {
        let (status, body) = self.ask("GET", &url, "").await?;
        ensure!(status == 200, "{url} answers {status}: {body}");
        Ok(body)
    }

    /// If the answer to a report was lost, the next one finds that the install has ended. That is a conflict.
    pub async fn report(&self, url: String) -> Result<()> {
        let (status, body) = self.ask("POST", &url, "the image is written").await?;
        ensure!(
            matches!(status, 200 | 409),
            "{url} answers {status}: {body}"
        );
        Ok(())
    }

    /// Asks by plain HTTP.
    async fn ask(&self, method: &str, url: &str, body: &str) -> Result<(u16, String)> {
        let url = Url::parse(url)?;
        let request = self.request(&format!("{method} {}", url.path), body);
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.address, 0).into())?;
        let mut stream = timeout(ANSWER, socket.connect(url.server)).await??;
        exchange(&mut stream, &request).await
    }
}

/// Returns the status and the body of the answer.
pub async fn exchange(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    request: &str,
) -> Result<(u16, String)> {
    let mut answer = String::new();
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;
    timeout(ANSWER, stream.read_to_string(&mut answer)).await??;
    let (head, body) = answer.split_once("\r\n\r\n").context("no HTTP answer")?;
    let status = head.split(' ').nth(1).context("no status")?;
    Ok((status.parse()?, body.to_owned()))
}

/// The rest of the first word that begins with a name.
pub fn value<'a>(words: &'a [String], name: &str) -> Result<&'a str> {
    let found = words.iter().find_map(|word| word.strip_prefix(name));
    found.with_context(|| format!("its system is given no {name}"))
}

pub fn random_id() -> String {
    Uuid::from_u128(rand::random()).simple().to_string()
}
