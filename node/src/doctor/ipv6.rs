//! The facts about IPv6: of one node, and of the subnets that DHCPv6 serves.

use std::collections::BTreeSet;
use std::net::Ipv6Addr;

use muster_raft::ListenAddresses;
use muster_site::prepare::subnet6_asks_nodes;
use muster_storage::State;
use muster_storage::model::{Machine, Subnet6};
use serde::{Deserialize, Serialize};

use crate::dhcp::Interfaces;
use crate::dhcp6;
use crate::ethernet::ipv6_addresses;
use crate::ra::LinkRouters;

/// What a node says about IPv6 on its host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeIpv6 {
    /// The stable global addresses of the host at which the node listens.
    pub addresses: Vec<Ipv6Addr>,
    /// The interfaces for DHCP that have such an address.
    pub interfaces: Vec<String>,
    /// Its DHCPv6 service.
    pub dhcp6: dhcp6::Dhcp6Status,
    /// The routers on the links where it serves DHCPv6 or should advertise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<LinkRouters>,
}

impl NodeIpv6 {
    /// The facts about this host.
    pub fn look(
        interfaces: &Interfaces,
        listen: &ListenAddresses,
        dhcp6: dhcp6::Dhcp6Status,
    ) -> Self {
        let addresses = ipv6_addresses::served(listen).into_iter();
        let links = dhcp6::links(interfaces, listen).into_values();
        Self {
            addresses: addresses.map(|entry| entry.address).collect(),
            interfaces: links.map(|link| link.name).collect(),
            dhcp6,
            routers: Vec::new(),
        }
    }
}

/// An IPv6 subnet that DHCPv6 serves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServedSubnet6 {
    /// Its name.
    pub name: String,
    /// The nodes with an address in it, each with that address.
    pub servers: Vec<(String, Ipv6Addr)>,
    /// Whether a machine has taken an address in it.
    pub has_machines: bool,
    /// Whether the nodes should send router advertisements.
    pub router_advertisement: bool,
    /// Its virtual IP.
    #[serde(rename = "service_address")]
    pub virtual_ip: Option<Ipv6Addr>,
    /// Whether its clients ask the nodes for names, while the site has no forwarders.
    pub lacks_forwarders: bool,
    /// The addresses from which its machines may load shim. Empty if the site does not use Secure Boot.
    pub shim_sources: Vec<Ipv6Addr>,
}

/// The first of the served subnets.
pub fn served(state: &State, most: usize) -> Vec<ServedSubnet6> {
    if !state.serves_dhcp6() {
        return Vec::new();
    }
    let with_machines = subnets_with_machines(state);
    let uses_secure_boot = state.wants_secure_boot(None)
        || state
            .all_listed::<Machine>()
            .any(|machine| state.wants_secure_boot(Some(machine)));
    let has_forwarders = super::dns::has_forwarders(state);
    let facts = |subnet: &Subnet6| {
        let servers = state
            .servers()
            .filter_map(|member| Some((member.name.clone(), member.address6_in(&subnet.cidr)?)));
        let sources = state
            .servers()
            .filter_map(|member| state.node_address6(member, subnet.cidr.network()))
            .chain(subnet.virtual_ip);
        ServedSubnet6 {
            name: subnet.name.clone(),
            servers: servers.collect(),
            has_machines: with_machines.contains(subnet.name.as_str()),
            router_advertisement: subnet.router_advertisement,
            virtual_ip: subnet.virtual_ip,
            lacks_forwarders: !has_forwarders && subnet6_asks_nodes(state, subnet),
            shim_sources: sources.filter(|_| uses_secure_boot).collect(),
        }
    };
    let subnets = state.all::<Subnet6>().filter(|subnet| subnet.is_served());
    subnets.take(most).map(facts).collect()
}

fn subnets_with_machines(state: &State) -> BTreeSet<&str> {
    let taken = state
        .all_listed::<Machine>()
        .flat_map(|machine| state.taken_addresses6(machine));
    let discovered = state
        .all_discovered()
        .filter_map(|found| found.sighting.address6);
    taken
        .chain(discovered)
        .filter_map(|address| Some(state.subnet6_with(address)?.name.as_str()))
        .collect()
}
