//! DHCPv4 (RFC 2131): any node answers, and any node finishes what another began.
//!
//! [`request`] parses a packet, [`decide`] chooses an action, and [`reply`] encodes the answer. These three are pure.
//! `service` does the I/O around them, and [`DhcpServer`] runs it.

pub mod compare;
mod conflict;
pub mod decide;
pub mod firmware;
pub mod foreign;
pub mod fqdn;
mod icmp;
mod inbox;
pub mod interfaces;
pub mod links;
pub mod metrics;
mod networks;
pub mod no_boot_file;
pub mod offers;
mod other_servers;
mod parameters;
pub mod rank;
mod refusals;
pub mod relays;
mod rendering;
pub mod reply;
pub mod request;
mod routes;
pub mod search;
mod service;
mod socket;
pub mod unknown_machines;

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use muster_raft::{Cluster, ListenAddresses};
use muster_site::node::About;
use muster_storage::command::DhcpClient;
use muster_storage::model::{Member, NodeId};
use muster_storage::{Command, State};
use muster_types::leases::DhcpStory;
use muster_types::values::OpenFields;
use serde_json::{Value, json};
use tokio::sync::broadcast::error::RecvError;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::boot::Recorder;
use crate::ethernet::ipv6_addresses;
use crate::virtual_ip::VirtualIps;
use conflict::Way;
use interfaces::Interface;
pub use interfaces::Interfaces;
use routes::Routes;
use service::DhcpService;
use socket::{LinkSockets, Port};

/// How often interfaces and their addresses are read again.
const RESCAN: Duration = Duration::from_secs(2);

/// The same until the addresses are registered, so that DHCP starts soon after the node.
const RESCAN_UNREGISTERED: Duration = Duration::from_millis(200);

/// Options of the DHCP service.
#[derive(Clone, Debug)]
pub struct DhcpServiceOptions {
    /// The interfaces to serve.
    pub interfaces: Interfaces,
    /// Usually 67.
    pub dhcp_port: u16,
    /// Usually 4011.
    pub proxy_port: u16,
    /// Port of the HTTP boot service, for boot URLs.
    pub boot_port: u16,
    /// Usually 69. Firmware cannot be told another port.
    pub tftp_port: u16,
    /// Address at which machines behind relays reach this node.
    pub advertise: IpAddr,
    /// Directory of first-stage loaders.
    pub loader_dir: PathBuf,
    /// Records the steps of booting machines.
    pub recorder: Recorder,
    /// Says which virtual IPs are held.
    pub virtual_ips: VirtualIps,
}

impl DhcpServiceOptions {
    /// Whether a packet to this address of the host is taken. The sockets of DHCP have all addresses, because they must
    /// hear broadcasts.
    pub fn takes_unicast_to(&self, listen: &ListenAddresses, address: IpAddr) -> bool {
        listen.includes(address) || self.virtual_ips.contains(address)
    }

    /// Whether firmware can be sent to a virtual IP: a node holds it, and a URL would work at whichever node does.
    pub fn serves_firmware_at(&self, state: &State, virtual_ip: IpAddr) -> bool {
        let has_usual_ports = self.tftp_port == 69
            && state
                .servers()
                .all(|member| member.boot_port == self.boot_port);
        has_usual_ports && self.virtual_ips.is_held(virtual_ip)
    }
}

/// Why DHCP cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum DhcpServiceError {
    /// The kernel does not list its interfaces.
    #[error("cannot list the network interfaces: {0}")]
    Interfaces(#[from] nix::Error),
    /// A port cannot be bound.
    #[error(
        "cannot listen on UDP ports {port} and {proxy_port} of {interface}: {problem}; \
         stop any other DHCP server, and run the node as root or with CAP_NET_BIND_SERVICE"
    )]
    Bind {
        /// The interface.
        interface: String,
        /// The DHCP port.
        port: u16,
        /// The PXE boot server port.
        proxy_port: u16,
        /// The error from the kernel.
        problem: io::Error,
    },
}

/// The DHCP service of a node. It can answer queries from the API before it serves packets.
#[derive(Clone)]
pub struct DhcpServer {
    cluster: Cluster,
    options: DhcpServiceOptions,
    service: Arc<DhcpService>,
}

impl DhcpServer {
    /// Creates the service without starting it.
    pub fn new(cluster: Cluster, options: DhcpServiceOptions) -> Self {
        Self {
            service: DhcpService::new(cluster.clone(), options.clone()),
            cluster,
            options,
        }
    }

    /// How the service runs.
    pub fn options(&self) -> &DhcpServiceOptions {
        &self.options
    }

    /// Whether the loader directory is known to lack a file.
    pub fn lacks_loader(&self, name: &str) -> bool {
        self.service.lacks_loader(name)
    }

