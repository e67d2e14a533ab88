//! The JSON form of nodes: their records, and their current status.

use std::collections::BTreeMap;

use muster_raft::{Cluster, NodeStatus, Role};
use muster_storage::NodeId;
use serde_json::{Map, Value};

use super::member;

fn role(node: &NodeStatus, leader: Option<NodeId>) -> Value {
    let role = match node.role {
        _ if leader == Some(node.id) => "leader",
        Role::Voter => "voter",
        Role::Learner => "learner",
    };
    role.into()
}

/// The current status of a node, as JSON fields.
pub fn node_status(node: &NodeStatus, leader: Option<NodeId>) -> Map<String, Value> {
    [
        ("id", Value::from(node.id.0)),
        ("name", node.name.clone().into()),
        ("address", node.address.to_string().into()),
        ("role", role(node, leader)),
        ("revision", node.revision.map(|revision| revision.0).into()),
        ("lag", node.lag.into()),
        ("last_contact_ms", node.last_contact_ms.into()),
        ("version", node.version.clone().into()),
        ("live", node.live.into()),
        ("fault", node.fault.clone().into()),
        ("draining", node.draining.into()),
        ("transfers", node.transfers.into()),
    ]
    .map(|(name, value)| (name.to_owned(), value))
    .into_iter()
    .collect()
}

/// All nodes by name. `revision` belongs to the record of the node. `applied_revision` is what the node has
/// applied.
pub fn nodes(cluster: &Cluster) -> BTreeMap<String, Value> {
    let status_now = cluster.status();
    let leader = status_now.leader;
    let mut now: BTreeMap<NodeId, NodeStatus> = status_now
        .nodes
        .into_iter()
        .map(|node| (node.id, node))
        .collect();
    cluster.read(|state| {
        state
            .member_records()
            .map(|record| {
                let mut fields = member(record);
                if let Some(node) = now.remove(&record.object.id) {
                    let mut node = node_status(&node, leader);
                    if let Some(applied) = node.remove("revision") {
                        fields.insert("applied_revision".to_owned(), applied);
                    }
                    fields.extend(node);
                }
                (record.object.name.clone(), Value::Object(fields))
            })
            .collect()
    })
}
