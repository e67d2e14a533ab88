//! Decides the answer to a DHCPv6 packet (RFC 8415 §16 and §18.3). It does no I/O, and no answer needs a write.

use std::net::Ipv6Addr;
use std::time::Duration;

use ipnet::Ipv6Net;
use muster_input::options6;
use muster_storage::model::{AlertKind, Mac, Subnet6, Subnet6Mode, TimelineStep};
use muster_storage::{NodeId, State};
use uuid::Uuid;

use super::boot_url::{self, BootRequest, BootServers};
use super::client::{self, Arrival};
use super::copied_duids::Grant;
use super::message::{
    Association, Dhcp6Options, Dhcp6Packet, Dhcp6StatusCode, Message, MessageType, Relay, code,
};
use super::subnet_options::SubnetOptions;
use crate::dhcp::rank;
use crate::dhcp::request::Firmware;

/// The most identity associations of one kind that are answered, and the most addresses in one. They bound the reply.
const ITEMS_MAX: usize = 8;

/// The longest DUID, with its type (§11.1).
const DUID_MAX: usize = 130;

/// The least time after which a client without an address asks again (IRT_MINIMUM, §7.6).
const REFRESH_MIN_SECS: u32 = 600;

/// Enterprise number 343 and the one class `HTTPClient`. HTTP Boot ignores a URL without it (UEFI 2.10 §24.7.3).
const HTTP_CLIENT: &[u8] = b"\0\0\x01\x57\0\x0aHTTPClient";

/// What a decision needs to know about the node that makes it.
pub struct NodeStatus<'a> {
    /// Whether it has a quorum and keeps up with it. Otherwise clients should prefer the answer of another node.
    pub is_healthy: bool,
    /// Whether it is about to stop.
    pub is_draining: bool,
    /// The healthy peers that listen on the link of a subnet.
    pub peers_on_link: &'a dyn Fn(&Subnet6) -> Vec<NodeId>,
    /// Where firmware can load its files.
    pub boot_servers: BootServers<'a>,
}

/// Why a packet gets no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silence {
    /// It is the answer of a server.
    NotARequest,
    /// A client has sent it to an address, and not to the group of all servers.
    Unicast,
    /// It has no valid client DUID.
    NoClientId,
    /// It has an option that its type must not have, lacks the server DUID, or has a damaged identity association.
    Invalid,
    /// It is for another server.
    OtherServer,
    /// No subnet is served on the link of the client.
    NoSubnet,
    /// The subnet serves only registered machines.
    UnknownClient,
    /// It is a Confirm without an address.
    NothingToConfirm,
    /// This node is about to stop, and another one hears the client too.
    Draining,
}

impl Silence {
    /// Its word in metrics and logs.
    pub fn label(self) -> &'static str {
        match self {
            Self::NotARequest => "not_a_request",
            Self::Unicast => "unicast",
            Self::NoClientId => "no_client_id",
            Self::Invalid => "invalid",
            Self::OtherServer => "other_server",
            Self::NoSubnet => "no_subnet",
            Self::UnknownClient => "unknown_client",
            Self::NothingToConfirm => "nothing_to_confirm",
            Self::Draining => "draining",
        }
    }
}

/// What to do about a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dhcp6Decision {
    /// The packet for the client or its relay.
    pub reply: Dhcp6Packet,
    /// The options of the subnet that the reply still lacks. Their templates are not rendered under the lock of the state.
    pub subnet_options: SubnetOptions,
    /// The address of the client.
    pub address: Ipv6Addr,
    /// What the reply grants, if only a DUID has chosen the address.
    pub grant_by_duid: Option<Grant>,
    /// The step to add to the timeline of a machine.
    pub step: Option<(Uuid, TimelineStep)>,
    /// The alert to raise.
    pub alert: Option<AlertKind>,
}

/// The DUID of all nodes: a DUID-UUID (RFC 6355) with the id of the cluster. So any node finishes what another one began.
pub fn server_duid(state: &State) -> Vec<u8> {
    let cluster = state.cluster().map_or(Uuid::nil(), |cluster| cluster.id);
    [&[0, 4], &cluster.as_bytes()[..]].concat()
}

