//! Finds the link of a service address, and puts the address on this host by rtnetlink(7).

use std::io::{self, Read as _};
use std::net::Ipv4Addr;
use std::time::Duration;

use ipnet::Ipv4Net;
use netlink_packet_core::{
    NLM_F_ACK, NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE, NLM_F_REQUEST, NetlinkMessage,
    NetlinkPayload,
};
use netlink_packet_route::address::{AddressAttribute, AddressMessage, CacheInfo};
use netlink_packet_route::rule::{RuleAction, RuleAttribute, RuleMessage, RulePortRange};
use netlink_packet_route::{AddressFamily, IpProtocol, RouteNetlinkMessage as Request};
use nix::ifaddrs::getifaddrs;
use nix::libc;
use nix::net::if_::{InterfaceFlags, if_nametoindex};
use nix::sys::socket::SockaddrStorage;
use socket2::{Domain, Protocol, Socket, Type};

use crate::ethernet::interface_of;

/// The kernel removes an address that is not renewed for this long.
pub const LIFETIME_SECS: u32 = 2;

/// The prefix of the address on its interface. With that of the host's own address, the kernel could make it the primary
/// one of the two. It would then be the source of new connections, and its end could remove the other one too.
const PREFIX: u8 = 32;

/// A routing rule sees the type and the code of an ICMP message as its destination port. This is "port unreachable".
const PORT_UNREACHABLE: u16 = 0x0303;

/// The priority of that rule: after the table of local addresses, and before the rules that people usually add.
const RULE_PRIORITY: u32 = 69;

/// Where a service address goes on this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The index of the interface.
    pub index: u32,
    /// The address, with the prefix of the host's own one.
    pub network: Ipv4Net,
}

/// What this host has of an address.
#[derive(Clone, Copy, Debug)]
pub struct Host {
    /// Whether some interface has the address.
    pub has_it: bool,
    /// Whether it stands before the host's own address, because that was added again. Programs take the first address
    /// of an interface for that of the host.
    pub has_it_first: bool,
    /// None if no working interface has another address in its network.
    pub place: Option<Place>,
}

pub fn look(address: Ipv4Addr) -> io::Result<Host> {
    let mut host = Host {
        has_it: false,
        has_it_first: false,
        place: None,
    };
    let v4 = |it: Option<SockaddrStorage>| Some(it?.as_sockaddr_in()?.ip());
    let works =
        InterfaceFlags::IFF_UP | InterfaceFlags::IFF_RUNNING | InterfaceFlags::IFF_BROADCAST;
    let mut interface_with_it = None;
    for entry in getifaddrs()? {
        let Some((own, mask)) = v4(entry.address).zip(v4(entry.netmask)) else {
            continue;
        };
        let Ok(network) = Ipv4Net::with_netmask(address, mask) else {
            continue;
        };
        let index = || if_nametoindex(interface_of(&entry)).ok();
        if own == address {
            host.has_it = true;
            interface_with_it = index();
        } else if host.place.is_none()
            && network.contains(&own)
            && entry.flags.contains(works)
            && let Some(index) = index()
        {
            host.place = Some(Place { index, network });
            host.has_it_first = interface_with_it == Some(index);
        }
    }
    Ok(host)
}

/// Whether this process may change addresses. The kernel checks that before it finds that there is no interface 0.
pub fn is_allowed() -> bool {
    let nowhere = Place {
        index: 0,
        network: Ipv4Net::default(),
    };
    nowhere
        .remove()
        .is_err_and(|it| it.kind() != io::ErrorKind::PermissionDenied)
}

impl Place {
    /// Adds the address, or renews it.
    pub fn renew(self) -> io::Result<()> {
        let mut lifetime = CacheInfo::default();
        (lifetime.ifa_valid, lifetime.ifa_preferred) = (LIFETIME_SECS, LIFETIME_SECS);
        let mut message = self.message();
        message
            .attributes
            .push(AddressAttribute::CacheInfo(lifetime));
        ask(Request::NewAddress(message), NLM_F_CREATE | NLM_F_REPLACE)
    }

    pub fn remove(self) -> io::Result<()> {
        ask(Request::DelAddress(self.message()), 0)
    }

    fn message(self) -> AddressMessage {
        let (mut message, address) = (AddressMessage::default(), self.network.addr().into());
        message.header.family = AddressFamily::Inet;
        message.header.prefix_len = PREFIX;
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
pub fn silence_closed_ports(address: Ipv4Addr) -> io::Result<()> {
    match ask(Request::NewRule(rule(address)), NLM_F_CREATE | NLM_F_EXCL) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        other => other,
    }
}

/// Undoes [`silence_closed_ports`].
pub fn report_closed_ports(address: Ipv4Addr) -> io::Result<()> {
    ask(Request::DelRule(rule(address)), 0)
}

fn rule(address: Ipv4Addr) -> RuleMessage {
    let mut rule = RuleMessage::default();
    rule.header.family = AddressFamily::Inet;
    rule.header.src_len = 32;
    rule.header.action = RuleAction::Blackhole;
    rule.attributes = vec![
        RuleAttribute::Priority(RULE_PRIORITY),
        RuleAttribute::Source(address.into()),
        RuleAttribute::IpProtocol(IpProtocol::Icmp),
        RuleAttribute::DestinationPortRange(RulePortRange {
            start: PORT_UNREACHABLE,
            end: PORT_UNREACHABLE,
        }),
    ];
    rule
}

fn ask(request: Request, flags: u16) -> io::Result<()> {
    let mut message = NetlinkMessage::from(request);
    message.header.flags = NLM_F_REQUEST | NLM_F_ACK | flags;
    message.finalize();
    let mut bytes = vec![0; message.buffer_len()];
    message.serialize(&mut bytes);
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
        NetlinkPayload::Error(error) if error.code.is_some() => Err(error.to_io()),
        _ => Ok(()),
    }
}
