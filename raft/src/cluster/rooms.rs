//! Whether the site survives the loss of some nodes, and of each room.

use std::collections::BTreeSet;

use muster_storage::NodeId;

use super::Cluster;
use crate::outage::{Outage, ServedNetwork};

/// A room, and what the site would lack without it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Room {
    /// The name that its nodes have with `--room`.
    pub name: String,
    /// The names of its nodes.
    pub nodes: Vec<String>,
    /// Why the site does not survive its loss. None if it does.
    pub problem: Option<String>,
}

impl Cluster {
    /// The site without these nodes. Those that are draining or not healthy count as gone too.
    pub fn outage(&self, gone: &[NodeId]) -> Outage<'_> {
        let draining = self.peers().into_iter().filter(|peer| peer.draining);
        let gone = Vec::from_iter(draining.map(|peer| peer.id).chain(gone.iter().copied()));
        self.parts.outages.without(&gone)
    }

    /// Notes which nodes the machines of each network reach. The services of this node keep that up to date.
    pub fn set_served_networks(&self, networks: Vec<ServedNetwork>) {
        self.parts.outages.set_networks(networks);
    }

    /// The rooms that nodes have named, by their names. The node `without` counts as down.
    pub fn rooms(&self, without: Option<NodeId>) -> Vec<Room> {
        let nodes = self.status().nodes;
        let names: BTreeSet<&String> = nodes.iter().filter_map(|node| node.room.as_ref()).collect();
        let room = |name: &String| {
            let inside = nodes.iter().filter(|node| node.room.as_ref() == Some(name));
            let gone = Vec::from_iter(inside.clone().map(|node| node.id).chain(without));
            Room {
                name: name.clone(),
                nodes: inside.map(|node| node.name.clone()).collect(),
                problem: self.outage(&gone).problem(),
            }
        };
        names.into_iter().map(room).collect()
    }
}
