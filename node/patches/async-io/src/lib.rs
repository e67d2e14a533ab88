//! The part of the `async-io` interface that async-tftp uses, implemented on tokio.
//!
//! Each TFTP block is a round trip, so a server mostly waits. The real async-io makes system calls for each packet and
//! each time-out, and wakes itself for them. tokio registers a socket once and keeps its timers in the process. So
//! async-tftp runs on tokio like everything else: see `docs/development/adr/0014-tftp-runs-on-threads-of-its-own.md`.
//!
//! The sockets also do two things that async-tftp does not: they let the node rewrite each request, and they end a
//! transfer at the client's ERROR.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// How long to wait when the send buffer is full. A gigabit link drains it in little more than this.
const SEND_PAUSE: Duration = Duration::from_millis(1);

/// The opcode of TFTP's ERROR (RFC 1350 §5).
const ERROR: [u8; 2] = [0, 5];

/// Makes the packet that async-tftp gets from the one that a client has sent. None drops it.
type Rewrite = Box<dyn Fn(&[u8], SocketAddr) -> Option<Vec<u8>> + Send + Sync>;

/// A socket that is registered with the tokio runtime in which it was created.
pub struct Async<T: AsRawFd> {
    /// Registered only for reading, because each sent packet would cause a writable event.
    socket: AsyncFd<T>,
    /// The connected peer, if the socket is for one peer only.
    peer: Option<OnceLock<SocketAddr>>,
    /// Whether that peer has sent an ERROR.
    is_aborted: AtomicBool,
    /// Only a listening socket has this.
    rewrite: Option<Rewrite>,
}

impl<T: AsRawFd> Async<T> {
    /// The socket itself.
    pub fn get_ref(&self) -> &T {
        self.socket.get_ref()
    }
}

impl<T: AsRawFd> AsRef<T> for Async<T> {
    fn as_ref(&self) -> &T {
        self.get_ref()
    }
}

impl Async<UdpSocket> {
    /// Takes a socket and makes it non-blocking.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn new(socket: UdpSocket) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        // SAFETY: the socket owns its file descriptor, which stays open until the `AsyncFd` is dropped.
        let socket = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?;
        Ok(Self {
            socket,
            peer: None,
            is_aborted: AtomicBool::new(false),
            rewrite: None,
        })
    }

    /// Takes a socket for requests. Its reader gets what `rewrite` makes of each packet and its sender.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn listening(
        socket: UdpSocket,
        rewrite: impl Fn(&[u8], SocketAddr) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) -> io::Result<Self> {
        Ok(Self {
            rewrite: Some(Box::new(rewrite)),
            ..Self::new(socket)?
        })
    }

    /// Binds a socket for one transfer. It connects to the first peer that it sends to. The kernel then looks up the
    /// route only once, drops packets from others, and reports when the peer's port is closed.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn bind(address: impl Into<SocketAddr>) -> io::Result<Self> {
        let socket = Self::new(UdpSocket::bind(address.into())?)?;
        Ok(Self {
            peer: Some(OnceLock::new()),
            ..socket
        })
    }

    /// Waits for a packet, and returns its length and its sender. A packet longer than `buffer` is truncated.
    ///
    /// # Errors
    /// Any error of the socket. A socket for one peer reports only `ConnectionRefused`, when the peer's port is closed,
    /// and `ConnectionAborted`, when the peer sends an ERROR (RFC 1350 §7).
    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        loop {
            let (length, from) = self.receive(buffer).await?;
            let packet = buffer.get(..length).unwrap_or_default();
            if self.peer.is_some() && packet.starts_with(&ERROR) {
                self.is_aborted.store(true, Ordering::Relaxed);
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            let Some(rewrite) = &self.rewrite else {
                return Ok((length, from));
            };
            if let Some(request) = rewrite(packet, from)
                && let Some(place) = buffer.get_mut(..request.len())
            {
                place.copy_from_slice(&request);
                let_transfers_end().await;
                return Ok((request.len(), from));
            }
        }
    }

    async fn receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        loop {
            // A closed port signals an error, not readable data.
            let got = self
                .socket
                .async_io(Interest::READABLE | Interest::ERROR, |socket| {
                    socket.recv_from(buffer)
                });
            match got.await {
                Err(error) if self.is_transient(&error) => {}
                got => return got,
            }
        }
    }

    /// Sends a packet, and waits if the send buffer is full.
    ///
    /// # Errors
    /// Any error of the socket: `ConnectionRefused` if the peer's port is closed, `ConnectionAborted` after its ERROR,
    /// `InvalidInput` if `to` is not the connected peer.
    pub async fn send_to(&self, packet: &[u8], to: impl Into<SocketAddr>) -> io::Result<usize> {
        // async-tftp would answer with an ERROR, which the client could take for the answer to its next request.
        if self.is_aborted.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        let to = to.into();
        let is_connected = self.connect(to)?;
        let send = || match is_connected {
            true => self.get_ref().send(packet),
            false => self.get_ref().send_to(packet, to),
        };
        let mut retried = false;
        loop {
            match send() {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    tokio::time::sleep(SEND_PAUSE).await;
                }
                // The error may belong to an earlier packet, and is reported only once.
                Err(error) if !retried && self.is_transient(&error) => retried = true,
                sent => return sent,
            }
        }
    }

    /// Whether an error is a transient ICMP error from a router on the way to the peer. An unconnected socket would not
    /// see it. A retransmission may still arrive: in fragments, or through a router that is back.
    fn is_transient(&self, error: &io::Error) -> bool {
        self.peer.is_some() && error.kind() != io::ErrorKind::ConnectionRefused
    }

    /// Connects a socket for one peer on its first use. Returns whether the socket is connected.
    fn connect(&self, to: SocketAddr) -> io::Result<bool> {
        let Some(peer) = &self.peer else {
            return Ok(false);
        };
        if peer.get().is_none() {
            self.get_ref().connect(to)?;
        }
        match *peer.get_or_init(|| to) == to {
            true => Ok(true),
            false => Err(io::ErrorKind::InvalidInput.into()),
        }
    }
}

