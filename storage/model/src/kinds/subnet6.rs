//! IPv6 subnets. They have no pools and no leases: the address of a NIC follows from the prefix and its MAC (ADR 37).

use std::collections::BTreeMap;
use std::net::Ipv6Addr;

use ipnet::Ipv6Net;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_name, invalid, is_host_name};
use crate::state::State;
use crate::values::{Loaders, Mac, TextOctets, address};

/// The most DNS servers of a subnet. A reply must fit into one packet.
const DNS_SERVERS_MAX: usize = 8;

/// The most IPv6 virtual IPs of a site. Nodes talk about each several times a second.
const VIRTUAL_IPS_MAX: usize = 64;

/// The most options of a subnet. Each reply looks them up.
const OPTIONS_MAX: usize = 32;

/// The most relay interfaces of a subnet. Each packet of such a relay is compared with those of all subnets.
const RELAY_INTERFACES_MAX: usize = 64;

/// An IPv6 network of machines, and how DHCPv6 serves it. The address of a NIC follows from the prefix and its MAC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Subnet6 {
    /// Unique name.
    #[schemars(extend("examples" = ["lab"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Racks 1 to 4"]))]
    pub description: Option<String>,
    /// The prefix, which must be a /64.
    #[serde(deserialize_with = "address::network6")]
    #[schemars(with = "String")]
    #[schemars(extend("examples" = ["2001:db8:77::/64"]))]
    pub cidr: Ipv6Net,
    /// Which clients DHCPv6 serves.
    #[serde(default)]
    #[schemars(extend("examples" = ["known-only"]))]
    pub mode: Subnet6Mode,
    /// DNS servers (DHCPv6 option 23).
    #[serde(default, deserialize_with = "address::addresses6")]
    #[schemars(extend("examples" = [["2001:db8:77::10"]]))]
    pub dns_servers: Vec<Ipv6Addr>,
    /// The domain that clients search (DHCPv6 option 24).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["lab.example.org"]))]
    pub domain_name: Option<String>,
    /// How long an address is valid without a renewal, in seconds. Default: `lease_secs` of the settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [7200]))]
    pub lease_secs: Option<u32>,
    /// A virtual IP in this subnet, which one live node holds. The nodes need addresses of their own here. Only
    /// administrators can change it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "address::maybe6"
    )]
    #[schemars(extend("examples" = ["2001:db8:77::10"]))]
    #[serde(rename = "service_address")]
    pub virtual_ip: Option<Ipv6Addr>,
    /// The file that firmware loads first, for each platform.
    #[serde(default, skip_serializing_if = "Loaders::is_empty")]
    #[schemars(extend("examples" = [{"uefi-x64": "ipxe.efi"}]))]
    pub loaders: Loaders,
    /// Whether nodes send router advertisements with this prefix and the flag M. They never offer themselves as routers,
    /// and stay silent while they hear one. Set this to `true` on links without an IPv6 router.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub router_advertisement: bool,
    /// Whether machines that nobody knows boot the discovery system here, in place of the setting `unknown_bootenv`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(extend("examples" = [true]))]
    pub discovery: bool,
    /// Other DHCPv6 options, by number or name, for the clients that request them. Values may be templates.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"ntp-server": "2001:db8:77::1"}]), transform = kept_by_put)]
    pub options: BTreeMap<String, String>,
    /// The interfaces of relays on this link. Only for relays whose link address is link-local or unset, and so names no
    /// prefix.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"interface_id": "vlan0.10"}]]), transform = kept_by_put)]
    pub relay_interfaces: Vec<RelayInterface>,
}

/// The interface on which a DHCPv6 relay hears clients. A relay must send all that is set here.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(deny_unknown_fields)]
pub struct RelayInterface {
    /// The relay's name for the interface (DHCPv6 option 18), as text or as `0x…`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["vlan0.10"]))]
    pub interface_id: Option<TextOctets>,
    /// The link-local address that the relay gives as its link address. It tells apart relays that use the same names.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "address::maybe6"
    )]
    #[schemars(extend("examples" = ["fe80::1"]))]
    pub link_address: Option<Ipv6Addr>,
}

impl RelayInterface {
    /// Whether this describes the interface that a relay has named.
    pub fn matches(&self, sent: &Self) -> bool {
        (self.interface_id.is_none() || self.interface_id == sent.interface_id)
            && (self.link_address.is_none() || self.link_address == sent.link_address)
    }

    /// Of several that match, the highest counts: both fields, then the id, then the address.
    pub(crate) fn precedence(&self) -> (bool, bool) {
        (self.interface_id.is_some(), self.link_address.is_some())
    }

    fn problem(&self) -> Option<String> {
        match self.link_address {
            Some(address) if !address.is_unicast_link_local() => Some(format!(
                "{address} is not link-local; a relay with a global link address needs no entry here"
            )),
            None if self.interface_id.is_none() => {
                Some("needs `interface_id`, `link_address` or both".to_owned())
            }
            _ => None,
        }
    }
}

/// Which clients DHCPv6 serves on a subnet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Subnet6Mode {
    /// All clients get addresses. Firmware and boot loaders also get a boot URL.
    #[default]
    Full,
    /// Like `full`, but only for the NICs of registered machines.
    KnownOnly,
    /// No client gets an answer. The subnet can still have a virtual IP.
    Off,
}

impl Subnet6 {
    /// The length of every prefix. Routed PXE fails in UEFI with longer ones, and a MAC needs the other 64 bits.
    pub const PREFIX_LENGTH: u8 = 64;

