//! Keeps a TCP connection open after its last answer. The client learns of something when the connection is closed.
//!
//! A request that is held keeps the buffers of TLS and HTTP. A connection that lingers has only its socket.

use std::io::{self, IoSlice};
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// Each request on the TLS port has this among its extensions.
#[derive(Clone, Default)]
pub struct Linger(Arc<Mutex<Option<BoxFuture<'static, ()>>>>);

impl Linger {
    /// When TLS has ended, the connection stays open until `end`, or until the client closes it. It then no longer counts
    /// against the limits of the server, so the caller needs one of its own.
    pub fn until(&self, end: impl Future<Output = ()> + Send + 'static) {
        *self.0.lock() = Some(Box::pin(end));
    }
}

/// A connection that can linger.
pub struct Socket {
    pub stream: TcpStream,
    pub linger: Linger,
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let end = self.linger.0.lock().take();
        let Some(end) = end else {
            return Pin::new(&mut self.stream).poll_shutdown(context);
        };
        let mut copy = TcpStream::from_std(self.stream.as_fd().try_clone_to_owned()?.into())?;
        tokio::spawn(async move {
            tokio::select! {
                () = end => {}
                _ = copy.read_u8() => {}
            }
        });
        Poll::Ready(Ok(()))
    }
}
