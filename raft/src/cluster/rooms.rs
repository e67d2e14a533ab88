//! Whether the site survives the loss of each room.

use std::collections::BTreeSet;

use muster_storage::NodeId;

use super::Cluster;
use crate::drain::can_write;
use crate::status::NodeStatus;

/// A room, and what the site would lack without it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Room {
    /// The name that its nodes have with `--room`.
    pub name: String,
    /// The names of its nodes.
    pub nodes: Vec<String>,
    /// Whether the healthy nodes outside of it are a quorum, and reach each other.
    pub leaves_quorum: bool,
    /// Whether one of them serves machines.
    pub leaves_server: bool,
    /// How many artifacts and journal files none of them has.
    pub lost_files: usize,
}

impl Room {
    /// Why the site does not survive the loss of the room. None if it does.
    pub fn problem(&self) -> Option<String> {
        let mut lacks = Vec::new();
        if !self.leaves_quorum {
            lacks.push("the remaining healthy nodes would be no connected quorum".to_owned());
        }
        if !self.leaves_server {
            lacks.push("no node would serve machines".to_owned());
        } else if self.lost_files > 0 {
            let count = self.lost_files;
            lacks.push(format!("no remaining node has {count} of the files"));
        }
        (!lacks.is_empty()).then(|| lacks.join(", and "))
    }
}

impl Cluster {
    /// The rooms that nodes have named, by their names. The node `without` counts as down.
    pub fn rooms(&self, without: Option<NodeId>) -> Vec<Room> {
        let nodes = self.status().nodes;
        let names: BTreeSet<&String> = nodes.iter().filter_map(|node| node.room.as_ref()).collect();
        let rooms = names.into_iter();
        rooms.map(|name| self.room(name, &nodes, without)).collect()
    }

    fn room(&self, name: &str, nodes: &[NodeStatus], without: Option<NodeId>) -> Room {
        let is_inside = |node: &NodeStatus| node.room.as_deref() == Some(name);
        let (remaining, lost): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| {
            node.health.is_healthy()
                && !node.draining
                && !is_inside(node)
                && Some(node.id) != without
        });
        let ids = |nodes: &[&NodeStatus]| Vec::from_iter(nodes.iter().map(|node| node.id));
        let (remaining_ids, view) = (ids(&remaining), self.parts.node.view());
        let broken = self.parts.health.paths.broken(&view);
        let inside = nodes.iter().filter(|node| is_inside(node));
        Room {
            name: name.to_owned(),
            nodes: inside.map(|node| node.name.clone()).collect(),
            leaves_quorum: can_write(&view, &broken, |voter| {
                remaining_ids.contains(&NodeId(voter))
            }),
            leaves_server: remaining.iter().any(|node| !node.witness),
            lost_files: self.parts.artifacts.count_lost(&ids(&lost), &remaining_ids),
        }
    }
}
