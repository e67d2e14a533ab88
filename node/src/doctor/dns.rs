//! Which clients depend on the DNS of the nodes.

use muster_input::options;
use muster_storage::State;
use muster_storage::model::{Subnet, SubnetMode};

/// Whether the site has a forwarder that is not one of its own nodes.
pub fn has_forwarders(state: &State) -> bool {
    let mut forwarders = state.dns_forwarders().iter();
    forwarders.any(|address| !state.is_own_address(*address))
}

/// The subnets that name a node as their DNS server, if the site has no forwarders.
pub fn without_forwarders(state: &State) -> Vec<String> {
    if has_forwarders(state) {
        return Vec::new();
    }
    state
        .all::<Subnet>()
        .filter(|it| !matches!(it.mode, SubnetMode::Off | SubnetMode::Proxy))
        .filter(|it| options::subnet_asks_nodes(state, it))
        .map(|it| it.name.clone())
        .collect()
}
