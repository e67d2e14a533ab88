//! TFTP on a virtual IP. All packets use port 69, and nodes tell each other how far each transfer is. So the next
//! holder of the address can go on with it (ADR 29).

mod quorum_check;
mod session;

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use muster_storage::NodeId;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, interval};
use tokio_util::task::AbortOnDropHandle;

use super::block_limit::BlockLimit;
use super::packet::{self, Request, TftpPacket};
use super::socket_for;
use super::transfer::{ACTIVE_MAX, Active};
use crate::boot::{Tree, metrics};
use crate::gossip::Gossip as _;
use crate::virtual_ip::VirtualIps;
use quorum_check::QuorumCheck;
use session::{Start, TftpSession, TransferProgress};

/// How often the server looks whether this node has taken or lost the address.
const LOOK: Duration = Duration::from_millis(50);

/// A transfer of which nothing was heard for this long is forgotten. Firmware has given up by then.
const FORGOTTEN: Duration = Duration::from_secs(40);

/// The acknowledgements that may wait for one transfer.
const ACKS_MAX: usize = 16;

/// A transfer that this node sends.
struct RunningTransfer {
    /// What the client has asked for, until it has acknowledged something.
    request: Option<Request>,
    acks: mpsc::Sender<u16>,
    _task: AbortOnDropHandle<()>,
}

/// A transfer of another node.
struct Heard {
    node: NodeId,
    progress: TransferProgress,
    at: Instant,
}

/// The server of one virtual IP. It runs on every node, whether or not that holds the address.
pub(super) struct SharedTftpServer {
    address: IpAddr,
    socket: Arc<UdpSocket>,
    tree: Tree,
    active: Active,
    block_limit: BlockLimit,
    quorum_check: QuorumCheck,
    running: HashMap<SocketAddr, RunningTransfer>,
    /// The transfers of other nodes.
    heard: HashMap<SocketAddr, Heard>,
}

impl SharedTftpServer {
    pub fn bind(
        local: SocketAddr,
        tree: &Tree,
        active: &Active,
        block_limit: &BlockLimit,
    ) -> io::Result<Self> {
        let socket = socket_for(local)?;
        if local.is_ipv4() {
            socket.set_freebind_v4(true)?;
        } else {
            socket.set_freebind_v6(true)?;
        }
        socket.set_nonblocking(true)?;
        socket.bind(&local.into())?;
        Ok(Self {
            address: local.ip(),
            socket: Arc::new(UdpSocket::from_std(socket.into())?),
            tree: tree.clone(),
            active: active.clone(),
            block_limit: block_limit.clone(),
            quorum_check: QuorumCheck::default(),
            running: HashMap::new(),
            heard: HashMap::new(),
        })
    }

    /// Never ends.
    pub async fn serve(mut self, addresses: VirtualIps) {
        let cluster = self.tree.cluster().clone();
        let (mut gossips, mut looks) = (cluster.gossips(), interval(LOOK));
        let (mut buffer, mut held) = ([0; 2048], false);
        loop {
            tokio::select! {
                Ok((length, client)) = self.socket.recv_from(&mut buffer) => {
                    if let Some(packet) = buffer.get(..length).and_then(TftpPacket::parse) {
                        self.take(client, packet);
                    }
                }
                Ok((node, bytes)) = gossips.recv() => self.hear(node, &bytes),
                _ = looks.tick() => {
                    let holds = addresses.is_held_by(cluster.node_id(), self.address);
                    if holds && !self.heard.is_empty() {
                        self.take_over(!held);
                    }
                    held = holds;
                    self.running.retain(|_, it| !it.acks.is_closed());
                    self.heard.retain(|_, it| it.at.elapsed() < FORGOTTEN);
                    self.quorum_check.forget_old();
                }
            }
        }
    }

    /// Goes on with the transfers of dead nodes, or with all. GRUB never repeats an acknowledgement, so this node has to
    /// speak first, unless the client may lack the options: it would misread the blocks.
    fn take_over(&mut self, all: bool) {
        let peers = self.tree.cluster().peers();
        let is_live = |node| peers.iter().any(|peer| peer.id == node && peer.live);
        let left: Vec<SocketAddr> = self
            .heard
            .values()
            .filter(|heard| (all || !is_live(heard.node)) && !heard.progress.is_negotiating)
            .map(|heard| heard.progress.client)
            .collect();
        for client in left {
            self.resume(client);
        }
    }

    fn hear(&mut self, node: NodeId, bytes: &[u8]) {
        let Some(progress) = TransferProgress::decode(bytes).filter(|it| it.server == self.address)
        else {
            return;
        };
        if progress.is_over {
            self.heard.remove(&progress.client);
        } else if self.heard.len() < 2 * ACTIVE_MAX || self.heard.contains_key(&progress.client) {
            self.heard.insert(
                progress.client,
                Heard {
                    node,
                    progress,
                    at: Instant::now(),
                },
            );
        }
    }

    fn take(&mut self, client: SocketAddr, packet: TftpPacket) {
        match packet {
            TftpPacket::Read(mut request) => {
                self.block_limit.apply(&mut request, self.address, client);
                let known = self.running.get(&client).filter(|it| !it.acks.is_closed());
                if known.is_none_or(|it| it.request.as_ref() != Some(&request)) {
                    self.heard.remove(&client);
                    self.start(client, Some(request.clone()), Start::New(request));
                }
            }
            TftpPacket::Ack(block) => {
                self.resume(client);
                if let Some(running) = self.running.get_mut(&client) {
                    running.request = None;
                    // If this one is dropped, the blocks are sent again.
                    let _ = running.acks.try_send(block);
                }
            }
            TftpPacket::Error => {
                if self.running.remove(&client).is_some() | self.heard.remove(&client).is_some() {
                    TransferProgress::over(self.address, client).tell(self.tree.cluster());
                }
            }
            TftpPacket::Write => {
                metrics::transferred("denied", 0);
                self.refuse(
                    client,
                    packet::error(packet::DENIED, "this server takes no files"),
                );
            }
        }
    }

    /// Goes on with the transfer of another node, if there is one and it does not run here.
    fn resume(&mut self, client: SocketAddr) {
        if self
            .running
            .get(&client)
            .is_none_or(|it| it.acks.is_closed())
            && let Some(Heard { progress, .. }) = self.heard.remove(&client)
        {
            self.start(client, None, Start::Resumed(progress));
        }
    }

    fn start(&mut self, client: SocketAddr, request: Option<Request>, start: Start) {
        let Some(slot) = self.active.enter(client.ip()) else {
            metrics::transferred("busy", 0);
            return self.refuse(
                client,
                packet::error(packet::OTHER, "too many transfers, try again"),
            );
        };
        let (acks, arriving) = mpsc::channel(ACKS_MAX);
        let session = TftpSession::new(self, client, arriving);
        let task = tokio::spawn(async move {
            session.run(start).await;
            drop(slot);
        });
        self.running.insert(
            client,
            RunningTransfer {
                request,
                acks,
                _task: AbortOnDropHandle::new(task),
            },
        );
    }

    fn refuse(&self, client: SocketAddr, error: Vec<u8>) {
        // The client asks again.
        let _ = self.socket.try_send_to(&error, client);
    }
}
