//! Explains why a peer is not heard from, by how the last attempt to dial it failed.

use crate::node::{Contact, Health, HealthState, LocalNode, View};
use crate::peer::DialFailure;

/// The health of a peer: its own verdict, or else why it is down.
pub fn health_of_peer(node: &LocalNode, peer: u64) -> Health {
    let told = node
        .peers
        .contact(peer)
        .and_then(|contact| contact.health());
    told.unwrap_or_else(|| Health::new(HealthState::Down, why_silent(node, peer)))
}

/// The verdict on a node without a quorum. It names the voters that are missing.
pub(super) fn no_quorum(node: &LocalNode, view: &View) -> Health {
    let mut causes = Vec::new();
    for voter in view
        .all_voters()
        .into_iter()
        .filter(|voter| *voter != node.id.0)
    {
        let name = node.name_of(voter);
        match node.peers.health_state(voter) {
            HealthState::Down => causes.push(format!("{name}: {}", why_silent(node, voter))),
            HealthState::Fault => causes.push(format!("{name} has a fault")),
            HealthState::RolledBack => causes.push(format!("{name} was rolled back")),
            _ => {}
        }
    }
    let mut reason = "it cannot reach a quorum".to_owned();
    if !causes.is_empty() {
        reason += &format!(" ({})", causes.join("; "));
    }
    if !view.is_quorum(|voter| voter == node.id.0 || node.peers.contact(voter).is_some()) {
        reason += "; if the other nodes have new addresses, restart this one with --join and one of those";
    }
    if let Some(witness) = witness_in_quorum(node) {
        reason += &format!(
            "; the witness {} reaches the leader, so to serve this room instead of the other one, run \
             `muster cluster transfer {}` there",
            node.name_of(witness),
            node.options.node_name
        );
    }
    Health::new(HealthState::NoQuorum, reason)
}

/// A live witness that follows a member which this node does not hear.
fn witness_in_quorum(node: &LocalNode) -> Option<u64> {
    let members = node.members();
    let follows_silent_member = |contact: Contact| {
        let leader = contact.status.leader;
        contact.replication().is_some_and(|told| told.in_quorum)
            && members.iter().any(|member| member.0 == leader)
            && !node.peers.is_live(leader)
    };
    members.iter().map(|member| member.0).find(|peer| {
        node.is_witness(*peer)
            && node
                .peers
                .live_contact(*peer)
                .is_some_and(follows_silent_member)
    })
}

fn why_silent(node: &LocalNode, peer: u64) -> String {
    let address = node.links.address_of(peer).unwrap_or_default();
    let failure = node
        .links
        .to(peer)
        .ok()
        .and_then(|link| link.gate.failure());
    match failure {
        Some(DialFailure::Refused) => format!("nothing listens at {address}"),
        Some(DialFailure::Unreachable) => format!("{address} does not answer"),
        Some(DialFailure::HandshakeTimeout) => format!(
            "{address} accepts connections but finishes no TLS handshake, so the node hangs, or the MTU of a NIC or \
             switch port is too small"
        ),
        Some(DialFailure::RefoundedCluster(cluster)) => {
            format!("a node of the restored or recovered cluster {cluster} answers at {address}")
        }
        Some(DialFailure::ForeignCluster) => format!(
            "a second cluster answers at {address}, as happens when --found starts on a data directory whose volume is \
             not mounted"
        ),
        Some(DialFailure::Reset | DialFailure::OtherMember(_) | DialFailure::Other) => {
            format!("what answers at {address} is not this node")
        }
        None => format!("no status comes from {address}"),
    }
}
