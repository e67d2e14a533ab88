//! Explains why a client gets an address or none: how this node would answer it now, and which of its requests the
//! nodes refused recently.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::{Duration, Instant};

use bytes::{BufMut as _, Bytes, BytesMut};
use dhcproto::v4::MessageType;
use muster_site::node::About;
use muster_storage::command::DhcpClient;
use muster_storage::model::NodeId;
use muster_storage::state::{Grant, State};
use serde_json::{Map, Value, json};
use tokio::sync::broadcast::error::RecvError;

use super::Reason;
use super::packet_view::{ClusterView, PacketView};
use super::triage::Stage;
use super::{Asked, DhcpService, Exchange};
use crate::dhcp::decide::{DhcpAction, choice, decide};
use crate::dhcp::metrics::label;
use crate::dhcp::no_boot_file;
use crate::dhcp::refusals::{DhcpRefusal, Refused};
use crate::dhcp::rendering::Rendered;
use crate::dhcp::request::{Arrival, Relay, Request};

/// First byte of a message to peers. It tells these messages from other gossip.
const TAG: u8 = 0xd6;
const QUESTION: u8 = 1;
const ANSWER: u8 = 2;

/// How long to wait for the peers.
const PEER_TIMEOUT: Duration = Duration::from_millis(500);

/// A question to all peers about what they refused, or an answer to one.
fn message(kind: u8, number: u64, body: &impl serde::Serialize) -> Bytes {
    let mut bytes = BytesMut::new();
    bytes.put_u8(TAG);
    bytes.put_u8(kind);
    bytes.put_u64(number);
    // These types always serialize to JSON.
    bytes.put_slice(&serde_json::to_vec(body).unwrap_or_default());
    bytes.freeze()
}

fn read(bytes: &[u8]) -> Option<(u8, u64, &[u8])> {
    let [TAG, kind, rest @ ..] = bytes else {
        return None;
    };
    let (number, body) = rest.split_first_chunk::<8>()?;
    Some((*kind, u64::from_be_bytes(*number), body))
}

impl DhcpService {
    pub(super) fn note_refusal(&self, exchange: &Exchange, refused: Refused) {
        let mut refusals = self.refusals();
        refusals.note(&exchange.request, refused, Instant::now());
    }

    /// Remembers what a client lacks although it is not refused: a boot file, or the address of its switch port.
    pub(super) fn note_shortfalls(&self, packet: &PacketView<'_>, action: &DhcpAction) {
        let request = packet.asked.request;
        if request.kind != MessageType::Discover {
            return;
        }
        if let Some(why) = no_boot_file::explain(request, action) {
            self.refusals()
                .note_no_boot_file(request, why, Instant::now());
        }
        if request.relay.is_some()
            && let Some(port) = packet
                .state
                .taken_port(&packet.classified, packet.cluster_view.now)
        {
            let taken = Refused::PortTaken(port.lease.object.address);
            self.refusals().note(request, taken, Instant::now());
        }
    }

    /// Answers a peer's query for refusals. Returns false if the message is about something else.
    pub fn answer_peer(&self, bytes: &[u8]) -> bool {
        let Some((kind, number, body)) = read(bytes) else {
            return false;
        };
        if kind == QUESTION
            && let Ok(about) = serde_json::from_slice::<About>(body)
        {
            let told = self.own_refusals(about);
            self.cluster.gossip(message(ANSWER, number, &told));
        }
        true
    }

    /// The refusals that this node remembers. It tries their clients again, because the site may have changed since.
    fn own_refusals(&self, about: About) -> Vec<DhcpRefusal> {
        let mut refusals = self.refusals().about(about, Instant::now());
        for refusal in &mut refusals {
            let Some(client) = refusal.client.take() else {
                continue;
            };
            let now = self.would_answer(&client);
            // With these reasons, a peer or another DHCP server has an address for the client.
            let is_left_to_others = [Reason::LeftToPeer, Reason::NotForProxy]
                .into_iter()
                .any(|reason| now["reason"] == reason.label());
            refusal.resolved = now["address"].is_string() || is_left_to_others;
            refusal.subnets = serde_json::from_value(now["subnets"].clone()).unwrap_or_default();
        }
        refusals
    }

    /// The refusals that this node and its live peers remember, and the peers that did not answer.
    pub async fn refused(&self, about: About) -> (Vec<(NodeId, DhcpRefusal)>, Vec<NodeId>) {
        let own = self.own_refusals(about);
        let mut found: Vec<_> = own.into_iter().map(|it| (self.node, it)).collect();
        let peers = self.live.borrow().clone();
        let mut unheard: BTreeSet<NodeId> = peers.into_iter().map(NodeId).collect();
        let mut gossips = self.cluster.gossips();
        let (number, _) = uuid::Uuid::new_v4().as_u64_pair();
        self.cluster.gossip(message(QUESTION, number, &about));
        let end = tokio::time::Instant::now() + PEER_TIMEOUT + self.cluster.latency().round_trip;
        while !unheard.is_empty() {
            let (from, bytes) = match tokio::time::timeout_at(end, gossips.recv()).await {
                Ok(Ok(heard)) => heard,
                Ok(Err(RecvError::Lagged(_))) => continue,
                Ok(Err(RecvError::Closed)) | Err(_) => break,
            };
            let told = match read(&bytes) {
                Some((ANSWER, of, body)) if of == number => {
                    serde_json::from_slice::<Vec<DhcpRefusal>>(body)
                }
                _ => continue,
            };
            if unheard.remove(&from) {
                let told = told.unwrap_or_default();
                found.extend(told.into_iter().map(|it| (from, it)));
            }
        }
        found.sort_by_key(|(_, refusal)| refusal.secs_ago);
        (found, unheard.into_iter().collect())
    }

