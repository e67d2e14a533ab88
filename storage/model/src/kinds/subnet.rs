use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_name, invalid};
use crate::state::State;
use crate::values::{Class, Loaders, Pool, address};

/// Widest pool, as a number of addresses: its bitmap is 2 MiB.
const POOL_MAX: u32 = 1 << 24;

/// The most items of `always_send`. Each reply looks them up.
const ALWAYS_SEND_MAX: usize = 254;

/// A network of machines, and how DHCP serves it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Subnet {
    /// Unique name.
    #[schemars(extend("examples" = ["lab"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Racks 1 to 4"]))]
    pub description: Option<String>,
    /// The network, for example `10.77.0.0/24`.
    #[serde(deserialize_with = "address::network")]
    #[schemars(with = "String")]
    #[schemars(extend("examples" = ["10.77.0.0/24"]))]
    pub cidr: Ipv4Net,
    /// Ranges of addresses for clients without a reservation, for example `10.77.0.100-10.77.0.199`.
    #[serde(default)]
    #[schemars(extend("examples" = [["10.77.0.100-10.77.0.199"]]))]
    pub pools: Vec<Pool>,
    /// Routers (DHCP option 3).
    #[serde(default, deserialize_with = "address::addresses")]
    #[schemars(extend("examples" = [["10.77.0.1"]]))]
    pub routers: Vec<Ipv4Addr>,
    /// DNS servers (DHCP option 6).
    #[serde(default, deserialize_with = "address::addresses")]
    #[schemars(extend("examples" = [["10.77.0.2", "10.77.0.3"]]))]
    pub dns_servers: Vec<Ipv4Addr>,
    /// Domain name (DHCP option 15).
    #[serde(default)]
    #[schemars(extend("examples" = ["lab.example.org"]))]
    pub domain_name: Option<String>,
    /// Lease time in seconds. Default: `lease_secs` of the settings.
    #[serde(default)]
    #[schemars(extend("examples" = [7200]))]
    pub lease_secs: Option<u32>,
    /// Other DHCP options, by number or name. Values may be templates.
    #[serde(default)]
    #[schemars(extend("examples" = [{"42": "10.77.0.1"}]))]
    pub options: BTreeMap<String, String>,
    /// The server from which clients load their boot file (`siaddr`). Default: the node that answers.
    #[serde(default, deserialize_with = "address::maybe")]
    #[schemars(extend("examples" = ["10.77.0.9"]))]
    pub next_server: Option<Ipv4Addr>,
    /// Which clients DHCP serves.
    #[serde(default)]
    #[schemars(extend("examples" = ["reserved-only"]))]
    pub mode: SubnetMode,
    /// How DHCP recognizes a client.
    #[serde(default, rename = "match")]
    #[schemars(extend("examples" = ["mac"]))]
    pub matching: Match,
    /// Subnets with the same name here share one link. A client on this link gets an address from any one of them.
    #[serde(default)]
    #[schemars(extend("examples" = ["hall-1"]))]
    pub shared_network: Option<String>,
    /// Whether a client that supports it gets an address immediately, without an offer (RFC 4039). Only for links
    /// without another DHCP server.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub rapid_commit: bool,
    /// Other DHCP servers that are on the link on purpose. If a client accepts an offer from a server that is not in
    /// this list, Muster raises an alert.
    #[serde(default, deserialize_with = "address::addresses")]
    #[schemars(extend("examples" = [["10.77.0.8"]]))]
    pub foreign_servers: Vec<Ipv4Addr>,
    /// Whether nodes check that an address is not in use before a new client gets it.
    #[serde(default)]
    #[schemars(extend("examples" = ["off"]))]
    pub conflict_detection: ConflictDetection,
    /// Groups of clients that get other settings.
    #[serde(default)]
    #[schemars(extend("examples" = [[{"name": "firmware", "match": {"vendor_classes": ["PXEClient*"]}}]]))]
    pub classes: Vec<Class>,
    /// The file that firmware loads first, for each platform.
    #[serde(default, skip_serializing_if = "Loaders::is_empty")]
    #[schemars(extend("examples" = [{"uefi-x64": "snponly.efi"}]))]
    pub loaders: Loaders,
    /// Whether nodes answer router solicitations. They say that they are no routers (RFC 4861 §6.2.3). Set this to
    /// `true` on links without an IPv6 router: there, iPXE otherwise waits 13 to 16 s for one, often several times in a
    /// boot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub router_advertisement: bool,
    /// Whether machines that nobody knows boot the discovery system here, in place of the setting `unknown_bootenv`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub discovery: bool,
    /// Whether all clients get `next_server` and options 66 and 67, as from other DHCP servers. Otherwise only firmware
    /// and boot loaders get them, and clients that a class or a reservation names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub boot_data_for_all: bool,
    /// The field `file` of the reply, where it is to differ from option 67. Default: option 67.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["pxelinux.0"]), transform = kept_by_put)]
    pub boot_file: Option<String>,
    /// Whether firmware gets an address in option 66 as it is set. Without this it gets that of `next_server` there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub keep_option_66: bool,
    /// DHCP options, by number or name, that clients get even if they do not request them. The value may be set at any
    /// level, and a client for which none is set gets nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["150"]]), transform = kept_by_put)]
    pub always_send: Vec<String>,
    /// Whether a new device on a switch port takes over the address that is reserved for this port, if the device that
    /// holds it no longer answers. Only for ports with one device each.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub port_takeover: bool,
    /// Whether clients get boot data exactly as it is set, as from other DHCP servers. Then `next_server` and option 66
    /// do not stand in for each other, and iPXE gets its boot file even if that is a build of iPXE. It has no effect on
    /// clients for which Muster chooses the boot file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]), transform = kept_by_put)]
    pub exact_boot_data: bool,
}

