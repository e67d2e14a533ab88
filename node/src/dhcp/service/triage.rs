//! What to do about a packet: answer it now, leave it to other nodes for a while, or render options first.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use dhcproto::v4::MessageType;
use muster_storage::Command;
use muster_storage::model::AlertKind;
use muster_storage::state::State;

use super::packet_view::{ClusterView, PacketView};
use super::{DhcpService, Exchange, offered};
use crate::alert;
use crate::dhcp::decide::{DhcpAction, Reason, decide_for, honoured};
use crate::dhcp::foreign::intruder;
use crate::dhcp::offers::{ClientHash, Notice};
use crate::dhcp::request::Request;
use crate::dhcp::{metrics, no_boot_file, rank, rendering};

/// What this node does about a packet.
pub(super) struct Decision {
    pub action: DhcpAction,
    /// How the reply is sent.
    pub path: Path,
    /// A hash of what identifies the client.
    pub client: Option<ClientHash>,
}

/// How a reply gets to the sender of the packet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Path {
    /// The address to answer from. If the packet was sent to an address of this node, it is that one.
    pub source: Ipv4Addr,
    /// Whether the reply leaves the network from which the packet came.
    pub leaves: bool,
}

impl Path {
    fn of(state: &State, request: &Request, identifier: Option<Ipv4Addr>) -> Self {
        let arrival = &request.arrival;
        let sender = match request.ciaddr.is_unspecified() {
            true => *arrival.source.ip(),
            false => request.ciaddr,
        };
        let near = || state.subnet_with(&arrival.link, sender).is_some();
        Self {
            source: match arrival.unicast() {
                true => arrival.destination,
                false => identifier.unwrap_or(Ipv4Addr::UNSPECIFIED),
            },
            leaves: request.relayed() || (arrival.unicast() && !near()),
        }
    }
}

impl Decision {
    /// The address that the action offers, or that it gives in reply to a DISCOVER at once (RFC 4039).
    fn offered(&self, kind: MessageType) -> Option<Notice> {
        match &self.action {
            DhcpAction::Reply(reply) => offered(reply, self.client),
            DhcpAction::Propose(Command::Bind(bind)) if kind == MessageType::Discover => {
                Some(Notice::Offered(bind.address, self.client?))
            }
            _ => None,
        }
    }
}

/// What happens to a packet that has just arrived.
pub(super) enum TriageVerdict {
    /// This node acts now.
    Now(Box<Decision>),
    /// Other nodes answer first. Decide again after this time.
    After(Duration),
    /// Options have to be rendered first.
    Render,
}

/// When a decision is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// At once. This node leaves to its peers what they answer or give out first.
    First,
    /// After the peers had time to answer, or if no peer has the packet.
    InTurn,
    /// The same, after this node has caught up with the cluster.
    CaughtUp,
}

impl DhcpService {
    /// Decides about a packet that has just arrived.
    pub(super) fn triage(
        &self,
        state: &State,
        cluster_view: &ClusterView,
        exchange: &Exchange,
    ) -> TriageVerdict {
        let packet = PacketView::new(self, state, cluster_view, exchange.asked());
        let request = &*exchange.request;
        let copy = self
            .recent()
            .is_retransmission(exchange.hash, exchange.received);
        self.note_choice(&packet, exchange.received);
        self.note_returned(state, exchange);
        self.note_external_lease(state, request);
        let boots_again = request.kind == MessageType::Discover && request.firmware.is_some();
        if boots_again || no_boot_file::has_no_loader(request) {
            // The node that answers notes it again, if it still holds.
            self.refusals().forget_no_boot_file(request);
        }
        let rank = packet.rank();
        if rank == Some(0) {
            self.alert_intruder(state, cluster_view, exchange);
        }
        // A retransmission means that the request or its answer was lost. Then every node that can answer does. All
        // nodes choose the same address, so several answers do no harm.
        let again = copy && matches!(request.kind, MessageType::Request | MessageType::Discover);
        let alone = again || self.only_here(exchange);
        match rank {
            Some(rank) if rank > 0 && !alone => {
                return TriageVerdict::After(rank::delay(rank, request.relayed()));
            }
            _ if rendering::needed(state, &packet.classified) => return TriageVerdict::Render,
            // A node without a rank has no identifier here either: `decide` says so.
            _ => {}
        }
        let stage = if alone { Stage::InTurn } else { Stage::First };
        let decision = self.evaluate_packet(&packet, exchange, stage);
        match decision.action {
            DhcpAction::Silent(Reason::LeftToPeer) => {
                TriageVerdict::After(rank::delay_of_all(cluster_view.live.len()))
            }
            _ => TriageVerdict::Now(Box::new(decision)),
        }
    }

