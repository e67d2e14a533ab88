//! The networks from which machines boot, and where they reach each node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use muster_storage::model::{Member, Subnet, Subnet6, SubnetMode};
use muster_storage::{NodeId, State};

/// Further networks are not probed, so that a report fits into one gossip message.
const NETWORKS_MAX: usize = 64;

/// A network from which machines boot.
#[derive(Clone, Debug)]
pub struct BootNetwork {
    /// None stands for all subnets behind routers, whose machines use the advertised addresses of the nodes.
    pub cidr: Option<IpNet>,
    /// The live nodes that have an address for it.
    pub nodes: BTreeMap<NodeId, IpAddr>,
}

impl BootNetwork {
    /// Its name in messages.
    pub fn name(&self) -> String {
        self.cidr.map_or_else(
            || "the subnets behind relays".to_owned(),
            |cidr| cidr.to_string(),
        )
    }
}

/// The networks of the virtual IPs, and the served subnets.
pub fn of(state: &State, is_live: impl Fn(NodeId) -> bool) -> Vec<BootNetwork> {
    let virtual_ips = state
        .virtual_ips()
        .into_iter()
        .map(|address| address.trunc());
    let served = state
        .all::<Subnet>()
        .filter(|subnet| subnet.mode != SubnetMode::Off);
    let ipv4 = served.map(|subnet| IpNet::V4(subnet.cidr));
    let ipv6 = state.all::<Subnet6>().map(|subnet| IpNet::V6(subnet.cidr));
    let is_attached = |cidr: &IpNet| {
        state
            .servers()
            .any(|member| address_in(member, Some(*cidr)).is_some())
    };
    let network = |cidr| BootNetwork {
        cidr,
        nodes: state
            .servers()
            .filter(|member| is_live(member.id))
            .filter_map(|member| Some((member.id, address_in(member, cidr)?)))
            .collect(),
    };
    let mut seen = BTreeSet::new();
    virtual_ips
        .chain(ipv4)
        .chain(ipv6)
        .map(|cidr| Some(cidr).filter(is_attached))
        .filter(|cidr| seen.insert(*cidr))
        .take(NETWORKS_MAX)
        .map(network)
        .collect()
}

/// The address of a member for the network with this [`BootNetwork::cidr`].
pub fn address_in(member: &Member, cidr: Option<IpNet>) -> Option<IpAddr> {
    match cidr {
        Some(IpNet::V4(cidr)) => member.address_in(&cidr).map(IpAddr::V4),
        Some(IpNet::V6(cidr)) => member.address6_in(&cidr).map(IpAddr::V6),
        None => Some(member.address),
    }
}