/// The answer to a packet, or why it gets none.
pub fn decide(
    state: &State,
    packet: &Dhcp6Packet,
    arrival: &Arrival,
    node: &NodeStatus<'_>,
) -> Result<Dhcp6Decision, Silence> {
    let exchange = Exchange::of(state, packet, arrival, node)?;
    let request = &packet.message;
    let mut options = Dhcp6Options::default();
    options.push(code::SERVER_ID, server_duid(state));
    if let Some(duid) = request.options.get(code::CLIENT_ID) {
        options.push(code::CLIENT_ID, duid);
    }
    match request.kind {
        MessageType::Solicit | MessageType::Request | MessageType::Renew | MessageType::Rebind => {
            exchange
                .add_associations(&mut options)
                .ok_or(Silence::Invalid)?;
            exchange.add_settings(&mut options);
        }
        MessageType::InformationRequest => {
            let refresh_secs = exchange.lease_secs().max(REFRESH_MIN_SECS);
            options.push(code::REFRESH_TIME, refresh_secs.to_be_bytes());
            exchange.add_settings(&mut options);
        }
        MessageType::Confirm => options.0.push(exchange.confirmation()?.option()),
        // Nothing is given back: the address stays that of the NIC.
        MessageType::Release | MessageType::Decline => {
            options.0.push(Dhcp6StatusCode::Success.option())
        }
        MessageType::Advertise | MessageType::Reply => return Err(Silence::NotARequest),
    }
    // A Solicit with rapid commit gets an Advertise too, as §18.3.1 allows.
    let kind = if request.kind == MessageType::Solicit {
        options.push(
            code::PREFERENCE,
            [if node.is_healthy { u8::MAX } else { 0 }],
        );
        MessageType::Advertise
    } else {
        MessageType::Reply
    };
    let is_reporter = exchange.is_reporter();
    Ok(Dhcp6Decision {
        reply: Dhcp6Packet {
            relays: packet.relays.iter().map(return_path).collect(),
            message: Message {
                kind,
                transaction: request.transaction,
                options,
            },
        },
        subnet_options: exchange.subnet_options(),
        address: exchange.address,
        grant_by_duid: exchange.grant_by_duid(),
        step: exchange.step().filter(|_| is_reporter),
        alert: exchange.alert().filter(|_| is_reporter),
    })
}

/// A relay gets its fields, its interface id (§19.3) and the port of the relay before it (RFC 8357) back.
fn return_path(relay: &Relay) -> Relay {
    let mut options = relay.options.clone();
    options
        .0
        .retain(|option| matches!(option.code, code::INTERFACE_ID | code::RELAY_PORT));
    Relay { options, ..*relay }
}

/// The checks of §16.
fn validate(state: &State, packet: &Dhcp6Packet, arrival: &Arrival) -> Result<(), Silence> {
    let Message { kind, options, .. } = &packet.message;
    let server = options.get(code::SERVER_ID);
    let is_valid = match kind {
        MessageType::Advertise | MessageType::Reply => return Err(Silence::NotARequest),
        MessageType::Solicit | MessageType::Confirm | MessageType::Rebind => server.is_none(),
        MessageType::Request | MessageType::Renew | MessageType::Release | MessageType::Decline => {
            server.is_some()
        }
        MessageType::InformationRequest => [code::IA_NA, code::IA_TA, code::IA_PD]
            .into_iter()
            .all(|code| options.get(code).is_none()),
    };
    let has_client_id = match options.get(code::CLIENT_ID) {
        Some(duid) => (3..=DUID_MAX).contains(&duid.len()),
        None => *kind == MessageType::InformationRequest,
    };
    if packet.relays.is_empty() && !arrival.destination.is_multicast() {
        Err(Silence::Unicast)
    } else if !has_client_id {
        Err(Silence::NoClientId)
    } else if !is_valid {
        Err(Silence::Invalid)
    } else if server.is_some_and(|server| server != server_duid(state)) {
        Err(Silence::OtherServer)
    } else {
        Ok(())
    }
}

fn associations(options: &Dhcp6Options, code: u16) -> Result<Vec<Association>, Silence> {
    let decoded = options.all(code).take(ITEMS_MAX).map(Association::decode);
    decoded
        .collect::<Result<_, _>>()
        .map_err(|_| Silence::Invalid)
}

