//! Streaming the bytes of artifacts: from this node's disk to a peer, and from peers to this node.

use std::collections::{BTreeSet, VecDeque};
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

use crate::ClusterError;
use crate::host::NodeHost;
use crate::node::LocalNode;
use crate::wire::proto;

/// The bytes in one message.
const CHUNK_BYTES: usize = 128 << 10;
/// A peer that sends nothing for as long as this is left for another. For a chunk, that allows for 105 kbit/s.
const STALL: Duration = Duration::from_secs(10);

/// Bytes of an artifact that is on this node, from `offset` on, and at most `length`.
pub async fn read(
    host: &NodeHost,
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
type Pieces = Pin<Box<dyn Stream<Item = io::Result<Bytes>> + Send>>;

/// A part of an artifact from one peer. It is an error if the peer has less.
async fn read_from(
    node: &LocalNode,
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
pub fn sources(node: &LocalNode, first: Option<u64>) -> Vec<u64> {
    let mut peers: Vec<u64> = node.peers.live().borrow().clone();
    peers.shuffle(&mut rand::rng());
    peers.sort_by_key(|peer| Some(*peer) != first);
    peers
}

/// The peers that a download may still ask. Each is asked once, and all again after one has given something.
#[derive(Default)]
struct SourceQueue {
    waiting: VecDeque<u64>,
    asked: BTreeSet<u64>,
}

impl SourceQueue {
    /// Adds the peers that are neither waiting nor have been asked.
    fn add(&mut self, peers: impl IntoIterator<Item = u64>) {
        for peer in peers {
            if !self.asked.contains(&peer) && !self.waiting.contains(&peer) {
                self.waiting.push_back(peer);
            }
        }
    }

    /// The peer to ask now. Nodes may have joined since the download began, so `live` is taken each time.
    fn next_peer(&mut self, live: Vec<u64>) -> Option<u64> {
        self.add(live);
        let peer = self.waiting.pop_front()?;
        self.asked.insert(peer);
        Some(peer)
    }

    /// Starts over after `broken` has given something and then failed. The others may have got the file meanwhile.
    /// `broken` comes last, even if it does not count as live, because a full link breaks connections now and then.
    fn start_over(&mut self, broken: u64, live: Vec<u64>) {
        self.asked.clear();
        self.add(live.into_iter().filter(|peer| *peer != broken));
        self.add([broken]);
    }
}

/// The answer of one peer.
struct PeerTransfer {
    peer: u64,
    pieces: Pieces,
    /// The offset of its first byte.
    start: u64,
}

/// A part of an artifact from the peers that have it. If one fails, the next one goes on from there.
pub struct PeerDownload {
    node: Arc<LocalNode>,
    sha: Sha256,
    missing: Range<u64>,
    queue: SourceQueue,
    transfer: Option<PeerTransfer>,
    last_error: Option<io::Error>,
}

impl PeerDownload {
    /// A download that has asked nobody yet, and asks `first` first.
    pub fn new(node: &Arc<LocalNode>, sha: Sha256, range: Range<u64>, first: Option<u64>) -> Self {
        let mut queue = SourceQueue::default();
        queue.add(sources(node, first));
        Self {
            node: Arc::clone(node),
            sha,
            missing: range,
            queue,
            transfer: None,
            last_error: None,
        }
    }

    /// The next bytes, or `None` after the last ones. An error means that no peer is left to ask.
    pub async fn next_piece(&mut self) -> io::Result<Option<Bytes>> {
        while !self.missing.is_empty() {
            let mut transfer = match self.transfer.take() {
                Some(transfer) => transfer,
                None => self.open_transfer().await?,
            };
            let error = match transfer.pieces.try_next().await {
                Ok(Some(bytes)) => {
                    self.missing.start += bytes.len() as u64;
                    self.transfer = Some(transfer);
                    return Ok(Some(bytes));
                }
                Ok(None) => io::ErrorKind::UnexpectedEof.into(),
                Err(error) => error,
            };
            self.note_failure(transfer.peer, error);
            if self.missing.start > transfer.start {
                let live = sources(&self.node, None);
                self.queue.start_over(transfer.peer, live);
            }
        }
        Ok(None)
    }

    /// Asks peers for the missing bytes until one of them has the file.
    async fn open_transfer(&mut self) -> io::Result<PeerTransfer> {
        while let Some(peer) = self.queue.next_peer(sources(&self.node, None)) {
            match read_from(&self.node, peer, self.sha, self.missing.clone()).await {
                Ok(pieces) => {
                    return Ok(PeerTransfer {
                        peer,
                        pieces,
                        start: self.missing.start,
                    });
                }
                Err(error) => self.note_failure(peer, error),
            }
        }
        let nobody_has_it = || io::Error::new(io::ErrorKind::NotFound, "no live node has it");
        Err(self.last_error.take().unwrap_or_else(nobody_has_it))
    }

    fn note_failure(&mut self, peer: u64, error: io::Error) {
        tracing::debug!(peer, sha256 = %self.sha, %error, "cannot fetch an artifact");
        // A peer that lacks the file would hide why one that has it has failed.
        if error.kind() != io::ErrorKind::NotFound {
            self.last_error = Some(error);
        }
    }
}

/// A [`PeerDownload`] as a stream. It fails at once if no live peer has the artifact.
pub async fn fetch(
    node: &Arc<LocalNode>,
    sha: Sha256,
    range: Range<u64>,
) -> Result<impl Stream<Item = io::Result<Bytes>> + Send + 'static, ClusterError> {
    let mut download = PeerDownload::new(node, sha, range, None);
    let transfer = download.open_transfer().await;
    download.transfer = Some(transfer.map_err(|_| ClusterError::NoSuchArtifact(sha.to_string()))?);
    Ok(futures::stream::try_unfold(
        download,
        |mut download| async move {
            let piece = download.next_piece().await;
            piece.map(|piece| piece.map(|bytes| (bytes, download)))
        },
    ))
}

/// The checked bytes of a file of the journal, from a peer. None only if every other member has shown that it lacks them.
pub async fn fetch_journal_file(
    node: &LocalNode,
    file: &JournalFile,
) -> Result<Option<Vec<u8>>, ClusterError> {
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
            Some(silent) => Err(ClusterError::NotYet(format!(
                "node {} may have the file, but does not answer; start or remove that node",
                silent.name
            ))),
            None => Ok(None),
        },
    )
}
