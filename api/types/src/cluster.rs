//! The cluster and its nodes: status, membership, upgrades, backups and diagnosis.

use std::collections::BTreeMap;

use muster_model::access::Scope::{Backups, Cluster as Whole, Metrics};
use muster_model::access::Verb::{Admin, Read, Secrets};
use muster_model::{Mac, Sha256};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Media::{File, Text};
use crate::endpoint::Needs::{self, Permission};
use crate::endpoint::{Endpoint, delete, get, post};
use crate::objects::Stored;
use crate::query::Paging;
use crate::values::{Done, OpenFields, Page, REVISION, Raw, Time};

const READ: Needs = Permission(Read, Whole);
const ADMIN: Needs = Permission(Admin, Whole);

/// An example.
const CA_SHA256: &str = "6b1f0c2d9e8a47355a0e7c41d2b9f86307c5e1a4b3d2f0968e7a5c4b3d2e1f00";

/// Longest validity of a join token, in seconds: a year.
pub const JOIN_TTL_SECS_MAX: u64 = 365 * 24 * 3600;

/// The fewest voters of which a drill may make one fail.
pub const DRILL_VOTERS_MIN: usize = 3;

/// The MAC of the test client of probes and drills. It is locally administered, so no machine has it.
pub const SYNTHETIC: Mac = Mac([0x02, 0x4d, 0x55, 0x53, 0x54, 0x52]);

