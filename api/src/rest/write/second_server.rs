//! Keeps Muster from becoming a second DHCP server in one of this node's networks by mistake.

use futures::future::join_all;
use muster_site::node::{HostNetwork, QUICK_PROBE};
use muster_storage::State;
use muster_storage::model::{Listed as _, Object, Subnet, SubnetMode};
use muster_types::{Code, Problem, ProblemReason};

use crate::App;

/// Probes the networks in which these objects make Muster hand out addresses for the first time.
pub async fn check(app: &App, written: &[Object]) -> Result<(), Problem> {
    let subnets = written.iter().filter_map(Subnet::of);
    let serving: Vec<&Subnet> = subnets
        .filter(|subnet| subnet.mode == SubnetMode::Full)
        .collect();
    if serving.is_empty() {
        return Ok(());
    }
    let networks = app.node.networks();
    let probes = networks.iter().filter_map(|network| {
        let subnet = serving
            .iter()
            .find(|subnet| subnet.cidr.contains(&network.address.addr()))?;
        let is_served = app.cluster.read(|state| is_served(state, network));
        (!is_served).then(|| probe(app, network, subnet))
    });
    let refusal = join_all(probes).await.into_iter().flatten().next();
    refusal.map_or(Ok(()), Err)
}

fn is_served(state: &State, network: &HostNetwork) -> bool {
    let link = [network.address.addr()];
    state
        .subnets_of_link(&link)
        .any(|subnet| subnet.mode == SubnetMode::Full)
}

async fn probe(app: &App, network: &HostNetwork, subnet: &Subnet) -> Option<Problem> {
    // `muster doctor --probe` reports a node that cannot probe.
    let servers = app
        .node
        .other_dhcp_servers(network, QUICK_PROBE)
        .await
        .ok()?;
    let server = servers
        .iter()
        .find(|server| !subnet.foreign_servers.contains(server))?;
    let detail = format!(
        "subnet `{}`: the DHCP server {server} already answers on {}, and two servers can give out the same address; turn that \
         server off, or set `mode: proxy` and remove `pools`; if both should serve, list it in `foreign_servers`",
        subnet.name, network.interface
    );
    Some(Problem::new(Code::Conflict, detail).because(ProblemReason::OtherDhcpServer))
}
