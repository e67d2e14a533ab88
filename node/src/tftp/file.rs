//! Finds the file that a request names, in the form that its mode asks for (RFC 1350 §1).

use muster_storage::model::Sha256;
use tokio::io::AsyncReadExt as _;

use super::packet::Mode;
use crate::boot::{
    BootPathTarget, Content, Problem, Requester, ResponseSource, Tree, metrics, without_token,
};

/// The longest file for `netascii`. It is converted in memory, because a client may ask for its size first, and each
/// transfer keeps its copy.
const NETASCII_MAX: u64 = 256 << 10;

/// Why a client does not get a file. It is told this.
#[derive(Debug, thiserror::Error)]
pub(super) enum TftpRefusal {
    #[error(transparent)]
    Tree(#[from] Problem),
    #[error("this file is not text; read it in mode octet (binary)")]
    NotText,
    #[error("this file is too long for mode netascii; read it in mode octet (binary)")]
    TooLong,
    #[error("this mode is not supported; use mode octet")]
    UnknownMode,
}

impl TftpRefusal {
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Tree(Problem::NotFound(_)))
    }

    /// Logs and counts it.
    pub fn note(&self, client: Requester, path: &str) {
        let (address, path) = (client.address, without_token(path));
        match self {
            // Firmware tries names that may not exist, so this is no warning.
            Self::Tree(Problem::NotFound(_)) => {
                tracing::debug!(%address, path, error = %self, "TFTP request");
                metrics::transferred("not_found", 0);
            }
            Self::Tree(_) => {
                tracing::warn!(%address, path, error = %self, "TFTP request failed");
                metrics::transferred("failed", 0);
            }
            Self::NotText | Self::TooLong | Self::UnknownMode => {
                tracing::debug!(%address, path, error = %self, "TFTP request");
                metrics::transferred("denied", 0);
            }
        }
    }
}

pub(super) fn target(path: &str) -> Option<BootPathTarget> {
    match path.split_once('?') {
        Some((path, query)) => BootPathTarget::parse(path, Some(query)),
        None => BootPathTarget::parse(path, None),
    }
}

/// Finds the file at a path, and logs the request.
pub(super) async fn find(
    tree: &Tree,
    client: Requester,
    path: &str,
    mode: Mode,
) -> Result<Content, TftpRefusal> {
    let found = in_mode(tree, client, path, mode).await;
    match &found {
        Ok(content) => {
            let path = without_token(path);
            tracing::debug!(address = %client.address, path, bytes = content.length, "TFTP request");
        }
        Err(refusal) => refusal.note(client, path),
    }
    found
}

async fn in_mode(
    tree: &Tree,
    client: Requester,
    path: &str,
    mode: Mode,
) -> Result<Content, TftpRefusal> {
    let nothing = || Problem::NotFound("there is nothing at this path".to_owned());
    let target = target(path).ok_or_else(nothing)?;
    match mode {
        Mode::Octet => Ok(tree.find(&target, client).await?),
        Mode::Netascii => as_netascii(tree, tree.find(&target, client).await?).await,
        Mode::Unknown => Err(TftpRefusal::UnknownMode),
    }
}

/// A file with a NUL is taken for binary, and refused: a client that stores its own line ends would damage it.
async fn as_netascii(tree: &Tree, content: Content) -> Result<Content, TftpRefusal> {
    if content.length > NETASCII_MAX {
        return Err(TftpRefusal::TooLong);
    }
    let mut reader = content.clone().reader_from(tree.cluster(), 0).await?;
    let mut text = Vec::new();
    reader.read_to_end(&mut text).await.map_err(Problem::Disk)?;
    if text.contains(&0) {
        return Err(TftpRefusal::NotText);
    }
    let converted = netascii(&text);
    Ok(Content {
        length: converted.len() as u64,
        etag: Sha256::of(&converted).to_string(),
        source: ResponseSource::Text(converted.into()),
        ..content
    })
}

/// A line ends with CR LF, and a CR of the text is followed by NUL (RFC 764).
fn netascii(text: &[u8]) -> Vec<u8> {
    let mut converted = Vec::with_capacity(text.len());
    for byte in text {
        match byte {
            b'\n' => converted.extend(b"\r\n"),
            b'\r' => converted.extend(b"\r\0"),
            _ => converted.push(*byte),
        }
    }
    converted
}
