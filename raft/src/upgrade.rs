//! How a cluster goes from one version to the next, one node at a time, and its schema after them.
//!
//! [`judge`] only gives advice to those who upgrade the nodes. [`crate::drain`] refuses by itself what would
//! stop writes.

mod target;

use muster_storage::{Command, NodeId, State, Timestamp};
use semver::Version;

use crate::ClusterError;
use crate::node::LocalNode;
use crate::proposals::{Author, Proposals};
use crate::status::{NodeStatus, RaftStatus, Role};

/// Entries by which a node may be behind the furthest, at any moment of a busy cluster.
const LAG_MAX: u64 = 1024;

/// How far an upgrade is, and what comes next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Upgrade {
    /// The version that all nodes are to have.
    pub to: String,
    /// Schema that the cluster behaves as.
    pub schema: u16,
    /// The newest that all nodes support.
    pub supported: u16,
    /// Since when all nodes have supported a newer one.
    pub raisable_since: Option<Timestamp>,
    /// When the cluster goes on to it by itself.
    pub raise_due: Option<Timestamp>,
    /// Nodes that do not have the version yet, in the order in which they are to get it: the leader
    /// is the last.
    pub left: Vec<String>,
    /// The one of them that is being upgraded: it is draining.
    pub under_way: Option<String>,
    /// Why no node may be taken down now. Empty: the first of `left` may be.
    pub not_now: Vec<String>,
    /// Why the version cannot be the next one of this cluster. That is also in `not_now`.
    pub warnings: Vec<String>,
}

/// What the state says of schemas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Schemas {
    /// Schema that the cluster behaves as.
    pub present: u16,
    /// The newest that all nodes support.
    pub supported: u16,
    /// Since when that has been a newer one.
    pub raisable_since: Option<Timestamp>,
    /// When the cluster goes on by itself.
    pub raise_due: Option<Timestamp>,
}

impl Schemas {
    /// By the state of a node.
    pub fn of(state: &State) -> Self {
        Self {
            present: state.schema(),
            supported: state.common_schema(),
            raisable_since: state.raisable_since(),
            raise_due: state.raise_due(),
        }
    }
}

/// What is left to do, and why nothing may be done now.
pub fn judge(status: &RaftStatus, schemas: Schemas, to: Option<String>) -> Upgrade {
    let newest = || {
        let versions = status.nodes.iter().map(|node| &node.version);
        versions.max_by_key(|version| order(version)).cloned()
    };
    let to = to.filter(|typed| !typed.trim().is_empty());
    let to = to.map(|typed| target::normalise(&typed));
    let to = to.or_else(newest).unwrap_or_default();
    let mut left: Vec<&NodeStatus> = status
        .nodes
        .iter()
        .filter(|node| node.version != to)
        .collect();
    // A node that is draining comes first, because its upgrade has begun already.
    left.sort_by_key(|node| (!node.draining, status.leader == Some(node.id), node.id));
    let under_way = left.first().filter(|node| node.draining);
    let warnings = Vec::from_iter(target::warning(&to, &left, schemas.present));
    let mut not_now = not_now(status, under_way.map(|node| node.id));
    not_now.extend(warnings.iter().cloned());
    Upgrade {
        schema: schemas.present,
        supported: schemas.supported,
        raisable_since: schemas.raisable_since,
        raise_due: schemas.raise_due,
        not_now,
        under_way: under_way.map(|node| node.name.clone()),
        warnings,
        left: left.iter().map(|node| node.name.clone()).collect(),
        to,
    }
}

/// What is no version comes before every one.
fn order(version: &str) -> Option<Version> {
    Version::parse(version).ok()
}

/// Every reason why no other node may be stopped now. `under_way` is the node whose upgrade has begun.
fn not_now(status: &RaftStatus, under_way: Option<NodeId>) -> Vec<String> {
    let mut reasons = status.broken_paths.clone();
    if !status.quorum {
        reasons.push("there is no quorum".to_owned());
    }
    for node in &status.nodes {
        let name = &node.name;
        if !node.live {
            reasons.push(format!("node `{name}` is not live; start it, or remove it"));
            continue;
        }
        if node.draining && under_way != Some(node.id) {
            reasons.push(format!("node `{name}` is draining; restart it"));
        }
        if let Some(fault) = &node.fault {
            reasons.push(format!("node `{name}`: {fault}"));
        } else if !node.health.is_healthy() && (status.quorum || node.health.state.is_left_behind())
        {
            reasons.push(format!(
                "node `{name}` is not healthy: {}",
                node.health.reason
            ));
        }
        if node.role == Role::Learner {
            reasons.push(format!("node `{name}` is still joining"));
        }
        if let Some(lag) = node.lag.filter(|lag| *lag > LAG_MAX) {
            reasons.push(format!("node `{name}` is {lag} log entries behind"));
        }
    }
    reasons
}

/// Raises the schema to the newest one that any node supports, if all nodes support it. From then
/// on the cluster may write data that older versions cannot read, so they cannot be started again.
/// Returns the schema; if there is no newer one, that is the present one.
pub async fn finalize(
    node: &LocalNode,
    proposals: &Proposals,
    status: &RaftStatus,
    author: Author,
) -> Result<u16, ClusterError> {
    // The newest that any node supports. The refusal names the nodes that do not support it.
    let (schema, to) = node.memory.read(|state| {
        let newest = state.members().map(|member| member.max_schema).max();
        (state.schema(), newest.unwrap_or(state.schema()))
    });
    if to <= schema {
        return Ok(schema);
    }
    if let Some(why) = unsure(status) {
        return Err(ClusterError::Refused(why));
    }
    let outcome = proposals
        .command(author, Command::RaiseSchema { to })
        .await?;
    node.wait_applied(outcome.revision.log_index()).await;
    outcome
        .result
        .map(|_| to)
        .map_err(|rejection| ClusterError::Refused(rejection.to_string()))
}

/// Why it is not certain which versions the members run: a node that is not live may come back with
/// an older one.
pub fn unsure(status: &RaftStatus) -> Option<String> {
    let away = status.nodes.iter().filter(|node| !node.live);
    let away: Vec<&str> = away.map(|node| node.name.as_str()).collect();
    (!away.is_empty()).then(|| {
        format!(
            "it is not certain which version of muster these nodes have, because they are not live: {}; start \
             them, or remove them",
            away.join(", ")
        )
    })
}
