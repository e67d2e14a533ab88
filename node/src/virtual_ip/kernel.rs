//! Finds the link of a virtual IP, and puts the address on this host by rtnetlink(7).

use std::collections::BTreeSet;
use std::io::{self, Read as _};
use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use muster_storage::Mac;
use netlink_packet_core::{
    Emitable as _, NLM_F_ACK, NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE, NLM_F_REQUEST,
    NetlinkMessage, NetlinkPayload,
};
use netlink_packet_route::address::{
    AddressAttribute, AddressCacheInfo, AddressFlags, AddressMessage,
};
use netlink_packet_route::rule::{RuleAction, RuleAttribute, RuleMessage, RulePortRange};
use netlink_packet_route::{AddressFamily, IpProtocol, RouteNetlinkMessage as Request};
use nix::libc;
use nix::net::if_::{InterfaceFlags, if_nametoindex};
use socket2::{Domain, Protocol, Socket, Type};

use crate::ethernet::{InterfaceEntry, interface_entries};

/// The kernel removes an address that is not renewed for this long.
pub const LIFETIME_SECS: u32 = 2;

/// A routing rule sees the type and the code of an ICMP message as its destination port. These are "port unreachable".
const PORT_UNREACHABLE: u16 = 0x0303;
const PORT_UNREACHABLE_6: u16 = 0x0104;

/// The priority of that rule: after the table of local addresses, and before the rules that people usually add.
const RULE_PRIORITY: u32 = 69;

/// Where a virtual IP goes on this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VirtualIpPlace {
    /// The index of the interface.
    pub index: u32,
    /// The address, with the prefix of the host's own one.
    pub network: IpNet,
}

/// What this host has of an address.
#[derive(Clone, Debug)]
pub struct AddressOnHost {
    /// Whether some interface has the address.
    pub has_it: bool,
    /// Whether it stands before the host's own address, because that was added again. Programs take the first address
    /// of an interface for that of the host.
    pub has_it_first: bool,
    /// None if no working interface has another address in its network.
    pub place: Option<VirtualIpPlace>,
    /// The MACs of all its interfaces. Linux answers ARP for the address on each, also on a virtual one without addresses.
    pub macs: BTreeSet<Mac>,
}

pub fn look(virtual_ip: IpNet) -> io::Result<AddressOnHost> {
    let mut host = AddressOnHost {
        has_it: false,
        has_it_first: false,
        place: None,
        macs: BTreeSet::new(),
    };
    let works =
        InterfaceFlags::IFF_UP | InterfaceFlags::IFF_RUNNING | InterfaceFlags::IFF_BROADCAST;
    let mut interface_with_it = None;
    for entry in interface_entries()? {
        host.macs.extend(entry.mac);
        let Some((own, network)) = own_and_network(&entry, virtual_ip) else {
            continue;
        };
        let index = || if_nametoindex(entry.name.as_str()).ok();
        if own == virtual_ip.addr() {
            host.has_it = true;
            interface_with_it = index();
        } else if host.place.is_none()
            && network.contains(&own)
            && entry.flags.contains(works)
            && let Some(index) = index()
        {
            host.place = Some(VirtualIpPlace { index, network });
            // IPv6 always lists the newest address first, and has no primary one.
            host.has_it_first = own.is_ipv4() && interface_with_it == Some(index);
        }
    }
    Ok(host)
}

/// An address of the host in the family of a virtual IP, and the virtual IP with the prefix that it would have beside it.
fn own_and_network(entry: &InterfaceEntry, virtual_ip: IpNet) -> Option<(IpAddr, IpNet)> {
    match (entry.address?, virtual_ip) {
        (IpNet::V4(own), IpNet::V4(_)) => Some((
            own.addr().into(),
            IpNet::new(virtual_ip.addr(), own.prefix_len()).ok()?,
        )),
        // An address from DHCPv6 is a /128, so its own prefix says nothing about the link.
        (IpNet::V6(own), IpNet::V6(_)) => Some((own.addr().into(), virtual_ip)),
        _ => None,
    }
}

/// Whether this process may change addresses. The kernel checks that before it finds that there is no interface 0.
pub fn is_allowed() -> bool {
    let nowhere = VirtualIpPlace {
        index: 0,
        network: IpNet::default(),
    };
    nowhere
        .remove()
        .is_err_and(|it| it.kind() != io::ErrorKind::PermissionDenied)
}

