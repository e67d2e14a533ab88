//! Decides what to do with a request: RFC 2131 §4.3 and its table 4, under the rules of a cluster.
//!
//! It does no I/O. The service passes in the state, its view of the peers and the time, and carries out the [`DhcpAction`].
//! Whenever a reply could be wrong, the node stays silent.

mod confirm;
mod reason;
mod replies;
mod takeover;

use std::net::Ipv4Addr;

use dhcproto::v4::MessageType;
use muster_storage::command::{
    Bind, Command, DhcpClient, Effect, ProposalOutcome, Rejection, Traits,
};
use muster_storage::model::{Lease, LeaseState, NodeId, Sha256, Subnet, SubnetMode, Timestamp};
use muster_storage::state::{Claim, Classified, Grant, Offer, State};

use super::reply::{DhcpReply, Nak};
use super::request::Request;
use confirm::Confirmable;
pub use reason::Reason;
pub use takeover::Takeover;

/// What the service knows in addition to the state.
pub struct PeerView<'a> {
    /// This node.
    pub node: NodeId,
    /// This node's address on the client's link, for option 54. Only an address whose registration is committed may be
    /// used.
    pub identifier: Option<Ipv4Addr>,
    /// Where clients of this link fetch boot files from this node.
    pub address: Ipv4Addr,
    /// The virtual IP to which firmware is sent, if there is one.
    pub virtual_ip: Option<Ipv4Addr>,
    /// Whether its holder is known to lack a file in its directory of loaders.
    pub holder_lacks: &'a dyn Fn(&str) -> bool,
    /// Its HTTP boot port.
    pub boot_port: u16,
    /// Whether this node sees a leader that a quorum follows.
    pub quorum: bool,
    /// Whether it is in minority mode, and may serve reservations if the settings allow that.
    pub serves_alone: bool,
    /// Whether the address of the client has a short lease that this node has given.
    pub has_short_lease: bool,
    /// Whether this node has caught up with a leader at least once since it started.
    pub caught_up: bool,
    /// Whether this node has caught up by read-index since this packet arrived.
    pub confirmed: bool,
    /// Whether a member is live.
    pub live: &'a dyn Fn(NodeId) -> bool,
    /// Whether a member is known to hold the bytes of an artifact.
    pub holds: &'a dyn Fn(NodeId, &Sha256) -> bool,
    /// Whether this node's directory of loaders lacks a file.
    pub lacks: &'a dyn Fn(&str) -> bool,
    /// Who else may be about to offer an address.
    pub claim: &'a dyn Fn(Ipv4Addr) -> Claim,
    /// Whether this node may offer addresses from its peers' shares, because they had their turn.
    pub insist: bool,
    /// Whether the packet is a retransmission, so its client was not served at once.
    pub again: bool,
    /// Whether the device that holds the reservation of the client's switch port may be alive, so that it keeps it.
    pub holder_is_alive: bool,
    /// The address that is already on offer to this client.
    pub offered: Option<Ipv4Addr>,
    /// Renders an option's value that is a template.
    pub render: &'a dyn Fn(&str) -> Result<String, String>,
}

/// What to do.
#[derive(Clone, Debug, PartialEq)]
#[allow(clippy::large_enum_variant)] // Made for one packet and used up at once: a box would cost more.
pub enum DhcpAction {
    /// Send this.
    Reply(Box<DhcpReply>),
    /// Propose this. After the commit, [`conclude`] says what to send.
    Propose(Command),
    /// Catch up by read-index, then decide again with `confirmed`.
    Confirm,
    /// End the lease on the client's switch port. If its holder answers a probe, decide again with `holder_is_alive`.
    TakeOver(Takeover),
    /// Send nothing.
    Silent(Reason),
}

/// The state of the client that sent a REQUEST (RFC 2131 §4.3.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClientState {
    /// It takes an offer.
    Selecting(Ipv4Addr),
    /// It has rebooted and remembers an address.
    InitReboot(Ipv4Addr),
    /// It extends its lease, by unicast (RENEWING) or broadcast (REBINDING).
    Renewing(Ipv4Addr),
}

impl ClientState {
    fn address(self) -> Ipv4Addr {
        match self {
            Self::Selecting(address) | Self::InitReboot(address) | Self::Renewing(address) => {
                address
            }
        }
    }
}

