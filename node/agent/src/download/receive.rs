//! Reads an image from its source, and checks its pieces. Threads take turns at the connection, so that one reads while the
//! others compute digests.

use std::io::{self, ErrorKind, Read as _};
use std::net::SocketAddr;
use std::num::NonZero;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use muster_agent_protocol::Sha256;
use muster_agent_protocol::download::piece_bytes;
use ring::digest::{Context, SHA256};

use super::http::HttpConnection;
use super::image::{Image, NODE_PATIENCE, ROUND_PAUSE, ROUNDS_MAX, in_rounds};
use super::sources::{Source, Sources};
use super::store::PieceStore;
use super::{DownloadError, lock};

/// Enough for 25 Gbit/s on processors without instructions for SHA-256.
const THREADS_MAX: usize = 8;

/// How long a machine may send nothing. Its own source may have failed, which it notices within half of this.
const PEER_PATIENCE: Duration = Duration::from_secs(10);

/// A serial console is slow, and whoever prints to it waits.
const PRINT_INTERVAL: Duration = Duration::from_secs(5);

struct Receiver {
    image: Arc<Image>,
    digests: Option<Vec<Sha256>>,
    sources: Arc<Sources>,
    store: Arc<PieceStore>,
    stream: Mutex<Stream>,
}

/// The bytes of the image in order, from whichever source.
struct Stream {
    offset: u64,
    transfer: Option<(Source, HttpConnection)>,
    /// How often nodes have failed since the last byte.
    failures: usize,
    printed: Option<(SocketAddr, Instant)>,
    /// Used only without the digests of the pieces.
    whole: Context,
}

/// Fills the store in the background, or tells it why not.
pub fn start(
    image: &Arc<Image>,
    digests: Option<Vec<Sha256>>,
    sources: &Arc<Sources>,
    store: &Arc<PieceStore>,
) {
    let stream = Stream {
        offset: 0,
        transfer: None,
        failures: 0,
        printed: None,
        whole: Context::new(&SHA256),
    };
    let receiver = Arc::new(Receiver {
        image: Arc::clone(image),
        digests,
        sources: Arc::clone(sources),
        store: Arc::clone(store),
        stream: Mutex::new(stream),
    });
    let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
    for _ in 0..cores.min(THREADS_MAX) {
        let receiver = Arc::clone(&receiver);
        std::thread::spawn(move || receiver.work().map_err(|error| receiver.store.fail(error)));
    }
}

impl Receiver {
    fn work(&self) -> Result<(), DownloadError> {
        let length = piece_bytes(self.image.size);
        let mut piece = vec![0; length as usize];
        while let Some((start, source)) = self.next_piece(&mut piece)? {
            let digest = self
                .digests
                .as_ref()
                .and_then(|all| all.get((start / length) as usize));
            if let Some(digest) = digest.filter(|digest| Sha256::of(&piece) != **digest) {
                eprintln!(
                    "MUSTER-RETRY {} sent a wrong piece at {start}",
                    source.address
                );
                self.sources.has_failed(source);
                self.replace(start, &mut piece, *digest)?;
            }
            self.store.put(start, &piece)?;
        }
        Ok(())
    }

    /// Returns where the piece starts, and who has sent its end. None after the last one.
    fn next_piece(&self, piece: &mut Vec<u8>) -> Result<Option<(u64, Source)>, DownloadError> {
        let stream = &mut *lock(&self.stream);
        let (start, size) = (stream.offset, self.image.size);
        piece.truncate((size - start) as usize);
        let mut sender = None;
        while let Some(rest @ [_, ..]) = piece.get_mut((stream.offset - start) as usize..) {
            let source = stream
                .transfer
                .as_ref()
                .map_or_else(|| self.sources.current(), |it| it.0);
            match self.read(stream, source, rest) {
                Ok(length) => (stream.offset, stream.failures) = (stream.offset + length as u64, 0),
                Err(error) => self.give_up_on(stream, source, &error)?,
            }
            sender = Some(source);
        }
        let Some(source) = sender else {
            return Ok(None);
        };
        self.sources.count(source, piece.len());
        stream.print(source, size);
        if stream.offset == size {
            // A machine that sends waits for this before it goes on with its boot.
            stream.close();
        }
        if self.digests.is_none() {
            stream.check_whole(piece, &self.image)?;
        }
        Ok(Some((start, source)))
    }

