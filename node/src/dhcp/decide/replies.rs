//! The replies to a request.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use dhcproto::v4::MessageType;
use muster_input::options;
use muster_storage::model::{Lease, NodeId};
use muster_storage::state::LEASE_WITHOUT_QUORUM_SECS;

use super::{DhcpAction, RequestCase};
use crate::dhcp::reply::{DhcpReply, Nak};
use crate::dhcp::{fqdn, parameters};

impl RequestCase<'_> {
    pub(super) fn send(&self, reply: DhcpReply) -> DhcpAction {
        DhcpAction::Reply(Box::new(reply))
    }

    pub(super) fn offer(&self, address: Ipv4Addr, secs: u32) -> DhcpReply {
        self.reply(MessageType::Offer, address, Some(self.shortened(secs)))
    }

    /// A client whose reserved address is still blocked shall ask again soon.
    fn shortened(&self, secs: u32) -> u32 {
        if self.state.has_blocked_reservation(self.client) {
            return secs.min(LEASE_WITHOUT_QUORUM_SECS);
        }
        secs
    }

    pub(super) fn ack(&self, lease: &Lease, secs: u32) -> DhcpReply {
        let mut ack = self.ack_of(lease.address, lease.node, secs);
        if let Some(value) = self.fqdn_reply(lease) {
            ack.parameters.entry(fqdn::CODE).or_insert(value);
        }
        ack
    }

    /// The ACK has the server identifier that the client named, because it accepts no other (RFC 2131 §4.4.1). If it
    /// named none, it gets that of the node that granted its lease, while that node is live.
    pub(super) fn ack_of(&self, address: Ipv4Addr, granted_by: NodeId, secs: u32) -> DhcpReply {
        let mut ack = self.reply(MessageType::Ack, address, Some(self.shortened(secs)));
        let demanded = self.request.relay.as_ref().and_then(|it| it.server_id);
        // A DISCOVER selects no server, even if it has option 54.
        let named = self.named_of_ours();
        ack.server_id = named
            .filter(|_| self.request.kind == MessageType::Request)
            .or(demanded)
            .or_else(|| self.identifier_of(granted_by))
            .unwrap_or(self.own);
        ack
    }

    /// Option 81, for a client that asks for a name in a subnet that has a zone. A node that has not applied the lease
    /// yet cannot know the name, and says nothing.
    fn fqdn_reply(&self, lease: &Lease) -> Option<Vec<u8>> {
        let asked = self.request.fqdn.as_ref().filter(|it| it.asks_server())?;
        let zone = self.state.zone_of_subnet(self.subnet)?;
        let known = &self.state.lease(lease.address)?.object;
        if known.bound_at != lease.bound_at || known.hostname != lease.hostname {
            return None;
        }
        let name = self.state.name_of_address(zone, lease.address, self.now);
        Some(asked.reply(name.as_deref()))
    }

    /// The identifier that the client named, unless it is another server's.
    fn named_of_ours(&self) -> Option<Ipv4Addr> {
        let named = self.request.server_id;
        named.filter(|_| !self.names_foreign_server())
    }

    /// The server identifier of a live peer on this link.
    fn identifier_of(&self, node: NodeId) -> Option<Ipv4Addr> {
        // A client that renews by unicast has chosen this node.
        let chosen = self.request.arrival.destination == self.own;
        let there = node != self.view.node && !chosen && (self.view.live)(node);
        let member = self.state.member(node).filter(|_| there)?;
        let identifiers = || member.identifiers.iter().copied();
        let known = |address: &Ipv4Addr| member.identifiers.contains(address);
        let near = member.address_in(&self.subnet.cidr).filter(known);
        let near = near.or_else(|| identifiers().find(|it| self.subnet.cidr.contains(it)));
        let link = &self.request.client.link;
        near.or_else(|| {
            identifiers().find(|address| self.state.subnet_with(link, *address).is_some())
        })
    }

    /// PXE 2.1 §2.2.2 and §2.2.3: boot data, and the options that loaders read. None for a client that gets no boot data.
    pub(super) fn boot_reply(&self, kind: MessageType) -> Option<DhcpReply> {
        let (state, request, subnet) = (self.state, self.request, self.subnet);
        let layers = state.layers_of(self.client, subnet);
        let boot = parameters::boot(state, request, subnet, layers.clone(), self.view, true)?;
        let mut for_loaders = parameters::network(state, request, subnet, &layers, self.view);
        for_loaders.retain(|code, _| options::is_sent_by_proxy(*code));
        Some(DhcpReply {
            kind,
            server_id: self.own,
            yiaddr: Ipv4Addr::UNSPECIFIED,
            lease_secs: None,
            boot: Some(boot),
            parameters: for_loaders,
            always_sent: parameters::always_sent(subnet),
            nak: None,
        })
    }

    pub(super) fn nak(&self, why: Nak) -> DhcpReply {
        DhcpReply {
            kind: MessageType::Nak,
            server_id: self.named_of_ours().unwrap_or(self.own),
            yiaddr: Ipv4Addr::UNSPECIFIED,
            lease_secs: None,
            boot: None,
            parameters: BTreeMap::new(),
            always_sent: Vec::new(),
            nak: Some(why),
        }
    }

    pub(super) fn reply(
        &self,
        kind: MessageType,
        yiaddr: Ipv4Addr,
        lease_secs: Option<u32>,
    ) -> DhcpReply {
        let layers = self.state.layers_of(self.client, self.subnet);
        let network =
            parameters::network(self.state, self.request, self.subnet, &layers, self.view);
        DhcpReply {
            kind,
            server_id: self.own,
            yiaddr,
            lease_secs,
            boot: parameters::boot(
                self.state,
                self.request,
                self.subnet,
                layers,
                self.view,
                false,
            ),
            parameters: network,
            always_sent: parameters::always_sent(self.subnet),
            nak: None,
        }
    }
}
