//! What the nodes say about an image: its length, its digest, and the digests of its pieces.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use muster_agent_protocol::Sha256;
use muster_agent_protocol::download::{DAMAGED_STATUS, PIECES_PREFIX, piece_bytes};

use super::DownloadError;
use super::http::{AnswerHead, HttpConnection};

/// How long a node may send nothing.
pub const NODE_PATIENCE: Duration = Duration::from_secs(20);

/// How often each node is tried before a download fails, and the pause between two rounds.
pub const ROUNDS_MAX: usize = 40;
pub const ROUND_PAUSE: Duration = Duration::from_secs(1);

/// The URL of a machine's files on one node.
pub struct NodeUrl {
    pub address: SocketAddr,
    /// Without a slash at either end.
    pub path: String,
}

impl NodeUrl {
    pub fn parse(url: &str) -> Option<Self> {
        let rest = url.strip_prefix("http://")?;
        let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
        Some(Self {
            address: address.parse().ok()?,
            path: path.trim_end_matches('/').to_owned(),
        })
    }
}

/// One version of a file on the nodes.
pub struct Image {
    pub path: String,
    pub sha256: Sha256,
    pub size: u64,
}

impl Image {
    /// `given` is the path of an artifact, or that of a URL if it begins with a slash. It may end with `?sha256=…`.
    pub fn find(nodes: &[NodeUrl], given: &str) -> Result<Self, DownloadError> {
        let folder = if given.starts_with('/') {
            ""
        } else {
            "/artifacts/"
        };
        let target = format!("{folder}{given}");
        let (path, _) = target.split_once('?').unwrap_or((&target, ""));
        let round = || {
            let mut missing = 0;
            for (_, head) in nodes
                .iter()
                .filter_map(|node| ask(node, &format!("HEAD {target}")).ok())
            {
                if let (200, Ok(sha256)) = (head.status, head.etag.parse()) {
                    let (path, size) = (path.to_owned(), head.length);
                    return Some(Ok(Self { path, sha256, size }));
                }
                // A node asks a quorum before it says that.
                missing += usize::from(matches!(head.status, 400 | 404));
            }
            (missing == nodes.len()).then(|| Err(DownloadError::Missing(target.clone())))
        };
        match in_rounds(path, round)?? {
            Self { size: 0, .. } => Err(DownloadError::Damaged("it is empty".to_owned())),
            image => Ok(image),
        }
    }

    pub fn pinned_path(&self) -> String {
        format!("{}?sha256={}", self.path, self.sha256)
    }

    /// None if the nodes are older than this medium, and know only the digest of the whole.
    pub fn piece_digests(&self, nodes: &[NodeUrl]) -> Result<Option<Vec<Sha256>>, DownloadError> {
        let line = format!("GET {PIECES_PREFIX}{}", self.pinned_path());
        let length = self.size.div_ceil(piece_bytes(self.size)) * 32;
        in_rounds(&self.path, || {
            let mut statuses = Vec::new();
            for (mut connection, head) in nodes.iter().filter_map(|node| ask(node, &line).ok()) {
                if (head.status, head.length) == (200, length)
                    && let Ok(list) = connection.body(&head)
                {
                    return Some(Ok(Some(
                        list.as_chunks().0.iter().copied().map(Sha256).collect(),
                    )));
                }
                statuses.push(head.status);
            }
            if statuses == vec![DAMAGED_STATUS; nodes.len()] {
                return Some(Err(DownloadError::Damaged(
                    "no node has a whole copy".to_owned(),
                )));
            }
            (!statuses.is_empty() && statuses.iter().all(|it| *it == 404)).then_some(Ok(None))
        })?
    }
}

fn ask(node: &NodeUrl, line: &str) -> io::Result<(HttpConnection, AnswerHead)> {
    let address = node.address;
    let connection = HttpConnection::open(address, NODE_PATIENCE);
    let asked = connection.and_then(|mut it| it.ask(line, "", &[]).map(|head| (it, head)));
    match &asked {
        Ok((_, AnswerHead { status: 200, .. })) => {}
        Ok((_, head)) => eprintln!(
            "MUSTER-REFUSED {address} answered {line} with HTTP status {}",
            head.status
        ),
        Err(error) => eprintln!("MUSTER-RETRY {address} failed at 0: {error}"),
    }
    asked
}

/// Tries something until it has a result.
pub fn in_rounds<T>(path: &str, mut round: impl FnMut() -> Option<T>) -> Result<T, DownloadError> {
    for _ in 0..ROUNDS_MAX {
        match round() {
            Some(found) => return Ok(found),
            None => std::thread::sleep(ROUND_PAUSE),
        }
    }
    Err(DownloadError::Unsent(path.to_owned()))
}
