//! What a node learns on the link of a virtual IP: who else has the address, and whether the link works.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use muster_storage::{Mac, NodeId, State};
use tokio::time::Instant;

use super::address_conflicts::AddressConflicts;
use super::kernel::VirtualIpPlace;
use super::neighbor_socket::NeighborSocket;

/// After the first time without an answer, a node asks all its neighbours. After the second, it hears none.
const SILENCE: (Duration, Duration) = (Duration::from_millis(600), Duration::from_millis(1300));

/// The link on which this node can hold the address.
pub struct VirtualIpLink {
    pub place: VirtualIpPlace,
    pub socket: NeighborSocket,
    pub rivals: AddressConflicts,
    /// The neighbour that has answered last.
    neighbour: Option<(Mac, IpAddr, Instant)>,
}

impl VirtualIpLink {
    pub fn open(place: VirtualIpPlace) -> io::Result<Self> {
        Ok(Self {
            place,
            socket: NeighborSocket::open(place.index, place.network.addr())?,
            rivals: AddressConflicts::asking_from(Instant::now()),
            neighbour: None,
        })
    }

    /// Probes for the address if that is due. If nobody answers, the next probes begin after `pause`.
    pub fn ask(&mut self, address: IpAddr, pause: Duration) {
        if self.rivals.probes(Instant::now(), pause) {
            // A link that takes no frames gives no answers either.
            let _ = self.socket.probe(address, None);
        }
    }

    /// Asks a neighbour for a sign of life. This is a broadcast only if the last one is silent.
    pub fn ask_neighbours(&self, neighbours: &[IpAddr]) {
        let _ = match self.neighbour.filter(|(.., at)| at.elapsed() < SILENCE.0) {
            Some((mac, address, _)) => self.socket.probe(address, Some(mac)),
            None => neighbours
                .iter()
                .try_for_each(|address| self.socket.probe(*address, None)),
        };
    }

    pub fn note_neighbour(&mut self, mac: Mac, address: IpAddr) {
        self.neighbour = Some((mac, address, Instant::now()));
    }

    pub fn hears_neighbours(&self) -> bool {
        self.neighbour
            .is_some_and(|(.., at)| at.elapsed() < SILENCE.1)
    }
}

/// The addresses of the other nodes in a network, and those of its routers if a subnet lists them.
pub fn neighbours(state: &State, own: NodeId, network: IpNet) -> Vec<IpAddr> {
    let peers = state.members().filter(|member| member.id != own);
    match network {
        IpNet::V4(network) => {
            let nodes = peers.filter_map(|peer| peer.address_in(&network.trunc()));
            let subnet = state.subnet_with(&[network.addr()], network.addr());
            let routers = subnet
                .into_iter()
                .flat_map(|subnet| subnet.routers.iter().copied());
            nodes.chain(routers).map(IpAddr::V4).collect()
        }
        IpNet::V6(network) => peers
            .filter_map(|peer| peer.address6_in(&network))
            .map(IpAddr::V6)
            .collect(),
    }
}
