//! DNS for the site's zones (RFC 1035). Each node answers from its own state, so it needs no quorum.
//!
//! [`answer`] decides, `forward` asks other servers, `pending` has the queries that wait for them, `places` chooses the
//! addresses, and `listen` and `datagrams` have their sockets.
//! No port is open until the site has a zone or forwarders.

pub mod answer;
mod datagrams;
mod forward;
mod listen;
mod pending;
mod places;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use metrics::{counter, describe_counter};
use muster_raft::Cluster;
use muster_storage::Timestamp;
use muster_storage::model::Zone;
use parking_lot::Mutex;

use crate::dhcp::Interfaces;
use crate::ethernet::ipv6_addresses;
use crate::virtual_ip::{EssentialService, VirtualIps};
use answer::{DnsDecision, Knowledge};
use listen::Listener;
use pending::Pending;

/// The port at which clients ask.
const PORT: u16 = 53;

/// How often the addresses of the node and the zones are looked at again.
const RESCAN: Duration = Duration::from_millis(500);

/// The most forwarders that are probed. Each needs a socket.
const PROBED_MAX: usize = 256;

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

/// What this node knows of the cluster. It is read once for each batch of queries.
#[derive(Clone, Copy)]
struct Standing {
    knowledge: Knowledge,
    now: Timestamp,
}

/// The DNS service of a node.
#[derive(Clone)]
pub struct DnsService {
    cluster: Cluster,
    port: u16,
    interfaces: Arc<Interfaces>,
    pending: Arc<Mutex<Pending>>,
    virtual_ips: VirtualIps,
    /// The addresses at which it cannot listen, with the reasons.
    closed: Arc<Mutex<BTreeMap<IpAddr, String>>>,
}

impl DnsService {
    /// Creates the service without starting it.
    pub fn new(
        cluster: Cluster,
        port: u16,
        interfaces: Interfaces,
        virtual_ips: VirtualIps,
    ) -> Self {
        Self {
            cluster,
            port,
            interfaces: Arc::new(interfaces),
            pending: Arc::default(),
            virtual_ips,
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

    /// The interfaces at which it should listen, and that have no address.
    pub fn absent_interfaces(&self) -> Vec<String> {
        match self.cluster.read(|state| state.serves_dns()) {
            true => places::absent(&self.interfaces, &self.host_addresses()),
            false => Vec::new(),
        }
    }

    /// Asks the forwarders of the site and of its zones, and returns those that do not respond.
    pub async fn dead_forwarders(&self) -> Vec<Ipv4Addr> {
        if *self.interfaces == Interfaces::None {
            return Vec::new();
        }
        let forwarders = self.cluster.read(|state| {
            let of_zones = state.all::<Zone>().flat_map(|it| &it.forwarders);
            let all = state.dns_forwarders().iter().chain(of_zones).copied();
            BTreeSet::from_iter(all.filter(|it| !state.is_own_address(*it)))
        });
        let probes = forwarders
            .into_iter()
            .take(PROBED_MAX)
            .map(|server| async move {
                let is_alive = forward::is_alive((server, PORT).into()).await;
                (!is_alive).then_some(server)
            });
        let found = futures::future::join_all(probes).await;
        found.into_iter().flatten().collect()
    }

    /// Serves for ever. A port that is taken stops nothing else, and is tried again.
    pub async fn serve(self) {
        let mut listeners = BTreeMap::new();
        loop {
            let (wanted, shared) = self.addresses();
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
            let is_served = |address: &IpAddr| self.port == PORT && listeners.contains_key(address);
            let unserved = shared.into_iter().filter(|it| !is_served(it)).collect();
            self.virtual_ips.set_closed(EssentialService::Dns, unserved);
            *self.closed.lock() = closed;
            tokio::time::sleep(RESCAN).await;
        }
    }

    /// The addresses to listen at, and all virtual IPs. Both are empty while the site has no DNS.
    fn addresses(&self) -> (BTreeSet<IpAddr>, Vec<IpAddr>) {
        let shared = self
            .cluster
            .read(|state| state.serves_dns().then(|| state.virtual_ips()));
        let Some(shared) = shared else {
            return (BTreeSet::new(), Vec::new());
        };
        let advertised = self.cluster.advertise();
        let wanted = places::chosen(
            &self.interfaces,
            &self.host_addresses(),
            &shared,
            advertised,
        );
        (
            wanted,
            shared.iter().map(|network| network.addr()).collect(),
        )
    }

    /// The IPv4 addresses of this host, and those in IPv6 subnets, as far as the node listens at them.
    fn host_addresses(&self) -> Vec<places::InterfacePlace> {
        let mut ipv6 = ipv6_addresses::stable();
        self.cluster
            .read(|state| ipv6.retain(|entry| state.subnet6_with(entry.address).is_some()));
        let ipv6 = ipv6
            .into_iter()
            .map(|entry| (entry.interface, entry.address.into()));
        let listen = self.cluster.listen_addresses();
        let all = places::ipv4_of_host().into_iter().chain(ipv6);
        all.filter(|(_, address)| listen.includes(*address))
            .collect()
    }

    fn standing(&self) -> Standing {
        let knowledge = match self.cluster.has_quorum() && self.cluster.caught_up_once() {
            true => Knowledge::Current,
            false => Knowledge::Behind,
        };
        Standing {
            knowledge,
            now: self.cluster.now(),
        }
    }

    fn answer(&self, standing: Standing, query: &[u8], client: IpAddr) -> DnsDecision {
        let Standing { knowledge, now } = standing;
        self.cluster
            .read(|state| answer::answer(state, knowledge, query, client, now))
    }
}
