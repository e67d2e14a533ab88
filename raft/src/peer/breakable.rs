//! A connection that can be made to break. Otherwise the streams on it would never end.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A connection that breaks when a future resolves.
pub struct Breakable<S, Info = ()> {
    stream: S,
    /// What its owner knows about the other end.
    pub info: Info,
    ended: Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl<S, Info> Breakable<S, Info> {
    /// Breaks when `ended` resolves.
    pub fn new(stream: S, info: Info, ended: impl Future<Output = ()> + Send + 'static) -> Self {
        Self {
            stream,
            info,
            ended: Box::pin(ended),
        }
    }
}

impl<S: AsyncRead + Unpin, Info: Unpin> AsyncRead for Breakable<S, Info> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.ended.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Pin::new(&mut this.stream).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin, Info: Unpin> AsyncWrite for Breakable<S, Info> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().stream).poll_write(cx, buf)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}
