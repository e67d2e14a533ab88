//! DHCPv6 (RFC 8415). An address follows from the prefix and the MAC, so every node gives the same answer, also without a
//! quorum (ADR 37).
//!
//! [`message`] is the wire format, [`client`] says who asks, and [`decide`], [`boot_url`] and [`subnet_options`] choose the
//! answer. These are pure. `service` acts on an answer, and this file keeps the `sockets` open while the site has an IPv6
//! subnet.

pub mod boot_url;
pub mod client;
pub mod copied_duids;
pub mod decide;
pub mod message;
mod peers;
mod service;
mod sockets;
pub mod subnet_options;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use muster_raft::{Cluster, ListenAddresses};
use muster_storage::model::RelayInterface;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use tokio::task::coop::consume_budget;
use tokio_util::task::AbortOnDropHandle;

use crate::dhcp::{self, Interfaces};
use crate::ethernet::ipv6_addresses;
use crate::gossip::Gossip as _;
use crate::virtual_ip;
use copied_duids::SharedAddress;
use peers::Listening;
use service::Dhcp6Service;
pub use service::describe;
use sockets::{LinkSocket, Membership, ServerSocket};

/// How often the subnets and the interfaces are read again.
const RESCAN: Duration = Duration::from_millis(500);

/// The pause after an error of a socket.
const PAUSE: Duration = Duration::from_millis(50);

/// An interface on which a node serves DHCPv6.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServedLink {
    /// Its name.
    pub name: String,
    /// Its stable global addresses.
    pub addresses: Vec<Ipv6Addr>,
}

/// The served interfaces that have a global IPv6 address in `listen`, by their indices.
pub fn links(interfaces: &Interfaces, listen: &ListenAddresses) -> BTreeMap<u32, ServedLink> {
    let mut links: BTreeMap<u32, ServedLink> = BTreeMap::new();
    for entry in ipv6_addresses::served(listen) {
        if interfaces.includes(&entry.interface) {
            let link = links.entry(entry.index).or_default();
            link.name = entry.interface;
            link.addresses.push(entry.address);
        }
    }
    links
}

/// What a node reports about its DHCPv6 service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Dhcp6Status {
    /// The interfaces on which it listens.
    pub links: Vec<ServedLink>,
    /// What does not work, each with the remedy.
    pub problems: Vec<String>,
    /// The link addresses that relays have named lately, and that are in no IPv6 subnet.
    pub unknown_links: Vec<Ipv6Addr>,
    /// The interfaces that relays have named lately with a link-local address, and that no IPv6 subnet lists.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unlisted_relays: Vec<RelayInterface>,
    /// The addresses that two hosts with one DUID renew.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_addresses: Vec<SharedAddress>,
}

/// The DHCPv6 service of a node. Clones share it.
#[derive(Clone)]
pub struct Dhcp6Server {
    cluster: Cluster,
    options: dhcp::DhcpServiceOptions,
    service: Arc<Dhcp6Service>,
    status: Arc<Mutex<Dhcp6Status>>,
}

impl Dhcp6Server {
    /// Creates the service without starting it. It serves the same interfaces as DHCPv4.
    pub fn new(cluster: Cluster, dhcp: &dhcp::DhcpServer) -> Self {
        Self {
            service: Arc::new(Dhcp6Service::new(cluster.clone(), dhcp.clone())),
            cluster,
            options: dhcp.options().clone(),
            status: Arc::default(),
        }
    }

    /// Where it listens, and what does not work.
    pub fn status(&self) -> Dhcp6Status {
        Dhcp6Status {
            unknown_links: self.service.unknown_links(),
            unlisted_relays: self.service.unlisted_relays(),
            shared_addresses: self.service.shared_addresses(),
            ..self.status.lock().clone()
        }
    }

    /// Serves for ever. A port that is taken stops nothing else, and is tried again.
    pub async fn serve(self) {
        tokio::join!(
            self.service.peers.follow(&self.cluster),
            self.keep_listening()
        );
    }

    async fn keep_listening(&self) {
        let listen = self.cluster.listen_addresses();
        let has_ipv6 = listen
            .listed()
            .is_none_or(|listed| listed.iter().any(IpAddr::is_ipv6));
        let mut listener = None;
        loop {
            let (is_wanted, virtual_ips) = self
                .cluster
                .read(|state| (state.serves_dhcp6(), state.virtual_ips()));
            let mut status = Dhcp6Status::default();
            if !is_wanted || !has_ipv6 || self.options.interfaces == Interfaces::None {
                listener = None;
            } else if listener.is_none() {
                match Listener::open(&self.service, &self.options.interfaces) {
                    Ok(opened) => listener = Some(opened),
                    Err(error) => status.problems.push(format!(
                        "cannot listen on UDP port 547: {error}; stop any other DHCPv6 server or relay on this host, and \
                         run the node with CAP_NET_BIND_SERVICE"
                    )),
                }
            }
            if let Some(listener) = &mut listener {
                status = listener.follow(links(&self.options.interfaces, listen));
            }
            let unserved = virtual_ips.iter().map(|network| network.addr());
            let unserved: BTreeSet<IpAddr> = unserved
                .filter(|_| is_wanted && listener.is_none())
                .collect();
            self.options
                .virtual_ips
                .set_closed(virtual_ip::EssentialService::Dhcp6, unserved);
            self.report(status);
            tokio::time::sleep(RESCAN).await;
        }
    }

