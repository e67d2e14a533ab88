//! What a node can say about the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use muster_storage::model::Member;
use muster_storage::{NodeId, Revision};
use parking_lot::Mutex;
use serde::Serialize;
use uuid::Uuid;

use crate::drain::Transfers;
use crate::health::{HealthMonitor, health_of_peer};
use crate::latency::Latency;
use crate::node::{Contact, Health, HealthState, LocalNode};
use crate::wire::proto;

/// The cluster as one node sees it.
#[derive(Clone, Debug, Serialize)]
pub struct RaftStatus {
    /// The cluster's id.
    pub cluster_id: Uuid,
    /// Who leads.
    pub leader: Option<NodeId>,
    /// How far this node has applied the history.
    pub revision: Revision,
    /// Whether writes can be committed.
    pub quorum: bool,
    /// All members.
    pub nodes: Vec<NodeStatus>,
    /// Broken network paths between nodes that are healthy, because they do not need them now.
    pub broken_paths: Vec<String>,
}

impl RaftStatus {
    /// The disks and links that are close to [`Latency::LIMIT`] or beyond it, in words.
    pub fn latency_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        // Both ends measure a link.
        let mut links = BTreeMap::<[&String; 2], Duration>::new();
        for node in &self.nodes {
            if let Some(sync) = node.sync.filter(|sync| *sync > Latency::WARNING.sync) {
                warnings.push(format!(
                    "a disk sync on node `{}` takes {} ms; failover is supported up to {} ms",
                    node.name,
                    sync.as_millis(),
                    Latency::LIMIT.sync.as_millis()
                ));
            }
            for (peer, round_trip) in &node.round_trips {
                let slowest = links
                    .entry([peer.min(&node.name), peer.max(&node.name)])
                    .or_default();
                *slowest = (*slowest).max(*round_trip);
            }
        }
        links.retain(|_, round_trip| *round_trip > Latency::WARNING.round_trip);
        warnings.extend(links.into_iter().map(|([one, other], round_trip)| {
            format!(
                "a round trip between nodes `{one}` and `{other}` takes {} ms; failover is supported up to {} ms",
                round_trip.as_millis(),
                Latency::LIMIT.round_trip.as_millis()
            )
        }));
        warnings
    }
}

/// A member as one node sees it.
#[derive(Clone, Debug, Serialize)]
pub struct NodeStatus {
    /// Its number.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// What peers and machines reach.
    pub address: IpAddr,
    /// Whether it votes.
    pub role: Role,
    /// Whether it is a witness.
    pub witness: bool,
    /// Its room.
    pub room: Option<String>,
    /// How far it has applied the history; absent when it has not been heard of.
    pub revision: Option<Revision>,
    /// Log entries by which it is behind the furthest.
    pub lag: Option<u64>,
    /// Milliseconds since it was last heard of.
    pub last_contact_ms: Option<u64>,
    /// Version of its binary.
    pub version: String,
    /// Whether it is live.
    pub live: bool,
    /// Whether it takes and commits log entries.
    pub health: Health,
    /// Why it does not take part, or must be doubted.
    pub fault: Option<String>,
    /// Whether it is live, but about to stop.
    pub draining: bool,
    /// TFTP transfers that run on it, and open HTTP boot connections; absent when it does not say.
    pub transfers: Option<u64>,
    /// How long its last disk syncs have taken.
    pub sync: Option<Duration>,
    /// The round trips to its live peers, by their names.
    pub round_trips: BTreeMap<String, Duration>,
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Its vote counts.
    Voter,
    /// It receives the log, but its vote does not count yet.
    Learner,
}

/// A member with what is needed to reach it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its number.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// What peers and machines reach.
    pub address: IpAddr,
    /// Port of the peer link.
    pub peer_port: u16,
    /// HTTPS port of the API.
    pub api_port: u16,
    /// HTTP port of the boot service.
    pub boot_port: u16,
    /// Addresses that it may put into DHCP option 54.
    pub identifiers: Vec<Ipv4Addr>,
    /// Whether it is live.
    pub live: bool,
    /// Whether it is about to stop.
    pub draining: bool,
    /// Whether it is a witness.
    pub witness: bool,
    /// Whether it is this node.
    pub own: bool,
}

/// The addresses of nodes at which machines get no answer. Boot scripts name those nodes last.
#[derive(Debug, Default)]
pub struct UnreachableAddresses(Mutex<BTreeSet<IpAddr>>);

impl UnreachableAddresses {
    /// Replaces all of them.
    pub fn set(&self, addresses: BTreeSet<IpAddr>) {
        *self.0.lock() = addresses;
    }

    /// Whether this is one of them.
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.lock().contains(&address)
    }
}

