//! DNS for the site's zones (RFC 1035). Each node answers from its own state, so it needs no quorum.
//!
//! [`answer`] decides, `forward` asks other servers, `pending` has the queries that wait for them, and `listen` has the
//! sockets. No port is open until the site has a zone or forwarders.

pub mod answer;
mod forward;
mod listen;
mod pending;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use nix::ifaddrs::getifaddrs;
use parking_lot::Mutex;

use crate::service_address::{Service, ServiceAddresses};
use answer::{Answer, Knowledge};
use listen::Listener;
use pending::Pending;

/// The port at which clients ask.
const PORT: u16 = 53;

/// How often the addresses of the node and the zones are looked at again.
const RESCAN: Duration = Duration::from_millis(500);

const QUERIES: &str = "muster_dns_queries_total";

/// Describes the metrics.
pub fn describe() {
    describe_counter!(
        QUERIES,
        "DNS queries by outcome: answered, no_such_name, forwarded, forward_failed, sent_back, failed, refused, malformed, overload"
    );
}

fn count(outcome: &'static str) {
    counter!(QUERIES, "outcome" => outcome).increment(1);
}

/// The DNS service of a node.
#[derive(Clone)]
pub struct Server {
    cluster: Cluster,
    port: u16,
    pending: Arc<Mutex<Pending>>,
    service_addresses: ServiceAddresses,
    /// The addresses at which it cannot listen, with the reasons.
    closed: Arc<Mutex<BTreeMap<IpAddr, String>>>,
}

impl Server {
    /// Creates the service without starting it.
    pub fn new(cluster: Cluster, port: u16, service_addresses: ServiceAddresses) -> Self {
        Self {
            cluster,
            port,
            pending: Arc::default(),
            service_addresses,
            closed: Arc::default(),
        }
    }

    /// Where it should listen and cannot, and why.
    pub fn problems(&self) -> Vec<String> {
        let closed = self.closed.lock();
        closed
            .iter()
            .map(|(address, why)| format!("{}: {why}", SocketAddr::new(*address, self.port)))
            .collect()
    }

    /// Serves for ever. A port that is taken stops nothing else, and is tried again.
    pub async fn serve(self) {
        let mut listeners = BTreeMap::new();
        loop {
            let wanted = self.addresses();
            listeners.retain(|address, _| wanted.contains(address));
            let mut closed = BTreeMap::new();
            for address in Vec::from_iter(
                wanted
                    .iter()
                    .copied()
                    .filter(|it| !listeners.contains_key(it)),
            ) {
                match Listener::open(SocketAddr::new(address, self.port), &self) {
                    Ok(listener) => {
                        tracing::info!(%address, "serving DNS at this address");
                        listeners.insert(address, listener);
                    }
                    Err(error) => {
                        if !self.closed.lock().contains_key(&address) {
                            tracing::warn!(%address, port = self.port, %error, "cannot serve DNS at this address");
                        }
                        closed.insert(address, error.to_string());
                    }
                }
            }
            let unserved = match self.port {
                PORT => closed.keys().copied().collect(),
                _ => wanted,
            };
            self.service_addresses.set_closed(Service::Dns, unserved);
            *self.closed.lock() = closed;
            tokio::time::sleep(RESCAN).await;
        }
    }

    /// Each address has its own sockets, because the host's own resolver often has port 53 on the loopback. Those of a
    /// service address are open before the node holds it.
    fn addresses(&self) -> BTreeSet<IpAddr> {
        let shared = self.cluster.read(|state| {
            state
                .serves_dns()
                .then(|| state.service_addresses().to_vec())
        });
        let Some(shared) = shared else {
            return BTreeSet::new();
        };
        let own = getifaddrs()
            .into_iter()
            .flatten()
            .filter_map(|it| Some(it.address?.as_sockaddr_in()?.ip()));
        let all = own
            .filter(|it| !it.is_loopback())
            .chain(shared.iter().map(|it| it.addr()));
        all.map(IpAddr::V4)
            .chain([self.cluster.advertise()])
            .collect()
    }

    fn answer(&self, query: &[u8], client: IpAddr) -> Answer {
        let now = self.cluster.now();
        let knowledge = match self.cluster.has_quorum() && self.cluster.caught_up_once() {
            true => Knowledge::Current,
            false => Knowledge::Behind,
        };
        self.cluster
            .read(|state| answer::answer(state, knowledge, query, client, now))
    }
}