    /// How this node would answer a DISCOVER of this client now. Writes and offers nothing.
    pub fn would_answer(&self, client: &DhcpClient) -> Value {
        let cluster_view = self.cluster_view();
        self.cluster
            .read(|state| self.would_answer_in(state, &cluster_view, client))
    }

    fn would_answer_in(
        &self,
        state: &State,
        cluster_view: &ClusterView,
        client: &DhcpClient,
    ) -> Value {
        let mut answer = Map::new();
        let mut add = |name: &str, value: Value| answer.insert(name.to_owned(), value);
        add("mac", client.mac.map(|mac| mac.to_string()).into());
        let own = state.member(self.node).map(|member| &member.identifiers);
        let own: &[Ipv4Addr] = own.map_or(&[], Vec::as_slice);
        let here: Vec<Ipv4Addr> = own
            .iter()
            .copied()
            .filter(|address| state.subnet_with(&client.link, *address).is_some())
            .collect();
        let on_link = !here.is_empty();
        let addresses = if on_link { &here } else { own };
        let Some(request) = simulated_discover(client.clone(), addresses, on_link) else {
            return Value::Object(answer);
        };
        let name = |node: NodeId| match state.member(node) {
            Some(member) => member.name.clone(),
            None => node.to_string(),
        };
        let rendered = Rendered::default();
        let asked = Asked {
            request: &request,
            hash: 0,
            rendered: &rendered,
            holder_is_alive: false,
        };
        let packet = PacketView::new(self, state, cluster_view, asked);
        let first = packet.first();
        add("node", name(self.node).into());
        add("first", first.map(name).into());
        let stage = match first == Some(self.node) {
            true => Stage::First,
            false => Stage::InTurn,
        };
        let (action, offer) = packet.view(stage, |view| {
            (
                decide(state, &request, view, cluster_view.now),
                choice(state, &packet.classified, view, cluster_view.now),
            )
        });
        let subnets = state.subnets_of_link(&client.link);
        let link: Vec<&str> = subnets.map(|subnet| subnet.name.as_str()).collect();
        add("subnets", json!(link));
        match action {
            DhcpAction::Reply(reply) => {
                add("outcome", label(reply.kind).into());
                add("address", reply.yiaddr.to_string().into());
                add("lease_secs", reply.lease_secs.into());
                let why = offer.as_ref().map(|offer| {
                    if state.has_blocked_reservation(&request.client) {
                        Reason::ReservationBlocked.explain()
                    } else {
                        explain(offer.rule)
                    }
                });
                add("rule", offer.map(|offer| rule(offer.rule)).into());
                add("why", why.into());
            }
            DhcpAction::Silent(reason) => {
                add("outcome", "silence".into());
                add("reason", reason.label().into());
                add("why", reason.explain().into());
            }
            DhcpAction::TakeOver(takeover) => {
                add("outcome", "pending".into());
                add("address", takeover.address.to_string().into());
                let why = "the client would take over the address of its switch port, unless the holder answers";
                add("why", why.into());
            }
            DhcpAction::Confirm | DhcpAction::Propose(_) => {
                add("outcome", "pending".into());
                add("why", "this node would ask a quorum first".into());
            }
        }
        Value::Object(answer)
    }
}

/// A made-up DISCOVER of a client, as it would arrive at a node with these addresses: on their link, or else through a
/// relay. None if the client has no link.
fn simulated_discover(client: DhcpClient, own: &[Ipv4Addr], on_link: bool) -> Option<Request> {
    let link = *client.link.first()?;
    let mut chaddr = [0; 16];
    let mac = client.mac.map(|mac| mac.0).unwrap_or_default();
    for (to, from) in chaddr.iter_mut().zip(mac) {
        *to = from;
    }
    let hlen = if client.mac.is_some() { 6 } else { 0 };
    let option = client.relay.as_ref().map(|relay| relay.0.as_slice());
    let giaddr = match on_link {
        true => Ipv4Addr::UNSPECIFIED,
        false => link,
    };
    Some(Request {
        kind: MessageType::Discover,
        htype: 1,
        hlen,
        chaddr,
        xid: 0,
        flags: 0,
        ciaddr: Ipv4Addr::UNSPECIFIED,
        giaddr,
        server_id: None,
        parameters: Vec::new(),
        max_size: None,
        firmware: None,
        ipxe_fetches_by_http: true,
        architecture: None,
        machine_id: None,
        fqdn: None,
        relay: option.and_then(|option| Relay::read(option).ok()),
        rapid_commit: false,
        subnet_selection: None,
        client,
        arrival: Arrival {
            link: own.into(),
            source: SocketAddrV4::new(giaddr, 68),
            destination: Ipv4Addr::BROADCAST,
            boot_server: false,
        },
    })
}

fn rule(rule: Grant) -> &'static str {
    match rule {
        Grant::Reservation => "reservation",
        Grant::Binding => "binding",
        Grant::Previous => "previous address",
        Grant::Requested => "requested",
        Grant::Pool => "pool",
    }
}

fn explain(rule: Grant) -> &'static str {
    match rule {
        Grant::Reservation => "the address is reserved for this client",
        Grant::Binding => "the client has this address now",
        Grant::Previous => "the client had this address before, and it is free again",
        Grant::Requested => "the address is free, and the client asked for it or was offered it",
        Grant::Pool => "the address is free, and the first choice for this client in the pool",
    }
}
