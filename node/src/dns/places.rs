//! Chooses the addresses at which a node serves DNS. Each has its own sockets, so that other programs can have port 53
//! at the others: the host's own resolver on the loopback, or libvirt's on its bridge.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::dhcp::Interfaces;
use crate::ethernet::interface_entries;

/// The name of an interface, and one of its addresses.
pub type InterfacePlace = (String, IpAddr);

/// The IPv4 addresses of this host.
pub fn ipv4_of_host() -> Vec<InterfacePlace> {
    let entries = interface_entries().into_iter().flatten();
    let places = entries.filter_map(|entry| entry.ipv4().map(|ip| (entry.name, ip.into())));
    places.collect()
}

/// Where to listen. The sockets of a virtual IP are open before the node holds it.
pub fn chosen(
    interfaces: &Interfaces,
    host: &[InterfacePlace],
    shared: &[IpNet],
    advertised: IpAddr,
) -> BTreeSet<IpAddr> {
    match interfaces {
        Interfaces::None => BTreeSet::new(),
        Interfaces::All => {
            let own = host.iter().map(|(_, address)| *address);
            let own = own.filter(|it| !it.is_loopback());
            let all = own.chain(shared.iter().map(IpNet::addr));
            all.chain([advertised]).collect()
        }
        Interfaces::Named(names) => {
            let named = host.iter().filter(|(name, _)| names.contains(name));
            let own = Vec::from_iter(named.map(|(_, address)| *address));
            // One with the prefix 32 is routed to the host, and belongs to no link.
            let near = shared.iter().filter(|network| {
                network.prefix_len() == network.max_prefix_len()
                    || own.iter().any(|address| network.contains(address))
            });
            let all = own.iter().copied().chain(near.map(IpNet::addr));
            all.collect()
        }
    }
}

/// The chosen interfaces that have no address.
pub fn absent(interfaces: &Interfaces, host: &[InterfacePlace]) -> Vec<String> {
    let Interfaces::Named(names) = interfaces else {
        return Vec::new();
    };
    let is_absent = |wanted: &&String| host.iter().all(|(name, _)| name != *wanted);
    names.iter().filter(is_absent).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_chosen_interfaces_lose_their_port() {
        let host = [
            ("lo", "127.0.0.1"),
            ("eth0", "10.77.0.1"),
            ("virbr0", "192.168.122.1"),
        ];
        let host: [InterfacePlace; 3] =
            host.map(|(name, address)| (name.to_owned(), address.parse().unwrap()));
        let shared: [IpNet; 2] = ["10.77.0.10/24", "10.78.0.10/24"].map(|it| it.parse().unwrap());
        let named = Interfaces::Named(vec!["eth0".to_owned(), "eth9".to_owned()]);
        assert_eq!(absent(&named, &host), ["eth9"]);
        for (interfaces, expected) in [
            (
                Interfaces::All,
                "10.77.0.1 10.77.0.10 10.78.0.10 192.168.122.1",
            ),
            (named, "10.77.0.1 10.77.0.10"),
            (Interfaces::None, ""),
        ] {
            let found = chosen(&interfaces, &host, &shared, host[1].1);
            let found = Vec::from_iter(found.iter().map(ToString::to_string));
            assert_eq!(found.join(" "), expected, "{interfaces:?}");
        }
    }
}