impl VirtualIpPlace {
    /// Adds the address, or renews it.
    pub fn renew(self) -> io::Result<()> {
        let mut lifetime = AddressCacheInfo::default();
        (lifetime.ifa_valid, lifetime.ifa_preferred) = (LIFETIME_SECS, LIFETIME_SECS);
        let mut message = self.message();
        if self.network.addr().is_ipv6() {
            // A deprecated address is never the source of new connections. The keeper has asked the link already, and a
            // hand-over would fail the kernel's own check for duplicates.
            lifetime.ifa_preferred = 0;
            let flags = AddressFlags::NoDad | AddressFlags::NoPrefixRoute;
            message.attributes.push(AddressAttribute::Flags(flags));
        }
        message
            .attributes
            .push(AddressAttribute::CacheInfo(lifetime));
        ask(Request::NewAddress(message), NLM_F_CREATE | NLM_F_REPLACE)
    }

    pub fn remove(self) -> io::Result<()> {
        ask(Request::DelAddress(self.message()), 0)
    }

    fn message(self) -> AddressMessage {
        let (mut message, address) = (AddressMessage::default(), self.network.addr());
        message.header.family = family(address);
        // With the prefix of the host's own address, the kernel could make it the primary one of the two. It would then be
        // the source of new connections, and its end could remove the other one too.
        message.header.prefix_len = self.network.max_prefix_len();
        message.header.index = self.index;
        message.attributes = vec![
            AddressAttribute::Local(address),
            AddressAttribute::Address(address),
        ];
        message
    }
}

/// Keeps the host from saying that a UDP port of this address is closed. The address outlives a killed process for a
/// moment, and UEFI gives up a boot at the first such message. The rule outlives the process too.
pub fn silence_closed_ports(address: IpAddr) -> io::Result<()> {
    match ask(Request::NewRule(rule(address)), NLM_F_CREATE | NLM_F_EXCL) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        other => other,
    }
}

/// Undoes [`silence_closed_ports`].
pub fn report_closed_ports(address: IpAddr) -> io::Result<()> {
    ask(Request::DelRule(rule(address)), 0)
}

fn family(address: IpAddr) -> AddressFamily {
    match address {
        IpAddr::V4(_) => AddressFamily::Inet,
        IpAddr::V6(_) => AddressFamily::Inet6,
    }
}

fn rule(address: IpAddr) -> RuleMessage {
    let (protocol, message) = match address {
        IpAddr::V4(_) => (IpProtocol::Icmp, PORT_UNREACHABLE),
        IpAddr::V6(_) => (IpProtocol::from(libc::IPPROTO_ICMPV6), PORT_UNREACHABLE_6),
    };
    let mut rule = RuleMessage::default();
    rule.header.family = family(address);
    rule.header.src_len = IpNet::from(address).prefix_len();
    rule.header.action = RuleAction::BlackHole;
    rule.attributes = vec![
        RuleAttribute::Priority(RULE_PRIORITY),
        RuleAttribute::Source(address),
        RuleAttribute::IpProtocol(protocol),
        RuleAttribute::DestinationPortRange(RulePortRange::new(message, message)),
    ];
    rule
}

fn ask(request: Request, flags: u16) -> io::Result<()> {
    let mut message = NetlinkMessage::from(request);
    message.header.flags = NLM_F_REQUEST | NLM_F_ACK | flags;
    let mut bytes = Vec::new();
    message.emit(&mut bytes).map_err(io::Error::other)?;
    let route = Some(Protocol::from(libc::NETLINK_ROUTE));
    let mut socket = Socket::new(Domain::from(libc::AF_NETLINK), Type::RAW, route)?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;
    socket.send(&bytes)?;
    bytes.resize(4096, 0);
    let length = socket.read(&mut bytes)?;
    bytes.truncate(length);
    match NetlinkMessage::<Request>::deserialize(&bytes)
        .map_err(io::Error::other)?
        .payload
    {
        NetlinkPayload::Error(error) if !error.is_ack() => Err(error.to_io()),
        _ => Ok(()),
    }
}
