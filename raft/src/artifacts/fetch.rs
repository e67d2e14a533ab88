//! Streaming the bytes of artifacts: from this node's disk to a peer, and from peers to this node.

use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use muster_storage::blobs::Blobs;
use muster_storage::journal::JournalFile;
use muster_storage::model::Sha256;
use rand::seq::SliceRandom as _;

use crate::Error;
use crate::host::Host;
use crate::node::Node;
use crate::wire::proto;

/// The bytes in one message.
const CHUNK_BYTES: usize = 128 << 10;
/// A peer that sends nothing for as long as this is left for another. For a chunk, that allows for 105 kbit/s.
const STALL: Duration = Duration::from_secs(10);

/// Bytes of an artifact that is on this node, from `offset` on, and at most `length`.
pub async fn read(
    host: &Host,
    blobs: &Blobs,
    sha: Sha256,
    offset: u64,
    length: u64,
) -> io::Result<impl Stream<Item = io::Result<Bytes>> + Send + 'static> {
    let path = blobs.path(&sha);
    let open = move || {
        let mut file = std::fs::File::open(path)?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(file.take(length))
    };
    let file = host.blocking(None, open).await?;
    let host = host.clone();
    Ok(futures::stream::try_unfold(file, move |mut file| {
        let read_chunk = move || {
            let limit = file.limit().min(CHUNK_BYTES as u64);
            let mut chunk = Vec::with_capacity(limit as usize);
            (&mut file).take(limit).read_to_end(&mut chunk)?;
            Ok((!chunk.is_empty()).then(|| (Bytes::from(chunk), file)))
        };
        let host = host.clone();
        async move { host.blocking(None, read_chunk).await }
    }))
}

/// Bytes as they arrive.
pub type Pieces = Pin<Box<dyn Stream<Item = io::Result<Bytes>> + Send>>;

/// A part of an artifact from one peer. It is an error if the peer has less.
pub async fn read_from(
    node: &Node,
    peer: u64,
    sha: Sha256,
    range: Range<u64>,
) -> io::Result<Pieces> {
    let length = range.end.saturating_sub(range.start);
    let mut bulk = node.links.to(peer).map_err(io::Error::other)?.bulk;
    let call = bulk.fetch(proto::FetchRequest {
        sha256: sha.0.to_vec().into(),
        offset: range.start,
        length,
    });
    let stalled = || io::Error::new(io::ErrorKind::TimedOut, "the peer stopped sending");
    let pieces = tokio::time::timeout(STALL, call)
        .await
        .map_err(|_| stalled())?
        .map_err(|status| match status.code() {
            tonic::Code::NotFound => io::Error::new(io::ErrorKind::NotFound, status),
            _ => io::Error::other(status),
        })?
        .into_inner();
    Ok(Box::pin(futures::stream::try_unfold(
        (pieces, length),
        move |(mut pieces, left)| async move {
            if left == 0 {
                return Ok(None);
            }
            let piece = tokio::time::timeout(STALL, pieces.message())
                .await
                .map_err(|_| stalled())?
                .map_err(io::Error::other)?;
            let mut bytes = piece.ok_or(io::ErrorKind::UnexpectedEof)?.bytes;
            bytes.truncate(usize::try_from(left).unwrap_or(usize::MAX));
            let left = left - bytes.len() as u64;
            if left == 0 {
                // A stream that is dropped before its end is reset, and HTTP/2 takes many resets for an attack.
                let _ = tokio::time::timeout(STALL, pieces.message()).await;
            }
            Ok(Some((bytes, (pieces, left))))
        },
    )))
}

/// Live peers: `first`, then the others in random order. So they share the work, and a peer with
/// damaged bytes is not always asked first.
pub fn sources(node: &Node, first: Option<u64>) -> Vec<u64> {
    let mut peers: Vec<u64> = node.peers.live().borrow().clone();
    peers.shuffle(&mut rand::rng());
    peers.sort_by_key(|peer| Some(*peer) != first);
    peers
}

struct Fetching {
    node: Arc<Node>,
    sha: Sha256,
    range: Range<u64>,
    pieces: Pieces,
    left: Vec<u64>,
}

/// A part of an artifact from any live peer that has it. If one fails, the next one goes on from there.
pub async fn fetch(
    node: &Arc<Node>,
    sha: Sha256,
    range: Range<u64>,
) -> Result<impl Stream<Item = io::Result<Bytes>> + Send + 'static, Error> {
    let mut left = sources(node, None);
    left.reverse();
    let (pieces, left) = open_next(node, sha, range.clone(), left)
        .await
        .ok_or_else(|| Error::NoSuchArtifact(sha.to_string()))?;
    let fetching = Fetching {
        node: Arc::clone(node),
        sha,
        range,
        pieces,
        left,
    };
    Ok(futures::stream::try_unfold(
        fetching,
        |mut fetching| async move {
            loop {
                match fetching.pieces.try_next().await {
                    Ok(Some(bytes)) => {
                        fetching.range.start += bytes.len() as u64;
                        return Ok(Some((bytes, fetching)));
                    }
                    Ok(None) => return Ok(None),
                    Err(error) => {
                        let left = std::mem::take(&mut fetching.left);
                        let next =
                            open_next(&fetching.node, fetching.sha, fetching.range.clone(), left);
                        let (pieces, left) = next.await.ok_or(error)?;
                        fetching.pieces = pieces;
                        fetching.left = left;
                    }
                }
            }
        },
    ))
}

async fn open_next(
    node: &Node,
    sha: Sha256,
    range: Range<u64>,
    mut left: Vec<u64>,
) -> Option<(Pieces, Vec<u64>)> {
    while let Some(peer) = left.pop() {
        match read_from(node, peer, sha, range.clone()).await {
            Ok(pieces) => return Some((pieces, left)),
            Err(error) => tracing::debug!(peer, sha256 = %sha, %error, "cannot fetch an artifact"),
        }
    }
    None
}

/// The checked bytes of a file of the journal, from a peer. None only if every other member has shown that it lacks them.
pub async fn fetch_journal_file(node: &Node, file: &JournalFile) -> Result<Option<Vec<u8>>, Error> {
    let mut lacking = vec![node.id.0];
    for peer in sources(node, None) {
        let whole = async {
            let pieces = read_from(node, peer, file.sha256, 0..file.size).await?;
            pieces.map_ok(Vec::<u8>::from).try_concat().await
        };
        match whole.await.map_err(|error: io::Error| error.kind()) {
            Ok(packed) if Sha256::of(&packed) == file.sha256 => return Ok(Some(packed)),
            Ok(_) | Err(io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof) => {
                lacking.push(peer)
            }
            Err(error) => tracing::debug!(peer, %error, "cannot fetch a file of the journal"),
        }
    }
    node.memory.read(
        |state| match state.members().find(|it| !lacking.contains(&it.id.0)) {
            Some(silent) => Err(Error::NotYet(format!(
                "node {} may have the file, but does not answer; start or remove that node",
                silent.name
            ))),
            None => Ok(None),
        },
    )
}
