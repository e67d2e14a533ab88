//! Rooms whose loss the site would not survive, and witnesses that hide a lack of servers.

use muster_types::cluster::Room;

use super::super::facts::{ClusterFacts, MemberFacts};
use super::{Finding, Severity, found, on_node};

const CHECK: &str = "rooms";

pub fn findings(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = Vec::from_iter(single_server(cluster));
    if cluster.rooms.is_empty() {
        return findings;
    }
    findings.extend(cluster.rooms.iter().filter_map(fatal_loss));
    let lacks_room = |member: &&MemberFacts| member.room.is_none() && !member.witness;
    findings.extend(cluster.members.iter().filter(lacks_room).map(without_room));
    findings
}

fn single_server(cluster: &ClusterFacts) -> Option<Finding> {
    let servers = cluster.members.iter().filter(|member| !member.witness);
    (cluster.members.len() > 1 && servers.count() == 1).then(|| {
        found(
            Severity::Warning,
            "voters",
            "only one node serves machines, because the others are witnesses",
            "when that node stops, nothing is served, and its disk has the only copy of each artifact",
            "join a node without --witness",
        )
    })
}

fn fatal_loss(room: &Room) -> Option<Finding> {
    let (name, problem) = (&room.name, room.problem.as_ref()?);
    Some(found(
        Severity::Warning,
        CHECK,
        format!("the site does not survive the loss of room `{name}`: {problem}"),
        "if that room loses power or its network, machines in the other rooms are not fully served",
        "bring back the nodes that are down, repair their links to the machines, and wait until they have all files; two rooms also need equally many nodes, \
         and a witness elsewhere: see docs/operate/two-rooms.md",
    ))
}

fn without_room(member: &MemberFacts) -> Finding {
    let finding = found(
        Severity::Note,
        CHECK,
        "the node names no room, although others do",
        "Muster assumes that it survives the loss of any room",
        "set MUSTER_ROOM on the node, and restart it",
    );
    on_node(&member.name, finding)
}
