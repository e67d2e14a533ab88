//! Opens the file that a request names, and reads it block by block for async-tftp.

use std::collections::HashMap;
use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_tftp::packet;
use futures::AsyncRead;
use futures::io::Sink;
use muster_raft::Transfers;
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::timeout;
use tokio_util::compat::{Compat, TokioAsyncReadCompatExt as _};

use super::block_limit::BlockLimit;
use super::file::{self, TftpRefusal, target};
use super::packet::{Mode, TftpPacket};
use crate::boot::recorder::OnceSent;
use crate::boot::script::Language;
use crate::boot::{BootContentReader, BootPathTarget, Requester, Tree, metrics};
use crate::spans::{Protocol, Visit};

/// Most concurrent transfers. Each has a socket and a buffer.
pub(super) const ACTIVE_MAX: usize = 1024;

/// Most concurrent transfers to one address. Firmware uses one, but those that it abandoned still run.
const ACTIVE_PER_CLIENT_MAX: usize = 32;

/// How long one request may delay the next ones. If it takes longer, it goes on in the background.
const OPEN_WAIT: Duration = Duration::from_millis(30);

/// The same while the size of the file is not known: as long as the node waits for a quorum.
/// Firmware and GRUB take a file of unknown size for a missing one.
const SIZE_WAIT: Duration = Duration::from_millis(250);

/// The request that async-tftp gets in place of a client's. It would drop the odd requests of old ROMs, and knows only
/// one block limit for all clients. It does not tell its handler the mode, so that goes before the path.
pub(super) fn rewrite_request(
    packet: &[u8],
    server: IpAddr,
    client: SocketAddr,
    block_limit: &BlockLimit,
) -> Option<Vec<u8>> {
    match TftpPacket::parse(packet)? {
        TftpPacket::Read(mut request) => {
            block_limit.apply(&mut request, server, client);
            let (mode, path, options) = (request.mode.name(), &request.path, request.options(0));
            Some(format!("\0\x01{mode}:{path}\0octet\0{options}").into_bytes())
        }
        TftpPacket::Write => Some(b"\0\x02any\0octet\0".to_vec()),
        TftpPacket::Ack(_) | TftpPacket::Error => None,
    }
}

/// Undoes what [`rewrite_request`] has done to the path.
fn mode_and_path(rewritten: &Path) -> (Mode, String) {
    let rewritten = rewritten.to_string_lossy();
    let (mode, path) = rewritten.split_once(':').unwrap_or_default();
    (Mode::named(mode), path.to_owned())
}

/// Opens requested files.
pub(super) struct Handler {
    tree: Tree,
    active: Active,
    /// The runtime that opens and renders files, so that the sending thread does not.
    opener: Handle,
}

impl Handler {
    /// Creates a handler that opens files on the current runtime.
    pub(super) fn new(tree: Tree, active: Active) -> Self {
        Self {
            tree,
            active,
            opener: Handle::current(),
        }
    }
}

impl async_tftp::server::Handler for Handler {
    type Reader = Transfer;
    type Writer = Sink;

    async fn read_req_open(
        &mut self,
        client: &SocketAddr,
        path: &Path,
    ) -> Result<(Transfer, Option<u64>), packet::Error> {
        let address = client.ip().to_canonical();
        let Some(slot) = self.active.enter(address) else {
            metrics::transferred("busy", 0);
            tracing::debug!(%address, "TFTP request refused: too many transfers");
            return Err(packet::Error::Msg(
                "too many transfers, try again".to_owned(),
            ));
        };
        let (mode, path) = mode_and_path(path);
        let client = Requester {
            virtual_ip: None,
            address,
            is_root: false,
            uefi_http: false,
            visit: Visit::now(Protocol::Tftp),
        };
        let wait = size_wait(&path, self.tree.cluster());
        let (size_sender, size) = oneshot::channel();
        let opening = open(self.tree.clone(), client, path, mode, size_sender);
        let (state, length, fact) = wait_until_open(self.opener.spawn(opening), size, wait).await?;
        let transfer = Transfer {
            opener: self.opener.clone(),
            state,
            octets: 0,
            result: "cut",
            fact,
            _slot: slot,
        };
        Ok((transfer, length))
    }

