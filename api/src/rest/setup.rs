//! Helps with the first site file: probes the networks of this node, and suggests what suits them.

mod site_file;

use std::net::Ipv4Addr;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use futures::future::join_all;
use muster_site::node::HostNetwork;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{ObjectKind, Pool, Settings};
use muster_types::Problem;
use muster_types::setup::{
    self as api, DhcpMode, NetworksQuery, NodeNetwork, NodeNetworks, SiteAnswers, SiteFile,
};

use super::handlers::Handlers;
use super::request::body::Document;
use super::request::extract::Params;
use crate::access::Access;
use crate::{App, SharedApp};

/// How long to wait for other DHCP servers. Some ping an address for three seconds before they offer it.
const THOROUGH_PROBE: Duration = Duration::from_secs(4);

/// The most addresses in a suggested pool.
const POOL_MAX: u32 = 1024;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_NODE_NETWORKS, networks);
    handlers.on(&api::MAKE_SITE_FILE, make_site_file);
}

async fn networks(
    State(app): State<SharedApp>,
    access: Access,
    Params(NetworksQuery { interface }): Params<NetworksQuery>,
) -> Result<Json<NodeNetworks>, Problem> {
    access
        .permissions
        .require(Verb::Write, &AccessTarget::all(ObjectKind::Subnet))?;
    let mut networks = app.node.networks();
    networks.retain(|network| {
        interface.as_ref().is_none_or(|name| {
            *name == network.interface || name.parse() == Ok(network.address.addr())
        })
    });
    let advertised = app
        .cluster
        .read(|state| Some(state.member(app.cluster.node_id())?.address));
    networks.sort_by_key(|network| Some(network.address.addr().into()) != advertised);
    let site_keys = app
        .cluster
        .read(|state| site_file::site_keys(&access.permissions, state));
    Ok(Json(NodeNetworks {
        site_keys: site_keys.unwrap_or_default(),
        node: app.cluster.node_name().to_owned(),
        networks: join_all(networks.iter().map(|network| examine(&app, network))).await,
    }))
}

async fn examine(app: &App, network: &HostNetwork) -> NodeNetwork {
    let probed = app.node.other_dhcp_servers(network, THOROUGH_PROBE).await;
    // In doubt, suggest the mode that cannot disturb a network.
    let is_free = probed.as_ref().is_ok_and(Vec::is_empty);
    let address = network.address.addr();
    app.cluster.read(|state| NodeNetwork {
        interface: network.interface.clone(),
        address: address.to_string(),
        dhcp_servers: probed.iter().flatten().map(Ipv4Addr::to_string).collect(),
        probe_error: probed.as_ref().err().map(ToString::to_string),
        subnet: state
            .subnet_with(&[address], address)
            .map(|subnet| subnet.name.clone()),
        asks_about_unknown: is_new_site(state)
            && state.settings().unknown_bootenv == Settings::hold(),
        suggested: SiteAnswers {
            name: format!("net-{}", network.address.network()).replace('.', "-"),
            cidr: network.address.trunc().to_string(),
            mode: if is_free {
                DhcpMode::Full
            } else {
                DhcpMode::Proxy
            },
            pool: suggested_pool(network),
            router: network.gateway,
            dns_servers: network.dns_servers.clone(),
            ssh_keys: Vec::new(),
            protect_in_use: true,
            unknown_bootenv: None,
        },
    })
}

/// A site that already runs has chosen its settings.
fn is_new_site(state: &muster_storage::State) -> bool {
    state.boot_subnets().next().is_none()
}

/// One of the two middle quarters of a network, because hosts with fixed addresses are usually at its ends.
fn suggested_pool(network: &HostNetwork) -> Option<Pool> {
    let start = u32::from(network.address.network());
    let quarter = u32::from(network.address.hostmask()) / 4 + 1;
    let pools = [2, 1].into_iter().filter_map(|position| {
        let first = start.checked_add(position * quarter)?;
        let last = Ipv4Addr::from(first.checked_add(quarter.min(POOL_MAX) - 1)?);
        (last < network.address.broadcast()).then(|| Pool {
            first: first.into(),
            last,
        })
    });
    pools.min_by_key(|pool| pool.contains(network.address.addr()))
}

async fn make_site_file(
    State(app): State<SharedApp>,
    access: Access,
    body: Document<SiteAnswers>,
) -> Result<Json<SiteFile>, Problem> {
    access
        .permissions
        .require(Verb::Write, &AccessTarget::all(ObjectKind::Subnet))?;
    let answers: SiteAnswers = body.read()?;
    let text = app.cluster.read(|state| {
        site_file::check_subnet(state, &answers)?;
        site_file::text(&access.permissions, state, &answers)
    })?;
    Ok(Json(SiteFile { text }))
}
