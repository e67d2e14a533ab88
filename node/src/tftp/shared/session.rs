//! Sends one file, from its beginning or from where another node has stopped.

use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::SharedTftpServer;
use super::quorum_check::QuorumCheck;
use crate::boot::{BootContentReader, Content, Problem, Requester, ResponseSource, Tree, metrics};
use crate::gossip::Gossip;
use crate::spans::{Protocol, Visit};
use crate::tftp::file::{self, TftpRefusal};
use crate::tftp::packet::{self, Mode, Request};
use crate::tftp::{RETRIES_MAX, RETRY};

/// Peers hear of a transfer after this time, and at each multiple of so many blocks. One of these is where the
/// numbers start again.
const TELL: (Duration, u64) = (Duration::from_millis(250), 4096);

/// The longest text that peers are told. A message between them has at most 16 KiB.
const TEXT_MAX: usize = 12 << 10;

/// The pause after a guessed block was sent twice, and how many such pauses there are. tftp-hpa ignores an old block, and
/// says how far it is only after 5 s of silence.
const AFTER_GUESS: Duration = Duration::from_secs(6);
const GUESSES_MAX: u32 = 2;

/// An acknowledgement names one of so many blocks after the last one. Higher numbers are old ones.
const AHEAD_MAX: u16 = 1 << 15;

/// What another node needs to go on with a transfer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TransferProgress {
    pub server: IpAddr,
    pub client: SocketAddr,
    pub is_over: bool,
    /// Whether the client has yet to acknowledge the options.
    pub is_negotiating: bool,
    path: String,
    mode: Mode,
    etag: String,
    /// The file itself, if it was rendered. Another node would render other bytes.
    text: Option<String>,
    block: u16,
    window: u16,
    /// The client has at least so many blocks.
    acknowledged: u64,
}

impl TransferProgress {
    pub fn over(server: IpAddr, client: SocketAddr) -> Self {
        let (path, etag) = Default::default();
        Self {
            server,
            client,
            is_over: true,
            is_negotiating: false,
            path,
            mode: Mode::Octet,
            etag,
            text: None,
            block: 512,
            window: 1,
            acknowledged: 0,
        }
    }
}

impl Gossip for TransferProgress {
    const TAG: u8 = 0xd9;
}

pub enum Start {
    New(Request),
    Resumed(TransferProgress),
}

/// Why a transfer ends early.
enum End {
    /// The client is silent here, or is left without an answer. It may be talking to another holder.
    Silence,
    /// The client is told this.
    Refused(TftpRefusal),
}

impl From<Problem> for End {
    fn from(problem: Problem) -> Self {
        Self::Refused(problem.into())
    }
}

pub struct TftpSession {
    server: IpAddr,
    client: SocketAddr,
    socket: Arc<UdpSocket>,
    tree: Tree,
    quorum_check: QuorumCheck,
    acks: mpsc::Receiver<u16>,
    /// Whether peers know of it.
    is_known: bool,
    /// Whether it was taken over, and the client has not said yet how far it is.
    is_guess: bool,
}

impl TftpSession {
    pub fn new(server: &SharedTftpServer, client: SocketAddr, acks: mpsc::Receiver<u16>) -> Self {
        Self {
            server: server.address,
            client,
            socket: Arc::clone(&server.socket),
            tree: server.tree.clone(),
            quorum_check: server.quorum_check.clone(),
            acks,
            is_known: false,
            is_guess: false,
        }
    }

    pub async fn run(mut self, start: Start) {
        self.is_known = matches!(start, Start::Resumed(_));
        self.is_guess = self.is_known;
        let opened = match start {
            Start::New(request) => self.begin(request).await,
            Start::Resumed(progress) => self.reopen(progress).await,
        };
        let sent = match opened {
            Ok((content, progress)) => self.send_file(content, progress).await,
            Err(end) => Err(end),
        };
        let refusal = match sent {
            Ok(()) => None,
            Err(End::Silence) => return metrics::transferred("cut", 0),
            Err(End::Refused(refusal)) if refusal.is_not_found() => {
                Some(packet::error(packet::NOT_FOUND, &refusal.to_string()))
            }
            Err(End::Refused(refusal)) => Some(packet::error(packet::OTHER, &refusal.to_string())),
        };
        if let Some(refusal) = refusal {
            // Nobody acknowledges an error.
            let _ = self.socket.send_to(&refusal, self.client).await;
        }
        if self.is_known {
            TransferProgress::over(self.server, self.client).tell(self.tree.cluster());
        }
    }

    async fn find(&self, path: &str, mode: Mode) -> Result<Content, End> {
        let client = Requester {
            address: self.client.ip(),
            virtual_ip: Some(self.server),
            is_root: false,
            uefi_http: false,
            visit: Visit::now(Protocol::Tftp),
        };
        let found = file::find(&self.tree, client, path, mode).await;
        found.map_err(End::Refused)
    }