    async fn write_req_open(
        &mut self,
        client: &SocketAddr,
        _: &Path,
        _: Option<u64>,
    ) -> Result<Sink, packet::Error> {
        metrics::transferred("denied", 0);
        tracing::debug!(address = %client, "TFTP write refused");
        Err(packet::Error::PermissionDenied)
    }
}

/// The reader, the length, and the fact to record when all is read.
type Opened = (Compat<BootContentReader>, u64, Option<OnceSent>);

/// How much longer to wait for the size of a file. iPXE and pxelinux do not need the size of their
/// scripts, and without a quorum many of them ask at a time.
fn size_wait(path: &str, cluster: &muster_raft::Cluster) -> Duration {
    match target(path) {
        Some(BootPathTarget::Script { .. } | BootPathTarget::Autoexec { .. }) => Duration::ZERO,
        Some(BootPathTarget::Config(config)) if config.language != Language::Grub => Duration::ZERO,
        // A script needs a read, and that of an install a write too.
        _ if cluster.has_quorum() => {
            let latency = cluster.latency();
            SIZE_WAIT + latency.for_read() + latency.for_write()
        }
        _ => SIZE_WAIT.saturating_sub(OPEN_WAIT),
    }
}

/// Opens the file at a path. Sends its length to `size` as soon as it is known.
async fn open(
    tree: Tree,
    client: Requester,
    path: String,
    mode: Mode,
    size: oneshot::Sender<u64>,
) -> Result<Opened, TftpRefusal> {
    let content = file::find(&tree, client, &path, mode).await?;
    let (length, fact) = (content.length, content.fact.clone());
    // The receiver is gone if the client gets its answer without the size.
    let _ = size.send(length);
    let reader = content.reader_from(tree.cluster(), 0).await;
    let reader = reader.map_err(TftpRefusal::Tree);
    let reader = reader.inspect_err(|refusal| refusal.note(client, &path))?;
    Ok((reader.compat(), length, fact))
}

/// Waits a moment for the file, and then up to `size_wait` for its size or its refusal.
async fn wait_until_open(
    mut opening: JoinHandle<Result<Opened, TftpRefusal>>,
    size: oneshot::Receiver<u64>,
    size_wait: Duration,
) -> Result<(State, Option<u64>, Option<OnceSent>), packet::Error> {
    let opened = match timeout(OPEN_WAIT, &mut opening).await {
        Ok(opened) => opened,
        Err(_) => match timeout(size_wait, size).await {
            Ok(Ok(length)) => return Ok((State::Opening(opening), Some(length), None)),
            // The task has ended without a file.
            Ok(Err(_)) => opening.await,
            Err(_) => return Ok((State::Opening(opening), None, None)),
        },
    };
    let (reader, length, fact) = settle(opened)?;
    Ok((State::Reading(reader), Some(length), fact))
}

/// Maps the result of opening to the ERROR for the client.
fn settle(opened: Result<Result<Opened, TftpRefusal>, JoinError>) -> Result<Opened, packet::Error> {
    match opened {
        Ok(Ok(opened)) => Ok(opened),
        Ok(Err(refusal)) if refusal.is_not_found() => Err(packet::Error::FileNotFound),
        Ok(Err(refusal)) => Err(packet::Error::Msg(refusal.to_string())),
        Err(error) => Err(packet::Error::Msg(error.to_string())),
    }
}

/// Of a reader's error, async-tftp tells the client only the kind.
fn io_error(refusal: &packet::Error) -> io::Error {
    match refusal {
        packet::Error::FileNotFound => io::ErrorKind::NotFound.into(),
        _ => io::ErrorKind::Other.into(),
    }
}