/// What to do about `request`.
pub fn decide(state: &State, request: &Request, view: &PeerView<'_>, now: Timestamp) -> DhcpAction {
    decide_for(
        state,
        request,
        &Classified::from(&request.client),
        view,
        now,
    )
}

/// As [`decide`], for a caller that has asked about the `client` of the request before.
pub fn decide_for(
    state: &State,
    request: &Request,
    client: &Classified<'_>,
    view: &PeerView<'_>,
    now: Timestamp,
) -> DhcpAction {
    let Some(subnet) = subnet_of(state, request, client, view, now) else {
        return DhcpAction::Silent(Reason::UnknownSubnet);
    };
    if subnet.mode == SubnetMode::Off {
        return DhcpAction::Silent(Reason::Off);
    }
    if state.ignores(client, subnet) {
        return DhcpAction::Silent(Reason::Ignored);
    }
    let Some(own) = own_identifier(request, view) else {
        return DhcpAction::Silent(Reason::NoIdentifier);
    };
    let case = RequestCase {
        state,
        request,
        client,
        view,
        now,
        subnet,
        own,
    };
    if request.arrival.boot_server {
        return case.boot_server();
    }
    if subnet.mode == SubnetMode::Proxy {
        return case.proxy();
    }
    match request.kind {
        MessageType::Discover => case.discover(),
        MessageType::Request => case.request(),
        MessageType::Decline => case.decline(),
        MessageType::Release => case.release(),
        MessageType::Inform => case.inform(),
        _ => DhcpAction::Silent(Reason::Unsupported),
    }
}

/// What to send after the command that [`decide`] proposed is committed.
///
/// A quorum agreed on a rejection, so it may become a NAK. In SELECTING this happens only if the address is known to
/// belong to another client: about an address that was never ours, the node stays silent.
pub fn conclude(
    state: &State,
    request: &Request,
    outcome: &ProposalOutcome,
    view: &PeerView<'_>,
    now: Timestamp,
) -> Result<Option<DhcpReply>, Reason> {
    if !matches!(request.kind, MessageType::Request | MessageType::Discover) {
        return match outcome.result {
            Ok(_) => Ok(None),
            Err(_) => Err(Reason::NotHolder),
        };
    }
    let client = &Classified::from(&request.client);
    let subnet = subnet_of(state, request, client, view, now).ok_or(Reason::UnknownSubnet)?;
    let own = own_identifier(request, view).ok_or(Reason::NoIdentifier)?;
    let case = RequestCase {
        state,
        request,
        client,
        view,
        now,
        subnet,
        own,
    };
    match &outcome.result {
        Ok(Effect::Bound(lease)) => {
            let promised = state.promise(client, subnet);
            // Committed just now by the leader's clock, with room beyond the promise.
            Ok(Some(case.ack(lease, promised)))
        }
        Ok(_) => Err(Reason::Refused),
        // The client has released the address since, and waits for no answer.
        Err(Rejection::Stale { .. }) => Err(Reason::Stale),
        Err(_) => match case.client_state() {
            Some(ClientState::InitReboot(_) | ClientState::Renewing(_))
                if request.kind == MessageType::Request =>
            {
                Ok(Some(case.nak(Nak::NotForClient)))
            }
            Some(ClientState::Selecting(address)) if case.offer_is_lost(address) => {
                Ok(Some(case.nak(Nak::NotForClient)))
            }
            _ => Err(Reason::Refused),
        },
    }
}

/// The subnet that serves a client. If several share its link, it is the one with the address that the client has,
/// requests or will be offered, or else the first.
pub fn subnet_of<'a>(
    state: &'a State,
    request: &Request,
    client: &Classified<'_>,
    view: &PeerView<'_>,
    now: Timestamp,
) -> Option<&'a Subnet> {
    let link = &request.client.link;
    let mut subnets = state.subnets_of_link(link);
    let first = subnets.next()?;
    if subnets.next().is_none() {
        return Some(first);
    }
    let about = match request.kind {
        MessageType::Discover => choice(state, client, view, now).map(|offer| offer.address),
        _ if request.ciaddr.is_unspecified() => request.client.requested,
        _ => Some(request.ciaddr),
    };
    about
        .and_then(|address| state.subnet_with(link, address))
        .or(Some(first))
}

