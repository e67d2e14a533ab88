//! Answers one packet: decodes it, decides, replies, and records what happened.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_render::template::{self, RenderContext, RenderJob};
use muster_site::unknown_machines::{BootRequest, BootStage};
use muster_storage::model::{AlertKind, RelayInterface, Subnet6Mode};
use muster_storage::{Mac, NodeId, State};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::boot_url::BootServers;
use super::client::{self, Arrival, Dhcp6ClientLink};
use super::copied_duids::{CopiedDuids, SharedAddress};
use super::decide::{Dhcp6Decision, NodeStatus, Silence, decide};
use super::message::{Dhcp6Packet, MessageType, code};
use super::peers::ListeningPeers;
use super::sockets::{CLIENT_PORT, Datagram, SERVER_PORT, ServerSocket};
use crate::boot::first_loader::LoaderFiles;
use crate::spans::{Protocol, Visit};
use crate::{alert, dhcp};

const OUTCOMES: &str = "muster_dhcp6_outcomes_total";
const DROPPED: &str = "muster_dhcp6_dropped_total";

/// How long a declined address raises no further alert. Its client declines it again every few seconds.
const ALERT_PAUSE: Duration = Duration::from_secs(600);

/// The most alerts within that time, so that no client can fill the Raft log.
const ALERTS_MAX: usize = 32;

/// The most links of relays without a subnet that are remembered.
const UNKNOWN_LINKS_MAX: usize = 32;

/// How long such a link is remembered.
const UNKNOWN_LINK_MEMORY: Duration = Duration::from_secs(3600);

/// The longest interface id that is remembered with such a link.
const INTERFACE_ID_MAX: usize = 255;

/// The most replies that wait for their templates. Further clients ask again.
const RENDERING_MAX: usize = 256;

/// How long the log does not repeat that a client's reply lacks an option, and for how many clients it says so.
const OPTION_WARNING_PAUSE: Duration = Duration::from_secs(3600);
const OPTION_WARNINGS_MAX: usize = 32;

/// Describes the metrics.
pub fn describe() {
    describe_counter!(
        OUTCOMES,
        "DHCPv6 requests by type and outcome: advertise, reply, send_failed, overloaded, or the reason for silence (not_a_request, \
         unicast, no_client_id, invalid, other_server, no_subnet, unknown_client, nothing_to_confirm, draining)"
    );
    describe_counter!(
        DROPPED,
        "DHCPv6 packets that cannot be read, by reason: truncated, too_many_relays, bad_relay, unknown_type"
    );
}

/// Things that were noted lately, with the time. It has a limited size.
struct Recent<T> {
    noted: Mutex<BTreeMap<T, Instant>>,
    memory: Duration,
    most: usize,
}

impl<T: Clone + Ord> Recent<T> {
    fn new(memory: Duration, most: usize) -> Self {
        Self {
            noted: Mutex::default(),
            memory,
            most,
        }
    }

    /// Returns whether it is new, and there was room for it.
    fn note(&self, thing: T) -> bool {
        let mut recent = self.noted.lock();
        recent.retain(|_, noted| noted.elapsed() < self.memory);
        let is_new = recent.len() < self.most && !recent.contains_key(&thing);
        if is_new {
            recent.insert(thing, Instant::now());
        }
        is_new
    }

    fn all(&self) -> Vec<T> {
        let mut recent = self.noted.lock();
        recent.retain(|_, noted| noted.elapsed() < self.memory);
        recent.keys().cloned().collect()
    }
}

/// A packet that could be read, and the way back to its sender.
struct Request {
    socket: Arc<ServerSocket>,
    datagram: Datagram,
    kind: MessageType,
    mac: Option<Mac>,
    visit: Visit,
}

impl Request {
    /// A relay that sends option 135 listens at the port from which it sends (RFC 8357).
    fn send(&self, reply: &Dhcp6Packet) -> std::io::Result<()> {
        let port = match reply.relays.first() {
            None => CLIENT_PORT,
            Some(relay) if relay.options.get(code::RELAY_PORT).is_some() => {
                self.datagram.source_port
            }
            Some(_) => SERVER_PORT,
        };
        let bytes = reply.encode().ok_or(std::io::ErrorKind::InvalidData)?;
        self.socket.reply(&self.datagram, port, &bytes)
    }

    fn count(&self, outcome: &'static str) {
        let (kind, mac) = (self.kind.label(), self.mac.map(tracing::field::display));
        tracing::debug!(kind, mac, client = %self.datagram.source, outcome, "DHCPv6 request");
        counter!(OUTCOMES, "type" => kind, "outcome" => outcome).increment(1);
    }
}

