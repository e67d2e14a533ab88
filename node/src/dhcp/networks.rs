//! The networks of this host, for the first site file: their prefixes, gateways, DNS servers and DHCP servers.

use std::net::Ipv4Addr;
use std::time::Duration;
use std::{fs, io};

use ipnet::IpNet;
use muster_site::node::HostNetwork;

use super::DhcpServer;
use crate::ethernet::interface_entries;

/// Where hosts list their DNS servers. With systemd-resolved, the first file names only a stub on the loopback.
const RESOLVER_FILES: [&str; 2] = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

impl DhcpServer {
    /// The networks on the interfaces that this node serves, each once.
    pub fn networks(&self) -> Vec<HostNetwork> {
        let served = self.present().unwrap_or_default();
        let gateways = default_gateways();
        let dns_servers = dns_servers();
        let mut networks: Vec<HostNetwork> = Vec::new();
        for entry in interface_entries().into_iter().flatten() {
            let interface = entry.name.as_str();
            let Some(IpNet::V4(address)) = entry.address else {
                continue;
            };
            let is_listed = |known: &HostNetwork| {
                known.interface == interface && known.address.contains(&address)
            };
            // A /32 is alone in its network.
            let link = served.get(interface).filter(|_| address.prefix_len() < 32);
            let is_served = link.is_some_and(|link| link.addresses.contains(&address.addr()));
            if is_served && !networks.iter().any(is_listed) {
                networks.push(HostNetwork {
                    interface: interface.to_owned(),
                    address,
                    gateway: gateways
                        .iter()
                        .copied()
                        .find(|gateway| address.contains(gateway)),
                    dns_servers: dns_servers.clone(),
                });
            }
        }
        networks
    }

    /// The DHCP servers, other than this cluster's nodes, that answer in a network within this time.
    pub async fn other_servers(
        &self,
        network: &HostNetwork,
        wait: Duration,
    ) -> io::Result<Vec<Ipv4Addr>> {
        let interface = self.present()?.remove(&network.interface);
        let interface = interface.ok_or(io::ErrorKind::NetworkDown)?;
        let others = self.others_on(&interface, wait).await?;
        Ok(others.on_host.into_iter().chain(others.elsewhere).collect())
    }
}

fn default_gateways() -> Vec<Ipv4Addr> {
    let routes = procfs::net::route().into_iter().flatten();
    let defaults = routes.filter(|route| route.destination.is_unspecified());
    defaults.map(|route| route.gateway).collect()
}

/// The host's DNS servers that other hosts can use too.
fn dns_servers() -> Vec<Ipv4Addr> {
    let server = |line: &str| {
        line.strip_prefix("nameserver")?
            .split_whitespace()
            .next()?
            .parse::<Ipv4Addr>()
            .ok()
    };
    let mut lists = RESOLVER_FILES
        .iter()
        .flat_map(fs::read_to_string)
        .map(|text| {
            let servers = text.lines().filter_map(server);
            servers
                .filter(|address| !address.is_loopback())
                .collect::<Vec<_>>()
        });
    lists
        .find(|servers| !servers.is_empty())
        .unwrap_or_default()
}
