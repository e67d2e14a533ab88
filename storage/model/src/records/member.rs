//! The members of the cluster, and the tokens with which new nodes join.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::{Ipv4Net, Ipv6Net};
use serde::{Deserialize, Serialize};

use crate::{Mac, NodeId, Sha256, Timestamp};

/// A node that has joined the cluster. Only Raft knows whether it is a voter or a learner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// The id of the node. Ids are never reused.
    pub id: NodeId,
    /// The name of the node. No other present member has it.
    pub name: String,
    /// The address at which other nodes and machines reach it.
    pub address: IpAddr,
    /// The port for other nodes.
    pub peer_port: u16,
    /// HTTPS port of the API.
    pub api_port: u16,
    /// HTTP port of the boot service.
    pub boot_port: u16,
    /// Version of the binary that it last reported.
    pub version: String,
    /// Oldest schema that its binary supports.
    pub min_schema: u16,
    /// Newest schema that its binary supports.
    pub max_schema: u16,
    /// SHA-256 of its certificate's public key. When the member is removed, its certificate is no longer accepted.
    pub key_hash: Sha256,
    /// The addresses that it can send as its server identifier (DHCP option 54).
    pub identifiers: Vec<Ipv4Addr>,
    /// The MACs of its NICs that have addresses. A DHCP client with one of these MACs is the node itself, so
    /// it can have the node's addresses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub macs: Vec<Mac>,
    /// Its stable global IPv6 addresses, while the site has an IPv6 subnet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses6: Vec<Ipv6Addr>,
    /// Whether it only votes: it stores no artifacts and serves no machines.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
    /// The room that it is in, if it says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
}

impl Member {
    /// The URL of its web console.
    pub fn console_url(&self) -> String {
        format!(
            "https://{}/",
            std::net::SocketAddr::new(self.address, self.api_port)
        )
    }

    /// An address of the node in a network, if it has one there. Its main address comes
    /// first, because the others may move between nodes.
    pub fn address_in(&self, network: &Ipv4Net) -> Option<Ipv4Addr> {
        let own = match self.address {
            IpAddr::V4(address) => Some(address),
            IpAddr::V6(_) => None,
        };
        let mut known = own.into_iter().chain(self.identifiers.iter().copied());
        known.find(|address| network.contains(address))
    }

    /// Its IPv6 addresses, the main one first.
    pub fn all_addresses6(&self) -> impl Iterator<Item = Ipv6Addr> {
        let own = match self.address {
            IpAddr::V6(address) => Some(address),
            IpAddr::V4(_) => None,
        };
        own.into_iter().chain(self.addresses6.iter().copied())
    }

    /// An address of the node in an IPv6 network, if it has one there.
    pub fn address6_in(&self, network: &Ipv6Net) -> Option<Ipv6Addr> {
        self.all_addresses6()
            .find(|address| network.contains(address))
    }
}

/// An address that a member uses as its server identifier (DHCP option 54). After the member is removed, it is kept
/// until all leases that were granted before have ended, because clients still send it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identifier {
    /// The address.
    pub address: Ipv4Addr,
    /// The member that uses it.
    pub node: NodeId,
    /// Until when nodes accept it. Absent while the member is in the cluster.
    pub until: Option<Timestamp>,
}

/// A token with which nodes can join until it expires or is revoked. Only a hash of the secret is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JoinToken {
    /// SHA-256 of the secret part. This is the key.
    pub hash: Sha256,
    /// When it expires.
    pub expires_at: Timestamp,
    /// The user with whose permission it ends. The state sets this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made_by: Option<crate::Actor>,
}
