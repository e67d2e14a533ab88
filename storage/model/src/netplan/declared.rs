//! The interfaces that netplan settings declare, as far as DHCP and DNS need them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use serde_json::Value;

use super::{KINDS, NetworkOmission, prefixes, read};
use crate::{CompactMap, Mac, Machine};

/// Settings with more values than this are not read, because `State::apply` reads them and some steps take quadratic
/// time. A hypervisor with 200 VLANs and their bridges has about 2,500.
const VALUES_MAX: usize = 4096;

/// The most NICs and static addresses of settings that are read. Each packet and each query of the machine looks at them.
const NICS_MAX: usize = 128;
const ADDRESSES_MAX: usize = 256;

/// The most omissions that are kept of one value.
const OMISSIONS_MAX: usize = 8;

/// How many interfaces can stand on a NIC: a bond, a VLAN, a bridge and another VLAN.
const LAYERS_MAX: usize = 4;

/// What an interface is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InterfaceKind {
    /// A port for Ethernet or InfiniBand.
    Nic,
    /// Several NICs that work as one.
    Bond,
    /// A bridge.
    Bridge,
    /// A VLAN.
    Vlan,
}

/// An interface of the param `network`.
#[derive(Clone, Debug)]
pub struct DeclaredInterface {
    /// What it is.
    pub kind: InterfaceKind,
    /// The names of the interfaces that it is built on.
    pub members: Vec<String>,
    /// The MAC by which a NIC is matched.
    pub matched_mac: Option<Mac>,
    /// The name by which a NIC is matched.
    pub matched_name: Option<String>,
    /// The MAC that the OS gives it.
    pub assigned_mac: Option<Mac>,
    /// Its static addresses, without those that only mean something on one host or link.
    pub addresses: Vec<IpNet>,
    /// Whether it asks for an IPv4 address.
    pub uses_dhcp: bool,
    /// Whether it has a static default route in the main table, for IPv4 and for IPv6.
    has_default_routes: [bool; 2],
}

/// The interfaces of one value of the param `network`. It has none if the value is not understood.
#[derive(Clone, Debug, Default)]
pub struct DeclaredNetwork {
    /// By their names.
    pub interfaces: CompactMap<DeclaredInterface>,
    /// What the value has beside them.
    pub omissions: Vec<NetworkOmission>,
}

impl DeclaredNetwork {
    /// Reads a value as it is stored.
    pub fn of(written: &Value) -> Self {
        let mut interfaces = BTreeMap::new();
        if count_values(written) > VALUES_MAX {
            return Self::too_large("values", VALUES_MAX);
        }
        let settings = read(written);
        let kinds = [
            InterfaceKind::Nic,
            InterfaceKind::Bond,
            InterfaceKind::Bridge,
            InterfaceKind::Vlan,
        ];
        for (key, kind) in KINDS.into_iter().zip(kinds) {
            for (name, fields) in settings[key].as_object().into_iter().flatten() {
                interfaces.insert(name.clone(), DeclaredInterface::of(kind, fields));
            }
        }
        let network = Self {
            omissions: Self::tidy_members(&mut interfaces),
            interfaces: interfaces.into(),
        };
        let nics = network.interfaces.values();
        let nics = nics.filter(|interface| interface.kind == InterfaceKind::Nic);
        if nics.count() > NICS_MAX {
            Self::too_large("NICs", NICS_MAX)
        } else if network.addresses().count() > ADDRESSES_MAX {
            Self::too_large("addresses", ADDRESSES_MAX)
        } else {
            network
        }
    }

    fn too_large(what: &'static str, limit: usize) -> Self {
        Self {
            omissions: vec![NetworkOmission::TooLarge { what, limit }],
            ..Self::default()
        }
    }

    /// Leaves out the members that do not exist, and gives a port to only one bond or bridge. No OS takes others.
    fn tidy_members(interfaces: &mut BTreeMap<String, DeclaredInterface>) -> Vec<NetworkOmission> {
        let names: BTreeSet<String> = interfaces.keys().cloned().collect();
        let (mut ports, mut omissions) = (BTreeSet::new(), Vec::new());
        for (name, declared) in interfaces {
            let is_vlan = declared.kind == InterfaceKind::Vlan;
            let is_left_out = |member: &mut String| {
                !names.contains(member) || !is_vlan && !ports.insert(member.clone())
            };
            for member in declared.members.extract_if(.., is_left_out) {
                let interface = name.clone();
                omissions.push(match names.contains(&member) {
                    true => NetworkOmission::SharedMember { interface, member },
                    false => NetworkOmission::UnknownMember { interface, member },
                });
            }
        }
        omissions.truncate(OMISSIONS_MAX);
        omissions.shrink_to_fit();
        omissions
    }

