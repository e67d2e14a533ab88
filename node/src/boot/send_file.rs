//! Sends files from the page cache to the socket with sendfile(2), without copying them into this
//! process.
//!
//! hyper, which does HTTP here, cannot do that. So the body of a response has only placeholders:
//! its chunks are parts of [`HOLE`], and the connection's [`Outbox`] has the parts of the file that
//! belong there. The connection knows the hole by its address in memory, and sends the file
//! instead. If the file ends early, or the placeholders do not fit the outbox, the connection is
//! closed. The bytes of the hole are never sent.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use nix::libc::{MSG_MORE, MSG_NOSIGNAL};
use parking_lot::{Mutex, MutexGuard};
use rustix::io::Errno;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Sleep, sleep};

use super::metrics;

/// Most bytes of a file that one chunk stands for. Each chunk costs time in hyper.
pub const CHUNK: usize = 8 << 20;

/// The kernel sends a file of this size in one go, so two system calls for the cork would gain nothing.
const UNCORKED_MAX: usize = 60 << 10;

/// The buffer of the placeholders. It is never read or written, so it takes no memory.
static HOLE: LazyLock<Vec<u8>> = LazyLock::new(|| vec![0; CHUNK]);

fn is_hole(slice: &[u8]) -> bool {
    HOLE.as_ptr_range().contains(&slice.as_ptr())
}

/// The parts of files to send in place of the chunks, in order. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Outbox(Arc<Mutex<VecDeque<Piece>>>);

#[derive(Debug)]
struct Piece {
    file: Arc<File>,
    at: u64,
    left: usize,
    /// Whether this is the last piece of the response.
    last: bool,
}

impl Outbox {
    fn lock(&self) -> MutexGuard<'_, VecDeque<Piece>> {
        self.0.lock()
    }

    /// Queues the start of `part` of a file, at most `most` or [`CHUNK`] bytes, and returns the placeholder chunk for
    /// it.
    pub fn chunk(&self, file: Arc<File>, part: Range<u64>, most: usize) -> Bytes {
        let length = part.end.saturating_sub(part.start);
        let left = usize::try_from(length)
            .unwrap_or(CHUNK)
            .min(most)
            .min(CHUNK);
        self.lock().push_back(Piece {
            file,
            at: part.start,
            left,
            last: left as u64 == length,
        });
        Bytes::from_static(&HOLE[..left])
    }

    /// Sends up to `length` bytes of the next piece. Returns how many were sent, and whether the file is complete.
    fn send(&self, stream: &TcpStream, length: usize) -> io::Result<(usize, bool)> {
        let mut pieces = self.lock();
        let unfit = || io::Error::other("no part of a file is waiting for this chunk");
        let piece = pieces.front_mut().ok_or_else(unfit)?;
        let wanted = length.min(piece.left);
        let sent = loop {
            match rustix::fs::sendfile(stream, &piece.file, Some(&mut piece.at), wanted) {
                Err(Errno::INTR) => {}
                sent => break sent?,
            }
        };
        if sent == 0 {
            let cut = "the file is shorter than announced";
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, cut));
        }
        piece.left = piece.left.saturating_sub(sent);
        let ended = piece.last && piece.left == 0;
        if piece.left == 0 {
            pieces.pop_front();
        }
        Ok((sent, ended))
    }
}

/// A connection that sends files.
#[derive(Debug)]
pub struct FileConnection {
    stream: TcpStream,
    outbox: Outbox,
    corked: bool,
    pace: Pace,
}

/// How long a client may take to read what it was sent last: at most a [`STRIDE`] and what its
/// socket holds. A slower client takes the place of others, perhaps on purpose. If a client reads
/// nothing at all, its socket closes much earlier.
const READ_TIMEOUT: Duration = Duration::from_secs(300);
const STRIDE: usize = 1 << 20;

/// Detects a client that reads too slowly.
#[derive(Debug, Default)]
struct Pace {
    /// The deadline for this stride. None while no write is blocked.
    until: Option<Pin<Box<Sleep>>>,
    /// How many bytes of this stride the client has read.
    taken: usize,
}

