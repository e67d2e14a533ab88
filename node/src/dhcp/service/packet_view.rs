//! What this node knows about a packet before it decides: the client, the nodes that can answer, and the
//! order in which they do. Each is looked up when it is first needed, and only once.

use std::cell::OnceCell;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Instant;

use dhcproto::v4::MessageType;
use muster_storage::model::{NodeId, Subnet, Timestamp};
use muster_storage::state::{Claim, Classified, State};

use super::triage::Stage;
use super::{Asked, DhcpService};
use crate::dhcp::decide::{PeerView, subnet_of};
use crate::dhcp::offers::{ClientHash, client_hash};
use crate::dhcp::rank;

/// What this node knows of the cluster. It is read once for each batch of packets.
pub(super) struct ClusterView {
    pub now: Timestamp,
    quorum: bool,
    serves_alone: bool,
    caught_up: bool,
    /// Peers that are live, and neither about to stop nor left behind.
    pub live: Vec<NodeId>,
    /// Whether this node is about to stop, or left behind.
    answers_last: bool,
}

impl DhcpService {
    pub(super) fn cluster_view(&self) -> ClusterView {
        let quorum = self.cluster.has_quorum();
        ClusterView {
            now: self.cluster.now(),
            quorum,
            serves_alone: !quorum && self.cluster.may_serve_reservations_alone(),
            caught_up: self.cluster.caught_up_once(),
            answers_last: self.cluster.is_draining() || self.cluster.is_left_behind(),
            live: self.live.borrow().iter().copied().map(NodeId).collect(),
        }
    }
}

/// One packet, in one state of the cluster.
pub(super) struct PacketView<'a> {
    service: &'a DhcpService,
    pub state: &'a State,
    pub cluster_view: &'a ClusterView,
    pub asked: Asked<'a>,
    pub classified: Classified<'a>,
    client: OnceCell<Option<ClientHash>>,
    servers: OnceCell<Vec<NodeId>>,
}

impl<'a> PacketView<'a> {
    pub fn new(
        service: &'a DhcpService,
        state: &'a State,
        cluster_view: &'a ClusterView,
        asked: Asked<'a>,
    ) -> Self {
        Self {
            service,
            state,
            cluster_view,
            classified: Classified::from(&asked.request.client),
            asked,
            client: OnceCell::new(),
            servers: OnceCell::new(),
        }
    }

    /// The hash of the client's key. It uses the first subnet of the client's link, so that all nodes get the same
    /// hash.
    pub fn client(&self) -> Option<ClientHash> {
        *self.client.get_or_init(|| {
            let client = &self.asked.request.client;
            let subnet = self.state.subnets_of_link(&client.link).next()?;
            let key = self.state.client_key(client, subnet)?;
            Some(client_hash(&key))
        })
    }

    /// The nodes that can answer: live members with an identifier on the client's link. If a relay sent the
    /// packet, any identifier will do, because a relay reaches all nodes.
    pub fn servers(&self) -> &[NodeId] {
        self.servers.get_or_init(|| {
            let request = self.asked.request;
            let subnets = || self.state.subnets_of_link(&request.client.link);
            let relayed = request.relayed() && subnets().next().is_some();
            let on_link = |address: &Ipv4Addr| {
                relayed || subnets().any(|subnet| subnet.cidr.contains(address))
            };
            let live = &self.cluster_view.live;
            self.state
                .servers()
                .filter(|member| {
                    member.id == self.service.node
                        || (live.contains(&member.id) && !self.is_unreachable(member))
                })
                .filter(|member| member.identifiers.iter().any(on_link))
                .map(|member| member.id)
                .collect()
        })
    }

    /// This node's place in the order of those that can answer. A node that is about to stop, left behind or unreachable
    /// comes last.
    pub fn rank(&self) -> Option<u32> {
        let sender = self.asked.request.sender();
        let servers = self.servers();
        let rank = rank::rank(sender, self.chosen(), servers, self.service.node);
        let own = self.state.member(self.service.node);
        match self.cluster_view.answers_last || own.is_some_and(|own| self.is_unreachable(own)) {
            true => rank.map(|rank| rank.max(rank::last(servers))),
            false => rank,
        }
    }

    /// Whether the client would get no boot files from a node. Without a virtual IP, it loads them from the node that answers.
    fn is_unreachable(&self, member: &muster_storage::model::Member) -> bool {
        let client = &self.asked.request.client;
        if !client.boots {
            return false;
        }
        let on_link = self
            .state
            .subnets_of_link(&client.link)
            .find_map(|subnet| member.address_in(&subnet.cidr));
        self.service
            .cluster
            .unreachable_addresses()
            .contains(on_link.map_or(member.address, Into::into))
    }

    /// The node that answers first.
    pub fn first(&self) -> Option<NodeId> {
        let sender = self.asked.request.sender();
        rank::first(sender, self.chosen(), self.servers())
    }