    /// Its omissions, and those that it has on this machine.
    pub fn omissions_on(&self, machine: &Machine) -> Vec<NetworkOmission> {
        let foreign_macs = self.interfaces.iter().filter_map(|(name, interface)| {
            let mac = interface.assigned_mac.filter(|_| interface.uses_dhcp)?;
            (!machine.macs.contains(&mac)).then(|| NetworkOmission::ForeignMac {
                interface: name.clone(),
                mac,
            })
        });
        self.omissions.iter().cloned().chain(foreign_macs).collect()
    }

    /// All static addresses.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        let interfaces = self.interfaces.values();
        interfaces.flat_map(|interface| interface.addresses.iter().map(IpNet::addr))
    }

    /// Whether any interface asks for an IPv4 address.
    pub fn uses_dhcp(&self) -> bool {
        self.interfaces
            .values()
            .any(|interface| interface.uses_dhcp)
    }

    /// The first of [`Self::nics_below`], without a look at the others.
    pub fn first_nic<'a>(&'a self, top: &'a DeclaredInterface) -> Option<&'a DeclaredInterface> {
        let below = |upper: &&DeclaredInterface| self.interfaces.get(upper.members.first()?);
        std::iter::successors(Some(top), below)
            .take(LAYERS_MAX + 1)
            .find(|interface| interface.kind == InterfaceKind::Nic)
    }

    /// The NICs that an interface is built on, or the interface itself if it is one.
    pub fn nics_below<'a>(&'a self, top: &'a DeclaredInterface) -> Vec<&'a DeclaredInterface> {
        let mut nics = Vec::new();
        let mut layer = vec![top];
        for _ in 0..=LAYERS_MAX {
            // The map takes each name once, so settings with circles cannot multiply the work.
            let mut below = BTreeMap::new();
            for interface in layer {
                if interface.kind == InterfaceKind::Nic {
                    nics.push(interface);
                }
                let members = interface.members.iter();
                below.extend(members.filter_map(|name| self.interfaces.get_key_value(name)));
            }
            layer = below.into_values().collect();
        }
        nics
    }
}

impl DeclaredInterface {
    /// Whether it has a static default route for the family of this address.
    pub fn has_default_route_for(&self, address: IpAddr) -> bool {
        let [for_ipv4, for_ipv6] = self.has_default_routes;
        if address.is_ipv4() {
            for_ipv4
        } else {
            for_ipv6
        }
    }

    fn of(kind: InterfaceKind, fields: &Value) -> Self {
        let mac = |value: &Value| Mac::in_octets(value.as_str()?);
        let ports = fields["interfaces"].as_array().into_iter().flatten();
        let members = ports.chain([&fields["link"]]).filter_map(Value::as_str);
        let routes = fields["routes"].as_array().into_iter().flatten();
        let has_default_route =
            |is_ipv6| routes.clone().any(|route| is_default_route(route, is_ipv6));
        Self {
            kind,
            members: members.map(str::to_owned).collect(),
            matched_mac: mac(&fields["match"]["macaddress"]),
            matched_name: fields["match"]["name"].as_str().map(str::to_owned),
            assigned_mac: mac(&fields["macaddress"]),
            addresses: prefixes(fields.get("addresses"))
                .filter(|prefix| is_reachable(prefix.addr()))
                .collect(),
            uses_dhcp: fields["dhcp4"] == true,
            has_default_routes: [false, true].map(has_default_route),
        }
    }
}

fn is_default_route(route: &Value, is_ipv6: bool) -> bool {
    let [to, via] = ["to", "via"].map(|key| route[key].as_str().unwrap_or_default());
    matches!(to, "default" | "0.0.0.0/0" | "::/0")
        && (to.contains(':') || via.contains(':')) == is_ipv6
        && route.get("table").is_none()
}

fn is_reachable(address: IpAddr) -> bool {
    let is_link_local = match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    !(is_link_local || address.is_loopback() || address.is_unspecified() || address.is_multicast())
}

fn count_values(value: &Value) -> usize {
    let inner: usize = match value {
        Value::Array(items) => items.iter().map(count_values).sum(),
        Value::Object(fields) => fields.values().map(count_values).sum(),
        _ => 0,
    };
    inner + 1
}