    /// The interfaces to serve.
    pub fn interfaces(&self) -> &Interfaces {
        &self.options.interfaces
    }

    /// Those that are served now, by name.
    fn present(&self) -> nix::Result<BTreeMap<String, Interface>> {
        self.options
            .interfaces
            .present(self.cluster.listen_addresses())
    }

    /// Says which virtual IPs are held.
    pub fn virtual_ips(&self) -> &VirtualIps {
        &self.options.virtual_ips
    }

    /// Serves until `shutdown`. Interfaces may come and go meanwhile.
    pub async fn serve(self, shutdown: CancellationToken) -> Result<(), DhcpServiceError> {
        run(self.cluster, self.options, self.service, shutdown).await
    }

    /// How this node would answer each of `clients` now, and which requests the nodes refused recently.
    pub async fn explain(&self, about: About, clients: &[DhcpClient]) -> DhcpStory {
        let now = clients.iter().map(|it| self.service.would_answer(it));
        let now = now.map(OpenFields).collect();
        let (refusals, unheard) = self.service.refused(about).await;
        let (notes, refusals): (Vec<_>, Vec<_>) = refusals
            .into_iter()
            .partition(|(_, refusal)| refusal.is_note());
        self.cluster.read(|state| {
            let name = |node: NodeId| match state.member(node) {
                Some(member) => member.name.clone(),
                None => node.to_string(),
            };
            let refusals = refusals.into_iter().map(|(node, refusal)| {
                let mut told = json!(refusal);
                if let Value::Object(fields) = &mut told {
                    fields.insert("node".to_owned(), name(node).into());
                }
                told
            });
            let refusals = refusals.map(OpenFields).collect();
            let unheard: Vec<String> = unheard.into_iter().map(name).collect();
            DhcpStory {
                now,
                refusals,
                unheard,
                notes: notes
                    .iter()
                    .filter_map(|(_, refusal)| refusal.note(state))
                    .collect(),
            }
        })
    }
}

async fn run(
    cluster: Cluster,
    options: DhcpServiceOptions,
    service: Arc<DhcpService>,
    shutdown: CancellationToken,
) -> Result<(), DhcpServiceError> {
    if options.interfaces == Interfaces::None {
        // Clear earlier addresses, or peers would think that this node answers DHCP.
        loop {
            let pause = pause_after(register(&cluster, Vec::new()).await);
            tokio::select! {
                () = shutdown.cancelled() => return Ok(()),
                () = tokio::time::sleep(pause) => {}
            }
        }
    }
    metrics::describe();
    let mut tasks = JoinSet::new();
    let mut peers = tasks.spawn(listen_to_peers(cluster.clone(), Arc::clone(&service)));
    let mut gossip = tasks.spawn(Arc::clone(&service).send_notices());
    let mut turns = tasks.spawn(Arc::clone(&service).answer_deferred());
    tasks.spawn(Arc::clone(&service).detect_conflicts(Way::Echo, shutdown.clone()));
    tasks.spawn(Arc::clone(&service).watch_loaders());
    tasks.spawn(Arc::clone(&service).forget_offers_of_freed_addresses());
    let mut links: BTreeMap<String, (Arc<LinkSockets>, CancellationToken)> = BTreeMap::new();
    let mut routes = Routes::default();
    let mut first = true;
    loop {
        let listen = cluster.listen_addresses();
        let found = options.interfaces.present(listen);
        let (present, routed) = match found
            .and_then(|it| Ok((it, options.interfaces.routed(listen)?)))
        {
            Ok(found) => found,
            Err(problem) if first => return Err(problem.into()),
            Err(problem) => {
                tracing::warn!(error = %problem, "cannot list the network interfaces; trying again");
                tokio::select! {
                    () = shutdown.cancelled() => break,
                    () = tokio::time::sleep(RESCAN) => continue,
                }
            }
        };
        links.retain(|name, (link, stop)| {
            let stays = present
                .get(name)
                .is_some_and(|interface| interface.index == link.index)
                && !stop.is_cancelled();
            if !stays {
                tracing::info!(interface = name, "no longer serving DHCP on this interface");
                stop.cancel();
            }
            stays
        });
        for (name, interface) in &present {
            if let Some((link, _)) = links.get(name) {
                link.set_addresses(&interface.addresses);
                continue;
            }
            match LinkSockets::open(interface, options.dhcp_port, options.proxy_port) {
                Ok(link) => {
                    tracing::info!(
                        interface = name,
                        addresses = ?interface.addresses,
                        "serving DHCP on this interface"
                    );
                    let (link, stop) = (Arc::new(link), shutdown.child_token());
                    for port in [Port::Server, Port::BootServer] {
                        tasks.spawn(receive_loop(
                            Arc::clone(&service),
                            Arc::clone(&link),
                            port,
                            stop.clone(),
                        ));
                    }
                    let service = Arc::clone(&service);
                    let way = Way::Arp(interface.index);
                    tasks.spawn(service.detect_conflicts(way, stop.clone()));
                    links.insert(name.clone(), (link, stop));
                }
                Err(problem) if first => {
                    return Err(DhcpServiceError::Bind {
                        interface: name.clone(),
                        port: options.dhcp_port,
                        proxy_port: options.proxy_port,
                        problem,
                    });
                }
                Err(problem) => {
                    tracing::warn!(interface = name, error = %problem, "cannot serve DHCP on this interface");
                }
            }
        }
        first = false;
        routes.follow(&routed, &service, &options, &mut tasks, &shutdown);
        let addresses = present.values().flat_map(|it| it.addresses.iter().copied());
        let addresses = addresses.chain(routed.addresses).collect();
        let registered = tokio::select! {
            () = shutdown.cancelled() => break,
            registered = register(&cluster, addresses) => registered,
        };
        let pause = pause_after(registered);
        while let Some(ended) = tasks.try_join_next() {
            if let Err(problem) = ended {
                tracing::error!(error = %problem, "a DHCP task failed; starting it again");
                metrics::dropped("task_failed");
            }
        }
        if peers.is_finished() {
            peers = tasks.spawn(listen_to_peers(cluster.clone(), Arc::clone(&service)));
        }
        if gossip.is_finished() {
            gossip = tasks.spawn(Arc::clone(&service).send_notices());
        }
        if turns.is_finished() {
            turns = tasks.spawn(Arc::clone(&service).answer_deferred());
        }
        tokio::select! {
            () = shutdown.cancelled() => break,
            () = tokio::time::sleep(pause) => {}
        }
    }
    tasks.shutdown().await;
    Ok(())
}

