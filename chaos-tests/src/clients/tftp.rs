//! A TFTP client (RFC 1350, 2347 to 2349, 7440) with the time-outs of the firmware that it simulates.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::socket::{setsockopt, sockopt};

const PORT: u16 = 69;

const READ: u16 = 1;
const DATA: u16 = 3;
const ACK: u16 = 4;
const ERROR: u16 = 5;
const OACK: u16 = 6;

/// Opcode and block number.
const HEADER: usize = 4;

/// How a client reads.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The block size that it asks for, in octets.
    pub block: u16,
    /// The window that it asks for, in blocks; 1 asks for none.
    pub window: u16,
    /// Whether it asks for the size first, in a transfer that it aborts.
    pub probes: bool,
    /// The time-out of each attempt to send a packet. After the last, the client gives up.
    pub waits: &'static [Duration],
    /// Whether it gives up at once when ICMP says that the port is closed.
    pub sees_icmp: bool,
}

impl Settings {
    /// iPXE and PXE ROMs, which give up after 16 s.
    pub const IPXE: Self = Self {
        block: 1432,
        window: 1,
        probes: false,
        waits: &[
            Duration::from_millis(250),
            Duration::from_millis(500),
            Duration::from_secs(1),
            Duration::from_secs(2),
            Duration::from_secs(4),
            Duration::from_secs(8),
        ],
        sees_icmp: false,
    };

    /// UEFI firmware, which gives up after 24 s.
    pub const OVMF: Self = Self {
        block: 1468,
        window: 4,
        probes: true,
        waits: &[Duration::from_secs(4); 6],
        sees_icmp: true,
    };

    /// For tests that are not about time-outs. Blocks fill an Ethernet frame.
    pub const PATIENT: Self = Self {
        block: 1468,
        window: 1,
        probes: false,
        waits: &[Duration::from_secs(4); 8],
        sees_icmp: true,
    };
}

/// Reads a whole file.
pub fn read(from: Ipv4Addr, server: Ipv4Addr, path: &str, settings: &Settings) -> Result<Vec<u8>> {
    if settings.probes {
        let probe = Transfer::begin(from, server, path, settings)?;
        probe.send(&[&header(ERROR, 8)[..], b"User aborted the transfer\0"].concat())?;
        // Without a size, OVMF treats the file as missing (EDK2, EfiMtftp4GetFileSize).
        ensure!(probe.size.is_some(), "{server} sends no size of {path}");
    }
    let mut file = Vec::new();
    Transfer::begin(from, server, path, settings)?.receive(|data| file.extend_from_slice(data))?;
    Ok(file)
}

/// A transfer that the server has accepted.
#[derive(Debug)]
pub struct Transfer {
    /// The block size that the server granted.
    pub block: u16,
    /// The window that the server granted.
    pub window: u16,
    /// The size of the file, if the server sent it.
    size: Option<u64>,
    settings: Settings,
    socket: UdpSocket,
    /// The socket's time-out. Setting it for each packet would slow the benchmark's clients down.
    timeout: Duration,
    server: Ipv4Addr,
    /// Whether the server has answered from the port of this transfer (RFC 1350 §4).
    is_connected: bool,
    /// Holds the last packet, which has `length` octets.
    buffer: Vec<u8>,
    length: usize,
    retransmissions: u64,
}

impl Transfer {
    /// Sends the read request and negotiates the options.
    pub fn begin(
        from: Ipv4Addr,
        server: Ipv4Addr,
        path: &str,
        settings: &Settings,
    ) -> Result<Self> {
        let socket = UdpSocket::bind((from, 0)).context("opening a UDP port")?;
        setsockopt(&socket, sockopt::Ipv4RecvErr, &settings.sees_icmp)?;
        let mut transfer = Self {
            block: 512,
            window: 1,
            size: None,
            settings: *settings,
            socket,
            timeout: Duration::ZERO,
            server,
            is_connected: false,
            buffer: vec![0; HEADER + usize::from(settings.block.max(2048))],
            length: 0,
            retransmissions: 0,
        };
        let mut request = format!("{path}\0octet\0tsize\0{}\0blksize\0{}\0", 0, settings.block);
        if settings.window > 1 {
            request += &format!("windowsize\0{}\0", settings.window);
        }
        let request = [&READ.to_be_bytes(), request.as_bytes()].concat();
        let first = transfer.exchange(&request, |header| matches!(header, (OACK, _) | (DATA, 1)));
        if first.with_context(|| format!("asking for {path}"))?.0 == OACK {
            let options = transfer.text(2).to_lowercase();
            let mut words = options.split('\0');
            while let (Some(name), Some(value)) = (words.next(), words.next()) {
                match name {
                    "blksize" => transfer.block = value.parse().context("the block size")?,
                    "tsize" => transfer.size = Some(value.parse().context("the size")?),
                    "windowsize" => transfer.window = value.parse().context("the window")?,
                    _ => {}
                }
            }
        }
        Ok(transfer)
    }

