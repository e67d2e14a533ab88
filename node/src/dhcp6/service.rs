//! Answers one packet: decodes it, decides, replies, and records what happened.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::{Duration, Instant};

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_site::unknown_machines::{BootRequest, BootStage};
use muster_storage::model::{AlertKind, Subnet6Mode};
use muster_storage::{NodeId, State};
use parking_lot::Mutex;

use super::boot_url::BootServers;
use super::client::{self, Arrival};
use super::decide::{Answer, NodeStatus, Silence, decide};
use super::message::{MessageType, Packet};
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

/// Describes the metrics.
pub fn describe() {
    describe_counter!(
        OUTCOMES,
        "DHCPv6 requests by type and outcome: advertise, reply, send_failed, or the reason for silence (not_a_request, \
         unicast, no_client_id, invalid, other_server, no_subnet, unknown_client, nothing_to_confirm, draining)"
    );
    describe_counter!(
        DROPPED,
        "DHCPv6 packets that cannot be read, by reason: truncated, too_many_relays, bad_relay, unknown_type"
    );
}

/// Addresses that were noted lately, with the time. It has a limited size.
#[derive(Default)]
struct RecentAddresses(Mutex<BTreeMap<Ipv6Addr, Instant>>);

impl RecentAddresses {
    /// Returns whether the address is new, and there was room for it.
    fn note(&self, address: Ipv6Addr, memory: Duration, most: usize) -> bool {
        let mut recent = self.0.lock();
        recent.retain(|_, noted| noted.elapsed() < memory);
        let is_new = recent.len() < most && !recent.contains_key(&address);
        if is_new {
            recent.insert(address, Instant::now());
        }
        is_new
    }
}

/// What all sockets of the node share.
pub struct Service {
    cluster: Cluster,
    /// Has the options of the node, and knows its loader directory.
    dhcp: dhcp::Server,
    pub peers: ListeningPeers,
    declined: RecentAddresses,
    unknown_links: RecentAddresses,
}

impl Service {
    /// A service that has seen no packet yet.
    pub fn new(cluster: Cluster, dhcp: dhcp::Server) -> Self {
        Self {
            cluster,
            dhcp,
            peers: ListeningPeers::default(),
            declined: RecentAddresses::default(),
            unknown_links: RecentAddresses::default(),
        }
    }

    /// Whether this node has a quorum, keeps up with it, and is not about to stop.
    pub fn is_healthy(&self) -> bool {
        self.cluster.has_quorum() && !self.cluster.is_left_behind() && !self.cluster.is_draining()
    }

    /// The link addresses that relays have named lately, and that are in no IPv6 subnet.
    pub fn unknown_links(&self) -> Vec<Ipv6Addr> {
        let recent = self.unknown_links.0.lock().clone();
        let recent = recent
            .into_iter()
            .filter(|(_, noted)| noted.elapsed() < UNKNOWN_LINK_MEMORY);
        self.cluster.read(|state| {
            let addresses = recent.map(|(address, _)| address);
            addresses
                .filter(|address| state.subnet6_with(*address).is_none())
                .collect()
        })
    }

    /// Handles a packet. `link` has the addresses of the interface on which it came.
    pub fn handle(&self, socket: &ServerSocket, datagram: &Datagram, link: Vec<Ipv6Addr>) {
        let visit = Visit {
            protocol: Protocol::Dhcp,
            began: Instant::now(),
        };
        let packet = match Packet::decode(&datagram.payload) {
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
        let outcome = match decision {
            Ok(answer) => self.carry_out(answer, socket, datagram, visit),
            Err(silence) => {
                self.note_silence(silence, &packet);
                silence.label()
            }
        };
        let kind = packet.message.kind.label();
        let mac = client::mac(&packet, &arrival).map(tracing::field::display);
        tracing::debug!(kind, mac, client = %datagram.source, outcome, "DHCPv6 request");
        counter!(OUTCOMES, "type" => kind, "outcome" => outcome).increment(1);
    }

    fn decide(&self, packet: &Packet, arrival: &Arrival) -> Result<Answer, Silence> {
        let (cluster, options) = (&self.cluster, self.dhcp.options());
        let peers = cluster.peers();
        let is_live = |node: NodeId| {
            peers
                .iter()
                .any(|peer| peer.id == node && peer.live && !peer.draining)
        };
        let is_draining = cluster.is_draining();
        let is_healthy = self.is_healthy();
        let virtual_ips = &options.service_addresses;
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

    /// Returns the outcome for the metrics.
    fn carry_out(
        &self,
        answer: Answer,
        socket: &ServerSocket,
        request: &Datagram,
        visit: Visit,
    ) -> &'static str {
        let port = if answer.reply.relays.is_empty() {
            CLIENT_PORT
        } else {
            SERVER_PORT
        };
        let bytes = answer
            .reply
            .encode()
            .ok_or(std::io::ErrorKind::InvalidData.into());
        if let Err(error) = bytes.and_then(|bytes| socket.reply(request, port, &bytes)) {
            tracing::debug!(address = %request.source, %error, "cannot send a DHCPv6 reply");
            return "send_failed";
        }
        if let Some((machine, step)) = answer.step {
            self.dhcp.options().recorder.note(machine, step, visit);
        }
        if let Some(alert @ AlertKind::AddressDeclined { address, .. }) = answer.alert
            && self.declined.note(address, ALERT_PAUSE, ALERTS_MAX)
        {
            tracing::warn!(%address, "a DHCPv6 client has found its address in use; look for two NICs with one MAC");
            tokio::spawn(alert::raise(self.cluster.clone(), alert));
        }
        answer.reply.message.kind.label()
    }

    /// The Solicit of boot firmware, as the list of unknown machines would have it.
    fn boot_request(&self, packet: &Packet, arrival: &Arrival) -> Option<BootRequest> {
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

    fn note_silence(&self, silence: Silence, packet: &Packet) {
        if silence == Silence::NoSubnet
            && let Some(link) = client::relay_link(packet)
        {
            self.unknown_links
                .note(link, UNKNOWN_LINK_MEMORY, UNKNOWN_LINKS_MAX);
        }
    }
}