/// What all sockets of the node share.
pub struct Dhcp6Service {
    cluster: Cluster,
    /// Has the options of the node, and knows its loader directory.
    dhcp: dhcp::DhcpServer,
    pub peers: ListeningPeers,
    declined: Recent<Ipv6Addr>,
    unknown_links: Recent<Ipv6Addr>,
    unlisted_relays: Recent<RelayInterface>,
    /// The clients whose replies have lacked an option.
    lacking_options: Recent<Ipv6Addr>,
    copied_duids: Mutex<CopiedDuids>,
    rendering: Arc<Semaphore>,
}

impl Dhcp6Service {
    /// A service that has seen no packet yet.
    pub fn new(cluster: Cluster, dhcp: dhcp::DhcpServer) -> Self {
        Self {
            cluster,
            dhcp,
            peers: ListeningPeers::default(),
            declined: Recent::new(ALERT_PAUSE, ALERTS_MAX),
            unknown_links: Recent::new(UNKNOWN_LINK_MEMORY, UNKNOWN_LINKS_MAX),
            unlisted_relays: Recent::new(UNKNOWN_LINK_MEMORY, UNKNOWN_LINKS_MAX),
            lacking_options: Recent::new(OPTION_WARNING_PAUSE, OPTION_WARNINGS_MAX),
            copied_duids: Mutex::default(),
            rendering: Arc::new(Semaphore::new(RENDERING_MAX)),
        }
    }

    /// Whether this node has a quorum, keeps up with it, and is not about to stop.
    pub fn is_healthy(&self) -> bool {
        self.cluster.has_quorum() && !self.cluster.is_left_behind() && !self.cluster.is_draining()
    }

    /// The link addresses that relays have named lately, and that are in no IPv6 subnet.
    pub fn unknown_links(&self) -> Vec<Ipv6Addr> {
        let mut links = self.unknown_links.all();
        self.cluster
            .read(|state| links.retain(|address| state.subnet6_with(*address).is_none()));
        links
    }

    /// The interfaces that relays have named lately with a link-local address, and that no IPv6 subnet lists.
    pub fn unlisted_relays(&self) -> Vec<RelayInterface> {
        let mut interfaces = self.unlisted_relays.all();
        self.cluster
            .read(|state| interfaces.retain(|sent| state.subnet6_behind(sent).is_none()));
        interfaces
    }

    /// The addresses that two hosts with one DUID renew.
    pub fn shared_addresses(&self) -> Vec<SharedAddress> {
        self.copied_duids.lock().shared(Instant::now())
    }

    /// Whether a packet to this address of the host is taken.
    pub fn takes_unicast_to(&self, address: Ipv6Addr) -> bool {
        let listen = self.cluster.listen_addresses();
        self.dhcp.options().takes_unicast_to(listen, address.into())
    }

    /// Handles a packet. `link` has the addresses of the interface on which it came.
    pub fn handle(
        self: &Arc<Self>,
        socket: &Arc<ServerSocket>,
        datagram: Datagram,
        link: Vec<Ipv6Addr>,
    ) {
        let visit = Visit {
            protocol: Protocol::Dhcp,
            began: Instant::now(),
        };
        let packet = match Dhcp6Packet::decode(&datagram.payload) {
            Ok(packet) => packet,
            Err(problem) => {
                tracing::debug!(client = %datagram.source, error = %problem, "dropping a DHCPv6 packet");
                return counter!(DROPPED, "reason" => problem.label()).increment(1);
            }
        };
        let arrival = Arrival {
            source: datagram.source,
            destination: datagram.destination,
            frame_source: datagram.frame_source,
            link,
        };
        let decision = self.decide(&packet, &arrival);
        if matches!(decision, Ok(_) | Err(Silence::UnknownClient))
            && let Some(request) = self.boot_request(&packet, &arrival)
        {
            self.dhcp.options().recorder.note_unknown(request);
        }
        let request = Request {
            socket: Arc::clone(socket),
            datagram,
            kind: packet.message.kind,
            mac: client::mac(&packet, &arrival),
            visit,
        };
        match decision {
            Ok(answer) if answer.subnet_options.templates().next().is_some() => {
                self.answer_after_rendering(answer, request);
            }
            Ok(answer) => self.carry_out(answer, Vec::new(), &request),
            Err(silence) => {
                self.note_silence(silence, &packet);
                request.count(silence.label());
            }
        }
    }

    fn decide(&self, packet: &Dhcp6Packet, arrival: &Arrival) -> Result<Dhcp6Decision, Silence> {
        let (cluster, options) = (&self.cluster, self.dhcp.options());
        let peers = cluster.peers();
        let is_live = |node: NodeId| {
            peers
                .iter()
                .any(|peer| peer.id == node && peer.live && !peer.draining)
        };
        let is_draining = cluster.is_draining();
        let is_healthy = self.is_healthy();
        let virtual_ips = &options.virtual_ips;
        cluster.read(|state: &State| {
            let boot_servers = BootServers {
                files: LoaderFiles {
                    node: cluster.node_id(),
                    live: &is_live,
                    holds: &|node, sha256| cluster.holds(node, sha256),
                    lacks: &|name| self.dhcp.lacks_loader(name),
                },
                boot_port: options.boot_port,
                is_usable: &|address| options.serves_firmware_at(state, address.into()),
                holder_lacks: &|address, name| virtual_ips.holder_lacks(address.into(), name),
            };
            decide(
                state,
                packet,
                arrival,
                &NodeStatus {
                    is_healthy,
                    is_draining,
                    peers_on_link: &|subnet| self.peers.on_link_of(subnet),
                    boot_servers,
                },
            )
        })
    }