/// Which clients DHCP serves on a subnet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum SubnetMode {
    /// All clients get addresses. Firmware and boot loaders also get boot data.
    #[default]
    Full,
    /// Firmware and boot loaders get boot data only. Another DHCP server gives out the addresses.
    Proxy,
    /// Like `full`, but only for clients that have a reservation.
    ReservedOnly,
    /// No client gets an answer.
    Off,
}

/// Whether nodes check that an address is not in use before a new client gets it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum ConflictDetection {
    /// Nodes check by ARP, or by ICMP behind a relay. The offer does not wait for the result.
    #[default]
    Background,
    /// Nodes do not check.
    Off,
}

/// How DHCP recognizes a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Match {
    /// By MAC, if Muster knows the MAC from a machine, a reservation or a network boot. Otherwise by client identifier,
    /// if the client sends one.
    #[default]
    Auto,
    /// By MAC only.
    Mac,
    /// By client identifier, if the client sends one (RFC 2131 §4.2). Otherwise by MAC.
    ClientId,
}

impl KindOfObject for Subnet {
    const ONE: &'static str = "subnet";
    const MANY: &'static str = "subnets";
    const GROUP: HelpGroup = HelpGroup::Addresses;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Artifact];
    const SUMMARY: &'static str = "networks, and how DHCP serves them";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "cidr",
        "pools",
        "routers",
        "lease_secs",
        "mode",
        "match",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let conditions = self.classes.iter().map(|class| &class.condition);
        let booted = conditions.flat_map(|condition| &condition.bootenvs);
        let booted = booted.filter_map(|name| Reference::to_bootenv(name, false));
        booted.chain(Reference::to_loaders(&self.loaders))
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let mut found: Vec<Rejection> = check_name("name", &self.name).err().into_iter().collect();
        if self.cidr.network() != self.cidr.addr() {
            let problem = format!("has host bits set; write {}", self.cidr.trunc());
            found.push(invalid("cidr", &problem));
        }
        found.extend(self.overlapping(state).map(|other| {
            let why = format!("cidr {} overlaps subnet `{other}`", self.cidr);
            Rejection::Conflict(why)
        }));
        found.extend(Class::against_all("classes", &self.classes));
        if let Some(name) = &self.shared_network {
            found.extend(check_name("shared_network", name).err());
        }
        found.extend(self.against_pools());
        let boot_file = self.boot_file.as_deref();
        found.extend(Class::against_boot_file("boot_file", boot_file));
        if self.lease_secs == Some(0) {
            found.push(invalid("lease_secs", "must be at least 1"));
        }
        if self.always_send.len() > ALWAYS_SEND_MAX {
            let problem = format!("can have at most {ALWAYS_SEND_MAX} items");
            found.push(invalid("always_send", &problem));
        }
        found
    }

    fn problems(&self, state: &State) -> Vec<String> {
        // A class that names a missing bootenv only matches no client.
        let loaders = state.broken(self.references().filter(|it| it.loader_of.is_some()));
        [
            loaders,
            Class::missing_in(&self.classes, &state.site_dhcp().classes),
        ]
        .concat()
    }
}

impl Subnet {
    /// Other subnets that share addresses with this one.
    fn overlapping<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a str> {
        let overlaps = |other: &&Subnet| {
            other.name != self.name
                && (other.cidr.contains(&self.cidr) || self.cidr.contains(&other.cidr))
        };
        state
            .all::<Self>()
            .filter(overlaps)
            .map(|other| other.name.as_str())
    }

    fn against_pools(&self) -> Vec<Rejection> {
        let classes = self.classes.iter().flat_map(|class| &class.pools);
        let pools: Vec<&Pool> = self.pools.iter().chain(classes).collect();
        let unusable = |address: Ipv4Addr| {
            self.cidr.prefix_len() < 31
                && (address == self.cidr.network() || address == self.cidr.broadcast())
        };
        let alone = |pool: &&Pool| {
            if !self.cidr.contains(&pool.first) || !self.cidr.contains(&pool.last) {
                Some(format!("{pool} is not inside {}", self.cidr))
            } else if pool.len() > POOL_MAX {
                Some(format!("{pool} has more than {POOL_MAX} addresses"))
            } else if unusable(pool.first) || unusable(pool.last) {
                let what = "contains the network or broadcast address";
                Some(format!("{pool} {what}"))
            } else {
                None
            }
        };
        // If any two pools overlap, so do two neighbours in this order.
        let mut sorted = pools.clone();
        sorted.sort_by_key(|pool| pool.first);
        let neighbours = sorted.iter().zip(sorted.iter().skip(1));
        let overlapping = neighbours
            .filter(|(pool, next)| pool.contains(next.first))
            .map(|(pool, next)| format!("{pool} overlaps {next}"));
        let problems = pools.iter().filter_map(alone).chain(overlapping);
        problems.map(|problem| invalid("pools", &problem)).collect()
    }
}
