//! The first site file: the networks of a node, and the file for a few answers. `muster init` and the console use this.

use std::net::Ipv4Addr;

use muster_model::access::Scope;
use muster_model::access::Verb::Write;
use muster_model::{ObjectKind, Pool};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::endpoint::Needs::{self, Permission};
use crate::endpoint::{Endpoint, get, post};

const WRITE_SUBNETS: Needs = Permission(Write, Scope::Objects(ObjectKind::Subnet));

endpoints! {
    /// The networks on which the answering node serves DHCP. It probes them for other DHCP servers, which takes four
    /// seconds.
    pub const LIST_NODE_NETWORKS: Endpoint<NodeNetworks, (), NetworksQuery> = get("/setup/networks", WRITE_SUBNETS);
    /// Make a commented site file for one network. Nothing is written.
    pub const MAKE_SITE_FILE: Endpoint<SiteFile, SiteAnswers> = post("/setup/site-file", WRITE_SUBNETS);
}

queries! {
    /// Which networks.
    pub struct NetworksQuery {
        /// Only those of this interface, or the one in which the node has this address.
        pub interface: Option<String> = "eth0",
    }
}

/// Who hands out the addresses of a network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum DhcpMode {
    /// Another DHCP server does. Muster only tells machines what to boot.
    #[default]
    Proxy,
    /// Muster does.
    Full,
}

/// What a first site file is made from.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"name": "office", "cidr": "192.0.2.0/24", "mode": "proxy"}))]
pub struct SiteAnswers {
    /// The name of the subnet.
    pub name: String,
    /// Its address range.
    pub cidr: String,
    /// Who hands out its addresses.
    pub mode: DhcpMode,
    /// In the mode `full`: the addresses to hand out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<Pool>,
    /// In the mode `full`: the default gateway of machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub router: Option<Ipv4Addr>,
    /// In the mode `full`: their DNS servers.
    #[serde(default)]
    pub dns_servers: Vec<Ipv4Addr>,
    /// Public SSH keys that can log in to installed machines. They are added to those that the site has.
    #[serde(default)]
    pub ssh_keys: Vec<String>,
    /// Has no effect: machines in use are always protected.
    #[serde(default)]
    pub protect_in_use: bool,
    /// What unknown machines boot: `local` or `hold`. Without it, the setting `unknown_bootenv` stays as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_bootenv: Option<String>,
}

answers! {
    /// The networks of a node.
    pub struct NodeNetworks {
        /// The name of the node.
        pub node: String = "n1",
        /// Its networks. The one with its advertised address comes first.
        pub networks: Vec<NodeNetwork>,
        /// The public SSH keys that the site already gives to all machines, if you may read them.
        pub site_keys?: Vec<String> = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG"],
    }

    /// A network in which a node has an address.
    pub struct NodeNetwork {
        /// The interface.
        pub interface: String = "eth0",
        /// The address of the node.
        pub address: String = "192.0.2.11",
        /// The DHCP servers that answered, without the nodes of this cluster.
        pub dhcp_servers: Vec<String> = ["192.0.2.1"],
        /// Why the node could not probe for DHCP servers.
        pub probe_error?: Option<String> = "Operation not permitted",
        /// The subnet that already has this address.
        pub subnet?: Option<String> = "office",
        /// True if the site has not chosen yet what unknown machines boot. `local` suits the mode `proxy`, and `hold` the other.
        pub asks_about_unknown?: bool,
        /// The answers that suit this network.
        pub suggested: SiteAnswers,
    }

    /// A site file.
    pub struct SiteFile {
        /// Its text, in YAML.
        pub text: String = "kind: subnet\nname: office\ncidr: 192.0.2.0/24\nmode: proxy\n",
    }
}