endpoints! {
    /// The state of the cluster, as this node sees it.
    pub const GET_CLUSTER: Endpoint<ClusterAnswer> = get("/cluster", READ);
    /// What the site would lack if some nodes were gone: a quorum, files or networks.
    pub const GET_OUTAGE: Endpoint<Outage, (), OutageQuery> = get("/cluster/outage", READ).refuses(&[404]);
    /// Create a token that new nodes need to join.
    pub const CREATE_JOIN_TOKEN: Endpoint<JoinToken, NewJoinToken> = post("/cluster/join-tokens", ADMIN).statuses(&[201]);
    /// Revoke all join tokens.
    pub const REVOKE_JOIN_TOKENS: Endpoint<Done> = delete("/cluster/join-tokens", ADMIN);
    /// Hand leadership to another node.
    pub const TRANSFER_LEADERSHIP: Endpoint<Done, NodeChoice> = post("/cluster/transfer", ADMIN).refuses(&[404]);
    /// Prepare a node to be stopped. Default: this node.
    pub const DRAIN_NODE: Endpoint<Done, NodeChoice> = post("/cluster/drain", ADMIN).refuses(&[404]);
    /// Let a node that is drained take work again, without a restart. Default: this node.
    pub const END_DRAIN: Endpoint<Done, NodeChoice> = post("/cluster/end-drain", ADMIN).refuses(&[404]);
    /// Progress of an upgrade: which nodes are left, and why none can be taken down now.
    pub const GET_UPGRADE: Endpoint<Upgrade, (), UpgradeQuery> = get("/cluster/upgrade", READ);
    /// Switch to the newest schema that all nodes support. Older versions cannot start after that.
    pub const FINALIZE_UPGRADE: Endpoint<Finalized, Nothing> = post("/cluster/finalize", ADMIN);
    /// Set the cluster's time to that of the nodes' clocks. Leases and tokens keep the time that they have left.
    pub const CORRECT_TIME: Endpoint<TimeCorrection, Nothing> = post("/cluster/correct-time", ADMIN);
    /// Replace a dead node with a node that has joined.
    pub const REPLACE_NODE: Endpoint<Done, Replacement> = post("/cluster/replace", ADMIN).refuses(&[404]);
    /// Confirm that a removed node is powered off for good. Only sites with `reservations_without_quorum` need this.
    pub const CONFIRM_NODE_OFF: Endpoint<Done, RemovedNode> = post("/cluster/confirm-off", ADMIN).refuses(&[404]);
    /// Renew the key and certificate of a node. Default: all nodes, one after the other.
    pub const RENEW_CERTIFICATES: Endpoint<Done, NodeChoice> = post("/cluster/renew-certificates", ADMIN).refuses(&[404]);
    /// Whether a rotation of the CA is under way, and what stands in its way, also before it begins.
    pub const GET_CA_ROTATION: Endpoint<CaRotation> = get("/cluster/ca-rotation", ADMIN);
    /// Replace the keyring, and trust a new CA beside the present one. Does nothing if a rotation is under way.
    pub const BEGIN_CA_ROTATION: Endpoint<CaRotation, Nothing> = post("/cluster/ca-rotation", ADMIN);
    /// Encrypt all secrets with the new key, give the nodes certificates of the new CA, and drop the old keys and the old CA.
    pub const FINISH_CA_ROTATION: Endpoint<Done, CaRotationEnd> = post("/cluster/ca-rotation/finish", ADMIN);
    /// Drop the new CA, and keep the old one.
    pub const CANCEL_CA_ROTATION: Endpoint<Done> = delete("/cluster/ca-rotation", ADMIN);
    /// Replace the keyring, encrypt all secrets with a new key, and delete the older keys. `force` goes on despite installs.
    pub const ROTATE_KEYS: Endpoint<Rotation> = post("/cluster/rotate-keys", ADMIN);
    /// A backup of the cluster. It is encrypted with the passphrase in Muster-Passphrase.
    pub const GET_BACKUP: Endpoint<Raw, (), BackupQuery> = get("/cluster/backup", Permission(Secrets, Backups))
        .sends(File("application/x-tar")).headers(&["Muster-Passphrase"], &["Content-Disposition"]).refuses(&[422]);
    /// Problems of the site, with the facts behind them.
    pub const DIAGNOSE: Endpoint<Diagnosis, (), Probe> = get("/diagnosis", READ);

    /// List nodes.
    pub const LIST_NODES: Endpoint<Page<NodeAnswer>, (), Paging> = get("/nodes", READ);
    /// A node by name or id.
    pub const GET_NODE: Endpoint<NodeAnswer> = get("/nodes/{key}", READ);
    /// What the site would lack without a node. Ask before you stop or remove it.
    pub const GET_NODE_IMPACT: Endpoint<NodeImpact> = get("/nodes/{key}/impact", READ);
    /// Remove a node for good. Refused while it is live and has the last copy of a file.
    pub const DELETE_NODE: Endpoint<Done> = delete("/nodes/{key}", ADMIN).conditional();
    /// Facts about a node and the host that it runs on.
    pub const GET_NODE_FACTS: Endpoint<NodeFacts, (), Probe> = get("/nodes/{key}/facts", READ).refuses(&[409, 504]);
    /// Metrics of a node, in the Prometheus text format.
    pub const GET_NODE_METRICS: Endpoint<Raw> =
        get("/nodes/{key}/metrics", Permission(Read, Metrics)).sends(Text("text/plain")).refuses(&[409, 504]);
    /// The latest log lines of a node.
    pub const GET_NODE_LOG: Endpoint<NodeLog> = get("/nodes/{key}/log", READ).refuses(&[409, 504]);
    /// Make a node fail, for a drill.
    pub const FAIL_NODE: Endpoint<Done, DrillFailure> = post("/nodes/{key}/fail", ADMIN);
}

queries! {
    /// Which upgrade.
    pub struct UpgradeQuery {
        /// The version to upgrade to, such as `0.9.0` or `v0.9.0`. Default: the newest version that any node runs.
        pub to: Option<String>,
    }

    /// Which nodes are gone.
    pub struct OutageQuery {
        /// Their names or ids, with commas between them. Nodes that are draining or not healthy always count as gone.
        pub nodes: Option<String>,
    }

    /// What a backup has.
    pub struct BackupQuery {
        /// `true`: include the bytes of all artifacts.
        pub artifacts? as "with_artifacts": bool,
    }

    /// How closely nodes look.
    pub struct Probe {
        /// `true`: nodes first search for other DHCP servers.
        pub probe?: bool,
        /// `true`: nodes do not ask the DNS forwarders. For the facts of one node, they do that only with `probe`.
        pub quick?: bool,
    }
}

/// A request for a join token.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"ttl_secs": 3600}))]
#[serde(deny_unknown_fields)]
pub struct NewJoinToken {
    /// How long it is valid, in seconds.
    #[schemars(range(min = 1, max = JOIN_TTL_SECS_MAX))]
    pub ttl_secs: u64,
}

/// The node that a request is for.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"node": "n1"}))]
#[serde(deny_unknown_fields)]
pub struct NodeChoice {
    /// Its name or id.
    #[serde(default)]
    pub node: Option<String>,
}