/// A valid request of a client that is served.
struct Exchange<'a> {
    state: &'a State,
    packet: &'a Dhcp6Packet,
    arrival: &'a Arrival,
    node: &'a NodeStatus<'a>,
    subnet: &'a Subnet6,
    /// The healthy peers that hear the packet too.
    listening_peers: Vec<NodeId>,
    mac: Option<Mac>,
    address: Ipv6Addr,
    firmware: Option<Firmware>,
    /// Its IA_NA options.
    associations: Vec<Association>,
    /// Its IA_PD options.
    delegations: Vec<Association>,
}

impl<'a> Exchange<'a> {
    fn of(
        state: &'a State,
        packet: &'a Dhcp6Packet,
        arrival: &'a Arrival,
        node: &'a NodeStatus<'a>,
    ) -> Result<Self, Silence> {
        validate(state, packet, arrival)?;
        let options = &packet.message.options;
        let subnet = client::subnet(state, packet, arrival).ok_or(Silence::NoSubnet)?;
        let mac = client::mac(packet, arrival);
        if subnet.mode == Subnet6Mode::KnownOnly
            && mac.and_then(|mac| state.machine_with_mac(mac)).is_none()
        {
            return Err(Silence::UnknownClient);
        }
        // A relay may have sent the packet to this node alone.
        let listening_peers = if packet.relays.is_empty() {
            (node.peers_on_link)(subnet)
        } else {
            Vec::new()
        };
        if node.is_draining && !listening_peers.is_empty() {
            return Err(Silence::Draining);
        }
        Ok(Self {
            state,
            packet,
            arrival,
            node,
            subnet,
            listening_peers,
            mac,
            address: client::address(
                subnet,
                mac,
                options.get(code::CLIENT_ID).unwrap_or_default(),
            ),
            firmware: client::firmware(options),
            associations: associations(options, code::IA_NA)?,
            delegations: associations(options, code::IA_PD)?,
        })
    }

    fn kind(&self) -> MessageType {
        self.packet.message.kind
    }

    fn lease_secs(&self) -> u32 {
        self.subnet
            .lease_secs
            .unwrap_or(self.state.settings().lease_secs)
    }

    /// The addresses that the client has named.
    fn named_addresses(&self) -> impl Iterator<Item = Ipv6Addr> {
        self.associations.iter().flat_map(Association::addresses)
    }

    /// Whether an address can be used on the link of the client. That may have further prefixes.
    fn is_on_link(&self, address: Ipv6Addr) -> bool {
        let shares_prefix = |own: &Ipv6Addr| {
            Ipv6Net::new(*own, Subnet6::PREFIX_LENGTH)
                .is_ok_and(|network| network.contains(&address))
        };
        self.subnet.cidr.contains(&address)
            || self.packet.relays.is_empty() && self.arrival.link.iter().any(shares_prefix)
    }

    /// §18.3.3.
    fn confirmation(&self) -> Result<Dhcp6StatusCode, Silence> {
        self.named_addresses()
            .next()
            .ok_or(Silence::NothingToConfirm)?;
        if self
            .named_addresses()
            .all(|address| self.is_on_link(address))
        {
            Ok(Dhcp6StatusCode::Success)
        } else {
            Ok(Dhcp6StatusCode::NotOnLink)
        }
    }

    /// Answers each identity association. The first IA_NA gets the address.
    fn add_associations(&self, options: &mut Dhcp6Options) -> Option<()> {
        for (position, asked) in self.associations.iter().enumerate() {
            let is_elsewhere = asked.addresses().any(|address| !self.is_on_link(address));
            let answer = if self.kind() == MessageType::Request && is_elsewhere {
                refusal(asked, Dhcp6StatusCode::NotOnLink)
            } else if position > 0 {
                refusal(asked, Dhcp6StatusCode::NoAddresses)
            } else {
                self.grant(asked)
            };
            options.push(code::IA_NA, answer.encode()?);
        }
        for asked in &self.delegations {
            options.push(
                code::IA_PD,
                refusal(asked, Dhcp6StatusCode::NoPrefixes).encode()?,
            );
        }
        Some(())
    }

