//! Fixed addresses: those of the site's own nodes, routers and servers. DHCP clients do not get them, in whatever order
//! the nodes, subnets and reservations were written.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use crate::command::DhcpClient;
use crate::state::table::State;
use crate::{Class, Lease, LeaseState, Mac, Member, Reservation, StoredRecord, Subnet};

/// Why an address is fixed.
#[derive(Clone, Copy, Debug)]
pub enum Fixed<'a> {
    /// It is the network address or the broadcast address of a subnet.
    Network(&'a Subnet),
    /// It belongs to a node.
    Node(&'a Member),
    /// It is a virtual IP.
    Service,
    /// It belongs to a router of a subnet.
    Router(&'a Subnet),
    /// It belongs to another server that is listed in a subnet, for example a DNS server.
    Server(&'a Subnet),
}

impl fmt::Display for Fixed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network(subnet) => write!(
                f,
                "the network or the broadcast address of subnet `{}`",
                subnet.name
            ),
            Self::Node(member) => write!(f, "the address of node `{}`", member.name),
            Self::Service => f.write_str("a virtual IP"),
            Self::Router(subnet) => {
                write!(f, "the address of a router of subnet `{}`", subnet.name)
            }
            Self::Server(subnet) => {
                write!(
                    f,
                    "the address of a server that is listed in subnet `{}`",
                    subnet.name
                )
            }
        }
    }
}

impl State {
    /// Why the client of a reservation cannot get the reserved address, if it is a fixed one. Servers can have a
    /// reservation, and nodes can have one for their own NICs. If the reservation has only a client
    /// identifier, a UUID or a port, nobody knows before the client asks whether it is the node.
    pub fn withheld_from(&self, reservation: &Reservation) -> Option<Fixed<'_>> {
        let address = reservation.address;
        let subnet = self.subnet_with(&[address], address)?;
        let fixed = self.fixed_on(subnet, address)?;
        let withheld = match fixed {
            Fixed::Network(_) | Fixed::Router(_) | Fixed::Service => true,
            Fixed::Node(member) => {
                let machine = reservation
                    .machine
                    .and_then(|it| self.machine_with_uuid(it));
                let nics = machine.into_iter().flat_map(|machine| &machine.macs);
                let mut nics = nics.copied().chain(reservation.macs()).peekable();
                nics.peek().is_some() && !nics.any(|mac| member.macs.contains(&mac))
            }
            Fixed::Server(_) => false,
        };
        withheld.then_some(fixed)
    }

    pub(in crate::state) fn fixed_on<'a>(
        &'a self,
        subnet: &'a Subnet,
        address: Ipv4Addr,
    ) -> Option<Fixed<'a>> {
        let ends = [subnet.cidr.network(), subnet.cidr.broadcast()];
        if subnet.cidr.prefix_len() < 31 && ends.contains(&address) {
            return Some(Fixed::Network(subnet));
        }
        if self.is_virtual_ip(address) {
            return Some(Fixed::Service);
        }
        if let Some(member) = self.node_with(address) {
            return Some(Fixed::Node(member));
        }
        if !self.pools.is_named(address) {
            return None;
        }
        let link = [subnet.cidr.network()];
        let router = self
            .subnets_of_link(&link)
            .find(|subnet| routers(subnet).any(|router| router == address));
        Some(match router {
            Some(subnet) => Fixed::Router(subnet),
            None => Fixed::Server(self.subnet_that_names(address).unwrap_or(subnet)),
        })
    }

    fn subnet_that_names(&self, address: Ipv4Addr) -> Option<&Subnet> {
        let mut subnets = self.all::<Subnet>();
        subnets.find(|subnet| named(subnet).any(|it| it == address))
    }

    /// The node with this address.
    pub fn node_with(&self, address: Ipv4Addr) -> Option<&Member> {
        let mut nodes = self.of_nodes();
        nodes.find_map(|(own, member)| (own == address).then_some(member))
    }

    /// Whether an address is that of a node, or a virtual IP.
    pub fn is_own_address(&self, address: Ipv4Addr) -> bool {
        self.node_with(address).is_some() || self.is_virtual_ip(address)
    }

    /// The addresses of all nodes, in all networks.
    fn of_nodes(&self) -> impl Iterator<Item = (Ipv4Addr, &Member)> {
        self.members().flat_map(|member| {
            let own = match member.address {
                IpAddr::V4(address) => Some(address),
                IpAddr::V6(_) => None,
            };
            let all = own.into_iter().chain(member.identifiers.iter().copied());
            all.map(move |address| (address, member))
        })
    }

    /// The fixed addresses in a subnet. They are never taken from its pools.
    pub(in crate::state) fn fixed_in(&self, subnet: &Subnet) -> Vec<Ipv4Addr> {
        let nodes = self.of_nodes().map(|(address, _)| address);
        let nodes = nodes.chain(self.virtual_ipv4s().iter().map(|it| it.addr()));
        let nodes = nodes.filter(|it| subnet.cidr.contains(it));
        let mut within: Vec<_> = nodes.chain(self.pools.named_in(subnet.cidr)).collect();
        within.sort_unstable();
        within.dedup();
        within
    }

    /// Whether a client cannot get `address` because it is a fixed one. `own` is the lease of this address that the
    /// client has or had. `reserved` says that the address is reserved for the client.
    ///
    /// A node can get its own address by DHCP. A server can get its address if it has a
    /// reservation, or if it has or had a lease of it.
    pub(in crate::state) fn withheld(
        &self,
        client: &DhcpClient,
        subnet: &Subnet,
        address: Ipv4Addr,
        own: Option<&Arc<StoredRecord<Lease>>>,
        reserved: bool,
    ) -> bool {
        // The lease may have ended: a server may have been off for long, or released the address at a restart.
        let is_its_own = || own.is_some_and(|record| record.object.state != LeaseState::Declined);
        match self.fixed_on(subnet, address) {
            None => false,
            // The node has not reported its NICs yet. A client that
            // has or had its address probably is the node.
            Some(Fixed::Node(member)) if member.macs.is_empty() => !(reserved || is_its_own()),
            Some(Fixed::Node(member)) => {
                let is_node = |mac: Mac| member.macs.contains(&mac);
                !client.mac.is_some_and(is_node)
            }
            Some(Fixed::Server(_)) => !(reserved || is_its_own()),
            Some(Fixed::Network(_) | Fixed::Router(_) | Fixed::Service) => true,
        }
    }
}