/// All members with what is needed to reach them.
pub fn peers(node: &LocalNode) -> Vec<Peer> {
    let members: Vec<Member> = node.memory.read(|state| state.members().cloned().collect());
    let peer = |member: Member| {
        let own = member.id == node.id;
        Peer {
            own,
            witness: member.witness,
            draining: match own {
                true => *node.draining.borrow(),
                false => node.peers.is_draining(member.id.0),
            },
            live: own || node.peers.is_live(member.id.0),
            id: member.id,
            name: member.name,
            address: member.address,
            peer_port: member.peer_port,
            api_port: member.api_port,
            boot_port: member.boot_port,
            identifiers: member.identifiers,
        }
    };
    members.into_iter().map(peer).collect()
}

/// The cluster as this node sees it. `transfers` are those that run on this node.
pub fn of(node: &LocalNode, monitor: &HealthMonitor, transfers: &Transfers) -> RaftStatus {
    let own_health = monitor.refresh();
    let view = node.exact_view();
    let progress = *node.progress.borrow();
    let members: Vec<Member> = node.memory.read(|state| state.members().cloned().collect());
    let contacts = members.iter().map(|member| node.peers.contact(member.id.0));
    let contacts: Vec<_> = contacts.collect();
    let furthest = contacts
        .iter()
        .flatten()
        .map(|contact| contact.status.applied)
        .fold(progress.applied.max(view.committed), u64::max);
    let lag = |applied: u64| furthest.saturating_sub(applied);
    let nodes = members.into_iter().zip(contacts).map(|(member, contact)| {
        let role = match view.is_voter(member.id.0) {
            true => Role::Voter,
            false => Role::Learner,
        };
        let measured = node.measurements_of(member.id.0);
        let (sync, round_trips) = (measured.sync, by_name(node, measured.round_trips));
        if member.id == node.id {
            // The record of this node may still say what held before it was started.
            return NodeStatus {
                id: node.id,
                name: node.options.node_name.clone(),
                address: node.options.advertise,
                role,
                witness: member.witness,
                room: member.room,
                revision: Some(progress.revision),
                lag: Some(lag(progress.applied)),
                last_contact_ms: Some(0),
                version: node.options.version.clone(),
                live: true,
                health: own_health.clone(),
                fault: node.fault(),
                draining: *node.draining.borrow(),
                transfers: Some(transfers.running()),
                sync,
                round_trips,
            };
        }
        let said = contact.as_ref().map(|contact| &contact.status);
        let age = |contact: &Contact| contact.at.elapsed().as_millis();
        NodeStatus {
            role,
            witness: member.witness,
            room: member.room,
            revision: said.map(|said| Revision(said.revision)),
            lag: said.map(|said| lag(said.applied)),
            last_contact_ms: contact
                .as_ref()
                .map(|contact| u64::try_from(age(contact)).unwrap_or(u64::MAX)),
            live: contact.as_ref().is_some_and(Contact::live),
            health: health_of_peer(node, member.id.0),
            fault: fault_of(node, member.id, said),
            draining: node.peers.is_draining(member.id.0),
            transfers: said.and_then(|said| said.transfers),
            sync,
            round_trips,
            id: member.id,
            name: member.name,
            address: member.address,
            version: member.version,
        }
    });
    RaftStatus {
        broken_paths: hidden_path_problems(node, monitor),
        cluster_id: node.cluster_id,
        leader: node.leader(),
        revision: progress.revision,
        quorum: node.has_quorum() && own_health.state != HealthState::CannotCommit,
        nodes: nodes.collect(),
    }
}

fn by_name(node: &LocalNode, round_trips: BTreeMap<u64, Duration>) -> BTreeMap<String, Duration> {
    node.memory.roster(|roster| {
        let named =
            |(peer, round_trip)| Some((roster.member(NodeId(peer))?.name.clone(), round_trip));
        round_trips.into_iter().filter_map(named).collect()
    })
}

/// The broken paths between nodes that are healthy all the same, in words. They matter when the leader changes.
fn hidden_path_problems(node: &LocalNode, monitor: &HealthMonitor) -> Vec<String> {
    let is_healthy = |id: u64| {
        node.peers.is_healthy(id) || (id == node.id.0 && node.health.borrow().is_healthy())
    };
    let broken = monitor.paths.broken(&node.view());
    let hidden = broken
        .iter()
        .filter(|path| is_healthy(path.from) && is_healthy(path.to));
    hidden.map(|path| path.health(node).reason).collect()
}

/// Why a peer does not take part, by its own word, or why this node doubts it.
fn fault_of(node: &LocalNode, peer: NodeId, said: Option<&proto::Status>) -> Option<String> {
    let told = said.map(|said| said.fault.clone());
    let differs = || {
        let doubt = "its state differs from this node's";
        node.peers.differs(peer.0).then(|| doubt.to_owned())
    };
    told.filter(|fault| !fault.is_empty()).or_else(differs)
}
