//! Says who sends the image now: the machine that a node has named, or else a node. A change interrupts the transfer.

use std::collections::BTreeMap;
use std::net::{IpAddr, Shutdown, SocketAddr, TcpStream};
use std::sync::Mutex;

use super::image::NodeUrl;
use super::lock;

/// A machine is avoided once it has failed, or once a node has called this one away from it so often.
const STRIKES_MAX: u8 = 2;

pub struct Sources {
    /// Never empty.
    pub nodes: Vec<NodeUrl>,
    choice: Mutex<Choice>,
}

/// Who sends, for as long as nothing changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Source {
    pub address: SocketAddr,
    pub is_peer: bool,
    /// How many changes came before it. The error of a transfer that was interrupted on purpose is nobody's fault.
    changes: u64,
}

#[derive(Default)]
struct Choice {
    /// The index of the node that gets the reports, and that sends if no machine does.
    node: usize,
    peer: Option<SocketAddr>,
    changes: u64,
    transfer: Option<TcpStream>,
    strikes: BTreeMap<SocketAddr, u8>,
    /// The bytes from each machine. None stands for all nodes.
    received: BTreeMap<Option<IpAddr>, u64>,
}

impl Choice {
    fn change_to(&mut self, peer: Option<SocketAddr>) {
        (self.peer, self.changes) = (peer, self.changes + 1);
        if let Some(transfer) = self.transfer.take() {
            // It may have ended by itself.
            let _ = transfer.shutdown(Shutdown::Both);
        }
    }
}

impl Sources {
    pub fn new(nodes: Vec<NodeUrl>) -> Self {
        let choice = Mutex::default();
        Self { nodes, choice }
    }

    pub fn current(&self) -> Source {
        let choice = lock(&self.choice);
        Source {
            address: choice.peer.unwrap_or(self.nodes[choice.node].address),
            is_peer: choice.peer.is_some(),
            changes: choice.changes,
        }
    }

    pub fn node(&self) -> &NodeUrl {
        &self.nodes[lock(&self.choice).node]
    }

    /// Notes the socket that the next change must close. False if that change has come already.
    pub fn transfers_by(&self, source: Source, socket: TcpStream) -> bool {
        let mut choice = lock(&self.choice);
        choice.transfer = Some(socket);
        choice.changes == source.changes
    }

    /// Goes on with a node. False if the source had been replaced anyway.
    pub fn has_failed(&self, source: Source) -> bool {
        let mut choice = lock(&self.choice);
        if choice.changes != source.changes {
            return false;
        }
        match choice.peer {
            Some(peer) => _ = choice.strikes.insert(peer, STRIKES_MAX),
            None => choice.node = (choice.node + 1) % self.nodes.len(),
        }
        choice.change_to(None);
        true
    }

    /// Goes on with the next node, unless that has happened already.
    pub fn node_has_failed(&self, address: SocketAddr) {
        let mut choice = lock(&self.choice);
        if self.nodes[choice.node].address == address {
            choice.node = (choice.node + 1) % self.nodes.len();
            if choice.peer.is_none() {
                choice.change_to(None);
            }
        }
    }

    /// Follows the advice of a node. The transfer goes on while `is_reachable` tries a new machine, so a switch that
    /// isolates its ports costs no time.
    pub fn follow(&self, advised: Option<SocketAddr>, is_reachable: impl Fn(SocketAddr) -> bool) {
        let (present, strikes) = {
            let choice = lock(&self.choice);
            (
                choice.peer,
                advised.and_then(|it| choice.strikes.get(&it).copied()),
            )
        };
        if advised == present {
            return;
        }
        let usable = advised.filter(|peer| strikes < Some(STRIKES_MAX) && is_reachable(*peer));
        let mut choice = lock(&self.choice);
        match (advised, present) {
            (Some(unusable), _) if usable.is_none() => {
                choice.strikes.insert(unusable, STRIKES_MAX);
            }
            (None, Some(left)) => *choice.strikes.entry(left).or_default() += 1,
            _ => {}
        }
        if choice.peer != usable {
            choice.change_to(usable);
        }
    }

    pub fn count(&self, source: Source, bytes: usize) {
        let peer = source.is_peer.then(|| source.address.ip());
        *lock(&self.choice).received.entry(peer).or_default() += bytes as u64;
    }

    /// The machine that has sent most. None if the nodes have sent more than all machines.
    pub fn main_peer(&self) -> Option<IpAddr> {
        let received = &lock(&self.choice).received;
        let by_peers = || received.iter().filter(|(peer, _)| peer.is_some());
        let is_most = received
            .get(&None)
            .is_none_or(|by_nodes| *by_nodes < by_peers().map(|it| it.1).sum());
        *by_peers().max_by_key(|it| it.1).filter(|_| is_most)?.0
    }
}