    /// Renders in a task of its own, so that a slow template delays only the clients that need it.
    fn answer_after_rendering(self: &Arc<Self>, answer: Dhcp6Decision, request: Request) {
        let Ok(permit) = Arc::clone(&self.rendering).try_acquire_owned() else {
            return request.count("overloaded");
        };
        let service = Arc::clone(self);
        tokio::spawn(async move {
            let rendered = service.render(&answer, request.mac).await;
            service.carry_out(answer, rendered, &request);
            drop(permit);
        });
    }

    async fn render(
        &self,
        answer: &Dhcp6Decision,
        mac: Option<Mac>,
    ) -> Vec<Result<String, String>> {
        let (node, nodes) = template::nodes_for(&self.cluster, Some(answer.address.into()));
        let jobs: Vec<RenderJob> = self.cluster.read(|state| {
            let context = RenderContext {
                machine: mac.and_then(|mac| state.machine_with_mac(mac)),
                node,
                nodes,
                // No machine token: anybody can read DHCP packets.
                token: None,
                client: Some(answer.address.into()),
            };
            let templates = answer.subnet_options.templates();
            templates
                .map(|text| RenderJob::text(state, &context, text))
                .collect()
        });
        let rendered = template::on_pool(move || template::run_all(jobs)).await;
        let texts = rendered.unwrap_or_default().into_iter();
        texts
            .map(|text| text.map_err(|problem| problem.to_string()))
            .collect()
    }

    fn carry_out(
        &self,
        mut answer: Dhcp6Decision,
        rendered: Vec<Result<String, String>>,
        request: &Request,
    ) {
        let address = answer.address;
        let problems = answer
            .subnet_options
            .add_to(&mut answer.reply.message.options, rendered);
        if !problems.is_empty() && self.lacking_options.note(address) {
            tracing::warn!(%address, error = ?problems, "a DHCPv6 reply lacks options of its subnet6");
        }
        // Before the reply, because the next request could otherwise be noted first.
        if let Some(grant) = answer.grant_by_duid
            && self.copied_duids.lock().note(grant, Instant::now())
        {
            tracing::warn!(%address, "two hosts with one DUID renew this address; `muster doctor` names them");
        }
        if let Err(error) = request.send(&answer.reply) {
            tracing::debug!(address = %request.datagram.source, %error, "cannot send a DHCPv6 reply");
            return request.count("send_failed");
        }
        if let Some((machine, step)) = answer.step {
            self.dhcp
                .options()
                .recorder
                .note(machine, step, request.visit);
        }
        if let Some(alert @ AlertKind::AddressDeclined { .. }) = answer.alert
            && self.declined.note(address)
        {
            tracing::warn!(%address, "a DHCPv6 client has found its address in use; look for two NICs with one MAC");
            tokio::spawn(alert::raise(self.cluster.clone(), alert));
        }
        request.count(answer.reply.message.kind.label());
    }

    /// The Solicit of boot firmware, as the list of unknown machines would have it.
    fn boot_request(&self, packet: &Dhcp6Packet, arrival: &Arrival) -> Option<BootRequest> {
        client::firmware(&packet.message.options)
            .filter(|_| packet.message.kind == MessageType::Solicit)?;
        let mac = client::mac(packet, arrival)?;
        self.cluster.read(|state| {
            let subnet = client::subnet(state, packet, arrival)?;
            let network = subnet.address_of(mac).into();
            let (address, stage) = match subnet.mode == Subnet6Mode::KnownOnly {
                true => (None, BootStage::Refused),
                false => (Some(network), BootStage::Dhcp),
            };
            Some(BootRequest {
                mac,
                address,
                network,
                stage,
            })
        })
    }

    fn note_silence(&self, silence: Silence, packet: &Dhcp6Packet) {
        if silence != Silence::NoSubnet {
            return;
        }
        self.cluster
            .read(|state| match client::link(state, packet) {
                Dhcp6ClientLink::Addressed(address) => {
                    self.unknown_links.note(address);
                }
                Dhcp6ClientLink::Unlisted(mut interface) => {
                    interface
                        .interface_id
                        .take_if(|id| id.0.len() > INTERFACE_ID_MAX);
                    self.unlisted_relays.note(interface);
                }
                Dhcp6ClientLink::Own | Dhcp6ClientLink::Listed(_) => {}
            });
    }
}
