//! A UDP socket that is read many packets at a time (ADR 12). DHCP and DNS both use it.

use std::io::{self, IoSliceMut};
use std::os::fd::AsRawFd as _;
use std::time::{Instant, SystemTime};

use nix::sys::socket::{MsgFlags, MultiHeaders, RecvMsg, SockaddrLike, recvmmsg};
use socket2::Socket;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// The largest packet that is read, in bytes. A longer one is truncated.
pub const PACKET_MAX: usize = 4096;

/// Lets the runtime wait for packets on a socket.
pub fn register(socket: Socket) -> io::Result<AsyncFd<Socket>> {
    socket.set_nonblocking(true)?;
    // If the runtime also watched for room to send, each reply would wake one of its threads.
    // SAFETY: the socket owns its file descriptor, which stays open until the `AsyncFd` is dropped.
    Ok(unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?)
}

/// How many packets are read at a time.
#[derive(Clone, Copy, Debug)]
pub struct BatchSizes {
    /// By the first system call after a wait. It mostly finds one packet, and preparing for many takes time.
    pub first_read: usize,
    /// By each further one.
    pub read: usize,
    /// No further call is made once so many are read.
    pub batch: usize,
}

/// The receive buffers of the task that reads a socket.
#[derive(Debug)]
pub struct Inbox {
    sizes: BatchSizes,
    buffers: Vec<[u8; PACKET_MAX]>,
    /// Room for the control messages of one packet, if the socket asks for any.
    control: Option<Vec<u8>>,
    /// The socket was empty at this time or later.
    emptied: Option<Instant>,
}

impl Inbox {
    /// `control` comes from `cmsg_space!`.
    pub fn new(sizes: BatchSizes, control: Option<Vec<u8>>) -> Self {
        Self {
            sizes,
            buffers: vec![[0; PACKET_MAX]; sizes.read.max(sizes.first_read)],
            control,
            emptied: None,
        }
    }

    /// Reads one batch. Returns whether the socket is empty now.
    fn read_batch<A: SockaddrLike + Copy>(
        &mut self,
        socket: &Socket,
        take: &mut impl FnMut(&RecvMsg<'_, '_, A>, Clocks),
    ) -> io::Result<bool> {
        use io::ErrorKind::{ConnectionRefused, HostUnreachable, Interrupted, WouldBlock};
        let (mut total, mut room) = (0, self.sizes.first_read);
        while total < self.sizes.batch {
            // Taken before the read, because the process may be stopped right after it.
            let began = Instant::now();
            let count = match self.read(socket, room, take) {
                Ok(count) => count,
                Err(error) => match error.kind() {
                    WouldBlock => 0,
                    // An interrupt, or an ICMP error that an earlier reply caused.
                    Interrupted | ConnectionRefused | HostUnreachable => continue,
                    _ => return Err(error),
                },
            };
            if count < room {
                self.emptied = Some(began);
                return Ok(true);
            }
            (total, room) = (total + count, self.sizes.read);
        }
        Ok(false)
    }

    /// Reads up to `room` packets by one system call. Returns how many there were.
    fn read<A: SockaddrLike + Copy>(
        &mut self,
        socket: &Socket,
        room: usize,
        take: &mut impl FnMut(&RecvMsg<'_, '_, A>, Clocks),
    ) -> io::Result<usize> {
        let mut headers = MultiHeaders::<A>::preallocate(room, self.control.clone());
        let buffers = self.buffers.iter_mut().take(room);
        let mut parts: Vec<[IoSliceMut<'_>; 1]> =
            buffers.map(|buffer| [IoSliceMut::new(buffer)]).collect();
        let flags = MsgFlags::MSG_DONTWAIT;
        let messages = recvmmsg(
            socket.as_raw_fd(),
            &mut headers,
            parts.iter_mut(),
            flags,
            None,
        )?;
        let (clocks, mut count) = (Clocks::now(self.emptied), 0);
        for message in messages {
            take(&message, clocks);
            count += 1;
        }
        Ok(count)
    }
}

/// A bound UDP socket that does not block.
#[derive(Debug)]
pub struct BatchSocket(AsyncFd<Socket>);

impl BatchSocket {
    /// Takes a socket that does not block.
    pub fn new(socket: Socket) -> io::Result<Self> {
        register(socket).map(Self)
    }

    /// The socket, for sending.
    pub fn socket(&self) -> &Socket {
        self.0.get_ref()
    }

    /// Waits until `convert` has kept at least one packet, and returns those of its batch.
    pub async fn receive<A: SockaddrLike + Copy, T>(
        &self,
        inbox: &mut Inbox,
        convert: impl Fn(&RecvMsg<'_, '_, A>, Clocks) -> Option<T>,
    ) -> io::Result<Vec<T>> {
        loop {
            let mut ready = self.0.readable().await?;
            let mut batch = Vec::with_capacity(inbox.sizes.first_read);
            let is_empty = inbox.read_batch(
                self.socket(),
                &mut |message: &RecvMsg<'_, '_, A>, clocks| {
                    batch.extend(convert(message, clocks));
                },
            )?;
            if is_empty {
                ready.clear_ready();
            }
            if !batch.is_empty() {
                return Ok(batch);
            }
        }
    }
}

/// The bytes of a packet.
pub fn payload<A>(message: &RecvMsg<'_, '_, A>) -> Vec<u8> {
    // There is only one buffer.
    message.iovs().next().unwrap_or_default().to_vec()
}

/// Both clocks, read at the same moment.
#[derive(Clone, Copy)]
pub struct Clocks {
    wall: SystemTime,
    steady: Instant,
    /// No packet that is read now has come before this.
    emptied: Option<Instant>,
}

impl Clocks {
    fn now(emptied: Option<Instant>) -> Self {
        Self {
            wall: SystemTime::now(),
            steady: Instant::now(),
            emptied,
        }
    }

    /// When a packet has come. The kernel stamps it by the wall clock, which may have been set since.
    pub fn arrival(self, stamped: Option<SystemTime>) -> Instant {
        // None also when the clock was set back.
        let age = stamped.and_then(|stamp| self.wall.duration_since(stamp).ok());
        let by_stamp = age.and_then(|age| self.steady.checked_sub(age));
        let by_stamp = by_stamp.unwrap_or(self.steady);
        by_stamp.max(self.emptied.unwrap_or(by_stamp))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_clock_that_is_set_makes_no_packet_older_than_its_wait_in_the_socket() {
        let secs = Duration::from_secs;
        let stamp = SystemTime::UNIX_EPOCH + secs(1000);
        let steady = Instant::now() + secs(1000);
        // The wall clock at the read, how long ago the socket was empty, and the age of the packet.
        for (wall, emptied, age) in [
            (stamp + secs(5), Some(1), 1),
            (stamp + secs(600), Some(0), 0),
            (stamp - secs(5), Some(1), 0),
            // The node was stopped, or has just started.
            (stamp + secs(5), Some(9), 5),
            (stamp + secs(5), None, 5),
        ] {
            let clocks = Clocks {
                wall,
                steady,
                emptied: emptied.map(|ago| steady - secs(ago)),
            };
            let found = steady - clocks.arrival(Some(stamp));
            assert_eq!(found, secs(age), "{wall:?} {emptied:?}");
        }
    }
}
