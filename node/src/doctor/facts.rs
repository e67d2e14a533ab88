//! What is known of a site and its nodes. What a node of another version does not tell is left as it
//! is by default, and judged to be in order.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::access::Access;
use super::ipv6::{NodeIpv6, ServedSubnet6};
use crate::backups::BackupFacts;
use crate::dhcp::links::Links;
pub use crate::ports::{Port, Process};

/// A site, as far as one node sees it or can ask the others.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SiteFacts {
    /// The cluster; absent when no node runs that could tell.
    pub cluster: Option<ClusterFacts>,
    /// What each node says of itself.
    pub nodes: Vec<ExaminedNode>,
    /// Nodes that said nothing.
    pub unheard: Vec<Unheard>,
    /// Who gets in. It names users and tokens, so only its findings leave the node.
    #[serde(skip)]
    pub access: Access,
    /// BMCs and discovery.
    #[serde(skip)]
    pub machines: super::machines::Machines,
}

/// A node that said nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unheard {
    /// Its name.
    pub node: String,
    /// Why.
    pub why: String,
}

/// What all nodes hold in common.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClusterFacts {
    /// Whether writes can be committed.
    pub quorum: bool,
    /// Who leads.
    pub leader: Option<String>,
    /// All members.
    pub members: Vec<MemberFacts>,
    /// The version of the content pack `common`, if it is too old for installs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outdated_common: Option<String>,
    /// Whether a rotation of the CA has begun, and is not finished.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rotating_ca: bool,
    /// Whether keys for secrets are left that a newer one has replaced.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_old_keys: bool,
    /// Whether the node that answers knows that it was removed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_removed: bool,
    /// Whether no backup was made since the last rotation of the keys or the CA.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_backup_of_keys: bool,
    /// The rooms that nodes have named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rooms: Vec<muster_types::cluster::Room>,
    /// Subnets on which somebody is served.
    pub subnets: Vec<Subnet>,
    /// IPv6 subnets on which somebody is served.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub subnets6: Vec<ServedSubnet6>,
    /// Objects that cannot be used.
    pub unavailable: Vec<Unavailable>,
    /// Objects that are used, and most likely not meant so.
    pub doubtful: Vec<Unavailable>,
    /// Artifacts that a node lacks.
    pub incomplete: Vec<Incomplete>,
    /// What nodes told people to look into within a day, newest first.
    pub alerts: Vec<Alert>,
    /// The virtual IPs, with their holders.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "service_addresses")]
    pub virtual_ips: Vec<muster_types::cluster::VirtualIp>,
    /// Those of them that were added a moment ago.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "new_service_addresses")]
    pub new_virtual_ips: Vec<String>,
    /// Subnets whose clients ask the nodes for names, while the site has no forwarders.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_forwarders: Vec<String>,
    /// Network paths that do not work, between nodes that are healthy all the same.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub broken_paths: Vec<String>,
    /// Disks and links that are close to the limits of failover, or beyond them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub slow: Vec<String>,
    /// Nodes that machines do not reach.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreachable: Vec<String>,
    /// Blocked addresses of changed reservations, and removed nodes that need a confirmation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blocked: Vec<String>,
    /// Which DHCP clients the node that answers serves, if it has no quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minority_dhcp: Option<String>,
}

/// A member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberFacts {
    /// Its name.
    pub name: String,
    /// What others reach.
    pub address: Option<IpAddr>,
    /// Whether it is there.
    pub live: bool,
    /// Whether it votes.
    pub voter: bool,
    /// Whether it is a witness.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
    /// Its room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    /// Whether it is about to stop.
    pub draining: bool,
    /// Log entries by which it is behind.
    pub lag: u64,
    /// Why it does not take part, or must be doubted.
    pub fault: Option<String>,
    /// Version of its binary.
    pub version: String,
    /// Its health verdict, unless it is healthy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unhealthy: Option<Unhealthy>,
    /// Whether a node of a second cluster answers at its address.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub displaced: bool,
    /// How long its last disk syncs have taken.
    pub sync_ms: Option<u64>,
    /// The round trips to its live peers, by their names.
    pub round_trips_ms: std::collections::BTreeMap<String, u64>,
}

/// Why a member does not take or commit log entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unhealthy {
    /// As in the API.
    pub state: String,
    /// What is wrong.
    pub reason: String,
}