    /// Hands each block to `take`. Returns how many packets the client had to send again.
    pub fn receive(mut self, mut take: impl FnMut(&[u8])) -> Result<u64> {
        if self.header().0 == OACK {
            self.exchange(&header(ACK, 0), |header| header == (DATA, 1))?;
        }
        let (window, mut unacknowledged) = (self.window, 0);
        let first_wait = self.settings.waits.first().copied().unwrap_or_default();
        loop {
            let (last, data) = (self.header().1, &self.buffer[HEADER..self.length]);
            take(data);
            if data.len() < usize::from(self.block) {
                self.send(&header(ACK, last))?;
                return Ok(self.retransmissions);
            }
            let next = last.wrapping_add(1);
            unacknowledged += 1;
            if unacknowledged < window {
                let in_window =
                    |(kind, block): (u16, u16)| kind == DATA && block.wrapping_sub(next) < window;
                if self.wait_for(first_wait, in_window)? && self.header().1 == next {
                    continue;
                }
                // A block is lost. An early ACK asks for it (RFC 7440 §4).
                self.retransmissions += 1;
            }
            unacknowledged = 0;
            self.exchange(&header(ACK, last), |header| header == (DATA, next))?;
        }
    }

    /// Sends a packet until the wanted answer comes, and returns the header of that.
    fn exchange(
        &mut self,
        packet: &[u8],
        is_wanted: impl Fn((u16, u16)) -> bool,
    ) -> Result<(u16, u16)> {
        for wait in self.settings.waits {
            self.send(packet)?;
            if self.wait_for(*wait, &is_wanted)? {
                return Ok(self.header());
            }
            self.retransmissions += 1;
        }
        let waited: Duration = self.settings.waits.iter().sum();
        bail!("{} has sent nothing by TFTP for {waited:.0?}", self.server)
    }

    fn send(&self, packet: &[u8]) -> Result<()> {
        let sent = match self.is_connected {
            true => self.socket.send(packet),
            false => self
                .socket
                .send_to(packet, SocketAddr::from((self.server, PORT))),
        };
        sent.map(drop).or_else(|error| self.tolerate(error))
    }

    /// Receives until a packet with the wanted header has come, or the time is over.
    fn wait_for(&mut self, wait: Duration, is_wanted: impl Fn((u16, u16)) -> bool) -> Result<bool> {
        let (end, mut left) = (Instant::now() + wait, wait);
        while !left.is_zero() {
            if self.timeout != left {
                self.socket.set_read_timeout(Some(left))?;
                self.timeout = left;
            }
            match self.socket.recv_from(&mut self.buffer) {
                Ok((length @ HEADER.., from)) if from.ip() == self.server => {
                    self.length = length;
                    let is_error = self.header().0 == ERROR;
                    ensure!(
                        !is_error,
                        "{} sends a TFTP error: {}",
                        self.server,
                        self.text(HEADER)
                    );
                    if is_wanted(self.header()) {
                        if !std::mem::replace(&mut self.is_connected, true) {
                            self.socket.connect(from)?;
                        }
                        return Ok(true);
                    }
                }
                Ok(_) => {}
                Err(error) => self.tolerate(error)?,
            }
            left = end.saturating_duration_since(Instant::now());
        }
        Ok(false)
    }

    /// Ignores the socket errors that firmware would not notice.
    fn tolerate(&self, error: std::io::Error) -> Result<()> {
        use ErrorKind::{ConnectionRefused, HostUnreachable, Interrupted, WouldBlock};
        match error.kind() {
            ConnectionRefused if self.settings.sees_icmp => bail!("{} refuses TFTP", self.server),
            ConnectionRefused | HostUnreachable | Interrupted | WouldBlock => Ok(()),
            _ => Err(error).context("TFTP"),
        }
    }

    /// Opcode and block number of the last packet.
    fn header(&self) -> (u16, u16) {
        let word = |at: usize| u16::from_be_bytes([self.buffer[at], self.buffer[at + 1]]);
        (word(0), word(2))
    }

    /// The last packet from an offset on.
    fn text(&self, offset: usize) -> String {
        String::from_utf8_lossy(&self.buffer[offset..self.length]).into_owned()
    }
}

fn header(opcode: u16, number: u16) -> [u8; HEADER] {
    (u32::from(opcode) << 16 | u32::from(number)).to_be_bytes()
}
