//! The URL from which firmware loads its first file (RFC 5970 §3.1).

use std::net::{Ipv6Addr, SocketAddr};

use muster_storage::State;
use muster_storage::model::{Loader, Mac, Member, Platform, Subnet6};

use super::client::Arrival;
use crate::boot::first_loader::{FirstLoader, LoaderFiles, LoaderSource, peer_for};
use crate::boot::script::dashed;
use crate::dhcp::request::Firmware;

/// The nodes from which firmware can load, as this node sees them.
pub struct BootServers<'a> {
    /// Which nodes are live, and which files they have.
    pub files: LoaderFiles<'a>,
    /// The HTTP port of this node.
    pub boot_port: u16,
    /// Whether a node holds a virtual IP, and its URLs would work at any node.
    pub is_usable: &'a dyn Fn(Ipv6Addr) -> bool,
    /// Whether the holder of a virtual IP lacks a file in its loader directory.
    pub holder_lacks: &'a dyn Fn(Ipv6Addr, &str) -> bool,
}

/// Firmware that asks what to boot.
pub struct BootRequest<'a> {
    /// Its subnet.
    pub subnet: &'a Subnet6,
    /// How its packet came.
    pub arrival: &'a Arrival,
    /// The address that it gets.
    pub address: Ipv6Addr,
    /// Its MAC.
    pub mac: Option<Mac>,
    /// How it loads files.
    pub firmware: Firmware,
    /// None if Muster has no loader for its architecture.
    pub platform: Option<Platform>,
}

/// The URL. None if there is no loader for the firmware, or this node has no IPv6 address that it could reach.
pub fn of(state: &State, request: &BootRequest<'_>, servers: &BootServers<'_>) -> Option<String> {
    let own = own_address(state, request, servers)?;
    let virtual_ip =
        virtual_ip(state, request, own).filter(|address| (servers.is_usable)(*address));
    if request.firmware == Firmware::Ipxe {
        return Some(for_ipxe(state, request, own, virtual_ip, servers.boot_port));
    }
    let loader = FirstLoader::of(
        state,
        request.mac,
        request.subnet.into(),
        request.platform?,
        &servers.files,
    );
    let holder_lacks =
        |name: &str| virtual_ip.is_some_and(|address| (servers.holder_lacks)(address, name));
    let holder_lacks = virtual_ip.map(|_| &holder_lacks as &dyn Fn(&str) -> bool);
    let (address, port) = match loader.source(state, &servers.files, holder_lacks) {
        LoaderSource::VirtualIp => (virtual_ip?, servers.boot_port),
        LoaderSource::ThisNode => (own, servers.boot_port),
        LoaderSource::Peers(peers) => {
            let reached =
                |peer: &Member| Some((state.node_address6(peer, request.address)?, peer.boot_port));
            peer_for(request.mac, &peers, reached).unwrap_or((own, servers.boot_port))
        }
    };
    Some(match request.firmware {
        Firmware::Pxe => format!("tftp://[{address}]/{}", loader.name()),
        Firmware::Http | Firmware::Ipxe => http_url(address, port, loader.name()),
    })
}

/// The script of the machine, unless the site sends iPXE elsewhere. At a virtual IP it is read by TFTP, which keeps asking
/// while the address moves.
fn for_ipxe(
    state: &State,
    request: &BootRequest<'_>,
    own: Ipv6Addr,
    virtual_ip: Option<Ipv6Addr>,
    port: u16,
) -> String {
    let chosen = request
        .platform
        .and_then(|platform| state.loader(request.mac, request.subnet, platform));
    let other_file = chosen
        .filter(|loader| !loader.restarts_ipxe())
        .map(Loader::as_str);
    match (other_file, virtual_ip, request.mac) {
        (Some(file), ..) => http_url(virtual_ip.unwrap_or(own), port, file),
        (None, Some(address), Some(mac)) => {
            format!("tftp://[{address}]/boot.ipxe-01-{}", dashed(mac))
        }
        (None, Some(address), None) => format!("tftp://[{address}]/boot.ipxe"),
        (None, None, Some(mac)) => http_url(own, port, &format!("boot.ipxe?mac={mac}")),
        (None, None, None) => http_url(own, port, "boot.ipxe"),
    }
}

fn http_url(address: Ipv6Addr, port: u16, file: &str) -> String {
    if file.contains("://") {
        return file.to_owned();
    }
    format!("http://{}/{file}", SocketAddr::from((address, port)))
}

/// The interface comes first, because the node needs a quorum to register a new address.
fn own_address(
    state: &State,
    request: &BootRequest<'_>,
    servers: &BootServers<'_>,
) -> Option<Ipv6Addr> {
    let member = state.member(servers.files.node)?;
    let link = || request.arrival.link.iter().copied();
    let on_link = link().find(|address| request.subnet.cidr.contains(address));
    let registered = state.node_address6(member, request.address);
    registered
        .filter(|address| request.subnet.cidr.contains(address))
        .or(on_link)
        .or(registered)
}

/// The virtual IP of the client's subnet, else the one that its relay has asked, else the one beside this node.
fn virtual_ip(state: &State, request: &BootRequest<'_>, own: Ipv6Addr) -> Option<Ipv6Addr> {
    let beside = |address| state.subnet6_with(address)?.virtual_ip;
    let asked = beside(request.arrival.destination)
        .filter(|address| *address == request.arrival.destination);
    request.subnet.virtual_ip.or(asked).or_else(|| beside(own))
}