    fn read(&self, stream: &mut Stream, source: Source, buffer: &mut [u8]) -> io::Result<usize> {
        let (_, connection) = match &mut stream.transfer {
            Some(transfer) => transfer,
            none => {
                let patience = if source.is_peer {
                    PEER_PATIENCE
                } else {
                    NODE_PATIENCE
                };
                let mut connection = HttpConnection::open(source.address, patience)?;
                if !self
                    .sources
                    .transfers_by(source, connection.socket().try_clone()?)
                {
                    return Err(ErrorKind::ConnectionAborted.into());
                }
                self.ask_for(&mut connection, stream.offset..self.image.size)?;
                none.insert((source, connection))
            }
        };
        match connection.read(buffer)? {
            0 => Err(ErrorKind::UnexpectedEof.into()),
            length => Ok(length),
        }
    }

    fn ask_for(&self, connection: &mut HttpConnection, range: Range<u64>) -> io::Result<()> {
        let header = format!("Range: bytes={}-{}\r\n", range.start, range.end - 1);
        let head = connection.ask(&format!("GET {}", self.image.pinned_path()), &header, &[])?;
        match (head.status, head.length) == (206, range.end - range.start) {
            true => Ok(()),
            false => Err(io::Error::other(format!("HTTP status {}", head.status))),
        }
    }

    fn give_up_on(
        &self,
        stream: &mut Stream,
        source: Source,
        error: &io::Error,
    ) -> Result<(), DownloadError> {
        let nodes = self.sources.nodes.len();
        stream.transfer = None;
        if self.sources.has_failed(source) {
            eprintln!(
                "MUSTER-RETRY {} failed at {}: {error}",
                source.address, stream.offset
            );
        }
        stream.failures += usize::from(!source.is_peer);
        if stream.failures >= ROUNDS_MAX * nodes {
            return Err(DownloadError::Unsent(self.image.path.clone()));
        }
        if stream.failures > 1 && stream.failures.is_multiple_of(nodes) {
            std::thread::sleep(ROUND_PAUSE);
        }
        Ok(())
    }

    /// Gets one piece again, from the first node that has the right bytes.
    fn replace(&self, start: u64, piece: &mut [u8], digest: Sha256) -> Result<(), DownloadError> {
        let mut nodes = Vec::from_iter(self.sources.nodes.iter().map(|node| node.address));
        in_rounds(&self.image.path, || {
            for node in nodes.clone() {
                let fetched =
                    HttpConnection::open(node, NODE_PATIENCE).and_then(|mut connection| {
                        self.ask_for(&mut connection, start..start + piece.len() as u64)?;
                        connection.read_exact(piece)
                    });
                match fetched {
                    Ok(()) if Sha256::of(piece) == digest => return Some(Ok(())),
                    Ok(()) => nodes.retain(|other| *other != node),
                    Err(error) => eprintln!("MUSTER-RETRY {node} failed at {start}: {error}"),
                }
            }
            let damaged = || {
                Err(DownloadError::Damaged(format!(
                    "all nodes send wrong bytes at {start}"
                )))
            };
            nodes.is_empty().then(damaged)
        })?
    }
}

impl Stream {
    fn print(&mut self, source: Source, size: u64) {
        let is_news =
            |(last, at): (_, Instant)| last != source.address || at.elapsed() >= PRINT_INTERVAL;
        if self.printed.is_none_or(is_news) || self.offset == size {
            eprintln!(
                "MUSTER-IMAGE {} of {size} bytes, from {}",
                self.offset, source.address
            );
            self.printed = Some((source.address, Instant::now()));
        }
    }

    fn close(&mut self) {
        if let Some((_, connection)) = self.transfer.take() {
            // The other side may have closed it.
            let _ = connection.socket().shutdown(std::net::Shutdown::Both);
        }
    }

    /// Fails at the last piece, so that no reader comes to the end of a wrong image.
    fn check_whole(&mut self, piece: &[u8], image: &Image) -> Result<(), DownloadError> {
        self.whole.update(piece);
        let found = (self.offset == image.size).then(|| Sha256::from(self.whole.clone().finish()));
        match found.filter(|found| *found != image.sha256) {
            Some(found) => Err(DownloadError::Damaged(format!(
                "its SHA-256 is {found}, expected {}",
                image.sha256
            ))),
            None => Ok(()),
        }
    }
}
