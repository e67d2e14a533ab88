//! The boot tree by TFTP (RFC 1350, 2347 to 2349, 7440), for firmware that has no HTTP.
//!
//! Each address of this node has its own servers, because a client drops answers that do not come
//! from the address that it asked. Each thread has one of them, and the kernel spreads the clients
//! over the threads. The node follows addresses that come and go, such as floating ones. Virtual IPs have
//! another server, [`shared`].

mod block_limit;
mod file;
mod packet;
mod shared;
mod transfer;
mod worker;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use async_io::Async;
use async_tftp::server::TftpServerBuilder;
use muster_raft::{Cluster, ListenAddresses};
use muster_storage::State;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::boot::{self, Tree};
use crate::ethernet::interface_entries;
use crate::reachability::probe::{TFTP_PROBE, TFTP_PROBE_ANSWER};
use crate::virtual_ip::{EssentialService, VirtualIps};
use block_limit::BlockLimit;
use transfer::{Active, Handler};
use worker::Worker;

/// How the TFTP service runs.
#[derive(Clone, Debug)]
pub struct TftpServiceOptions {
    /// UDP port.
    pub tftp_port: u16,
    /// TCP port of the boot service that scripts name.
    pub boot_port: u16,
    /// Address that machines reach this node at.
    pub advertise: IpAddr,
    /// Directory of first-stage loaders.
    pub loader_dir: PathBuf,
    /// Records what machines fetch.
    pub recorder: boot::Recorder,
    /// The tables of ISOs, shared with the boot service.
    pub isos: boot::Isos,
    /// Says which virtual IPs this node holds.
    pub virtual_ips: VirtualIps,
}

