//! Nodes that are heard from but do not replicate, are slow or are not reached by machines, and
//! second clusters on the address of a member.

use muster_raft::HealthState;

use super::super::facts::{ClusterFacts, ExaminedNode, MemberFacts};
use super::{Finding, Severity, found, on_node};

pub fn findings(cluster: &ClusterFacts, nodes: &[ExaminedNode]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in &cluster.members {
        let of_member = unhealthy(cluster, member).or_else(|| displaced(member));
        findings.extend(of_member.map(|finding| on_node(&member.name, finding)));
    }
    for node in nodes {
        findings.extend(
            called_by_other_cluster(cluster, node).map(|finding| on_node(&node.name, finding)),
        );
    }
    findings.extend(cluster.broken_paths.iter().map(|problem| {
        found(
            Severity::Warning,
            "network",
            problem,
            "writes work now, but may stop when the leader fails",
            "repair the network between these nodes",
        )
    }));
    findings.extend(cluster.slow.iter().map(|problem| {
        found(
            Severity::Warning,
            "latency",
            problem,
            "leases and writes are slow, and beyond the limit a failed leader may not be replaced in time",
            "give the node a faster disk or link, or take other load off it",
        )
    }));
    findings.extend(cluster.unreachable.iter().map(|problem| {
        found(
            Severity::Warning,
            "reachability",
            problem,
            "machines that are sent to this node do not boot, so it cannot stand in for another node",
            "let machines and the other nodes reach its TFTP port and its boot port (UDP 69 and TCP 8091 by default)",
        )
    }));
    findings.extend(cluster.blocked.iter().map(|problem| {
        found(
            Severity::Warning,
            "blocked-addresses",
            problem,
            "the new client of a changed reservation does not get its address yet",
            "see `After a power cut` in docs/operate/outages.md",
        )
    }));
    findings
}

fn unhealthy(cluster: &ClusterFacts, member: &MemberFacts) -> Option<Finding> {
    let unhealthy = member.unhealthy.as_ref()?;
    let state = HealthState::named(&unhealthy.state);
    let next = match state {
        // These have findings of their own.
        HealthState::Healthy | HealthState::Down | HealthState::Fault => return None,
        HealthState::NoQuorum if !cluster.quorum => return None,
        HealthState::NoQuorum => {
            "check that the node and the leader reach each other on the peer port"
        }
        HealthState::RolledBack => {
            "wait: the node recovers by itself once the other nodes are live; if it does not, see `A node was rolled \
             back` in docs/operate/cluster.md"
        }
        HealthState::PortBlocked => {
            "open the peer port in the firewall, from all nodes to all nodes"
        }
        HealthState::LargePacketsLost | HealthState::CannotCommit | HealthState::Stalled => {
            "test the MTU between the nodes with `ping -M do -s 1472 ADDRESS` (8972 with jumbo frames), and read the log of \
             the node"
        }
        HealthState::CatchingUp => "wait; if it does not catch up, check its disk and network",
    };
    let severity = if state == HealthState::CatchingUp {
        Severity::Warning
    } else {
        Severity::Error
    };
    Some(found(
        severity,
        "health",
        format!("the node is not healthy: {}", unhealthy.reason),
        "writes through this node may fail, its answers may be out of date, and it cannot stand in for another node",
        next,
    ))
}

fn displaced(member: &MemberFacts) -> Option<Finding> {
    let address = member.address.filter(|_| member.displaced)?;
    Some(found(
        Severity::Error,
        "second-cluster",
        format!("a second cluster answers at {address}, the address of this node"),
        "the node was probably started with --found while the volume with its data was not mounted; it has none of \
         this cluster's objects, and may answer machines",
        "stop Muster on that host, remove --found (MUSTER_FOUND), mount the volume and start it again",
    ))
}

fn called_by_other_cluster(cluster: &ClusterFacts, node: &ExaminedNode) -> Option<Finding> {
    let caller = node.foreign_caller.as_ref()?;
    let severity = if cluster.members.len() == 1 {
        Severity::Error
    } else {
        Severity::Warning
    };
    Some(found(
        severity,
        "second-cluster",
        format!(
            "the node at {} belongs to another cluster, {}, and takes this host for one of its members",
            caller.address, caller.cluster
        ),
        "two clusters run side by side: either --found has created this one while the volume with the data was not \
         mounted, or nodes from before a restore or a recovery still run",
        "if this cluster is the new and empty one, stop it, remove --found (MUSTER_FOUND), mount the volume and start it \
         again; after a restore, stop the old nodes; after a recovery, `muster cluster resume` stops them",
    ))
}