/// The DHCP options of a subnet or of the site, and of its classes, by name.
fn options<'a>(
    own: &'a BTreeMap<String, String>,
    classes: &'a [Class],
) -> impl Iterator<Item = (&'a str, &'a str)> {
    let all = own
        .iter()
        .chain(classes.iter().flat_map(|class| &class.options));
    all.map(|(name, value)| (name.as_str(), value.as_str()))
}

/// The addresses in the value of a DHCP option, which can be a list of addresses or of routes.
pub fn addresses_in(value: &str) -> impl Iterator<Item = Ipv4Addr> {
    let words = value.split([',', ' ', '-', '>']);
    words.filter_map(|word| word.parse().ok())
}

/// The routers of a subnet, from its field `routers` and from DHCP option 3.
fn routers(subnet: &Subnet) -> impl Iterator<Item = Ipv4Addr> {
    let is_router = |name: &str| {
        let name = name.trim();
        name.parse() == Ok(3_u8)
            || name.eq_ignore_ascii_case("router")
            || name.eq_ignore_ascii_case("routers")
    };
    let options =
        options(&subnet.options, &subnet.classes).filter(move |(name, _)| is_router(name));
    let options = options.flat_map(|(_, value)| addresses_in(value));
    subnet.routers.iter().copied().chain(options)
}

/// The addresses of all routers and servers that are listed anywhere in a subnet. Addresses
/// that come from templates are not known here.
pub(in crate::state) fn named(subnet: &Subnet) -> impl Iterator<Item = Ipv4Addr> {
    let lists = subnet.routers.iter().chain(&subnet.dns_servers);
    lists
        .chain(&subnet.foreign_servers)
        .chain(&subnet.next_server)
        .copied()
        .chain(named_in(&subnet.options, &subnet.classes))
}

/// The addresses in options and classes.
pub(in crate::state) fn named_in<'a>(
    own: &'a BTreeMap<String, String>,
    classes: &'a [Class],
) -> impl Iterator<Item = Ipv4Addr> + 'a {
    let servers = classes.iter().flat_map(|class| class.next_server);
    servers.chain(options(own, classes).flat_map(|(_, value)| addresses_in(value)))
}