    /// The node that the client already deals with: the one that it names as its server, or that gave it its
    /// address.
    fn chosen(&self) -> Option<NodeId> {
        let request = self.asked.request;
        let named = request.server_id;
        if let Some(known) = named.and_then(|named| self.state.identifier(named)) {
            return Some(known.node);
        }
        let address = match request.ciaddr.is_unspecified() {
            true => request.client.requested?,
            false => request.ciaddr,
        };
        self.state.lease(address).map(|record| record.object.node)
    }

    /// Calls `then` with the view that `decide` needs.
    pub fn view<T>(&self, stage: Stage, then: impl FnOnce(&PeerView<'_>) -> T) -> T {
        let Asked {
            request,
            hash,
            rendered,
            holder_is_alive,
        } = self.asked;
        let (node, cluster_view) = (self.service.node, self.cluster_view);
        let client = self.client().unwrap_or_default();
        let now = Instant::now();
        // Which node gives out which address matters only for a new address.
        let (first, servers) = match request.kind {
            MessageType::Discover => (self.first(), self.servers()),
            _ => (None, &[][..]),
        };
        let (offered, again) = {
            let recent = self.service.recent();
            let again = recent.was_retransmitted(hash, now);
            (recent.offered_to(client, now), again)
        };
        let has_short_lease =
            cluster_view.serves_alone && self.service.recent().has_short_lease(request.ciaddr, now);
        let view = PeerView {
            node,
            identifier: None,
            address: Ipv4Addr::UNSPECIFIED,
            virtual_ip: None,
            holder_lacks: &|_| false,
            boot_port: self.service.options.boot_port,
            quorum: cluster_view.quorum,
            serves_alone: cluster_view.serves_alone,
            has_short_lease,
            caught_up: cluster_view.caught_up,
            confirmed: stage == Stage::CaughtUp,
            insist: stage > Stage::First,
            again,
            holder_is_alive,
            live: &|it| it == node || cluster_view.live.contains(&it),
            holds: &|node, sha256| self.service.cluster.holds(node, sha256),
            lacks: &|name| self.service.loaders.lack(name),
            claim: &|address| {
                let recent = self.service.recent();
                if recent.offered_to_other(address, client, now) {
                    return Claim::Offered;
                }
                match rank::first(&address.octets(), None, servers) {
                    owner if owner == first => Claim::None,
                    owner if owner == Some(node) => Claim::Own,
                    _ => Claim::Peer,
                }
            },
            offered,
            render: &|text| {
                let rendered = rendered.get(text).cloned();
                rendered
                    .unwrap_or_else(|| Err("the option changed while it was rendered".to_owned()))
            },
        };
        let subnet = subnet_of(
            self.state,
            request,
            &self.classified,
            &view,
            cluster_view.now,
        );
        let identifier = subnet.and_then(|subnet| self.identifier(subnet));
        let advertised = match self.service.options.advertise {
            IpAddr::V4(address) => Some(address),
            IpAddr::V6(_) => None,
        };
        // A client on our link reaches us at our address there. Behind a relay, it needs the advertised one.
        let address = match (request.relayed(), identifier, advertised) {
            (false, Some(on_link), _) => on_link,
            (_, _, Some(advertised)) => advertised,
            (_, identifier, None) => identifier.unwrap_or(Ipv4Addr::UNSPECIFIED),
        };
        let virtual_ip = self.virtual_ip(address);
        then(&PeerView {
            identifier,
            address,
            virtual_ip,
            holder_lacks: &|name| {
                virtual_ip.is_some_and(|it| {
                    self.service
                        .options
                        .virtual_ips
                        .holder_lacks(it.into(), name)
                })
            },
            ..view
        })
    }

    /// The virtual IP that the client reaches, if a node holds it: the one on its link. Behind a relay it can also
    /// be the one that the relay has asked, or the one beside `own`.
    fn virtual_ip(&self, own: Ipv4Addr) -> Option<Ipv4Addr> {
        let (state, request, options) = (self.state, self.asked.request, &self.service.options);
        let all = state.virtual_ipv4s();
        let asked = || {
            all.iter()
                .find(|it| it.addr() == request.arrival.destination)
        };
        let beside = || all.iter().find(|it| it.contains(&own));
        let far = || {
            asked()
                .or_else(beside)
                .filter(|_| request.relayed())
                .map(|it| it.addr())
        };
        let address = state.virtual_ip_on(&request.client.link).or_else(far)?;
        options
            .serves_firmware_at(state, address.into())
            .then_some(address)
    }

    /// The registered address or virtual IP from which this node answers: the one that the packet was sent to, or else one
    /// on the client's subnet, or else one on another subnet of the same link.
    fn identifier(&self, subnet: &Subnet) -> Option<Ipv4Addr> {
        let request = self.asked.request;
        let own = &self.state.member(self.service.node)?.identifiers;
        if own.contains(&request.arrival.destination)
            || self.state.is_virtual_ip(request.arrival.destination)
        {
            return Some(request.arrival.destination);
        }
        let here = || {
            let link = request.arrival.link.iter();
            link.copied().filter(|address| own.contains(address))
        };
        here()
            .find(|address| subnet.cidr.contains(address))
            .or_else(|| {
                let link = &request.client.link;
                here().find(|it| request.relayed() || self.state.subnet_with(link, *it).is_some())
            })
    }
}