    /// Whether DHCPv6 answers here.
    pub fn is_served(&self) -> bool {
        self.mode != Subnet6Mode::Off
    }

    /// The address of the NIC with this MAC. It is the one that SLAAC without privacy extensions gives it too.
    pub fn address_of(&self, mac: Mac) -> Ipv6Addr {
        self.address_with(mac.interface_id())
    }

    /// The address with these last 64 bits.
    pub fn address_with(&self, interface_id: [u8; 8]) -> Ipv6Addr {
        let host = u128::from(u64::from_be_bytes(interface_id));
        Ipv6Addr::from_bits(self.cidr.network().to_bits() | host)
    }

    /// The virtual IP with the length of the prefix.
    pub fn virtual_ip(&self) -> Option<Ipv6Net> {
        Ipv6Net::new(self.virtual_ip?, self.cidr.prefix_len()).ok()
    }

    fn against_cidr(&self, state: &State) -> Option<Rejection> {
        let (cidr, first) = (self.cidr, self.cidr.network());
        let is_unusable =
            first.is_unspecified() || first.is_multicast() || first.is_unicast_link_local();
        let problem = if cidr.prefix_len() != Self::PREFIX_LENGTH {
            format!("{cidr} is not a /64; addresses are made of a 64-bit prefix and a MAC")
        } else if first != cidr.addr() {
            format!("has host bits set; write {}", cidr.trunc())
        } else if is_unusable {
            format!("{cidr} is not a global or unique local prefix, such as 2001:db8:77::/64")
        } else {
            let other = self.others(state).find(|other| other.cidr == cidr)?;
            let why = format!("cidr {cidr} is that of subnet6 `{}`", other.name);
            return Some(Rejection::Conflict(why));
        };
        Some(invalid("cidr", &problem))
    }

    fn against_virtual_ip(&self, state: &State) -> Option<Rejection> {
        let address = self.virtual_ip?;
        let is_new = state
            .get::<Self>(&self.name)
            .is_none_or(|stored| stored.virtual_ip != self.virtual_ip);
        let others = self
            .others(state)
            .filter(|other| other.virtual_ip.is_some());
        let problem = if !self.cidr.contains(&address) {
            format!("{address} is not inside {}", self.cidr)
        } else if address == self.cidr.network() {
            format!("{address} is the anycast address of the routers; choose another one")
        } else if let Some(mac) = Mac::in_address(address) {
            format!("{address} is the address of the NIC {mac}; choose one without ff:fe in it")
        } else if let Some(node) = state.node_with6(address).filter(|_| is_new) {
            format!(
                "{address} is an address of node `{}`; choose a free one",
                node.name
            )
        } else if others.count() >= VIRTUAL_IPS_MAX {
            format!("a site can have at most {VIRTUAL_IPS_MAX} IPv6 virtual IPs")
        } else {
            return None;
        };
        Some(invalid("service_address", &problem))
    }

    fn against_relay_interfaces(&self, state: &State) -> Vec<Rejection> {
        if self.relay_interfaces.len() > RELAY_INTERFACES_MAX {
            let problem = format!("can have at most {RELAY_INTERFACES_MAX} items");
            return vec![invalid("relay_interfaces", &problem)];
        }
        let check = |(index, interface): (usize, &RelayInterface)| {
            let field = format!("relay_interfaces[{index}]");
            if let Some(problem) = interface.problem() {
                return Some(invalid(&field, &problem));
            }
            let other = self
                .others(state)
                .find(|other| other.relay_interfaces.contains(interface))?;
            Some(Rejection::Conflict(format!(
                "{field} is also in subnet6 `{}`; if these are two relays, give each entry its `link_address`",
                other.name
            )))
        };
        let interfaces = self.relay_interfaces.iter().enumerate();
        interfaces.filter_map(check).collect()
    }

    fn others<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Self> {
        state.all::<Self>().filter(|other| other.name != self.name)
    }
}

impl KindOfObject for Subnet6 {
    const ONE: &'static str = "subnet6";
    const MANY: &'static str = "subnets6";
    const GROUP: HelpGroup = HelpGroup::Addresses;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Artifact];
    const SUMMARY: &'static str = "IPv6 networks, and how DHCPv6 serves them";
    const COLUMNS: &'static [&'static str] = &[
        "name",
        "cidr",
        "mode",
        "service_address",
        "router_advertisement",
    ];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        Reference::to_loaders(&self.loaders)
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let mut found: Vec<Rejection> = check_name("name", &self.name).err().into_iter().collect();
        found.extend(self.against_cidr(state));
        found.extend(self.against_virtual_ip(state));
        found.extend(self.against_relay_interfaces(state));
        if self.options.len() > OPTIONS_MAX {
            let problem = format!("can have at most {OPTIONS_MAX} items");
            found.push(invalid("options", &problem));
        }
        if self.dns_servers.len() > DNS_SERVERS_MAX {
            let problem = format!("can have at most {DNS_SERVERS_MAX} items");
            found.push(invalid("dns_servers", &problem));
        }
        if let Some(name) = self
            .domain_name
            .as_deref()
            .filter(|name| !is_host_name(name))
        {
            let problem =
                format!("`{name}` is not a domain without a dot at the end, as in lab.example.org");
            found.push(invalid("domain_name", &problem));
        }
        if self.lease_secs == Some(0) {
            found.push(invalid("lease_secs", "must be at least 1"));
        }
        found
    }
}
