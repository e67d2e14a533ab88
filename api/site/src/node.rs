//! What the API asks of the node that it runs on.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::future::BoxFuture;
use ipnet::Ipv4Net;
use muster_raft::{Cluster, ClusterError};
use muster_storage::command::DhcpClient;
use muster_storage::model::Zone;
use muster_storage::{Mac, NodeId, Timestamp};
use muster_types::cluster::{Diagnosis, DrillFailure};
use muster_types::dhcp::{ComparedClient, Exchange};
use muster_types::leases::DhcpStory;
use muster_types::zones::NameHandover;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How long a probe for DHCP servers waits inside another request. Clients try the next node after three seconds.
pub const QUICK_PROBE: Duration = Duration::from_millis(1500);

/// How long another node may take to answer from its memory.
const PATIENCE: Duration = Duration::from_secs(2);

/// The subject of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum About {
    /// The client with this MAC.
    Mac(Mac),
    /// Any client that has, had or requests this address.
    Address(Ipv4Addr),
}

/// A direct query from one node to another, outside the log. A node answers an unknown one with an error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "ask")]
pub enum Question {
    /// Facts about the node and its host.
    Facts {
        /// Whether it looks for other DHCP servers first.
        probe: bool,
        /// Whether it asks the DNS forwarders first.
        forwarders: bool,
    },
    /// Its metrics, as text.
    Metrics,
    /// The last lines of its log.
    Log,
    /// A piece of the log of a running script, if its agent calls this node.
    StepLog {
        /// The revision of its start.
        start: u64,
        /// From where.
        offset: u64,
    },
    /// When agents last called it. The answer is a [`crate::liveness::Heard`].
    Agents {
        /// Only the agent of this machine.
        machine: Option<uuid::Uuid>,
    },
    /// Asks the leader about serial consoles.
    Console {
        /// What `Consoles::answer` takes.
        request: Value,
    },
    /// Which unknown MACs have asked it to boot. The answer is a list of [`crate::unknown_machines::Sighting`].
    UnknownMachines,
    /// Tells the node to send a Wake-on-LAN packet. The answer has the addresses that it went to.
    Wake(Wake),
    /// Which agents have told the node that they have the next CA.
    AgentsWithCa {
        /// Its digest.
        ca_sha256: String,
    },
    /// Whether it makes scheduled backups, and the last attempt has not failed.
    MakesBackups,
    /// Tells the node to fail now, if the others can go on without it.
    Fail {
        /// How.
        how: DrillFailure,
    },
}

impl Question {
    /// The answer of each live node. None for one that is too slow, or too old to know the question.
    pub async fn ask_live_nodes<T: DeserializeOwned>(&self, cluster: &Cluster) -> Vec<Option<T>> {
        let mut asked = Vec::new();
        for node in cluster.peers() {
            if node.live || node.own {
                asked.push(self.ask(cluster, node.id));
            }
        }
        futures::future::join_all(asked).await
    }

    async fn ask<T: DeserializeOwned>(&self, cluster: &Cluster, node: NodeId) -> Option<T> {
        let question = serde_json::to_vec(self).ok()?;
        let answer = tokio::time::timeout(PATIENCE, cluster.ask(node, question.into())).await;
        serde_json::from_slice(&answer.ok()?.ok()?).ok()
    }
}

/// A Wake-on-LAN packet to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wake {
    /// The NIC to wake.
    pub mac: Mac,
    /// Where to send it, if not into the node's own networks.
    pub broadcast: Option<Ipv4Addr>,
    /// The end of the turn. Nothing is sent later.
    pub until: Timestamp,
}

/// A network in which a node serves DHCP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostNetwork {
    /// The interface.
    pub interface: String,
    /// The address of the node, with the length of the prefix.
    pub address: Ipv4Net,
    /// The host's default gateway, if it is in this network.
    pub gateway: Option<Ipv4Addr>,
    /// The host's DNS servers.
    pub dns_servers: Vec<Ipv4Addr>,
}

/// The node's other services, as the API uses them.
pub trait NodeServices: Send + Sync + 'static {
    /// Metrics in the text format of Prometheus.
    fn metrics(&self) -> String;

    /// The virtual IPs, with their holders.
    fn virtual_ips(&self) -> Vec<muster_types::cluster::VirtualIp> {
        Vec::new()
    }

    /// Which nodes machines do not reach, and why.
    fn reachability_warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Since when this node has been in minority mode (invariant 7), if it is.
    fn minority_since(&self) -> Option<Timestamp> {
        None
    }

    /// What DHCP would answer to a DISCOVER of each of `clients` (`now`), and the refusals that the nodes remember
    /// (`refusals`).
    fn explain<'a>(&'a self, about: About, clients: Vec<DhcpClient>) -> BoxFuture<'a, DhcpStory> {
        let _ = (about, clients);
        Box::pin(async { DhcpStory::default() })
    }

    /// What DHCP would answer differently from another server.
    fn compare<'a>(&'a self, exchanges: &'a [Exchange]) -> BoxFuture<'a, Vec<ComparedClient>> {
        let _ = exchanges;
        Box::pin(async { Vec::new() })
    }

    /// What is wrong with the site: `findings`, and the facts behind them. With `probe`, the nodes first look for other
    /// DHCP servers. With `forwarders`, they ask the DNS forwarders.
    fn diagnose(&self, probe: bool, forwarders: bool) -> BoxFuture<'_, Diagnosis> {
        let _ = (probe, forwarders);
        Box::pin(async { Diagnosis::default() })
    }

    /// Compares a zone with its DNS server. The error says why the server cannot be asked.
    fn name_handover<'a>(&'a self, zone: &'a Zone) -> BoxFuture<'a, Result<NameHandover, String>> {
        let _ = zone;
        Box::pin(async { Err("this node sends no DNS updates".to_owned()) })
    }

    /// The networks in which this node serves DHCP.
    fn networks(&self) -> Vec<HostNetwork> {
        Vec::new()
    }

    /// The DHCP servers, other than this cluster's nodes, that answer in a network within this time.
    fn other_dhcp_servers<'a>(
        &'a self,
        network: &'a HostNetwork,
        wait: Duration,
    ) -> BoxFuture<'a, std::io::Result<Vec<Ipv4Addr>>> {
        let _ = (network, wait);
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Asks a node, this one or another.
    fn ask(&self, node: NodeId, question: Question) -> BoxFuture<'_, Result<Value, ClusterError>> {
        let _ = (node, question);
        Box::pin(async {
            Err(ClusterError::Refused(
                "this node cannot answer this".to_owned(),
            ))
        })
    }
}

/// A node that has metrics and nothing else.
impl<F: Fn() -> String + Send + Sync + 'static> NodeServices for F {
    fn metrics(&self) -> String {
        self()
    }
}
