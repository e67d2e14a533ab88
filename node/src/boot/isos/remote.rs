//! Reads the table of an ISO that only other nodes have. Only the blocks with its folders are fetched.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use futures::TryStreamExt as _;
use muster_raft::Cluster;
use tokio::sync::{mpsc, oneshot};

use super::Blob;
use muster_iso::{IsoError, ReadAt, Table};

/// How many bytes are fetched at a time. The folders of an ISO are close to each other.
const BLOCK: u64 = 128 << 10;

/// Most blocks that are cached while the table is read.
const BLOCKS_MAX: usize = 256;

/// Runs the reader on a thread that may block, and fetches what it asks for.
pub(super) async fn table(cluster: &Cluster, iso: Blob) -> io::Result<Result<Table, IsoError>> {
    let (ask, mut asked) = mpsc::channel(1);
    let kept = RefCell::default();
    let reader = tokio::task::spawn_blocking(move || Table::of(&Blocks { ask, kept }, iso.size));
    while let Some((start, answer)) = asked.recv().await {
        // The reader waits for it.
        let _ = answer.send(fetch(cluster, iso, start).await);
    }
    Ok(reader.await?)
}

async fn fetch(cluster: &Cluster, iso: Blob, start: u64) -> io::Result<Bytes> {
    let range = start..start.saturating_add(BLOCK).min(iso.size);
    let pieces = cluster.fetch_blob(iso.sha256, range).await;
    let pieces: Vec<Bytes> = pieces.map_err(io::Error::other)?.try_collect().await?;
    Ok(pieces.concat().into())
}

/// The blocks of an image, by their offsets.
struct Blocks {
    ask: mpsc::Sender<(u64, oneshot::Sender<io::Result<Bytes>>)>,
    kept: RefCell<BTreeMap<u64, Bytes>>,
}

impl Blocks {
    fn block(&self, start: u64) -> io::Result<Bytes> {
        let mut kept = self.kept.borrow_mut();
        if let Some(block) = kept.get(&start) {
            return Ok(block.clone());
        }
        let (answer, answered) = oneshot::channel();
        self.ask
            .blocking_send((start, answer))
            .map_err(io::Error::other)?;
        let block = answered.blocking_recv().map_err(io::Error::other)??;
        if kept.len() == BLOCKS_MAX {
            kept.clear();
        }
        kept.insert(start, block.clone());
        Ok(block)
    }
}

impl ReadAt for Blocks {
    fn fill(&self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            let block = self.block(offset - offset % BLOCK)?;
            let rest = block.get((offset % BLOCK) as usize..).unwrap_or_default();
            match io::Write::write(&mut buffer, rest)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                copied => offset += copied as u64,
            }
        }
        Ok(())
    }
}
