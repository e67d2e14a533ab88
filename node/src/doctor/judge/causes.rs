//! Which findings follow from nodes that are away, so that people see one cause instead of its many effects.

use super::super::facts::{ClusterFacts, MemberFacts};
use super::Finding;
use super::cluster::is_stuck;

/// The checks that fail for the whole cluster when a node is away.
const OF_ANY_NODE: [&str; 3] = ["quorum", "redundancy", "artifacts"];

/// Gives these findings their cause.
pub fn blame_nodes(cluster: &ClusterFacts, findings: &mut [Finding]) {
    let is_away =
        |member: &&MemberFacts| !member.live || member.fault.is_some() || is_stuck(member);
    let away: Vec<&MemberFacts> = cluster.members.iter().filter(is_away).collect();
    let Some(cause) = cause(cluster.quorum, &away) else {
        return;
    };
    for finding in findings {
        let follows = match &finding.node {
            Some(node) => away.iter().any(|member| member.name == *node),
            None => OF_ANY_NODE.contains(&finding.check.as_str()),
        };
        if follows {
            finding.cause = Some(cause.clone());
        }
    }
}

fn cause(has_quorum: bool, away: &[&MemberFacts]) -> Option<String> {
    let (faulty, down): (Vec<&MemberFacts>, Vec<&MemberFacts>) =
        away.iter().copied().partition(|it| it.live);
    let phrases = [
        phrase(&down, "is down", "are down"),
        phrase(&faulty, "has a fault", "have faults"),
    ];
    let phrases: Vec<String> = phrases.into_iter().flatten().collect();
    let nodes = phrases.join(", and ");
    match (has_quorum, nodes.is_empty()) {
        (true, true) => None,
        (true, false) => Some(nodes),
        (false, true) => Some("there is no quorum".to_owned()),
        (false, false) => Some(format!("there is no quorum: {nodes}")),
    }
}

/// Says the same of all these nodes, in the words for one or for several.
fn phrase(members: &[&MemberFacts], one: &str, several: &str) -> Option<String> {
    let names: Vec<String> = members.iter().map(|it| format!("`{}`", it.name)).collect();
    match names.as_slice() {
        [] => None,
        [name] => Some(format!("node {name} {one}")),
        names => Some(format!("nodes {} {several}", names.join(", "))),
    }
}