/// A node of another cluster that takes a host for one of its members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ForeignCaller {
    /// The id of its cluster.
    pub cluster: String,
    /// From where it calls.
    pub address: String,
}

/// A subnet on which somebody is served.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Subnet {
    /// Its name.
    pub name: String,
    /// Addresses in its pools.
    pub pool: u64,
    /// How many of them are taken.
    pub taken: u64,
    /// Addresses that were given back and that no other client may have yet.
    pub returned: u64,
    /// Why not, with how many it is of each.
    pub kept: Vec<Kept>,
    /// Members with an address on it.
    pub servers: Vec<String>,
    /// Whether it is a /31 or /32, which has room for one client beside its router (RFC 3021).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_point_to_point: bool,
}

/// What keeps addresses that were given back from others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Kept {
    /// Why.
    pub why: String,
    /// How many.
    pub count: u64,
}

/// An object that cannot be used, or is doubtful.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unavailable {
    /// As in the API.
    pub kind: String,
    /// Its name.
    pub key: String,
    /// Why.
    pub problems: Vec<String>,
    /// Whether it names a machine that does not exist.
    pub lacks_machine: bool,
}

/// An artifact that a node lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Incomplete {
    /// Its path.
    pub path: String,
    /// Nodes that lack it.
    pub missing: Vec<String>,
    /// Nodes that hold it.
    pub holders: Vec<String>,
}

/// What a node told people to look into.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Alert {
    /// When, in words.
    pub at: String,
    /// What kind of trouble.
    pub kind: String,
    /// What it is about, as in the events.
    pub about: String,
    /// What is still wrong, in a short line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub present: Option<String>,
    /// The kind and the key of the object that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<(String, String)>,
    /// What it means, and what to do. None if other findings tell of this trouble for as long as it lasts.
    #[serde(skip)]
    pub advice: Option<(&'static str, &'static str)>,
}

/// A node by its own word.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExaminedNode {
    /// Its name.
    pub name: String,
    /// Its clocks.
    pub clock: Option<Clock>,
    /// Days until its certificate ends.
    pub certificate_days: Option<i64>,
    /// Its links.
    pub links: Links,
    /// Its IPv6 addresses and its DHCPv6 service. A witness has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ipv6: Option<NodeIpv6>,
    /// Where it cannot serve DNS, and why.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_problems: Vec<String>,
    /// Interfaces for DNS that have no address.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_interfaces_absent: Vec<String>,
    /// Forwarders that do not respond to it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dead_forwarders: Vec<Ipv4Addr>,
    /// The zones that it publishes, as the leader.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_updates: Vec<crate::dns_update::status::ZoneStatus>,
    /// Its scheduled backups, if it makes any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backups: Option<BackupFacts>,
    /// A node of another cluster that keeps dialling it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub foreign_caller: Option<ForeignCaller>,
    /// The machine that it runs on.
    pub host: HostFacts,
    /// How it was started.
    pub configuration: Value,
}

/// The clocks of a node at one time, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Clock {
    /// That of its machine.
    pub wall: u64,
    /// The cluster's time.
    pub cluster: u64,
}

/// A machine that a node runs on, or is to run on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostFacts {
    /// Its data directory.
    pub data_dir: PathBuf,
    /// Why that cannot be used.
    pub data_problems: Vec<String>,
    /// Whether others may look into it.
    pub data_exposed: bool,
    /// Octets of what is in it, by name.
    pub sizes: BTreeMap<String, u64>,
    /// Its disk.
    pub disk: Option<DiskFacts>,
    /// Its kind of Linux.
    pub os_family: muster_config::OsFamily,
    /// Where loaders are.
    pub loader_dir: PathBuf,
    /// Loaders that firmware is sent to and that are not there.
    pub loaders_missing: Vec<String>,
    /// Why the directory of loaders cannot be read.
    pub loader_problem: Option<String>,
    /// Ports that it serves.
    pub ports: Vec<Port>,
    /// Files that it may have open.
    pub open_files: Option<u64>,
    /// Settings with which it would not start.
    pub settings_problems: Vec<String>,
    /// The address of the node, if its host no longer has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_address: Option<IpAddr>,
    /// Whether the node runs.
    pub running: bool,
}

/// The disk of a data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DiskFacts {
    /// Octets of it.
    pub size: u64,
    /// Octets that are left.
    pub free: u64,
}