/// The address to offer. An earlier offer is repeated while its address is free, so that a retransmitted DISCOVER, here
/// or at a peer, does not hold two addresses for one client.
pub fn choice(
    state: &State,
    client: &Classified<'_>,
    view: &PeerView<'_>,
    now: Timestamp,
) -> Option<Offer> {
    let offer = state.offer(client, view.claim, now)?;
    if offer.rule != Grant::Pool || view.offered.is_none() {
        return Some(offer);
    }
    let again = DhcpClient {
        requested: view.offered,
        ..DhcpClient::clone(client)
    };
    state.offer(client.asking_as(&again), view.claim, now)
}

/// Option 54 of a reply: the relay's override (RFC 5107), or else this node's address.
fn own_identifier(request: &Request, view: &PeerView<'_>) -> Option<Ipv4Addr> {
    let relay = request.relay.as_ref().and_then(|relay| relay.server_id);
    relay.or(view.identifier)
}

/// Whether a server identifier belongs to this cluster: it is [`committed`], or it is the override that the relay of
/// this packet sent.
pub fn honoured(state: &State, request: &Request, identifier: Ipv4Addr, now: Timestamp) -> bool {
    let override_ = request.relay.as_ref().and_then(|relay| relay.server_id);
    committed(state, identifier, now) || override_ == Some(identifier)
}

/// Whether a server identifier belongs to a member, to a removed member whose leases may still be valid, or is a
/// virtual IP.
pub fn committed(state: &State, identifier: Ipv4Addr, now: Timestamp) -> bool {
    let known = state.identifier(identifier);
    known.is_some_and(|known| known.until.is_none_or(|until| until > now))
        || state.is_virtual_ip(identifier)
}

/// One request, with everything that the rules need.
struct RequestCase<'a> {
    state: &'a State,
    request: &'a Request,
    client: &'a Classified<'a>,
    view: &'a PeerView<'a>,
    now: Timestamp,
    subnet: &'a Subnet,
    own: Ipv4Addr,
}