impl Pace {
    /// Checks the result of a write, and fails it after the deadline.
    fn check(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if let Poll::Ready(Ok(length)) = written {
            self.taken = self.taken.saturating_add(length);
            if self.taken >= STRIDE {
                *self = Self::default();
            }
        }
        if written.is_ready() {
            return written;
        }
        let until = self
            .until
            .get_or_insert_with(|| Box::pin(sleep(READ_TIMEOUT)));
        ready!(until.as_mut().poll(context));
        let slow = "the client reads too slowly";
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, slow)))
    }
}

impl FileConnection {
    /// Wraps a stream, and sends the files of `outbox` in place of their chunks.
    pub fn new(stream: TcpStream, outbox: Outbox) -> Self {
        Self {
            stream,
            outbox,
            corked: false,
            pace: Pace::default(),
        }
    }

    /// Sets TCP_CORK, which stays on until the end of a file. Without it, the kernel pushes out each 64 KiB separately
    /// instead of filling its segments.
    fn cork(&mut self, corked: bool) {
        if self.corked != corked {
            // An error does not matter: this only makes it faster.
            let _ = SockRef::from(&self.stream).set_tcp_cork(corked);
            self.corked = corked;
        }
    }

    /// Writes what comes before a file. The kernel holds it back, and sends it in one segment with the file's first bytes.
    fn poll_head(
        &mut self,
        context: &mut Context<'_>,
        head: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(self.stream.poll_write_ready(context))?;
            let send = || {
                SockRef::from(&self.stream).send_vectored_with_flags(head, MSG_MORE | MSG_NOSIGNAL)
            };
            match self.stream.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return Poll::Ready(sent),
            }
        }
    }

    fn poll_send(&mut self, context: &mut Context<'_>, length: usize) -> Poll<io::Result<usize>> {
        if length > UNCORKED_MAX {
            self.cork(true);
        }
        loop {
            ready!(self.stream.poll_write_ready(context))?;
            let send = || self.outbox.send(&self.stream, length);
            match self.stream.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => {
                    let (sent, ended) = sent?;
                    metrics::sent(sent as u64);
                    if ended {
                        self.cork(false);
                    }
                    return Poll::Ready(Ok(sent));
                }
            }
        }
    }
}

impl AsyncRead for FileConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for FileConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        octets: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = match is_hole(octets) {
            true => self.poll_send(context, octets.len()),
            false => Pin::new(&mut self.stream).poll_write(context, octets),
        };
        self.pace.check(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let empty = slices.iter().take_while(|slice| slice.is_empty()).count();
        let slices = slices.get(empty..).unwrap_or_default();
        let written = match slices.iter().position(|slice| is_hole(slice)) {
            Some(0) => self.poll_send(context, slices[0].len()),
            Some(hole) => self.poll_head(context, &slices[..hole]),
            None => Pin::new(&mut self.stream).poll_write_vectored(context, slices),
        };
        self.pace.check(context, written)
    }

    /// Otherwise hyper would copy the chunks into one buffer.
    fn is_write_vectored(&self) -> bool {
        true
    }

    /// hyper calls this each time when everything is written. From then on, a delay is not the
    /// client's.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.pace = Pace::default();
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_client_that_reads_nothing_times_out() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("image");
        std::fs::write(&path, vec![7; CHUNK]).unwrap();
        let image = Arc::new(File::open(path).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        // More than the sockets hold.
        let text = vec![7; 64 * STRIDE];
        for of_file in [false, true] {
            let _client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            let (stream, _) = listener.accept().await.unwrap();
            let outbox = Outbox::default();
            let mut connection = FileConnection::new(stream, outbox.clone());
            let began = Instant::now();
            let sent = async {
                if !of_file {
                    return connection.write_all(&text).await;
                }
                for _ in 0..64 {
                    let chunk = outbox.chunk(Arc::clone(&image), 0..CHUNK as u64, CHUNK);
                    connection.write_all(&chunk).await?;
                }
                Ok(())
            };
            assert_eq!(sent.await.unwrap_err().kind(), io::ErrorKind::TimedOut);
            assert!(began.elapsed() >= READ_TIMEOUT, "{:?}", began.elapsed());
        }
    }
}