/// Feeds the packets of one port to the service until told to stop or the socket breaks.
async fn receive_loop(
    service: Arc<DhcpService>,
    link: Arc<LinkSockets>,
    port: Port,
    stop: CancellationToken,
) {
    // When this task ends, the next scan notices it and opens the link again.
    let _ended = stop.clone().drop_guard();
    let mut inbox = inbox::buffers();
    loop {
        let batch = tokio::select! {
            () = stop.cancelled() => return,
            batch = link.receive(port, &mut inbox) => batch,
        };
        match batch {
            Ok(batch) => service.receive(&link, batch),
            Err(problem) => {
                tracing::warn!(
                    interface = link.name,
                    error = %problem,
                    "cannot receive DHCP packets; opening the socket again"
                );
                return;
            }
        }
    }
}

async fn listen_to_peers(cluster: Cluster, service: Arc<DhcpService>) {
    let mut gossips = cluster.gossips();
    loop {
        match gossips.recv().await {
            Ok((_, bytes)) if service.answer_peer(&bytes) => {}
            Ok((peer, bytes)) => service.record_notices(peer, &bytes),
            // If notices are lost, a client gets two answers at worst.
            Err(RecvError::Lagged(_)) => {}
            Err(RecvError::Closed) => return,
        }
    }
}

/// How long to wait until the next scan of the interfaces.
fn pause_after(registered: bool) -> Duration {
    match registered {
        true => RESCAN,
        false => RESCAN_UNREGISTERED,
    }
}

/// Registers the addresses on which this node serves, its IPv6 addresses, and the MACs of its NICs. The addresses have to
/// be committed, so that any node can finish what this one begins. Returns whether they are.
async fn register(cluster: &Cluster, mut addresses: Vec<Ipv4Addr>) -> bool {
    addresses.sort_unstable();
    addresses.dedup();
    let ipv6 = ipv6_addresses::served(cluster.listen_addresses());
    let known = cluster.read(|state| {
        addresses.retain(|it| !state.is_virtual_ip(*it));
        let member = state.member(cluster.node_id())?;
        Some((member.clone(), ipv6_addresses::to_register(state, &ipv6)))
    });
    let Some((known, addresses6)) = known else {
        return false;
    };
    let mut member = Member {
        identifiers: addresses,
        addresses6,
        ..known.clone()
    };
    if let Ok(Some(nics)) = interfaces::nics(known.address) {
        member.macs = nics;
    }
    if member == known {
        return true;
    }
    let proposal = cluster.own_proposal(Command::UpdateMember(Box::new(member)));
    match tokio::time::timeout(RESCAN, cluster.propose(proposal)).await {
        Ok(Ok(outcome)) => outcome.result.is_ok(),
        _ => false,
    }
}
