//! How a cluster goes from one version to the next, one node at a time, and its schema after them.
//!
//! [`judge`] only gives advice to those who upgrade the nodes. [`crate::drain`] refuses by itself what would
//! stop writes.

mod target;

use muster_storage::{Command, NodeId, State, Timestamp};
use semver::Version;

use crate::Error;
use crate::node::Node;
use crate::proposals::{Author, Proposals};
use crate::status::{NodeStatus, Role, Status};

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
    /// Why the version cannot be the next one of this cluster.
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
pub fn judge(status: &Status, schemas: Schemas, to: Option<String>) -> Upgrade {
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
    Upgrade {
        schema: schemas.present,
        supported: schemas.supported,
        raisable_since: schemas.raisable_since,
        raise_due: schemas.raise_due,
        not_now: not_now(status, under_way.map(|node| node.id)),
        under_way: under_way.map(|node| node.name.clone()),
        warnings: target::warning(&to, &left, schemas.present)
            .into_iter()
            .collect(),
        left: left.iter().map(|node| node.name.clone()).collect(),
        to,
    }
}

/// What is no version comes before every one.
fn order(version: &str) -> Option<Version> {
    Version::parse(version).ok()
}

/// Every reason why no other node may be stopped now. `under_way` is the node whose upgrade has begun.
fn not_now(status: &Status, under_way: Option<NodeId>) -> Vec<String> {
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
    node: &Node,
    proposals: &Proposals,
    status: &Status,
    author: Author,
) -> Result<u16, Error> {
    // The newest that any node supports. The refusal names the nodes that do not support it.
    let (schema, to) = node.memory.read(|state| {
        let newest = state.members().map(|member| member.max_schema).max();
        (state.schema(), newest.unwrap_or(state.schema()))
    });
    if to <= schema {
        return Ok(schema);
    }
    if let Some(why) = unsure(status) {
        return Err(Error::Refused(why));
    }
    let outcome = proposals
        .command(author, Command::RaiseSchema { to })
        .await?;
    node.wait_applied(outcome.revision.log_index()).await;
    outcome
        .result
        .map(|_| to)
        .map_err(|rejection| Error::Refused(rejection.to_string()))
}

