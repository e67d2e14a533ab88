//! The UDP socket of one address. It reads queries and sends responses in batches, and never waits to send.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6};
use std::os::fd::{AsRawFd as _, RawFd};

use nix::sys::socket::{MsgFlags, MultiHeaders, SockaddrStorage, recvmmsg};
use rustix::net::{MMsgHdr, SendAncillaryBuffer, SendFlags, SocketAddrAny, sendmmsg};
use socket2::Socket;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// The longest query, in bytes. Usual ones have less than 500, and thousands can wait in memory.
pub const QUERY_MAX: usize = 4096;

/// The most queries that one system call returns.
const BATCH_MAX: usize = 16;

/// A packet, and its client.
pub type Datagram = (Vec<u8>, SocketAddr);

/// Room for a batch.
pub struct Buffers(Vec<u8>);

impl Default for Buffers {
    fn default() -> Self {
        Self(vec![0; BATCH_MAX * QUERY_MAX])
    }
}

/// A bound socket that does not block.
pub struct Datagrams(AsyncFd<Socket>);

impl Datagrams {
    pub fn new(socket: Socket) -> io::Result<Self> {
        // If the runtime also watched for room to send, each response would wake one of its threads.
        // SAFETY: the socket owns its file descriptor, which stays open until the `AsyncFd` is dropped.
        let socket = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?;
        Ok(Self(socket))
    }

    /// Waits for packets.
    pub async fn receive(&self, buffers: &mut Buffers) -> io::Result<Vec<Datagram>> {
        loop {
            let mut ready = self.0.readable().await?;
            let batch = match read(self.0.as_raw_fd(), buffers) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => Vec::new(),
                other => other?,
            };
            if batch.len() < BATCH_MAX {
                ready.clear_ready();
            }
            if !batch.is_empty() {
                return Ok(batch);
            }
        }
    }

    /// Sends responses, as far as the socket has room for them. A client whose response is lost asks again.
    pub fn send(&self, mut responses: &[Datagram]) {
        while !responses.is_empty() {
            // The kernel stops at a response that it cannot send. That one is left out.
            let done = write(self.0.get_ref(), responses).unwrap_or(0).max(1);
            responses = responses.get(done..).unwrap_or_default();
        }
    }
}

/// Returns how many responses were sent.
fn write(socket: &Socket, responses: &[Datagram]) -> rustix::io::Result<usize> {
    let mut parts = Vec::with_capacity(responses.len());
    for (bytes, client) in responses {
        let no_options = SendAncillaryBuffer::default();
        parts.push((
            SocketAddrAny::from(*client),
            [IoSlice::new(bytes)],
            no_options,
        ));
    }
    let mut messages: Vec<MMsgHdr<'_>> = parts
        .iter_mut()
        .map(|(client, bytes, options)| MMsgHdr::new_with_addr(client, bytes, options))
        .collect();
    sendmmsg(socket, &mut messages, SendFlags::DONTWAIT)
}

fn read(socket: RawFd, buffers: &mut Buffers) -> io::Result<Vec<Datagram>> {
    let mut headers = MultiHeaders::<SockaddrStorage>::preallocate(BATCH_MAX, None);
    let chunks = buffers.0.chunks_mut(QUERY_MAX);
    let mut parts: Vec<[IoSliceMut<'_>; 1]> = chunks.map(|it| [IoSliceMut::new(it)]).collect();
    let flags = MsgFlags::MSG_DONTWAIT;
    let messages = recvmmsg(socket, &mut headers, parts.iter_mut(), flags, None)?;
    let mut batch = Vec::with_capacity(BATCH_MAX);
    for message in messages {
        // There is only one buffer.
        let bytes = message.iovs().next().unwrap_or_default();
        if let Some(client) = message.address.as_ref().and_then(address_of) {
            batch.push((bytes.to_vec(), client));
        }
    }
    Ok(batch)
}

fn address_of(stored: &SockaddrStorage) -> Option<SocketAddr> {
    match stored.as_sockaddr_in() {
        Some(address) => Some(SocketAddrV4::from(*address).into()),
        None => Some(SocketAddrV6::from(*stored.as_sockaddr_in6()?).into()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn no_packet_is_left_behind_by_a_batch() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).unwrap();
        let client = UdpSocket::bind("127.0.0.1:0").unwrap();
        client.connect(socket.local_addr().unwrap()).unwrap();
        let server = Datagrams::new(socket.into()).unwrap();
        let mut buffers = Buffers::default();
        for count in [1, BATCH_MAX, 2 * BATCH_MAX + 1] {
            let sender = client.local_addr().unwrap();
            let sent: Vec<Datagram> = (0..count).map(|length| (vec![7; length], sender)).collect();
            for (bytes, _) in &sent {
                client.send(bytes).unwrap();
            }
            let mut received = Vec::new();
            while received.len() < count {
                received.extend(server.receive(&mut buffers).await.unwrap());
            }
            assert_eq!(received, sent);
        }
    }

    #[tokio::test]
    async fn a_response_that_cannot_be_sent_holds_up_no_other() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let client = UdpSocket::bind("127.0.0.1:0").unwrap();
        client
            .set_read_timeout(Some(Duration::from_secs(30)))
            .unwrap();
        let good = client.local_addr().unwrap();
        let without_port = SocketAddr::new(good.ip(), 0);
        let clients = [without_port, good, without_port, good, good];
        let responses: Vec<Datagram> = (0..).map(|number| vec![number]).zip(clients).collect();
        Datagrams::new(socket.into()).unwrap().send(&responses);
        for expected in [1, 3, 4] {
            let mut received = [0];
            client.recv(&mut received).unwrap();
            assert_eq!(received, [expected]);
        }
    }
}
