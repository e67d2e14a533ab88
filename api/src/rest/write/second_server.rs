//! Warns before Muster becomes a second DHCP server in one of this node's networks.

use futures::future::join_all;
use muster_site::node::{HostNetwork, QUICK_PROBE};
use muster_site::prepare::Warning;
use muster_storage::State;
use muster_storage::model::{Listed as _, Object, ObjectKind, Subnet, SubnetMode};

use crate::App;

/// Probes the networks in which these objects make Muster hand out addresses for the first time.
pub async fn warnings(app: &App, written: &[Object]) -> Vec<Warning> {
    let subnets = written.iter().filter_map(Subnet::of);
    let serving: Vec<&Subnet> = subnets
        .filter(|subnet| subnet.mode == SubnetMode::Full)
        .collect();
    if serving.is_empty() {
        return Vec::new();
    }
    let networks = app.node.networks();
    let probes = networks.iter().filter_map(|network| {
        let subnet = serving
            .iter()
            .find(|subnet| subnet.cidr.contains(&network.address.addr()))?;
        let is_served = app.cluster.read(|state| is_served(state, network));
        (!is_served).then(|| probe(app, network, subnet))
    });
    join_all(probes).await.into_iter().flatten().collect()
}

fn is_served(state: &State, network: &HostNetwork) -> bool {
    let link = [network.address.addr()];
    state
        .subnets_of_link(&link)
        .any(|subnet| subnet.mode == SubnetMode::Full)
}

async fn probe(app: &App, network: &HostNetwork, subnet: &Subnet) -> Option<Warning> {
    // `muster doctor --probe` reports a node that cannot probe.
    let servers = app
        .node
        .other_dhcp_servers(network, QUICK_PROBE)
        .await
        .ok()?;
    let server = servers
        .iter()
        .find(|server| !subnet.foreign_servers.contains(server))?;
    Some(Warning {
        kind: ObjectKind::Subnet,
        key: subnet.name.clone(),
        text: format!(
            "the DHCP server {server} already answers on {}, and this makes Muster a second one; to work beside that \
             server, set `mode: proxy` and remove `pools`",
            network.interface
        ),
    })
}