/// A node that was removed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"node": "n3"}))]
#[serde(deny_unknown_fields)]
pub struct RemovedNode {
    /// The name or id that it had.
    pub node: String,
}

/// Which node takes the place of which.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"dead": "n3", "new": "n4"}))]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// The node to remove.
    pub dead: String,
    /// The node that takes its place.
    pub new: String,
}

/// The last step of a rotation of the CA.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"ca_sha256": CA_SHA256}))]
#[serde(deny_unknown_fields)]
pub struct CaRotationEnd {
    /// The `next_ca_sha256` of the rotation.
    pub ca_sha256: Sha256,
    /// Whether to go on despite its `obstacles`.
    #[serde(default)]
    pub force: bool,
}

/// An empty object.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

/// How a node fails on request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"failure": "pause", "millis": 500}))]
#[serde(rename_all = "snake_case", tag = "failure", deny_unknown_fields)]
#[serde(rename = "Failure")]
pub enum DrillFailure {
    /// Its process ends immediately, by SIGKILL.
    Kill {
        /// Also when nobody is known to start it again.
        #[serde(default)]
        force: bool,
    },
    /// Its process stops for so long, and goes on by itself.
    Pause {
        /// How long.
        millis: u64,
    },
}

words! {
    /// The role of a node in the cluster.
    pub enum Role { Leader = "leader", Voter = "voter", Learner = "learner" }
}

words! {
    /// Whether there is a backup from after a rotation. `scheduled`: not yet, but a node is about to make one.
    pub enum RotationBackup { Done = "done", Scheduled = "scheduled", Missing = "missing" }
}

words! {
    /// How bad a finding is. After an error machines are not served, or soon will not be. With a warning the site
    /// works, but may not survive the next failure.
    pub enum Severity { Error = "error", Warning = "warning", Note = "note" }
}

strict_answer! {
    /// A token with which nodes can join. It is shown only once.
    pub struct JoinToken {
        /// The contents for `--join-token-file`.
        pub token: String = "example",
    }
}