    /// The address of the client, and lifetime 0 for those that it must drop (§18.3.4, §18.3.5).
    fn grant(&self, asked: &Association) -> Association {
        let secs = self.lease_secs();
        let mut granted = Association {
            id: asked.id,
            renew_secs: secs / 2,
            rebind_secs: secs - secs / 5,
            options: Dhcp6Options::default(),
        };
        granted.add_address(self.address, secs);
        let must_end = |address: &Ipv6Addr| match self.kind() {
            MessageType::Renew => *address != self.address,
            // It may be from the server that Muster replaces, and then expires by itself.
            MessageType::Rebind => !self.is_on_link(*address),
            _ => false,
        };
        for address in asked.addresses().filter(must_end).take(ITEMS_MAX) {
            granted.add_address(address, 0);
        }
        granted
    }

    /// Adds DNS, and for firmware the boot URL. An OS could mistake that for the URL of its answer file.
    fn add_settings(&self, options: &mut Dhcp6Options) {
        let subnet = self.subnet;
        if !subnet.dns_servers.is_empty() {
            let servers: Vec<u8> = subnet
                .dns_servers
                .iter()
                .flat_map(Ipv6Addr::octets)
                .collect();
            options.push(code::DNS_SERVERS, servers);
        }
        if let Some(domain) = subnet.domain_name.as_deref().and_then(options6::domain) {
            options.push(code::DOMAIN_LIST, domain);
        }
        let Some(firmware) = self.firmware else {
            return;
        };
        let request = BootRequest {
            subnet,
            arrival: self.arrival,
            address: self.address,
            mac: self.mac,
            firmware,
            platform: client::platform(&self.packet.message.options, firmware),
        };
        if let Some(url) = boot_url::of(self.state, &request, &self.node.boot_servers) {
            options.push(code::BOOT_URL, url);
            if firmware == Firmware::Http {
                options.push(code::VENDOR_CLASS, HTTP_CLIENT);
            }
        }
    }

    fn subnet_options(&self) -> SubnetOptions {
        let (request, is_firmware) = (&self.packet.message, self.firmware.is_some());
        SubnetOptions::requested(self.state, self.subnet, request, self.address, is_firmware)
    }

    fn grant_by_duid(&self) -> Option<Grant> {
        let is_renewal = matches!(self.kind(), MessageType::Renew | MessageType::Rebind);
        let is_grant =
            (is_renewal || self.kind() == MessageType::Request) && !self.associations.is_empty();
        let relay = self.packet.relays.last()?;
        (is_grant && client::seen_mac(self.packet, self.arrival).is_none()).then(|| Grant {
            address: self.address,
            host: relay.peer_address,
            is_renewal,
            lifetime: Duration::from_secs(self.lease_secs().into()),
        })
    }

    /// Whether this node records the exchange. All nodes on a link answer it, and one record is enough.
    fn is_reporter(&self) -> bool {
        let own = self.node.boot_servers.files.node;
        let mut candidates = self.listening_peers.clone();
        candidates.extend(self.node.is_healthy.then_some(own));
        rank::first(&self.address.octets(), None, &candidates).is_none_or(|first| first == own)
    }

    fn step(&self) -> Option<(Uuid, TimelineStep)> {
        let machine = self.state.machine_with_mac(self.mac?)?;
        self.associations.first()?;
        let address = self.address;
        let is_new = self.state.is_new_address6(machine, address);
        let step = match (self.kind(), self.firmware) {
            (MessageType::Solicit, Some(_)) => TimelineStep::Offered6 { address },
            (MessageType::Request, Some(_)) => TimelineStep::Bound6 { address },
            (MessageType::Request | MessageType::Renew | MessageType::Rebind, None) if is_new => {
                TimelineStep::OsBound6 { address }
            }
            _ => return None,
        };
        Some((machine.uuid, step))
    }

    fn alert(&self) -> Option<AlertKind> {
        let is_declined = self.kind() == MessageType::Decline
            && self.named_addresses().any(|named| named == self.address);
        is_declined.then(|| AlertKind::AddressDeclined {
            subnet: self.subnet.name.clone(),
            address: self.address,
            client: self.mac,
        })
    }
}

fn refusal(asked: &Association, status: Dhcp6StatusCode) -> Association {
    Association {
        id: asked.id,
        options: Dhcp6Options(vec![status.option()]),
        ..Association::default()
    }
}