    /// Notes that a client was promised its address without a write. As long as that holds, the
    /// address must not go to another client.
    fn note_promise(&self, state: &State, action: &DhcpAction) {
        if let DhcpAction::Reply(reply) = action
            && reply.kind == MessageType::Ack
            && let Some(secs) = reply.lease_secs
            && let Some(record) = state.lease(reply.yiaddr)
        {
            self.cluster.promise(&record.object, secs);
        }
    }

    /// Records that a client has returned an address, which ends earlier promises. Another node may do the write.
    fn note_returned(&self, state: &State, exchange: &Exchange) {
        let request = &*exchange.request;
        let address = match request.kind {
            MessageType::Release => Some(request.ciaddr),
            MessageType::Decline => request.client.requested,
            _ => None,
        };
        let lease = address.and_then(|address| state.lease(address));
        if let Some(lease) = lease.map(|record| &record.object)
            && state.is_of(lease, &request.client)
        {
            let ago = exchange.received.elapsed();
            self.cluster.end_promise(lease, ago);
        }
    }

    /// Whether no peer can have the packet: it came by unicast from its client, or from a relay
    /// that sends to this node alone.
    fn only_here(&self, exchange: &Exchange) -> bool {
        let request = &*exchange.request;
        if request.relayed() {
            return self
                .recent()
                .is_only_here(request.giaddr, exchange.received);
        }
        request.arrival.unicast()
    }

    /// A REQUEST by broadcast says which offer the client has accepted (RFC 2131 §4.3.2).
    fn note_choice(&self, packet: &PacketView<'_>, received: Instant) {
        let request = packet.asked.request;
        let (Some(named), Some(address)) = (request.server_id, request.client.requested) else {
            return;
        };
        if !request.ciaddr.is_unspecified() {
            // The client has an address and does not accept an offer.
            return;
        }
        let Some(client) = packet.client() else {
            return;
        };
        let mut recent = self.recent();
        if honoured(packet.state, request, named, packet.cluster_view.now) {
            recent.chose(client, address, received);
        } else {
            recent.forget_offers(client);
        }
    }

    /// Raises an alert about a DHCP server that should not be there.
    fn alert_intruder(&self, state: &State, cluster_view: &ClusterView, exchange: &Exchange) {
        let request = &*exchange.request;
        let Some((subnet, server)) = intruder(state, request, cluster_view.now) else {
            return;
        };
        metrics::foreign(&subnet.name);
        self.note_intruder(server, &subnet.name);
        if !self.alerts.lock().allows(server, exchange.received) {
            return;
        }
        let client = request.client.mac;
        tracing::warn!(
            interface = exchange.link.name,
            subnet = subnet.name,
            %server,
            mac = client.map(tracing::field::display),
            "a client chose another DHCP server, which is not a node of this cluster; if that server belongs there, \
             add it to the subnet's foreign_servers"
        );
        let trouble = AlertKind::ForeignServer {
            subnet: subnet.name.clone(),
            server,
            client,
        };
        tokio::spawn(alert::raise(self.cluster.clone(), trouble));
    }

    /// Decides about a packet by the present state.
    pub(super) fn evaluate(&self, exchange: &Exchange, stage: Stage) -> Decision {
        let cluster_view = self.cluster_view();
        self.cluster.read(|state| {
            let packet = PacketView::new(self, state, &cluster_view, exchange.asked());
            self.evaluate_packet(&packet, exchange, stage)
        })
    }

    fn evaluate_packet(
        &self,
        packet: &PacketView<'_>,
        exchange: &Exchange,
        stage: Stage,
    ) -> Decision {
        let request = &*exchange.request;
        let (action, path) = packet.view(stage, |view| {
            (
                decide_for(
                    packet.state,
                    request,
                    &packet.classified,
                    view,
                    packet.cluster_view.now,
                ),
                Path::of(packet.state, request, view.identifier),
            )
        });
        self.note_promise(packet.state, &action);
        self.note_shortfalls(packet, &action);
        let decision = Decision {
            action,
            path,
            client: packet.client(),
        };
        if let Some(offered) = decision.offered(exchange.request.kind) {
            // At once: the next client of the same batch must not get the same offer.
            self.recent().note(offered, Instant::now());
        }
        if let DhcpAction::Reply(reply) = &decision.action {
            self.probe(packet.state, exchange, reply);
        }
        decision
    }
}