answers! {
    /// The state of the cluster, as one node sees it.
    #[serde(rename = "Cluster")]
    pub struct ClusterAnswer {
        /// The id of the cluster.
        pub cluster_id: Option<String> = "0b8e5c1d-7a42-4f6b-8d39-c5e1f2a7b604",
        /// The id of the leader.
        pub leader: Option<u64> = 1,
        /// The last revision that this node has applied.
        pub revision: u64 = REVISION,
        /// Whether this node reaches a quorum that commits writes.
        pub quorum: bool,
        /// The schema that the cluster uses.
        pub schema: u16 = 3,
        /// Since when this node is in minority mode.
        pub minority_since: Option<Time>,
        /// Which DHCP clients it serves in minority mode, in words.
        pub minority_dhcp?: Option<String> = "it grants no new leases, but confirms existing leases",
        /// The removed nodes of which a person still has to confirm that they are off.
        pub unconfirmed_nodes?: Vec<String> = ["n3"],
        /// All nodes.
        pub nodes: Vec<ClusterNode>,
        /// The rooms that nodes have named.
        pub rooms?: Vec<Room>,
        /// The virtual IPs, if the site has any.
        #[serde(rename = "service_addresses")]
        pub virtual_ips?: Vec<VirtualIp>,
        /// The URL of the web console on the node that answers.
        pub console_url?: Option<String> = "https://10.77.0.11:8092/",
        /// Slow disks and links, nodes that machines do not reach, and blocked addresses of reservations.
        pub warnings?: Vec<String> = ["node `n2` has no carrier at 10.77.0.12; check its cable and its switch port"],
    }

    /// A room with nodes.
    #[derive(Eq)]
    pub struct Room {
        /// Its name.
        pub name: String = "a",
        /// The names of its nodes.
        pub nodes: Vec<String> = ["n1"],
        /// Whether the site would keep its quorum, its networks and its files if the room were lost now.
        pub survives_loss: bool,
        /// What it would lack otherwise.
        pub problem?: Option<String> = "the remaining healthy nodes would be no connected quorum",
    }

    /// What the site would lack without some nodes.
    pub struct Outage {
        /// Whether it would lack nothing.
        pub survives: bool,
        /// Whether the remaining nodes are a quorum, and reach each other.
        pub quorum: bool,
        /// How many artifacts and journal files no remaining node has.
        pub lost_files: usize = 0,
        /// The networks whose machines reach no remaining node.
        pub lost_networks: Vec<String> = ["10.77.0.0/24"],
        /// All that it would lack, in words.
        pub problem?: Option<String> = "machines in 10.77.0.0/24 reach no remaining node",
    }

    /// What the site would lack without a node.
    pub struct NodeImpact {
        /// Whether the node is live, so that the others can still copy its files.
        pub live: bool,
        /// The artifacts and journal files that no other live node has.
        pub last_copies: Vec<LastCopy>,
        /// These files, the networks that no other node serves, and the rooms that must not fail meanwhile, in words.
        pub warnings: Vec<String> = ["only node `n1` has `images/base.img`"],
    }

    /// A file that only one node has.
    pub struct LastCopy {
        /// The path of the artifact, or the entries of the journal file. `<hidden>` unless you may read all artifacts.
        pub name: String = "images/base.img",
        /// Its size in bytes.
        pub size: u64 = 1048576,
        /// How many bytes another node has copied so far.
        pub copied: u64 = 524288,
    }

    /// An address that one live node holds.
    #[derive(Eq)]
    #[serde(rename = "ServiceAddress")]
    pub struct VirtualIp {
        /// The address with its prefix.
        pub address: String = "10.77.0.10/24",
        /// The node that holds it. Two hold it for a moment when it moves, and all hold a routed one.
        pub holders: Vec<String> = ["n1"],
        /// The live nodes that cannot hold it.
        pub unable: Vec<UnableNode>,
        /// The MAC of a host outside the cluster that has it.
        pub other_host: Option<String> = "52:54:00:12:34:56",
    }

    /// A node that cannot hold a virtual IP.
    #[derive(Eq)]
    pub struct UnableNode {
        /// Its name.
        pub node: String = "n2",
        /// The reason, and what to do.
        pub why: String = "it has no working interface in 10.77.0.0/24",
    }

    /// The present status of a node.
    pub struct ClusterNode {
        /// Which node it is.
        #[serde(flatten)]
        pub identity: NodeIdentity,
        /// How it is doing.
        #[serde(flatten)]
        pub status: NodeStatus,
        /// The last revision that it has applied.
        pub revision: Option<u64> = REVISION,
    }

    /// Which node it is.
    pub struct NodeIdentity {
        /// Its id. Ids are never reused.
        pub id: u64 = 1,
        /// Its name. This is the key.
        pub name: String = "n1",
        /// The address at which other nodes and machines reach it.
        pub address: String = "10.77.0.11",
        /// The version of Muster that it runs.
        pub version: String = "0.2.0",
        /// Its room, if it names one.
        pub room?: Option<String> = "a",
        /// `true` for a witness, which votes but serves no machines.
        pub witness?: Option<bool>,
    }

    /// The cluster's time before and after a correction. They are the same if it was right.
    pub struct TimeCorrection {
        /// Before.
        pub from: Time,
        /// After.
        pub to: Time,
    }

    /// How a node is doing.
    #[schemars(transform = crate::schema::all_optional)]
    pub struct NodeStatus {
        /// Its role in the cluster.
        pub role: Role,
        /// How many log entries it is behind.
        pub lag: Option<u64> = 0,
        /// Milliseconds since it was last heard.
        pub last_contact_ms: Option<u64> = 40,
        /// Whether it was heard recently.
        pub live: bool,
        /// Whether it takes and commits log entries: `healthy`, or else `down`, `fault`, `rolled_back`, `port_blocked`,
        /// `large_packets_lost`, `no_quorum`, `cannot_commit`, `stalled` or `catching_up`. Later versions may add values.
        pub health?: Option<String> = "healthy",
        /// Why it is not healthy, and what to check.
        pub health_reason?: Option<String> = "it is catching up with the leader",
        /// Why it does not take part.
        pub fault: Option<String> = "the disk is full",
        /// Whether it is about to stop.
        pub draining: bool,
        /// Its running TFTP transfers and open HTTP boot connections.
        pub transfers: Option<u64> = 2,
        /// How long its last disk syncs have taken, in milliseconds.
        pub sync_ms?: Option<f64> = 1.2,
        /// The round trip to each live peer, in milliseconds, by the name of the peer.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub round_trips_ms: BTreeMap<String, f64> = json!({"n2": 0.4}),
    }

    /// What the cluster has stored about a node. Its events have these fields.
    pub struct MemberAnswer {
        /// Which node it is.
        #[serde(flatten)]
        pub identity: NodeIdentity,
        /// The port for other nodes.
        pub peer_port: u16 = 8093,
        /// The HTTPS port of the API.
        pub api_port: u16 = 8092,
        /// The HTTP port of the boot service.
        pub boot_port: u16 = 8091,
        /// The oldest schema that it supports.
        pub min_schema: u16 = 1,
        /// The newest schema that it supports.
        pub max_schema: u16 = 3,
        /// The addresses that it can send as its DHCP server identifier.
        pub identifiers: Vec<String> = ["10.77.0.11"],
    }

    /// A member of the cluster.
    #[serde(rename = "Node")]
    pub struct NodeAnswer {
        /// What it is.
        #[schemars(extend("const" = "node"))]
        pub kind: String,
        /// What is stored about it.
        #[serde(flatten)]
        pub member: MemberAnswer,
        /// The version of its record.
        #[serde(flatten)]
        pub stored: Stored,
        /// How it is doing, if that is known.
        #[serde(flatten)]
        pub status: Option<NodeStatus>,
        /// The last revision that it has applied.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub applied_revision: Option<Option<u64>> = REVISION,
    }

    /// The progress of an upgrade.
    pub struct Upgrade {
        /// The version that all nodes should run.
        pub to: String = "0.3.0",
        /// The schema that the cluster uses.
        pub schema: u16 = 2,
        /// The newest schema that all nodes support.
        pub supported_schema: u16 = 3,
        /// Since when all nodes support a newer schema.
        pub raisable_since: Option<Time>,
        /// When the cluster switches to it by itself.
        pub raise_due: Option<Time>,
        /// The nodes to upgrade, in this order.
        pub left: Vec<String> = ["n1"],
        /// The node that is draining.
        pub under_way: Option<String> = "n1",
        /// Why no node may be taken down now.
        pub not_now: Vec<String> = ["node `n2` is not live"],
        /// Why `to` cannot be the next version.
        pub refusal?: Option<String> = "`latest` is not a version",
        /// What finalizing will affect, and why `to` cannot be the next version. Only the latter is also in `not_now`.
        pub warnings?: Vec<String> = ["`latest` is not a version"],
        /// What the site lacks while the next node is down.
        pub impact?: Vec<String> = ["only node `n1` has `images/base.img`"],
        /// The steps that remain, in their order. Only a node of the version `to` knows those after the first.
        pub steps?: Vec<UpgradeStep>,
    }

    /// A step of an upgrade that remains.
    pub struct UpgradeStep {
        /// The command that takes it.
        pub command: String = "muster cluster finalize",
        /// Why it is needed.
        pub reason: String = "the cluster still uses schema 9",
    }

    /// The end of an upgrade.
    pub struct Finalized {
        /// The schema that the cluster uses now.
        pub schema: u16 = 3,
    }

    /// The result of replacing the key for secrets.
    pub struct Rotation {
        /// The number of the new key.
        pub key: u32 = 2,
        /// How many objects were encrypted again.
        pub sealed: usize = 12,
        /// Who can still get the new key, in words.
        pub warnings?: Vec<String> = ["node `n3` is not live, and gets the new keyring when it returns"],
    }

    /// The CA of the cluster, and the one that is to replace it.
    pub struct CaRotation {
        /// The SHA-256 of the present CA's certificate, as PEM.
        pub ca_sha256: String = CA_SHA256,
        /// The same for the new CA. Absent unless a rotation is under way, as are the next two fields.
        pub next_ca_sha256?: Option<String> = CA_SHA256,
        /// The certificate of the new CA.
        pub next_ca_pem?: Option<String> = "-----BEGIN CERTIFICATE-----",
        /// When the rotation began.
        pub began_at?: Option<Time>,
        /// The nodes that are not known to have the new CA.
        pub nodes_not_ready?: Vec<String> = ["n3"],
        /// The machines whose agents are not known to have it.
        pub agents_not_ready?: Vec<String> = ["m1"],
        /// Why the old CA is still needed, in words. Absent unless a rotation is under way, as are the two fields before.
        pub obstacles?: Vec<String> = ["node `n3` is not live"],
        /// Each node, machine and job that a rotation would lock out or wait for, also before it has begun.
        pub affected?: Vec<Obstacle>,
        /// Whether keys are left that a newer one has replaced.
        pub has_old_keys?: Option<bool>,
        /// Whether a backup has the keys of the last rotation. Absent if no rotation is on record.
        pub backup?: Option<RotationBackup>,
    }

    /// Something that a rotation would lock out, or that stands in its way.
    pub struct Obstacle {
        /// `node`, `machine`, `job` or `site`.
        pub kind: String = "machine",
        /// Its name, its number, or the MAC of an unknown machine.
        pub name: String = "m1",
        /// Why, and what to do.
        pub reason: String = "the agent of its new OS has not enrolled",
    }

    /// Problems of the site, with the facts behind them.
    pub struct Diagnosis {
        /// The problems, the worst first.
        pub findings: Vec<Finding>,
        /// Facts about members, subnets, objects and alerts.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub cluster: Option<OpenFields>,
        /// Facts about each node.
        pub nodes?: Option<Vec<NodeFacts>>,
        /// The nodes that did not answer, each with `node` and `why`.
        pub unheard?: Option<Vec<OpenFields>>,
    }

    /// A problem of the site.
    #[derive(Eq)]
    pub struct Finding {
        /// How bad it is.
        pub severity: Severity = "warning",
        /// What was checked. These names do not change.
        pub check: String = "disk",
        /// The node, unless it concerns the cluster.
        pub node: Option<String> = "n1",
        /// What is wrong.
        pub finding: String = "the disk is almost full",
        /// What that means.
        pub meaning: String = "uploads will fail",
        /// What to do.
        pub next: String = "delete unused artifacts",
        /// The kind of the object that it is about.
        pub kind?: Option<String> = "webhook",
        /// The key of that object.
        pub key?: Option<String> = "cmdb",
        /// Its cause in a short line, if `finding` is not that. Findings with the same cause have the same text.
        pub cause?: Option<String> = "node `n1` is down",
        /// Whether it only records what has happened. What is still wrong has another finding, or shows in the state of
        /// its machine.
        pub past?: Option<bool>,
    }

    /// Facts about a node and its host.
    pub struct NodeFacts {
        /// Name of the node.
        pub name: String = "n1",
        /// Days until its certificate expires.
        pub certificate_days: Option<i64> = 300,
        /// Its own time, and that of the cluster.
        pub clock: Option<OpenFields>,
        /// The options with which it was started.
        pub configuration: Option<OpenFields>,
        /// Its disk, ports, files and loaders.
        pub host: OpenFields,
        /// Its interfaces, and the relays and other DHCP servers on them.
        pub links: Option<OpenFields>,
        /// Its IPv6 addresses and its DHCPv6 service.
        pub ipv6?: Option<OpenFields>,
        /// Where it cannot serve DNS, and why.
        pub dns_problems?: Vec<String> = ["eth0: the port is in use"],
        /// Interfaces for DNS that have no address.
        pub dns_interfaces_absent?: Vec<String> = ["eth1"],
        /// DNS forwarders that do not answer it.
        pub dead_forwarders?: Vec<String> = ["192.0.2.53"],
        /// Its scheduled backups.
        pub backups?: Option<OpenFields>,
        /// A node of another cluster that keeps calling it.
        pub foreign_caller?: Option<OpenFields>,
    }

    /// The latest log lines of a node.
    pub struct NodeLog {
        /// The lines, the oldest first.
        pub lines: Vec<String> = ["INFO artifact uploaded"],
    }
}

impl Finding {
    /// The same finding, with this cause.
    #[must_use]
    pub fn because(self, cause: impl Into<String>) -> Self {
        Self {
            cause: Some(cause.into()),
            ..self
        }
    }

    /// The same finding, which may only record what has happened.
    #[must_use]
    pub fn past_if(self, is_past: bool) -> Self {
        Self {
            past: is_past.then_some(true),
            ..self
        }
    }

    /// The same finding, about this object.
    #[must_use]
    pub fn about(self, kind: &str, key: &str) -> Self {
        Self {
            kind: Some(kind.to_owned()),
            key: Some(key.to_owned()),
            ..self
        }
    }
}
