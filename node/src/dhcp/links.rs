//! What a node reports about the links on which it serves DHCP.

use std::net::Ipv4Addr;

use muster_raft::ListenAddresses;
use muster_site::node::QUICK_PROBE;
use nix::net::if_::if_nametoindex;
use serde::{Deserialize, Serialize};

use super::DhcpServer;
use super::foreign::{Intruder, unexpected_on};
use super::interfaces::Interfaces;
use super::relays::Seen;
use super::unknown_machines::UnservedMachine;

/// The links of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Links {
    /// Whether this node serves DHCP at all.
    pub serves: bool,
    /// Interfaces on which it serves.
    pub interfaces: Vec<DhcpLink>,
    /// Interfaces on which it should serve, but which are down, have no address, or do not exist.
    pub absent: Vec<String>,
    /// Relays that have forwarded packets to it since it started.
    pub relays: Vec<Seen>,
    /// Unexpected DHCP servers.
    pub intruders: Vec<Intruder>,
    /// Interfaces on which both this node and another program on its host hand out addresses. None if it does not run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contested: Option<Vec<String>>,
    /// Unknown machines for whose architecture there is no medium.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unserved: Vec<UnservedMachine>,
    /// Whether this node has just looked for other servers. Otherwise it knows only those that clients chose.
    pub probed: bool,
    /// Interfaces on which it could not look for servers, each with the reason.
    pub deaf: Vec<String>,
}

/// An interface on which a node serves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DhcpLink {
    /// Its name.
    pub name: String,
    /// Its addresses.
    pub addresses: Vec<Ipv4Addr>,
}

impl Interfaces {
    /// The interfaces that are wanted by name, but not present.
    fn absent<'a>(&'a self, present: impl Fn(&str) -> bool + 'a) -> Vec<String> {
        match self {
            Self::All | Self::None => Vec::new(),
            Self::Named(names) => {
                let absent = names.iter().filter(|name| !present(name));
                absent.cloned().collect()
            }
        }
    }
}

/// The wanted links, as the kernel reports them.
pub fn links(wanted: &Interfaces, listen: &ListenAddresses) -> nix::Result<Links> {
    let (present, routed) = (wanted.present(listen)?, wanted.routed(listen)?);
    // If the host has its addresses on the loopback interface, other interfaces need none.
    let (only_by, mut addresses) = (routed.only_by, routed.addresses);
    let any = !addresses.is_empty();
    let leads_here = |name: &str| {
        let admits = |index| only_by.as_ref().is_none_or(|by| by.contains(&index));
        any && if_nametoindex(name).is_ok_and(admits)
    };
    let absent = wanted.absent(|name| present.contains_key(name) || leads_here(name));
    let known = |address: &Ipv4Addr| present.values().any(|it| it.addresses.contains(address));
    addresses.retain(|address| !known(address));
    let links = present.into_values().map(|interface| DhcpLink {
        name: interface.name,
        addresses: interface.addresses,
    });
    let loopback = Some(addresses).filter(|it| !it.is_empty());
    let loopback = loopback.map(|addresses| DhcpLink {
        name: "lo".to_owned(),
        addresses,
    });
    Ok(Links {
        serves: *wanted != Interfaces::None,
        absent,
        interfaces: links.chain(loopback).collect(),
        ..Links::default()
    })
}

impl DhcpServer {
    /// What this node knows of its links. With `probe`, it first looks for other DHCP servers there.
    pub async fn links(&self, probe: bool) -> Links {
        let listen = self.cluster.listen_addresses();
        let mut links = links(&self.options.interfaces, listen).unwrap_or_default();
        let probed = async {
            if probe {
                self.probe(&mut links).await;
            }
        };
        let (contested, ()) = tokio::join!(self.contested(), probed);
        links.contested = Some(contested);
        links.relays = self.service.relays();
        links.intruders = self.service.intruders();
        links.unserved = self.service.unserved_machines();
        links
    }

    /// The interfaces on which both this node and another program on its host hand out addresses.
    async fn contested(&self) -> Vec<String> {
        let mut served = self.present().unwrap_or_default();
        self.cluster.read(|state| {
            served.retain(|_, link| {
                link.addresses
                    .iter()
                    .any(|own| unexpected_on(state, &link.addresses, *own).is_some())
            });
        });
        if served.is_empty() || !self.shares_port().await {
            return Vec::new();
        }
        let probes = served.into_values().map(|link| async move {
            let others = self.others_on(&link, QUICK_PROBE).await.ok()?;
            others.on_host.map(|_| link.name)
        });
        futures::future::join_all(probes)
            .await
            .into_iter()
            .flatten()
            .collect()
    }

    /// Looks for servers on all links at once, and notes those that should not be there.
    async fn probe(&self, links: &mut Links) {
        let present = self.present().unwrap_or_default();
        let asked = present.into_values().map(|interface| async move {
            let found = self.others_on(&interface, QUICK_PROBE).await;
            (interface, found)
        });
        for (interface, found) in futures::future::join_all(asked).await {
            let others = match found {
                Ok(others) => others,
                Err(problem) => {
                    links.deaf.push(format!("{}: {problem}", interface.name));
                    continue;
                }
            };
            self.cluster.read(|state| {
                for server in others.elsewhere {
                    if let Some(subnet) = unexpected_on(state, &interface.addresses, server) {
                        self.service.note_intruder(server, &subnet.name);
                    }
                }
            });
        }
        links.probed = true;
    }
}