/// One transfer to a client.
pub(super) struct Transfer {
    /// The runtime that opened the file. What a read starts, such as a connection to a peer, must outlive this thread.
    opener: Handle,
    state: State,
    octets: u64,
    result: &'static str,
    fact: Option<OnceSent>,
    _slot: Slot,
}

enum State {
    Opening(JoinHandle<Result<Opened, TftpRefusal>>),
    Reading(Compat<BootContentReader>),
}

impl AsyncRead for Transfer {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let transfer = self.get_mut();
        let _entered = transfer.opener.enter();
        loop {
            let polled = match &mut transfer.state {
                State::Opening(opening) => {
                    let opened = ready!(Pin::new(opening).poll(context));
                    let (reader, _, fact) = settle(opened).map_err(|refusal| io_error(&refusal))?;
                    transfer.state = State::Reading(reader);
                    transfer.fact = fact;
                    continue;
                }
                State::Reading(reader) => ready!(Pin::new(reader).poll_read(context, buffer)),
            };
            match &polled {
                Ok(0) => {
                    transfer.result = "read";
                    if let Some(fact) = transfer.fact.take() {
                        fact.sent();
                    }
                }
                Ok(length) => {
                    transfer.octets = transfer.octets.saturating_add(*length as u64);
                }
                Err(_) => transfer.result = "failed",
            }
            return Poll::Ready(polled);
        }
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        match &self.state {
            State::Opening(opening) => opening.abort(),
            State::Reading(_) => metrics::transferred(self.result, self.octets),
        }
    }
}

/// The running transfers, by client. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Active {
    clients: Arc<Mutex<HashMap<IpAddr, usize>>>,
    /// Gets the number of running transfers.
    transfers: Transfers,
}

impl Active {
    /// Starts without transfers, and reports their number to `transfers`.
    pub(super) fn reporting_to(transfers: Transfers) -> Self {
        Self {
            transfers,
            ..Self::default()
        }
    }

    fn report(&self, running: usize) {
        metrics::transfers(running);
        self.transfers.set_tftp(running);
    }

    /// A slot for one more transfer, if one is free.
    pub(super) fn enter(&self, client: IpAddr) -> Option<Slot> {
        let mut clients = self.lock();
        let total: usize = clients.values().sum();
        let own = clients.entry(client).or_default();
        if total >= ACTIVE_MAX || *own >= ACTIVE_PER_CLIENT_MAX {
            if *own == 0 {
                clients.remove(&client);
            }
            return None;
        }
        *own += 1;
        self.report(total + 1);
        Some(Slot {
            active: self.clone(),
            client,
        })
    }

    /// The number of running transfers.
    pub(super) fn count(&self) -> usize {
        self.lock().values().sum()
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<IpAddr, usize>> {
        self.clients.lock()
    }
}

/// The slot of a running transfer. Dropping it frees the slot.
pub(super) struct Slot {
    active: Active,
    client: IpAddr,
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut clients = self.active.lock();
        if let Some(own) = clients.get_mut(&self.client) {
            *own -= 1;
            if *own == 0 {
                clients.remove(&self.client);
            }
        }
        self.active.report(clients.values().sum());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_bounded_and_freed() {
        let active = Active::default();
        let client = |n: u8| IpAddr::from([10, 0, 0, n]);
        let of_one: Vec<Slot> = (0..ACTIVE_PER_CLIENT_MAX)
            .filter_map(|_| active.enter(client(1)))
            .collect();
        assert_eq!(of_one.len(), ACTIVE_PER_CLIENT_MAX);
        assert!(active.enter(client(1)).is_none());
        let of_others: Vec<Slot> = (2..=255)
            .flat_map(|n| (0..ACTIVE_PER_CLIENT_MAX).map(move |_| n))
            .filter_map(|n| active.enter(client(n)))
            .collect();
        assert_eq!(of_one.len() + of_others.len(), ACTIVE_MAX);
        drop(of_others);
        assert_eq!(active.count(), ACTIVE_PER_CLIENT_MAX);
        drop(of_one);
        assert_eq!(active.count(), 0);
        assert!(active.lock().is_empty());
    }
}