impl RequestCase<'_> {
    /// RFC 2131 §4.3.1. Writes nothing: the address is decided when it is requested.
    fn discover(&self) -> DhcpAction {
        if self.view.quorum && !(self.view.caught_up || self.view.confirmed) {
            // This node's state may be stale: it could offer an address that is taken.
            return DhcpAction::Confirm;
        }
        if let Some(action) = self.take_over_port() {
            return action;
        }
        let Some(offer) = choice(self.state, self.client, self.view, self.now) else {
            if self.state.has_blocked_reservation(self.client) {
                return DhcpAction::Silent(Reason::ReservationBlocked);
            }
            let mut subnets = self.state.subnets_of_link(&self.request.client.link);
            let needs_reservation = subnets.all(|subnet| subnet.mode != SubnetMode::Full);
            return DhcpAction::Silent(match needs_reservation {
                true => Reason::NoReservation,
                false => Reason::NoAddress,
            });
        };
        let claim = match offer.rule {
            Grant::Pool => (self.view.claim)(offer.address),
            _ => Claim::None,
        };
        match claim {
            Claim::Peer | Claim::Offered if !self.view.insist => {
                return DhcpAction::Silent(Reason::LeftToPeer);
            }
            // If two clients are offered one address, one loses, and its ROM may give up. But offers expire, so a
            // client that retransmits gets such an offer rather than none.
            Claim::Offered if !self.view.again => return DhcpAction::Silent(Reason::AllOffered),
            _ => {}
        }
        if !self.view.quorum {
            // Offer only what this node can acknowledge without a write.
            return match self.confirmable(offer.address) {
                Confirmable::Yes(_, secs) | Confirmable::Reserved(secs) => {
                    self.send(self.offer(offer.address, secs))
                }
                Confirmable::No => DhcpAction::Silent(Reason::NoQuorum),
                Confirmable::Unchecked => self.check(),
            };
        }
        if self.request.rapid_commit && self.subnet.rapid_commit {
            return self.rapid_commit(offer.address);
        }
        self.send(self.offer(offer.address, offer.lease_secs))
    }

    /// Rapid commit (RFC 4039 §3): an ACK, with the write that it needs, instead of an OFFER.
    fn rapid_commit(&self, address: Ipv4Addr) -> DhcpAction {
        match self.confirmable(address) {
            Confirmable::Yes(lease, secs) => self.send(self.ack(lease, secs)),
            Confirmable::No | Confirmable::Reserved(_) => self.bind(address),
            Confirmable::Unchecked => self.check(),
        }
    }

    /// What the client of a REQUEST wants. A client that has an address and names a foreign server is renewing: some
    /// clients send more fields than they should, and this cluster may have replaced that server.
    fn client_state(&self) -> Option<ClientState> {
        let request = self.request;
        let has_address = !request.ciaddr.is_unspecified();
        match (request.server_id, request.client.requested) {
            (Some(_), Some(address)) if !(has_address && self.names_foreign_server()) => {
                Some(ClientState::Selecting(address))
            }
            (_, requested) if has_address => requested
                .is_none_or(|address| address == request.ciaddr)
                .then_some(ClientState::Renewing(request.ciaddr)),
            (None, Some(address)) => Some(ClientState::InitReboot(address)),
            _ => None,
        }
    }

    /// RFC 2131 §4.3.2.
    fn request(&self) -> DhcpAction {
        let Some(client_state) = self.client_state() else {
            return DhcpAction::Silent(Reason::Incomplete);
        };
        if self.names_foreign_server() && !matches!(client_state, ClientState::Renewing(_)) {
            return DhcpAction::Silent(Reason::ForeignServer);
        }
        match self.confirmable(client_state.address()) {
            Confirmable::Yes(lease, secs) => return self.send(self.ack(lease, secs)),
            Confirmable::Reserved(secs) if self.would_shorten(client_state, secs) => {
                return DhcpAction::Silent(Reason::NotCaughtUp);
            }
            Confirmable::Reserved(secs) => {
                return self.send(self.ack_of(client_state.address(), self.view.node, secs));
            }
            Confirmable::No => {}
            Confirmable::Unchecked => return self.check(),
        }
        if !self.view.quorum {
            return DhcpAction::Silent(Reason::NoQuorum);
        }
        match client_state {
            ClientState::Selecting(address) => self.bind(address),
            ClientState::InitReboot(address) => self.remembered(address, false),
            ClientState::Renewing(address) => self.remembered(address, true),
        }
    }

    /// Handles a client that believes it has `address` (RFC 2131 §4.3.2): binds the address if the client is right,
    /// sends a NAK if it is known to be wrong, and stays silent if nothing is known.
    ///
    /// A client that is `using` a free address keeps it, unless it has another one. It got the address from another
    /// server, or before the cluster's state was lost.
    fn remembered(&self, address: Ipv4Addr, using: bool) -> DhcpAction {
        let Some(key) = self.state.client_key(&self.request.client, self.subnet) else {
            return DhcpAction::Silent(Reason::UnknownClient);
        };
        let owed = self
            .state
            .offer(self.client, &|_| Claim::None, self.now)
            .filter(|offer| matches!(offer.rule, Grant::Reservation | Grant::Binding))
            .map(|offer| offer.address);
        if owed == Some(address) {
            return self.bind(address);
        }
        let known: Vec<&Lease> = self
            .state
            .leases_of(&key)
            .map(|record| &record.object)
            .filter(|lease| self.on_link(&lease.subnet))
            // Ignore addresses that were only offered to the client and found in use.
            .filter(|lease| lease.state != LeaseState::Declined || lease.address == address)
            .collect();
        let was_its_own = known
            .iter()
            .any(|lease| lease.address == address && lease.state != LeaseState::Declined);
        if owed.is_none() && was_its_own {
            return self.bind(address);
        }
        // What remains is a NAK, or silence for an unknown client. Both need an up-to-date state.
        if !self.view.confirmed {
            return DhcpAction::Confirm;
        }
        let client = &self.request.client;
        if using && owed.is_none() && self.state.would_bind(self.client, address, self.now) {
            return self.bind(address);
        }
        let has_it_from_another = self.request.server_id.is_some_and(|named| {
            let others = &self.subnet.foreign_servers;
            using && others.contains(&named)
        });
        if has_it_from_another {
            return DhcpAction::Silent(Reason::ForeignServer);
        }
        if owed.is_some() || !known.is_empty() || self.is_taken_over(address) {
            return self.send(self.nak(Nak::NotForClient));
        }
        if self.state.subnet_with(&client.link, address).is_none()
            && self.subnet.mode == SubnetMode::Full
        {
            return self.send(self.nak(Nak::NotForNetwork));
        }
        DhcpAction::Silent(Reason::UnknownClient)
    }

    /// Whether an address that was offered to this client was found in use, went to another client, or is held for one
    /// that released it. The client then gets a NAK: without one, firmware waits a minute before it sends a new
    /// DISCOVER.
    fn offer_is_lost(&self, address: Ipv4Addr) -> bool {
        let key = self.state.client_key(&self.request.client, self.subnet);
        self.state.lease(address).is_some_and(|record| {
            let lease = &record.object;
            let own = key.as_ref() == Some(&lease.client);
            !lease.free && (!own || lease.state == LeaseState::Declined)
        })
    }

    fn on_link(&self, name: &str) -> bool {
        let mut subnets = self.state.subnets_of_link(&self.request.client.link);
        subnets.any(|subnet| subnet.name == name)
    }

    /// RFC 2131 §4.3.3.
    fn decline(&self) -> DhcpAction {
        let (Some(address), Some(_)) = (self.request.client.requested, self.request.server_id)
        else {
            return DhcpAction::Silent(Reason::Incomplete);
        };
        self.give_up(address, |client| Command::Decline {
            client: Box::new(client),
            address,
        })
    }

    /// RFC 2131 §4.3.4.
    fn release(&self) -> DhcpAction {
        let address = self.request.ciaddr;
        if address.is_unspecified() {
            return DhcpAction::Silent(Reason::Incomplete);
        }
        self.give_up(address, |client| Command::Release {
            client: Box::new(client),
            address,
            sent: None,
        })
    }

    fn give_up(
        &self,
        address: Ipv4Addr,
        command: impl FnOnce(DhcpClient) -> Command,
    ) -> DhcpAction {
        if self.names_foreign_server() {
            return DhcpAction::Silent(Reason::ForeignServer);
        }
        if !self.view.quorum {
            return DhcpAction::Silent(Reason::NoQuorum);
        }
        let holds = self.state.lease(address).is_some_and(|record| {
            let lease = &record.object;
            lease.state == LeaseState::Bound && self.state.is_of(lease, &self.request.client)
        });
        match (holds, self.view.confirmed) {
            (true, _) => DhcpAction::Propose(command(self.request.client.clone())),
            (false, false) => DhcpAction::Confirm,
            (false, true) => DhcpAction::Silent(Reason::NotHolder),
        }
    }

    /// RFC 2131 §4.3.5: parameters without a lease.
    fn inform(&self) -> DhcpAction {
        let request = self.request;
        let no_way_back = request.ciaddr.is_unspecified()
            && request.arrival.source.ip().is_unspecified()
            && !request.relayed();
        if no_way_back {
            return DhcpAction::Silent(Reason::Incomplete);
        }
        self.send(self.reply(MessageType::Ack, Ipv4Addr::UNSPECIFIED, None))
    }

    /// PXE 2.1 §2.2.3: a boot server's answer on port 4011.
    fn boot_server(&self) -> DhcpAction {
        let kind = match self.request.kind {
            MessageType::Discover => MessageType::Offer,
            MessageType::Request | MessageType::Inform => MessageType::Ack,
            _ => return DhcpAction::Silent(Reason::Unsupported),
        };
        self.boot_only(kind)
    }

    /// PXE 2.1 §2.2.2: only boot data. Another DHCP server grants the lease.
    fn proxy(&self) -> DhcpAction {
        match self.request.kind {
            MessageType::Discover => self.boot_only(MessageType::Offer),
            _ => DhcpAction::Silent(Reason::NotForProxy),
        }
    }

    fn boot_only(&self, kind: MessageType) -> DhcpAction {
        match self.boot_reply(kind) {
            Some(reply) => self.send(reply),
            None => DhcpAction::Silent(Reason::NotForProxy),
        }
    }

    fn names_foreign_server(&self) -> bool {
        self.request
            .server_id
            .is_some_and(|named| !honoured(self.state, self.request, named, self.now))
    }

    fn bind(&self, address: Ipv4Addr) -> DhcpAction {
        let mut client = self.request.client.clone();
        if self.request.kind == MessageType::Discover {
            // With rapid commit too, the lease shall show that the client has just come to the network.
            client.requested = Some(address);
        }
        if !self.state.has_classes(&client.link) {
            // Only classes use the other traits, and each new lease is written to the log.
            client.traits = Traits {
                uuid: client.traits.uuid,
                ..Traits::default()
            };
        }
        DhcpAction::Propose(Command::Bind(Box::new(Bind {
            client,
            address,
            node: self.view.node,
            sent: None,
        })))
    }
}