    /// Opens the file, and agrees on the options.
    async fn begin(&mut self, request: Request) -> Result<(Content, TransferProgress), End> {
        let received = Instant::now();
        let content = self.find(&request.path, request.mode).await?;
        let granted = request.granted(content.length);
        let mut progress = TransferProgress {
            is_over: false,
            is_negotiating: granted.is_some(),
            path: request.path,
            mode: request.mode,
            etag: content.etag.clone(),
            text: match &content.source {
                ResponseSource::Text(text) if text.len() <= TEXT_MAX => {
                    String::from_utf8(text.to_vec()).ok()
                }
                _ => None,
            },
            block: request.block.unwrap_or(512),
            window: request.window.unwrap_or(1),
            ..TransferProgress::over(self.server, self.client)
        };
        // The peers hear of the transfer while the quorum is asked, and so before the client does.
        progress.tell(self.tree.cluster());
        self.is_known = true;
        let (cluster, client) = (self.tree.cluster(), self.client.ip());
        let check = &self.quorum_check;
        if !check
            .admits(cluster, client, &progress.path, received)
            .await
        {
            return Err(End::Silence);
        }
        if let Some(granted) = granted {
            self.exchange(&[granted].into(), |block| (block == 0).then_some(0))
                .await?;
            progress.is_negotiating = false;
            progress.tell(self.tree.cluster());
        }
        Ok((content, progress))
    }

    /// Opens the same bytes that the other node has sent. The options are not sent again: GRUB would take that for the
    /// beginning of the file.
    async fn reopen(
        &self,
        mut progress: TransferProgress,
    ) -> Result<(Content, TransferProgress), End> {
        progress.is_negotiating = false;
        let content = match &progress.text {
            Some(text) => Content::of_text(text.clone()),
            None => self.find(&progress.path, progress.mode).await?,
        };
        if content.etag != progress.etag {
            return Err(Problem::NotFound(
                "the file has changed, or differs between nodes".to_owned(),
            )
            .into());
        }
        tracing::debug!(address = %self.client, block = progress.acknowledged, "TFTP transfer taken over");
        Ok((content, progress))
    }

    async fn send_file(
        &mut self,
        content: Content,
        mut progress: TransferProgress,
    ) -> Result<(), End> {
        let (size, fact, length) = (
            u64::from(progress.block.max(1)),
            content.fact.clone(),
            content.length,
        );
        // The last block is not full, and may be empty.
        let last = length / size + 1;
        let offset = progress.acknowledged.saturating_mul(size).min(length);
        let mut reader = content.reader_from(self.tree.cluster(), offset).await?;
        let (mut window, mut read) = (VecDeque::new(), progress.acknowledged);
        let mut told = (Instant::now(), progress.acknowledged);
        while progress.acknowledged < last {
            let done = progress.acknowledged;
            while read < last.min(done.saturating_add(progress.window.into())) {
                read += 1;
                let block = next_block(&mut reader, read, size)
                    .await
                    .map_err(Problem::Disk)?;
                // The client may have got further blocks from another node.
                window.extend((read > done).then_some(block));
            }
            let ahead = |block: u16| {
                let [.., high, low] = done.to_be_bytes();
                let ahead = block.wrapping_sub(u16::from_be_bytes([high, low]));
                ((1..AHEAD_MAX).contains(&ahead) && done + u64::from(ahead) <= last)
                    .then_some(ahead)
            };
            let ahead = self.exchange(&window, ahead).await?;
            window.drain(..window.len().min(ahead.into()));
            progress.acknowledged += u64::from(ahead);
            if told.0.elapsed() >= TELL.0 || progress.acknowledged / TELL.1 != told.1 / TELL.1 {
                told = (Instant::now(), progress.acknowledged);
                progress.tell(self.tree.cluster());
            }
        }
        metrics::transferred("read", length - offset);
        fact.into_iter().for_each(|it| it.sent());
        Ok(())
    }

    /// Sends packets until an acknowledgement comes that `accept` takes. Others cause nothing to be sent again, or each
    /// would double the traffic (RFC 1123 §4.2.3.1).
    async fn exchange(
        &mut self,
        packets: &VecDeque<Vec<u8>>,
        accept: impl Fn(u16) -> Option<u16>,
    ) -> Result<u16, End> {
        for attempt in 0..=RETRIES_MAX {
            for packet in packets {
                // Sending fails while this host lacks the address. It may get it back, unless the node stops.
                if self.socket.send_to(packet, self.client).await.is_err()
                    && self.tree.cluster().is_draining()
                {
                    return Err(End::Silence);
                }
            }
            if self.is_guess && attempt > GUESSES_MAX {
                break;
            }
            let end = Instant::now()
                + if self.is_guess && attempt > 0 {
                    AFTER_GUESS
                } else {
                    RETRY
                };
            while let Ok(block) = timeout_at(end, self.acks.recv()).await {
                if let Some(accepted) = accept(block.ok_or(End::Silence)?) {
                    self.is_guess = false;
                    return Ok(accepted);
                }
            }
        }
        Err(End::Silence)
    }
}

async fn next_block(reader: &mut BootContentReader, number: u64, size: u64) -> io::Result<Vec<u8>> {
    let mut block = packet::data(number);
    block.reserve(usize::try_from(size).unwrap_or_default());
    reader.take(size).read_to_end(&mut block).await?;
    Ok(block)
}
