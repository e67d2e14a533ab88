//! The addresses and ports of the nodes, and the link on which the synthetic client pretends to be.

use std::net::{Ipv4Addr, SocketAddr};

use ipnet::Ipv4Net;
use muster_client::ApiCall;
use muster_types::cluster::{DIAGNOSE, Diagnosis, GET_CLUSTER, LIST_NODES, NodeAnswer};
use muster_types::objects::LIST_OBJECTS;
use serde_json::Value;

use super::DrillOptions;
use super::client::DrilledNode;
use crate::requests::pages_up_to;
use crate::{CliError, Context};

/// How many subnets are read.
const SUBNETS_MAX: usize = 1000;

/// The nodes of the cluster, and the link of the synthetic client.
pub struct DrillSite {
    /// The names of the nodes that serve machines. The loss of a witness would show nothing.
    pub names: Vec<String>,
    /// How many nodes there are, with witnesses and learners.
    pub member_count: usize,
    /// Name of the leader, if there is one.
    pub leader: Option<String>,
    servers: Vec<DrilledNode>,
    /// An address on the client's link, or why there is none.
    pub link: Result<Ipv4Addr, String>,
}

impl DrillSite {
    /// Asks a node for all of this.
    pub async fn look(context: &Context, options: &DrillOptions) -> Result<Self, CliError> {
        let client = &context.client;
        let nodes = client.ask(ApiCall::to(&LIST_NODES, &[])).await?.items;
        let leader = client.ask(ApiCall::to(&GET_CLUSTER, &[])).await?.leader;
        let diagnosis = client.ask(ApiCall::to(&DIAGNOSE, &[])).await?;
        let identities = || nodes.iter().map(|node| &node.member.identity);
        let subnets = ApiCall::to(&LIST_OBJECTS, &["subnets"]);
        let subnets = pages_up_to(context, subnets, None, SUBNETS_MAX).await?;
        Ok(Self {
            names: identities()
                .filter(|node| node.witness != Some(true))
                .map(|node| node.name.clone())
                .collect(),
            leader: identities()
                .find(|node| Some(node.id) == leader)
                .map(|node| node.name.clone()),
            member_count: nodes.len(),
            servers: nodes
                .iter()
                .filter_map(|node| server(node, &diagnosis))
                .collect(),
            link: link(&subnets, options.subnet.as_deref()),
        })
    }

    /// The address of each node with one of its ports.
    pub fn at(&self, port: impl Fn(&DrilledNode) -> Option<u16>) -> Vec<SocketAddr> {
        let servers = self.servers.iter();
        servers
            .filter_map(|server| Some(SocketAddr::new(server.address, port(server)?)))
            .collect()
    }
}

/// Where a node serves, according to its record and its own configuration.
fn server(NodeAnswer { member, .. }: &NodeAnswer, diagnosis: &Diagnosis) -> Option<DrilledNode> {
    let mut told = diagnosis.nodes.iter().flatten();
    let told = told.find(|it| it.name == member.identity.name);
    let configured = |field: &str| told?.configuration.as_ref()?.get(field);
    let port = |value: Option<&Value>| u16::try_from(value?.as_u64()?).ok();
    let serves = member.identity.witness != Some(true);
    let dhcp = serves && configured("dhcp_interfaces").and_then(Value::as_str) != Some("none");
    Some(DrilledNode {
        address: member.identity.address.parse().ok()?,
        api: member.api_port,
        boot: serves.then_some(member.boot_port),
        tftp: serves.then(|| port(configured("tftp_port")).unwrap_or(69)),
        dhcp: dhcp.then(|| port(configured("dhcp_port")).unwrap_or(67)),
    })
}

/// An address on the link of the wanted subnet, or else of the first that serves all clients.
pub fn link(subnets: &[Value], wanted: Option<&str>) -> Result<Ipv4Addr, String> {
    let text = |subnet: &Value, name: &str| subnet.get(name)?.as_str().map(str::to_owned);
    let fits = |subnet: &&Value| match wanted {
        Some(wanted) => text(subnet, "name").as_deref() == Some(wanted),
        None => {
            let pools = subnet.get("pools").and_then(Value::as_array);
            text(subnet, "mode").as_deref() == Some("full")
                && pools.is_some_and(|it| !it.is_empty())
        }
    };
    let subnet = subnets.iter().find(fits).ok_or_else(|| match wanted {
        Some(wanted) => format!("there is no subnet `{wanted}`"),
        None => "no subnet serves all clients from a pool".to_owned(),
    })?;
    let cidr = text(subnet, "cidr").unwrap_or_default();
    let cidr: Ipv4Net = cidr
        .parse()
        .map_err(|_| format!("`{cidr}` is not a subnet"))?;
    Ok(cidr.network())
}
