//! Streams the bytes of a response from memory, from this node's disk, or from a peer.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use muster_raft::{Arriving, Cluster};
use tokio::io::AsyncRead;
use tokio_util::io::StreamReader;

use super::isos::Blob;
use super::send_file::{self, Outbox};
use super::tree::{Content, Problem, ResponseSource};
use super::{disk, metrics};

/// Size of a disk read for TFTP, which has many slow transfers at a time.
const SMALL_CHUNK: usize = 32 * 1024;

/// A client waits for this many bytes of an artifact that this node is still pulling.
const ARRIVING_CHUNK: usize = 1 << 20;

/// If a client asks for a part of an artifact that this node is pulling, and at most this many
/// bytes are missing before that part, the client waits for them. Otherwise the part is streamed
/// from a peer.
const AHEAD: u64 = 16 << 20;

type Chunks = Pin<Box<dyn Stream<Item = io::Result<Bytes>> + Send>>;

/// How the bytes of files get to the client.
#[derive(Clone)]
enum Delivery {
    /// The chunks contain the bytes.
    Copy,
    /// The chunks are placeholders, and an [`Outbox`] sends the bytes.
    Send(Outbox),
}

impl Content {
    /// The bytes of `range`, as placeholder chunks that the connection of this outbox fills.
    pub async fn chunks(
        self,
        cluster: &Cluster,
        range: Range<u64>,
        outbox: Outbox,
    ) -> Result<Chunks, Problem> {
        self.chunks_by(Delivery::Send(outbox), cluster, range).await
    }

    /// The bytes from an offset on, as a reader.
    pub async fn reader_from(
        self,
        cluster: &Cluster,
        offset: u64,
    ) -> Result<BootContentReader, Problem> {
        let length = self.length;
        let chunks = self
            .chunks_by(Delivery::Copy, cluster, offset..length)
            .await?;
        Ok(BootContentReader(StreamReader::new(chunks)))
    }

    async fn chunks_by(
        self,
        delivery: Delivery,
        cluster: &Cluster,
        range: Range<u64>,
    ) -> Result<Chunks, Problem> {
        let from =
            |offset: u64| offset.saturating_add(range.start)..offset.saturating_add(range.end);
        match self.source {
            ResponseSource::Text(text) => Ok(counted(of_memory(&[text], &range), &delivery)),
            ResponseSource::Parts(parts) => Ok(counted(of_memory(&parts, &range), &delivery)),
            ResponseSource::File(path) => {
                let file = disk::open(path).await.map_err(Problem::Disk)?;
                Ok(of_file(file, None, range, delivery))
            }
            ResponseSource::Open { file, offset } => {
                Ok(of_file(file, None, from(offset), delivery))
            }
            ResponseSource::Peers {
                sha256,
                size,
                offset,
            } => {
                Box::pin(from_peers(
                    cluster,
                    Blob { sha256, size },
                    from(offset),
                    delivery,
                ))
                .await
            }
        }
    }
}

/// Reads content in order.
pub struct BootContentReader(StreamReader<Chunks, Bytes>);

impl AsyncRead for BootContentReader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut tokio::io::ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

/// Counts what is sent by HTTP. The connection counts the bytes of files.
fn counted(chunks: Chunks, delivery: &Delivery) -> Chunks {
    match delivery {
        Delivery::Copy => chunks,
        Delivery::Send(_) => chunks
            .inspect(|chunk| {
                if let Ok(chunk) = chunk {
                    metrics::sent(chunk.len() as u64);
                }
            })
            .boxed(),
    }
}

/// Streams a range of parts that follow each other.
fn of_memory(parts: &[Bytes], range: &Range<u64>) -> Chunks {
    let mut chunks: Vec<io::Result<Bytes>> = Vec::new();
    let mut offset = 0;
    for part in parts {
        let index = |at: u64| {
            let inside = usize::try_from(at.saturating_sub(offset));
            inside.unwrap_or(usize::MAX).min(part.len())
        };
        chunks.push(Ok(part.slice(index(range.start)..index(range.end))));
        offset += part.len() as u64;
    }
    futures::stream::iter(chunks).boxed()
}

/// Streams a part of a file. If the node is still pulling the file, it waits for each chunk.
fn of_file(
    file: Arc<File>,
    arriving: Option<Arriving>,
    range: Range<u64>,
    delivery: Delivery,
) -> Chunks {
    let most = match &delivery {
        Delivery::Copy => SMALL_CHUNK,
        Delivery::Send(_) if arriving.is_some() => ARRIVING_CHUNK,
        Delivery::Send(_) => send_file::CHUNK,
    };
    let begun = (file, arriving, range, delivery);
    let next = move |(file, mut arriving, range, delivery): (Arc<File>, Option<Arriving>, _, _)| async move {
        let left: Range<u64> = range;
        let length = left.end.saturating_sub(left.start).min(most as u64);
        if length == 0 {
            return Ok(None);
        }
        let end = left.start.saturating_add(length);
        if let Some(arriving) = &mut arriving {
            arriving.wait(end).await?;
        }
        let length = usize::try_from(length).unwrap_or(most);
        let chunk = match &delivery {
            Delivery::Copy => disk::read(&file, left.start, length).await?,
            Delivery::Send(outbox) => {
                disk::warm(&file, left.start, length).await?;
                outbox.chunk(Arc::clone(&file), left.clone(), most)
            }
        };
        Ok(Some((chunk, (file, arriving, end..left.end, delivery))))
    };
    futures::stream::try_unfold(begun, next).boxed()
}

/// An artifact that this node is pulling, if `range` is not far ahead of what has arrived. If the pull
/// fails, there is none, and the artifact is streamed from a peer.
async fn arriving(cluster: &Cluster, blob: Blob, range: &Range<u64>) -> Option<Arriving> {
    let mut arriving = cluster.arriving_blob(blob.sha256, blob.size).ok()?;
    if range.start > arriving.written().saturating_add(AHEAD) {
        return None;
    }
    // The first byte shows that some peer sends it.
    let begun = arriving.wait(1).await;
    begun.ok().map(|()| arriving)
}

/// A part of an artifact that this node lacks. If a peer fails, the next one goes on from there.
async fn from_peers(
    cluster: &Cluster,
    blob: Blob,
    range: Range<u64>,
    delivery: Delivery,
) -> Result<Chunks, Problem> {
    if range.is_empty() {
        return Ok(futures::stream::empty().boxed());
    }
    if let Some(arriving) = arriving(cluster, blob, &range).await {
        let file = Arc::clone(arriving.file());
        return Ok(of_file(file, Some(arriving), range, delivery));
    }
    let chunks = cluster.fetch_blob(blob.sha256, range).await;
    let chunks = chunks.map_err(|error| {
        tracing::debug!(sha256 = %blob.sha256, %error, "no peer sends the artifact");
        Problem::Peers
    })?;
    Ok(counted(chunks.boxed(), &delivery))
}
