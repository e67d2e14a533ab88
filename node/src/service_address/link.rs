//! What a node learns by ARP on the link of a service address: who else has the address, and whether the link works.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use ipnet::Ipv4Net;
use muster_storage::{Mac, NodeId, State};
use tokio::time::Instant;

use super::address_conflicts::AddressConflicts;
use super::kernel::Place;
use crate::ethernet::arp::ArpSocket;

/// After the first time without an answer, a node asks all its neighbours. After the second, it hears none.
const SILENCE: (Duration, Duration) = (Duration::from_millis(600), Duration::from_millis(1300));

/// The link on which this node can hold the address.
pub struct Link {
    pub place: Place,
    pub arp: ArpSocket,
    pub rivals: AddressConflicts,
    /// The neighbour that has answered last.
    neighbour: Option<(Mac, Ipv4Addr, Instant)>,
}

impl Link {
    pub fn open(place: Place) -> io::Result<Self> {
        Ok(Self {
            place,
            arp: ArpSocket::open(place.index)?,
            rivals: AddressConflicts::asking_from(Instant::now()),
            neighbour: None,
        })
    }

    /// Probes for the address if that is due. If nobody answers, the next probes begin after `pause`.
    pub fn ask(&mut self, address: Ipv4Addr, pause: Duration) {
        if self.rivals.probes(Instant::now(), pause) {
            // A link that takes no frames gives no answers either.
            let _ = self.arp.probe(address);
        }
    }

    /// Asks a neighbour for a sign of life. This is a broadcast only if the last one is silent.
    pub fn ask_neighbours(&self, neighbours: &[Ipv4Addr]) {
        let _ = match self.neighbour.filter(|(.., at)| at.elapsed() < SILENCE.0) {
            Some((mac, address, _)) => self.arp.probe_at(mac, address),
            None => neighbours.iter().try_for_each(|it| self.arp.probe(*it)),
        };
    }

    pub fn note_neighbour(&mut self, mac: Mac, address: Ipv4Addr) {
        self.neighbour = Some((mac, address, Instant::now()));
    }

    pub fn hears_neighbours(&self) -> bool {
        self.neighbour
            .is_some_and(|(.., at)| at.elapsed() < SILENCE.1)
    }
}

/// The addresses of the other nodes and of the routers in a network.
pub fn neighbours(state: &State, own: NodeId, network: Ipv4Net) -> Vec<Ipv4Addr> {
    let nodes = state
        .members()
        .filter(|it| it.id != own)
        .filter_map(|it| it.address_in(&network.trunc()));
    let subnet = state.subnet_with(&[network.addr()], network.addr());
    nodes
        .chain(subnet.into_iter().flat_map(|it| it.routers.iter().copied()))
        .collect()
}