    /// Tells the peers, the log and `doctor`.
    fn report(&self, status: Dhcp6Status) {
        if !status.links.is_empty() && self.service.is_healthy() {
            let addresses = status
                .links
                .iter()
                .flat_map(|link| link.addresses.clone())
                .collect();
            Listening { addresses }.tell(&self.cluster);
        }
        let mut known = self.status.lock();
        for problem in status
            .problems
            .iter()
            .filter(|problem| !known.problems.contains(problem))
        {
            tracing::warn!(problem, "DHCPv6 does not work as it should");
        }
        for link in status
            .links
            .iter()
            .filter(|link| !known.links.contains(link))
        {
            tracing::info!(interface = link.name, addresses = ?link.addresses, "serving DHCPv6 on this interface");
        }
        *known = status;
    }
}

/// The open sockets.
struct Listener {
    receiver: Arc<Receiver>,
    _relays: AbortOnDropHandle<()>,
    links: BTreeMap<u32, OpenLink>,
}

/// The sockets of one interface.
struct OpenLink {
    _membership: Membership,
    /// The task that reads frames, or why there is none.
    frames: Result<AbortOnDropHandle<()>, String>,
}

/// What the tasks of the sockets share.
struct Receiver {
    service: Arc<Dhcp6Service>,
    socket: Arc<ServerSocket>,
    interfaces: Interfaces,
    /// The served interfaces, by their indices.
    links: RwLock<BTreeMap<u32, HeardLink>>,
}

/// What the tasks of the sockets know of a served interface.
#[derive(Clone)]
struct HeardLink {
    addresses: Vec<Ipv6Addr>,
    /// Whether a [`LinkSocket`] hears its clients.
    has_link_socket: bool,
}

impl Listener {
    fn open(service: &Arc<Dhcp6Service>, interfaces: &Interfaces) -> std::io::Result<Self> {
        let receiver = Arc::new(Receiver {
            service: Arc::clone(service),
            socket: Arc::new(ServerSocket::open()?),
            interfaces: interfaces.clone(),
            links: RwLock::default(),
        });
        Ok(Self {
            _relays: AbortOnDropHandle::new(tokio::spawn(Arc::clone(&receiver).read_datagrams())),
            receiver,
            links: BTreeMap::new(),
        })
    }

    /// Opens and closes the sockets of interfaces that have come and gone.
    fn follow(&mut self, present: BTreeMap<u32, ServedLink>) -> Dhcp6Status {
        self.links.retain(|index, open| {
            present.contains_key(index)
                && !open
                    .frames
                    .as_ref()
                    .is_ok_and(AbortOnDropHandle::is_finished)
        });
        let (mut status, mut served) = (Dhcp6Status::default(), BTreeMap::new());
        for (index, link) in present {
            match self
                .open_link(index)
                .map(|open| open.frames.as_ref().err().cloned())
            {
                Ok(frames_error) => {
                    let heard = HeardLink {
                        addresses: link.addresses.clone(),
                        has_link_socket: frames_error.is_none(),
                    };
                    served.insert(index, heard);
                    status.problems.extend(frames_error.map(|error| {
                        format!("cannot read the MACs of clients on {}: {error}; run the node with CAP_NET_RAW", link.name)
                    }));
                    status.links.push(link);
                }
                Err(error) => status.problems.push(format!(
                    "cannot join the DHCPv6 groups on {}: {error}",
                    link.name
                )),
            }
        }
        *self.receiver.links.write() = served;
        status
    }

    fn open_link(&mut self, index: u32) -> std::io::Result<&OpenLink> {
        use std::collections::btree_map::Entry;
        Ok(match self.links.entry(index) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(free) => {
                let read = |socket| {
                    AbortOnDropHandle::new(tokio::spawn(
                        Arc::clone(&self.receiver).read_frames(socket),
                    ))
                };
                free.insert(OpenLink {
                    _membership: Membership::join(index)?,
                    frames: LinkSocket::open(index)
                        .map(read)
                        .map_err(|error| error.to_string()),
                })
            }
        })
    }
}

impl Receiver {
    async fn read_datagrams(self: Arc<Self>) {
        let mut is_failing = false;
        loop {
            let datagram = match self.socket.receive().await {
                Ok(datagram) => datagram,
                Err(error) => {
                    // An error that lasts is logged once.
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(%error, "cannot receive DHCPv6 packets on UDP port 547");
                    }
                    tokio::time::sleep(PAUSE).await;
                    continue;
                }
            };
            is_failing = false;
            let link = self.links.read().get(&datagram.index).cloned();
            // No list has the groups and the link-local addresses, which belong to a served link.
            let to = datagram.destination;
            let is_for_link = link.is_some() && (to.is_multicast() || to.is_unicast_link_local());
            match link {
                _ if !is_for_link && !self.service.takes_unicast_to(to) => {}
                Some(link) if link.has_link_socket && LinkSocket::hears(&datagram) => {}
                Some(link) => self.service.handle(&self.socket, datagram, link.addresses),
                None if self.interfaces.admits_relays_on(datagram.index) => {
                    self.service.handle(&self.socket, datagram, Vec::new())
                }
                None => {}
            }
            // A flood of packets must not keep other tasks from running.
            consume_budget().await;
        }
    }

    /// Ends when the interface goes down. The next scan opens it again.
    async fn read_frames(self: Arc<Self>, socket: LinkSocket) {
        while let Ok(datagram) = socket.receive().await {
            let link = self.links.read().get(&datagram.index).cloned();
            if let Some(link) = link {
                self.service.handle(&self.socket, datagram, link.addresses);
            }
            consume_budget().await;
        }
    }
}
