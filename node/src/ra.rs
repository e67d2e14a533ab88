//! Listens to the IPv6 routers of a link, and advertises where it has none and a subnet enables that (ADR 37).
//!
//! iPXE solicits a router in each of its stages, and waits 13 to 16 s for an answer before it goes on with IPv4. An
//! advertisement with a lifetime of 0 and no prefixes ends the wait (RFC 4861 §6.2.3). No host takes its sender for a
//! router, or gets an address or a route from it.
//!
//! For an IPv6 subnet, the advertisement also has the flag M, without which iPXE does not start DHCPv6, and the prefix,
//! which DHCPv6 cannot tell.

mod advertisement;
mod link;
mod routers;
mod solicitation;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ipnet::Ipv6Net;
use muster_raft::Cluster;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::dhcp::Interfaces;
use crate::dhcp6;
pub use advertisement::Router;
use link::RaLink;
use routers::Routers;

/// How often the interfaces and their subnets are read again.
const RESCAN: Duration = Duration::from_secs(2);

/// How long a probe waits for routers. Each answers within 0.5 s, unless it has just advertised (§6.2.6).
const PROBE_TIME: Duration = Duration::from_millis(1500);

/// What the subnets on the link of an interface ask for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkSettings {
    /// The name of the interface.
    pub interface: String,
    /// An IPv4 subnet there that has `router_advertisement`.
    pub advertising_subnet: Option<String>,
    /// The IPv6 subnet that DHCPv6 serves there, with its prefix.
    pub subnet6: Option<(String, Ipv6Net)>,
    /// Whether that one has `router_advertisement`.
    pub advertises_prefix: bool,
}

impl LinkSettings {
    /// The advertisement for a link without routers. An IPv4 subnet never turns on the prefix and the flag M.
    fn message(&self) -> Option<Vec<u8>> {
        let prefix = self.subnet6.as_ref().map(|(_, prefix)| *prefix);
        let prefix = prefix.filter(|_| self.advertises_prefix);
        (prefix.is_some() || self.advertising_subnet.is_some())
            .then(|| advertisement::of_node(prefix))
    }
}

/// What a node reports about the routers on one link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LinkRouters {
    /// The link and its subnets.
    pub settings: LinkSettings,
    /// The routers that it hears there.
    pub routers: Vec<Router>,
    /// Whether it has solicited routers, and none has answered in time.
    pub is_routerless: bool,
}

/// An interface on which a task listens.
struct Watched {
    settings: LinkSettings,
    routers: Arc<Mutex<Routers>>,
    task: AbortOnDropHandle<()>,
}

/// The service of a node. Clones share it.
#[derive(Clone, Default)]
pub struct RaServer {
    /// By the indices of the interfaces.
    links: Arc<Mutex<BTreeMap<u32, Watched>>>,
}

impl RaServer {
    /// The routers on each link. With `probe`, it first solicits them again.
    pub async fn routers(&self, probe: bool) -> Vec<LinkRouters> {
        if probe && !self.links.lock().is_empty() {
            for link in self.links.lock().values() {
                link.routers.lock().solicit_soon();
            }
            tokio::time::sleep(PROBE_TIME).await;
        }
        let report = |link: &Watched| {
            let routers = link.routers.lock();
            LinkRouters {
                settings: link.settings.clone(),
                routers: routers.all(),
                is_routerless: routers.is_routerless(Instant::now()),
            }
        };
        self.links.lock().values().map(report).collect()
    }

    /// Serves until `stop`. Skips interfaces on which that fails, for example without IPv6.
    pub async fn serve(self, cluster: Cluster, interfaces: Interfaces, stop: CancellationToken) {
        while !stop.is_cancelled() {
            self.follow(wanted(&cluster, &interfaces));
            stop.run_until_cancelled(tokio::time::sleep(RESCAN)).await;
        }
        self.links.lock().clear();
    }

    /// Starts and ends the tasks of interfaces. What is known of a link outlasts a change of its subnets.
    fn follow(&self, wanted: BTreeMap<u32, LinkSettings>) {
        let mut links = self.links.lock();
        links.retain(|index, link| wanted.contains_key(index) && !link.task.is_finished());
        for (index, settings) in wanted {
            if links
                .get(&index)
                .is_some_and(|link| link.settings == settings)
            {
                continue;
            }
            let routers = links
                .remove(&index)
                .map(|link| link.routers)
                .unwrap_or_default();
            match RaLink::open(index, settings.clone(), Arc::clone(&routers)) {
                Ok(link) => {
                    let task = AbortOnDropHandle::new(tokio::spawn(link.serve()));
                    links.insert(
                        index,
                        Watched {
                            settings,
                            routers,
                            task,
                        },
                    );
                }
                Err(error) => {
                    tracing::debug!(interface = settings.interface, %error, "cannot listen to IPv6 routers");
                }
            }
        }
    }
}

/// The interfaces on which DHCPv6 is served or an IPv4 subnet enables advertisements, by their indices.
fn wanted(cluster: &Cluster, interfaces: &Interfaces) -> BTreeMap<u32, LinkSettings> {
    let listen = cluster.listen_addresses();
    let (ipv4, ipv6) = (
        interfaces.present(listen).unwrap_or_default(),
        dhcp6::links(interfaces, listen),
    );
    let mut wanted: BTreeMap<u32, LinkSettings> = BTreeMap::new();
    cluster.read(|state| {
        for (interface, link) in ipv4 {
            let mut subnets = state.subnets_of_link(&link.addresses);
            if let Some(subnet) = subnets.find(|subnet| subnet.router_advertisement) {
                let settings = wanted.entry(link.index).or_default();
                settings.interface = interface;
                settings.advertising_subnet = Some(subnet.name.clone());
            }
        }
        for (index, link) in ipv6 {
            if let Some(subnet) = state.subnet6_of_link(&link.addresses) {
                let settings = wanted.entry(index).or_default();
                settings.interface = link.name;
                settings.subnet6 = Some((subnet.name.clone(), subnet.cidr));
                settings.advertises_prefix = subnet.router_advertisement;
            }
        }
    });
    wanted
}
