//! Who has sent a packet: its NIC, its link and its firmware.

use std::net::Ipv6Addr;

use muster_storage::State;
use muster_storage::model::{Mac, Platform, RelayInterface, Subnet6, TextOctets};
use sha2::{Digest as _, Sha256};

use super::message::{Dhcp6Options, Dhcp6Packet, Relay, classes, code};
use crate::dhcp::firmware;
use crate::dhcp::request::Firmware;

/// How a packet has reached this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The source address of the datagram.
    pub source: Ipv6Addr,
    /// The address or group that it was sent to.
    pub destination: Ipv6Addr,
    /// The source MAC of its frame, if the node has seen that.
    pub frame_source: Option<Mac>,
    /// The addresses of this node on the interface.
    pub link: Vec<Ipv6Addr>,
}

/// Where a client is.
pub enum Dhcp6ClientLink<'a> {
    /// On the link of this node. Switches that act as lightweight relays set no link address (RFC 6221).
    Own,
    /// On the link with this global address.
    Addressed(Ipv6Addr),
    /// Behind a relay interface that this subnet lists.
    Listed(&'a Subnet6),
    /// Behind a relay that gives only a link-local address, and that no subnet lists.
    Unlisted(RelayInterface),
}

/// The link that the innermost relay names, of those that have a link address (RFC 8415 §13.1). The interface IDs of the
/// others count only if none has one, because those of lightweight relays are the ports of any switch.
pub fn link<'a>(state: &'a State, packet: &Dhcp6Packet) -> Dhcp6ClientLink<'a> {
    let interfaces = || packet.relays.iter().rev().map(interface_of);
    let Some(interface) = interfaces().find(|interface| interface.link_address.is_some()) else {
        let listed = interfaces().find_map(|interface| state.subnet6_behind(&interface));
        return listed.map_or(Dhcp6ClientLink::Own, Dhcp6ClientLink::Listed);
    };
    match interface.link_address {
        Some(address) if !address.is_unicast_link_local() => Dhcp6ClientLink::Addressed(address),
        _ => state.subnet6_behind(&interface).map_or(
            Dhcp6ClientLink::Unlisted(interface),
            Dhcp6ClientLink::Listed,
        ),
    }
}

fn interface_of(relay: &Relay) -> RelayInterface {
    let interface_id = relay.options.get(code::INTERFACE_ID);
    RelayInterface {
        interface_id: interface_id.map(|id| TextOctets(id.to_vec())),
        link_address: Some(relay.link_address).filter(|address| !address.is_unspecified()),
    }
}

/// The subnet of the client, if it is served.
pub fn subnet<'a>(
    state: &'a State,
    packet: &Dhcp6Packet,
    arrival: &Arrival,
) -> Option<&'a Subnet6> {
    match link(state, packet) {
        Dhcp6ClientLink::Own => state.subnet6_of_link(&arrival.link),
        Dhcp6ClientLink::Addressed(address) => state.served_subnet6(address),
        Dhcp6ClientLink::Listed(subnet) => Some(subnet).filter(|subnet| subnet.is_served()),
        Dhcp6ClientLink::Unlisted(_) => None,
    }
}

/// The MAC of the NIC, from the most reliable place that has one. A DUID comes last, because a host uses that of one NIC
/// on all of them.
pub fn mac(packet: &Dhcp6Packet, arrival: &Arrival) -> Option<Mac> {
    seen_mac(packet, arrival).or_else(|| mac_in_duid(packet.message.options.get(code::CLIENT_ID)?))
}

/// The MAC from which the packet was sent. Unlike that in a DUID, it is not copied with a disk.
pub fn seen_mac(packet: &Dhcp6Packet, arrival: &Arrival) -> Option<Mac> {
    match packet.relays.last() {
        Some(relay) => relay
            .options
            .get(code::CLIENT_LINK_LAYER)
            .and_then(ethernet_address)
            .or_else(|| Mac::in_address(relay.peer_address)),
        None => arrival
            .frame_source
            .or_else(|| Mac::in_address(arrival.source)),
    }
}

/// Reads a hardware type and an address, if they are those of an Ethernet NIC.
fn ethernet_address(bytes: &[u8]) -> Option<Mac> {
    let mac = Mac(bytes.strip_prefix(&[0, 1])?.try_into().ok()?);
    let is_multicast = mac.0[0] & 1 == 1;
    (!is_multicast).then_some(mac)
}

/// RFC 8415 §11.2 and §11.4.
fn mac_in_duid(duid: &[u8]) -> Option<Mac> {
    match duid {
        // With a time between the hardware type and the address.
        [0, 1, high, low, _, _, _, _, address @ ..] => {
            ethernet_address(&[&[*high, *low], address].concat())
        }
        [0, 3, rest @ ..] => ethernet_address(rest),
        _ => None,
    }
}

/// The address of a client. Without a MAC it is made from the DUID, in a form that no NIC's address has.
pub fn address(subnet: &Subnet6, mac: Option<Mac>, duid: &[u8]) -> Ipv6Addr {
    if let Some(mac) = mac {
        return subnet.address_of(mac);
    }
    let digest: [u8; 32] = Sha256::digest(duid).into();
    let [a, b, c, _, e, f, g, h, ..] = digest;
    subnet.address_with([a, b, c, 0xdd, e, f, g, h])
}

/// The boot firmware that has sent these options, if any. iPXE also calls itself `PXEClient`.
pub fn firmware(options: &Dhcp6Options) -> Option<Firmware> {
    let has_vendor_class = |prefix: &[u8]| {
        // Each option begins with an enterprise number.
        let lists = options
            .all(code::VENDOR_CLASS)
            .filter_map(|value| value.get(4..));
        lists
            .flat_map(classes)
            .any(|class| class.starts_with(prefix))
    };
    if options
        .all(code::USER_CLASS)
        .flat_map(classes)
        .any(|class| class == b"iPXE")
    {
        Some(Firmware::Ipxe)
    } else if has_vendor_class(b"HTTPClient") {
        Some(Firmware::Http)
    } else {
        has_vendor_class(b"PXEClient").then_some(Firmware::Pxe)
    }
}

/// The first platform that Muster supports among those that the firmware names (RFC 5970 §3.3).
pub fn platform(options: &Dhcp6Options, firmware: Firmware) -> Option<Platform> {
    let (architectures, _) = options.get(code::ARCHITECTURE)?.as_chunks();
    architectures
        .iter()
        .find_map(|architecture| firmware::platform(firmware, u16::from_be_bytes(*architecture)))
}
