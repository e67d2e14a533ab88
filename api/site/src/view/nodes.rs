//! The JSON form of nodes: their records, and their current status.

use std::collections::BTreeMap;
use std::time::Duration;

use muster_raft::{Cluster, NodeStatus, Role};
use muster_storage::NodeId;
use muster_storage::model::{Member, StoredRecord};
use muster_types::cluster::{self as api, ClusterNode};
use muster_types::values::to_json;
use serde_json::Value;

use super::member;

/// The current status of a node.
pub fn node_status(node: &NodeStatus, leader: Option<NodeId>) -> ClusterNode {
    let role = match node.role {
        _ if leader == Some(node.id) => api::Role::Leader,
        Role::Voter => api::Role::Voter,
        Role::Learner => api::Role::Learner,
    };
    ClusterNode {
        identity: api::NodeIdentity {
            id: node.id.0,
            name: node.name.clone(),
            address: node.address.to_string(),
            version: node.version.clone(),
            room: node.room.clone(),
            witness: node.witness.then_some(true),
        },
        status: api::NodeStatus {
            role,
            lag: node.lag,
            last_contact_ms: node.last_contact_ms,
            live: node.live,
            health: Some(node.health.state.name().to_owned()),
            health_reason: (!node.health.is_healthy()).then(|| node.health.reason.clone()),
            fault: node.fault.clone(),
            draining: node.draining,
            transfers: node.transfers,
            sync_ms: node.sync.map(millis),
            round_trips_ms: node
                .round_trips
                .iter()
                .map(|(peer, round_trip)| (peer.clone(), millis(*round_trip)))
                .collect(),
        },
        revision: node.revision.map(|revision| revision.0),
    }
}

/// The rooms, and whether the site survives the loss of each.
pub fn rooms(cluster: &Cluster) -> Vec<api::Room> {
    let shown = |room: muster_raft::Room| api::Room {
        name: room.name,
        nodes: room.nodes,
        survives_loss: room.problem.is_none(),
        problem: room.problem,
    };
    cluster.rooms(None).into_iter().map(shown).collect()
}

/// Milliseconds with one decimal.
fn millis(duration: Duration) -> f64 {
    (duration.as_secs_f64() * 10_000.0).round() / 10.0
}

/// All nodes by name. `revision` belongs to the record of the node. `applied_revision` is what the node has
/// applied.
pub fn nodes(cluster: &Cluster) -> BTreeMap<String, Value> {
    let status = cluster.status();
    let shown = |record: &StoredRecord<Member>| {
        let mut shown = member(record);
        if let Some(node) = status.nodes.iter().find(|it| it.id == record.object.id) {
            let now = node_status(node, status.leader);
            shown.member.identity = now.identity;
            (shown.status, shown.applied_revision) = (Some(now.status), Some(now.revision));
        }
        (record.object.name.clone(), to_json(&shown))
    };
    cluster.read(|state| state.member_records().map(shown).collect())
}
