//! What the old server gives to DHCP clients, in terms that fit all sources. [`Dhcp::write`] says it in Muster's terms.

mod classes;
pub mod clients;
pub mod comparisons;
mod scope;
#[cfg(test)]
mod tests;
pub mod values;
mod write;

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use muster_model::{Match, Pool, Reservation};

use crate::report::SourcePlace;
use crate::site::plain_name;
use clients::Clients;
pub use scope::{Scope, ScopeKey, ScopeRule, Values};

pub const ROUTERS: u8 = 3;
pub const DNS_SERVERS: u8 = 6;
pub const HOST_NAME: u8 = 12;
pub const DOMAIN_NAME: u8 = 15;
pub const VENDOR_OPTIONS: u8 = 43;
pub const SERVER_NAME: u8 = 66;
pub const BOOT_FILE: u8 = 67;

#[derive(Clone, Debug)]
pub struct Subnet {
    /// Default: its network.
    pub name: Option<String>,
    pub description: Option<String>,
    pub cidr: Ipv4Net,
    pub shared_network: Option<String>,
    /// Each with the clients that may use it.
    pub pools: Vec<(Pool, Clients, SourcePlace)>,
    pub scope: Scope,
    pub matching: Match,
    pub service: OldDhcpService,
    pub rapid_commit: bool,
    pub checks_conflicts: bool,
    pub place: SourcePlace,
}

/// What the old server does in a subnet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OldDhcpService {
    /// It gives addresses and the boot data that its scopes have, to any client. Muster then sends none of its own.
    Addresses,
    /// It gives addresses, and boots machines by itself. Muster takes over both.
    Provisioning,
    /// It gives only boot data.
    Proxy,
    None,
}

impl Subnet {
    pub fn new(cidr: Ipv4Net, service: OldDhcpService, place: SourcePlace) -> Self {
        Self {
            name: None,
            description: None,
            cidr,
            shared_network: None,
            pools: Vec::new(),
            scope: Scope::default(),
            matching: Match::Auto,
            service,
            rapid_commit: false,
            checks_conflicts: true,
            place,
        }
    }
}

/// A client that the source names.
#[derive(Clone, Debug, Default)]
pub struct ImportedHost {
    /// Who it is (with `other_macs`), its description, its name and its groups. The other fields are not used.
    pub owner: Reservation,
    /// Its name in DNS, if the source has one beside the host name that the client is sent.
    pub dns_name: Option<String>,
    /// Without any, its scope becomes a class.
    pub addresses: Vec<Ipv4Addr>,
    pub scope: Scope,
    pub place: SourcePlace,
}

impl ImportedHost {
    /// Puts it among the clients of [`Clients::group`].
    pub fn join(&mut self, group: &str) {
        let group = plain_name(group);
        if !self.owner.groups.contains(&group) {
            self.owner.groups.push(group);
        }
    }

    /// What the report calls it.
    fn statement(&self) -> String {
        let owner = &self.owner;
        let name = owner.description.clone().or_else(|| owner.name.clone());
        let name = name
            .or_else(|| owner.mac.map(|mac| mac.to_string()))
            .or_else(|| self.addresses.first().map(ToString::to_string));
        format!("host {}", name.unwrap_or_default())
    }
}

/// What counts for a client, from the strongest to the weakest: its host, `classes`, its subnet, `global`.
#[derive(Debug, Default)]
pub struct Dhcp {
    /// Hosts with one address and different MACs share it. A later one with the same owner adds only its name.
    pub hosts: Vec<ImportedHost>,
    pub classes: Vec<ScopeRule>,
    pub subnets: Vec<Subnet>,
    pub global: Scope,
    pub forced: Vec<ForcedOption>,
}

/// A statement whose option clients get without requesting it.
#[derive(Clone, Debug)]
pub struct ForcedOption {
    pub code: u8,
    /// The statement, which is also a source of the option's value.
    pub place: SourcePlace,
    /// What the report calls it.
    pub subject: String,
}