/// Why the TFTP service could not start.
#[derive(Debug, thiserror::Error)]
pub enum TftpServiceError {
    /// The port is taken or may not be used.
    #[error("cannot listen on UDP port {port} of {address} for TFTP")]
    Listen {
        /// The advertised address.
        address: IpAddr,
        /// The port.
        port: u16,
        /// The error from the kernel.
        source: io::Error,
    },
    /// A worker thread cannot be started.
    #[error("cannot start the thread that serves TFTP")]
    Thread(#[source] io::Error),
}

/// How often the addresses of this node and the setting `tftp_mtu` are read again.
const ADDRESSES_EVERY: Duration = Duration::from_secs(2);

/// How often the virtual IPs are read. A server must listen on a new one before a node takes it.
const SETTINGS_EVERY: Duration = Duration::from_millis(400);

/// How long to wait for an acknowledgement before sending again. The time that a client asks for
/// (RFC 2349) is ignored: with four minutes, a client that never acknowledges would keep a place
/// for most of an hour.
const RETRY: Duration = Duration::from_secs(1);

/// How often a window is sent again. After that, clients start a new request. When OVMF asks for a
/// size, it leaves a transfer that it never acknowledges, and after a reset it may use the same
/// port again.
const RETRIES_MAX: u32 = 10;

/// Most blocks in flight to one client.
const WINDOW_MAX: u16 = 64;

/// How many bytes of requests may wait in the kernel: all machines of a rack may start at once.
const RECEIVE_BUFFER: usize = 1 << 20;

/// Serves until `stop` is cancelled. Then waits a limited time for running transfers.
pub async fn serve(
    cluster: Cluster,
    options: TftpServiceOptions,
    stop: CancellationToken,
) -> Result<(), TftpServiceError> {
    boot::metrics::describe();
    let mut servers = Servers {
        port: options.tftp_port,
        active: Active::reporting_to(cluster.transfers().clone()),
        block_limit: BlockLimit::new(&cluster),
        tree: Tree::new(cluster, &options.loader_dir, options.recorder).sharing(&options.isos),
        workers: Worker::start_all().map_err(TftpServiceError::Thread)?,
        running: BTreeMap::new(),
        refused: BTreeSet::new(),
        virtual_ips: options.virtual_ips,
        shared: BTreeSet::new(),
    };
    let address = options.advertise;
    let started = servers.start(address).await;
    started.map_err(|source| TftpServiceError::Listen {
        address,
        port: options.tftp_port,
        source,
    })?;
    tracing::info!(%address, port = options.tftp_port, "serving TFTP");
    loop {
        servers.block_limit.refresh(servers.tree.cluster());
        servers.follow_addresses(address).await;
        let next = Instant::now() + ADDRESSES_EVERY;
        let wait = async {
            while Instant::now() < next && servers.virtual_ips_now() == servers.shared {
                sleep(SETTINGS_EVERY).await;
            }
        };
        if stop.run_until_cancelled(wait).await.is_none() {
            break;
        }
    }
    let end = Instant::now() + boot::DRAIN;
    while servers.active.count() > 0 && Instant::now() < end {
        sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// The servers of each address, one for each worker.
type TftpWorkers = BTreeMap<IpAddr, Vec<AbortOnDropHandle<()>>>;

/// The servers of all addresses. Their transfers end soon after they were dropped.
struct Servers {
    port: u16,
    tree: Tree,
    active: Active,
    block_limit: BlockLimit,
    workers: Vec<Worker>,
    running: TftpWorkers,
    /// Addresses on which the node could not listen. The log has each only once.
    refused: BTreeSet<IpAddr>,
    virtual_ips: VirtualIps,
    /// The virtual IPs at the last look.
    shared: BTreeSet<IpAddr>,
}

impl Servers {
    /// Starts servers for new addresses, restarts failed ones, and stops those of addresses that are gone. `kept` is
    /// served even if no interface has it.
    async fn follow_addresses(&mut self, kept: IpAddr) {
        let mut present = match own_addresses(self.tree.cluster().listen_addresses()) {
            Ok(present) => present,
            Err(error) => {
                tracing::warn!(%error, "cannot read this node's addresses");
                return;
            }
        };
        present.insert(kept);
        let shared = self.virtual_ips_now();
        let changed = Vec::from_iter(shared.symmetric_difference(&self.shared).copied());
        present.extend(&shared);
        self.shared = shared;
        let (running, gone) =
            mem::take(&mut self.running)
                .into_iter()
                .partition(|(address, servers)| {
                    present.contains(address)
                        && !changed.contains(address)
                        && !servers.iter().any(AbortOnDropHandle::is_finished)
                });
        self.running = running;
        end(gone).await;
        self.refused.retain(|address| present.contains(address));
        for address in present {
            if self.running.contains_key(&address) {
                continue;
            }
            match self.start(address).await {
                Ok(()) => {
                    self.refused.remove(&address);
                }
                Err(error) if self.refused.insert(address) => {
                    tracing::warn!(%address, %error, "cannot serve TFTP on this address");
                }
                Err(_) => {}
            }
        }
        self.virtual_ips
            .set_closed(EssentialService::Tftp, self.refused.clone());
    }

    fn virtual_ips_now(&self) -> BTreeSet<IpAddr> {
        let all = |state: &State| {
            state
                .virtual_ips()
                .iter()
                .map(|network| network.addr())
                .collect()
        };
        self.tree.cluster().read(all)
    }

    async fn start(&mut self, address: IpAddr) -> io::Result<()> {
        let local = SocketAddr::new(address, self.port);
        if self.shared.contains(&address) {
            let server =
                shared::SharedTftpServer::bind(local, &self.tree, &self.active, &self.block_limit)?;
            let task = tokio::spawn(server.serve(self.virtual_ips.clone()));
            self.running
                .insert(address, vec![AbortOnDropHandle::new(task)]);
            return Ok(());
        }
        let sockets = listen(local, self.workers.len())?;
        let mut servers = Vec::new();
        for (worker, socket) in self.workers.iter().zip(sockets) {
            let block_limit = self.block_limit.clone();
            let probed = socket.try_clone()?;
            let rewrite = move |packet: &[u8], client| {
                if packet == TFTP_PROBE {
                    // The peer asks again.
                    let _ = probed.send_to(TFTP_PROBE_ANSWER, client);
                    return None;
                }
                transfer::rewrite_request(packet, address, client, &block_limit)
            };
            let handler = Handler::new(self.tree.clone(), self.active.clone());
            let builder = TftpServerBuilder::with_handler(handler)
                .timeout(RETRY)
                .max_send_retries(RETRIES_MAX)
                .socket(worker.within(|| Async::listening(socket, rewrite))?);
            let server = builder.build().await.map_err(io::Error::other)?;
            servers.push(worker.spawn(async move {
                if let Err(error) = server.serve().await {
                    tracing::warn!(%address, %error, "TFTP failed on this address; starting it again");
                }
            }));
        }
        self.running.insert(address, servers);
        Ok(())
    }
}

/// Ends servers, and waits until they have given their sockets back.
async fn end(servers: TftpWorkers) {
    for server in servers.into_values().flatten() {
        server.abort();
        // The result says only that the task was aborted.
        let _ = server.await;
    }
}

/// Sockets that share an address. All packets from one port of a client come to the same socket.
fn listen(address: SocketAddr, count: usize) -> io::Result<Vec<std::net::UdpSocket>> {
    let mut sockets = Vec::new();
    for _ in 0..count {
        let socket = socket_for(address)?;
        // The first socket does not share the port, so it fails if another program has the port.
        socket.set_reuse_port(!sockets.is_empty())?;
        socket.bind(&address.into())?;
        socket.set_reuse_port(true)?;
        sockets.push(socket.into());
    }
    Ok(sockets)
}

fn socket_for(address: SocketAddr) -> io::Result<Socket> {
    let domain = Domain::for_address(address);
    let socket = Socket::new(domain, Type::DGRAM, Some(Protocol::UDP))?;
    if address.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    socket.set_recv_buffer_size(RECEIVE_BUFFER)?;
    Ok(socket)
}

/// The listed addresses, or else all of this host that can be listened on without naming an interface.
fn own_addresses(listen: &ListenAddresses) -> io::Result<BTreeSet<IpAddr>> {
    if let Some(listed) = listen.listed() {
        return Ok(listed.clone());
    }
    let interfaces = interface_entries()?;
    let addresses = interfaces.filter_map(|interface| interface.routable());
    Ok(addresses.collect())
}
