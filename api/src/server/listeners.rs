//! The TCP sockets of one service. Some may come and go while it runs, as those of virtual IPs do.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// Accepts connections from several sockets as from one.
#[derive(Debug)]
pub struct Listeners {
    sockets: watch::Receiver<Vec<Arc<TcpListener>>>,
    /// The sockets take turns, so that a busy address does not starve the others.
    turn: AtomicUsize,
}

impl Listeners {
    /// Uses the sockets that the channel has at each moment.
    pub fn new(sockets: watch::Receiver<Vec<Arc<TcpListener>>>) -> Self {
        Self {
            sockets,
            turn: AtomicUsize::new(0),
        }
    }

    /// The next connection at any of the sockets. Only one task may wait for it at a time.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let mut sockets = self.sockets.clone();
        loop {
            let mut open: Vec<Arc<TcpListener>> = sockets.borrow_and_update().to_vec();
            let first = self.turn.fetch_add(1, Ordering::Relaxed) % open.len().max(1);
            open.rotate_left(first);
            let next = poll_fn(move |context| {
                for socket in &open {
                    if let Poll::Ready(accepted) = socket.poll_accept(context) {
                        return Poll::Ready(accepted);
                    }
                }
                Poll::Pending
            });
            tokio::select! {
                accepted = next => return accepted,
                Ok(()) = sockets.changed() => {}
            }
        }
    }
}

impl From<TcpListener> for Listeners {
    fn from(socket: TcpListener) -> Self {
        let (_, sockets) = watch::channel(vec![Arc::new(socket)]);
        Self::new(sockets)
    }
}