/// Why it is not certain which versions the members run: a node that is not live may come back with
/// an older one.
pub fn unsure(status: &Status) -> Option<String> {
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

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use muster_storage::Revision;
    use uuid::Uuid;

    use super::*;
    use crate::node::{Health, HealthState};

    fn node(id: u64, version: &str) -> NodeStatus {
        NodeStatus {
            witness: false,
            room: None,
            id: NodeId(id),
            name: format!("n{id}"),
            address: [10, 0, 0, 1].into(),
            role: Role::Voter,
            revision: Some(Revision(9)),
            lag: Some(0),
            last_contact_ms: Some(0),
            version: version.into(),
            live: true,
            health: Health::HEALTHY,
            fault: None,
            draining: false,
            sync: None,
            round_trips: Default::default(),
            transfers: Some(0),
        }
    }

    /// Led by n2.
    fn cluster(versions: [&str; 3]) -> Status {
        Status {
            broken_paths: Vec::new(),
            cluster_id: Uuid::nil(),
            leader: Some(NodeId(2)),
            revision: Revision(9),
            quorum: true,
            nodes: (1..).zip(versions).map(|(id, it)| node(id, it)).collect(),
        }
    }

    fn left(status: &Status, to: Option<&str>) -> Vec<String> {
        judge(status, Schemas::default(), to.map(str::to_owned)).left
    }

    #[test]
    fn the_leader_comes_last() {
        let (old, new) = ("0.9.0", "0.10.0");
        assert_eq!(
            left(&cluster([old, old, old]), Some(new)),
            ["n1", "n3", "n2"]
        );
        // By number, not by letter.
        assert_eq!(left(&cluster([new, old, old]), None), ["n3", "n2"]);
        assert_eq!(left(&cluster([new, old, new]), None), ["n2"]);
        assert!(left(&cluster([new, new, new]), None).is_empty());
        // Back.
        assert_eq!(left(&cluster([new, old, old]), Some(old)), ["n1"]);
    }

    #[test]
    fn a_version_is_read_as_people_type_it() {
        for typed in ["0.5.0", "v0.5.0", "V0.5.0", " 0.5.0\n", "0.5", "v0.5"] {
            let upgrade = judge(
                &cluster(["0.5.0"; 3]),
                Schemas::default(),
                Some(typed.to_owned()),
            );
            assert_eq!(
                (&*upgrade.to, upgrade.left, upgrade.warnings),
                ("0.5.0", vec![], vec![]),
                "{typed}"
            );
        }
    }

    #[test]
    fn a_version_that_cannot_be_next_gets_a_warning() {
        let newest = muster_storage::schema::CURRENT;
        for (versions, schema, to, expected) in [
            (["0.5.0"; 3], 6, "0.6.0", None),
            (["0.5.0"; 3], 6, "0.5.3", None),
            (["0.9.2"; 3], 6, "1.0.0", None),
            (["0.5.0", "0.6.0", "0.6.0"], 6, "0.5.0", None),
            (["0.5.0"; 3], 6, "0.7.0", Some("cannot go from 0.5.0")),
            (
                ["0.5.0", "0.6.0", "0.6.0"],
                6,
                "0.7.0",
                Some("cannot go from 0.5.0"),
            ),
            (["0.6.0"; 3], 6, "0.4.0", Some("cannot go from 0.6.0")),
            (["0.6.0"; 3], newest, "0.5.0", Some("finalized")),
            (["0.6.0"; 3], newest, "latest", Some("not a version")),
        ] {
            let schemas = Schemas {
                present: schema,
                ..Schemas::default()
            };
            let warnings = judge(&cluster(versions), schemas, Some(to.to_owned())).warnings;
            let is_right = match (&warnings[..], expected) {
                ([warning], Some(words)) => warning.contains(words),
                (warnings, expected) => warnings.is_empty() && expected.is_none(),
            };
            assert!(is_right, "{versions:?} to {to}: {warnings:?}");
        }
    }

    #[test]
    fn what_was_begun_is_ended_first() {
        let mut status = cluster(["1.0.0", "1.0.0", "1.1.0"]);
        status.nodes.get_mut(1).unwrap().draining = true;
        let upgrade = judge(&status, Schemas::default(), None);
        assert_eq!(upgrade.under_way.as_deref(), Some("n2"));
        assert_eq!(upgrade.left, ["n2", "n1"]);
        assert!(upgrade.not_now.is_empty(), "{:?}", upgrade.not_now);
    }

    #[test]
    fn nothing_is_taken_down_while_anything_is_amiss() {
        type Change = fn(&mut Status);
        let cases: [(Change, &str); 7] = [
            (
                |status| {
                    status.nodes.last_mut().unwrap().health =
                        Health::new(HealthState::Stalled, "it is stuck")
                },
                "`n3` is not healthy: it is stuck",
            ),
            (|it| it.quorum = false, "no quorum"),
            (
                |it| it.nodes.last_mut().unwrap().live = false,
                "`n3` is not live",
            ),
            (
                |it| it.nodes.last_mut().unwrap().draining = true,
                "`n3` is draining",
            ),
            (
                |it| it.nodes.last_mut().unwrap().fault = Some("its disk is full".into()),
                "`n3`: its disk is full",
            ),
            (
                |it| it.nodes.last_mut().unwrap().role = Role::Learner,
                "`n3` is still joining",
            ),
            (
                |it| it.nodes.last_mut().unwrap().lag = Some(5000),
                "5000 log entries",
            ),
        ];
        for (change, why) in cases {
            let mut status = cluster(["1.0.0", "1.0.0", "1.1.0"]);
            change(&mut status);
            let reasons = judge(&status, Schemas::default(), None).not_now;
            assert!(
                matches!(&reasons[..], [reason] if reason.contains(why)),
                "{reasons:?} for {why}"
            );
        }
        let mut far = cluster(["1.0.0", "1.0.0", "1.1.0"]);
        far.nodes.last_mut().unwrap().lag = Some(3);
        assert!(judge(&far, Schemas::default(), None).not_now.is_empty());
    }

    #[test]
    fn a_node_that_is_away_leaves_it_open_which_binary_it_has() {
        let mut status = cluster(["1.1.0", "1.1.0", "1.1.0"]);
        assert_eq!(unsure(&status), None);
        status.nodes.first_mut().unwrap().live = false;
        assert!(unsure(&status).unwrap().contains("n1"));
    }
}