/// async-tftp ignores a request while its sender has a transfer, and polls the listening socket first. A client may
/// have ended that transfer just before. In the first turn the runtime sees its packet, and in the second the transfer
/// reads it.
async fn let_transfers_end() {
    tokio::task::yield_now().await;
    tokio::task::yield_now().await;
}

/// Waits for a time.
#[derive(Debug)]
pub struct Timer;

impl Timer {
    /// Waits for `duration`, and returns the time after it.
    ///
    /// # Panics
    /// Outside of a tokio runtime with timers.
    pub async fn after(duration: Duration) -> Instant {
        tokio::time::sleep(duration).await;
        Instant::now()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn listening() -> (Async<UdpSocket>, SocketAddr) {
        let socket = UdpSocket::bind(("127.0.0.1", 0)).unwrap();
        let address = socket.local_addr().unwrap();
        (Async::<UdpSocket>::new(socket).unwrap(), address)
    }

    fn bound() -> Async<UdpSocket> {
        Async::<UdpSocket>::bind(([127, 0, 0, 1], 0)).unwrap()
    }

    /// Echoes so many packets.
    async fn echo(server: &Async<UdpSocket>, packets: usize) {
        let mut buffer = [0; 16];
        for _ in 0..packets {
            let (length, from) = server.recv_from(&mut buffer).await.unwrap();
            server.send_to(&buffer[..length], from).await.unwrap();
        }
    }

    #[tokio::test]
    async fn a_reader_is_woken_and_misses_no_packet() {
        let (server, address) = listening();
        let client = bound();
        let ask = async {
            let mut buffer = [0; 16];
            for round in 0..100_u8 {
                for packet in 0..5 {
                    client.send_to(&[round, packet], address).await.unwrap();
                }
                for packet in 0..5 {
                    let (length, from) = client.recv_from(&mut buffer).await.unwrap();
                    assert_eq!((&buffer[..length], from), (&[round, packet][..], address));
                }
            }
            tokio::select! {
                biased;
                got = client.recv_from(&mut buffer) => panic!("{got:?}"),
                _ = Timer::after(Duration::from_millis(1)) => {}
            }
        };
        tokio::join!(echo(&server, 500), ask);
    }

    #[tokio::test]
    async fn a_bound_socket_is_for_one_peer() {
        let ((server, address), (stranger, strange)) = (listening(), listening());
        let client = bound();
        client.send_to(b"1", address).await.unwrap();
        let own = client.get_ref().local_addr().unwrap();
        stranger.send_to(b"2", own).await.unwrap();
        server.send_to(b"3", own).await.unwrap();
        let mut buffer = [0; 16];
        let got = client.recv_from(&mut buffer).await.unwrap();
        assert_eq!((got, buffer[0]), ((1, address), b'3'));
        let other = client.send_to(b"4", strange).await.unwrap_err();
        assert_eq!(other.kind(), io::ErrorKind::InvalidInput);
    }

    #[tokio::test]
    async fn a_reader_learns_that_the_peer_is_gone() {
        let (server, address) = listening();
        let client = bound();
        let ask = async {
            let mut buffer = [0; 16];
            client.send_to(b"1", address).await.unwrap();
            client.recv_from(&mut buffer).await.unwrap();
            client.recv_from(&mut buffer).await.unwrap_err()
        };
        // After these yields, the client waits for its second packet.
        let leave = async {
            echo(&server, 1).await;
            for _ in 0..10 {
                tokio::task::yield_now().await;
            }
            drop(server);
            client.send_to(b"2", address).await.unwrap();
        };
        let both = async { tokio::join!(ask, leave) };
        let (gone, ()) = tokio::time::timeout(Duration::from_secs(10), both)
            .await
            .unwrap();
        assert_eq!(gone.kind(), io::ErrorKind::ConnectionRefused);
    }
}
