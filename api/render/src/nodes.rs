//! The nodes as machines see them, and the addresses at which they reach them.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{Machine, Member, TimelineStep};
use muster_storage::state::AddressSource;

/// A node as a template and a machine see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// Its name.
    pub name: String,
    /// Where the machine reaches it.
    pub address: IpAddr,
    /// HTTP port of the boot service.
    pub boot_port: u16,
}

impl NodeView {
    /// A member as machines see it.
    pub fn of(member: &Member) -> Self {
        Self {
            name: member.name.clone(),
            address: member.address,
            boot_port: member.boot_port,
        }
    }

    /// The node as the OS of a machine sees it that has only IPv6. For any other machine it stays as it is.
    #[must_use]
    pub fn seen_by(&self, state: &State, machine: &Machine) -> Self {
        self.seen_from(
            state,
            machine,
            state.addresses6_of(machine).first().copied(),
        )
    }

    /// The same for the firmware and the installer of a machine.
    #[must_use]
    pub fn seen_at_boot(&self, state: &State, machine: &Machine) -> Self {
        self.seen_from(state, machine, boot_address6(state, machine))
    }

    fn seen_from(&self, state: &State, machine: &Machine, ipv6: Option<Ipv6Addr>) -> Self {
        let ipv6 = ipv6.filter(|_| {
            let addresses = state.machine_addresses(machine, state.time());
            // A static address may be in a network that has no node.
            addresses
                .iter()
                .all(|found| found.address.is_ipv6() || found.source == AddressSource::Static)
        });
        let address =
            ipv6.and_then(|client| state.node_address6(state.member_named(&self.name)?, client));
        Self {
            address: address.map_or(self.address, IpAddr::V6),
            ..self.clone()
        }
    }

    /// Base URL of the boot service, without a slash at the end.
    pub fn url(&self) -> String {
        format!("http://{}", SocketAddr::new(self.address, self.boot_port))
    }

    /// Base URL of a machine's files on this node.
    pub fn machine_url(&self, machine: &Machine) -> String {
        format!("{}/machines/{}", self.url(), machine.uuid)
    }

    /// Base URL of the TLS port, without a slash at the end.
    pub(crate) fn https_url(&self, state: &State) -> Option<String> {
        let port = state.member_named(&self.name)?.api_port;
        Some(format!("https://{}", SocketAddr::new(self.address, port)))
    }
}

/// This node, and all live servers: this one first, and those that are about to stop or unreachable last. Each is where
/// a client with this address reaches it: at its address in the client's own network, if it has one
/// there, else at the one that it says.
pub fn nodes_for(cluster: &Cluster, client: Option<IpAddr>) -> (NodeView, Vec<NodeView>) {
    let mut peers = cluster.peers();
    peers.retain(|peer| (peer.live || peer.own) && !peer.witness);
    peers.sort_by_key(|peer| (peer.draining, !peer.own, peer.id));
    let mut views: Vec<NodeView> = cluster.read(|state| {
        let views = peers.into_iter().map(|peer| NodeView {
            address: state
                .member(peer.id)
                .map_or(peer.address, |it| reached_at(state, it, client)),
            name: peer.name,
            boot_port: peer.boot_port,
        });
        views.collect()
    });
    put_unreachable_last(cluster, &mut views);
    let own = |view: &&NodeView| view.name == cluster.node_name();
    // A witness renders only previews, and shows them as a server would.
    let stand_in = views.first().filter(|_| cluster.is_witness());
    let this = views
        .iter()
        .find(own)
        .or(stand_in)
        .cloned()
        .unwrap_or_else(|| NodeView {
            // Only while this node is not a member any more.
            name: cluster.node_name().to_owned(),
            address: cluster.advertise(),
            boot_port: 0,
        });
    (this, views)
}

/// The IPv6 address with which a machine boots, even if no OS has confirmed it. None if its last boot had IPv4.
pub fn boot_address6(state: &State, machine: &Machine) -> Option<Ipv6Addr> {
    let facts = state
        .timeline(machine.uuid)
        .map_or(&[][..], |timeline| &timeline.facts);
    let last_ipv4 = facts.iter().rposition(|fact| {
        matches!(
            fact.step,
            TimelineStep::Bound { .. } | TimelineStep::ProxyOffered
        )
    });
    // iPXE takes addresses of both families before its script, so only one after that belongs to a later boot.
    let has_moved_on = |position: usize| {
        let steps = facts.iter().skip(position).map(|fact| &fact.step);
        steps
            .skip_while(|step| !matches!(step, TimelineStep::Script { .. }))
            .any(|step| matches!(step, TimelineStep::Bound6 { .. }))
    };
    let address = state.taken_addresses6(machine).first().copied();
    address.filter(|_| last_ipv4.is_none_or(has_moved_on))
}

/// Moves the nodes that do not answer the probes of their peers to the end. They stay in the list, because a firewall may
/// treat machines differently.
pub fn put_unreachable_last(cluster: &Cluster, nodes: &mut [NodeView]) {
    nodes.sort_by_cached_key(|node| cluster.unreachable_addresses().contains(node.address));
}

/// The address of a member in the network of a client, or else the one that it advertises.
pub(crate) fn reached_at(state: &State, member: &Member, client: Option<IpAddr>) -> IpAddr {
    let there = client.and_then(|client| match client.to_canonical() {
        IpAddr::V4(client) => member
            .address_in(&state.subnet_with(&[client], client)?.cidr)
            .map(IpAddr::V4),
        IpAddr::V6(client) => state.node_address6(member, client).map(IpAddr::V6),
    });
    there.unwrap_or(member.address)
}
