//! The objects of NetBox's REST API, as far as the import reads them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use ipnet::IpNet;
use muster_model::Pool;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::ImportError;

/// NetBox has no field for the router of a prefix. An address with this tag is one.
const ROUTER_TAG: &str = "gateway";

/// A kind of object that NetBox lists.
pub trait Listed: DeserializeOwned {
    /// The path of its list, below `/api/`.
    const PATH: &'static str;
    /// The fields to ask for.
    const FIELDS: &'static str;

    /// Its id, which never changes.
    fn id(&self) -> usize;
}

macro_rules! listed {
    ($type:ty, $path:literal, $fields:literal) => {
        impl Listed for $type {
            const PATH: &'static str = $path;
            const FIELDS: &'static str = $fields;

            fn id(&self) -> usize {
                self.id
            }
        }
    };
}

/// Another object that one refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(super) struct NetboxReference {
    pub id: usize,
}

#[derive(Debug, Deserialize)]
pub(super) struct Slug {
    pub slug: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Name {
    pub name: String,
}

/// The value of a field with choices, such as a status.
#[derive(Debug, Deserialize)]
pub(super) struct NetboxChoice {
    pub value: String,
}

/// A server, a switch or any other piece of hardware.
#[derive(Debug, Deserialize)]
pub struct Device {
    pub(super) id: usize,
    // With `deserialize_with`, a field may be null, but not missing.
    #[serde(deserialize_with = "Option::deserialize")]
    pub(super) name: Option<String>,
    pub(super) description: String,
    pub(super) status: NetboxChoice,
    pub(super) site: Slug,
    pub(super) location: Option<Slug>,
    pub(super) rack: Option<Name>,
    pub(super) position: Option<f64>,
    pub(super) role: Slug,
    pub(super) tenant: Option<Slug>,
    pub(super) platform: Option<Slug>,
    pub(super) device_type: Slug,
    pub(super) serial: String,
    pub(super) asset_tag: Option<String>,
    pub(super) tags: Vec<Slug>,
    pub(super) primary_ip4: Option<NetboxReference>,
    pub(super) oob_ip: Option<NetboxReference>,
    pub(super) interface_count: usize,
}

listed!(
    Device,
    "dcim/devices",
    "id,name,description,status,site,location,rack,position,role,tenant,platform,device_type,serial,asset_tag,tags,\
     primary_ip4,oob_ip,interface_count"
);

impl Device {
    /// Its name in NetBox. A device need not have one.
    pub(super) fn title(&self) -> String {
        let name = self.name.clone().filter(|name| !name.is_empty());
        name.unwrap_or_else(|| format!("device-{}", self.id))
    }
}

/// A port of a device, or a bond, bridge or VLAN on it.
#[derive(Debug, Deserialize)]
pub struct Interface {
    pub(super) id: usize,
    pub(super) device: NetboxReference,
    pub(super) name: String,
    #[serde(rename = "type")]
    pub(super) kind: NetboxChoice,
    pub(super) mgmt_only: bool,
    pub(super) parent: Option<NetboxReference>,
    pub(super) lag: Option<NetboxReference>,
    pub(super) bridge: Option<NetboxReference>,
    /// The primary MAC.
    #[serde(deserialize_with = "Option::deserialize")]
    pub(super) mac_address: Option<String>,
    /// All MACs, since NetBox 4.2.
    pub(super) mac_addresses: Option<Vec<MacAddress>>,
    pub(super) count_ipaddresses: usize,
}

listed!(
    Interface,
    "dcim/interfaces",
    "id,device,name,type,mgmt_only,parent,lag,bridge,mac_address,mac_addresses,count_ipaddresses"
);

#[derive(Debug, Deserialize)]
pub(super) struct MacAddress {
    pub mac_address: String,
}

/// An IP address.
#[derive(Debug, Deserialize)]
pub struct Address {
    pub(super) id: usize,
    pub(super) address: IpNet,
    pub(super) vrf: Option<NetboxReference>,
    pub(super) status: NetboxChoice,
    pub(super) role: Option<NetboxChoice>,
    pub(super) tags: Vec<Slug>,
    assigned_object_type: Option<String>,
    assigned_object_id: Option<usize>,
}

listed!(
    Address,
    "ipam/ip-addresses",
    "id,address,vrf,status,role,tags,assigned_object_type,assigned_object_id"
);

impl Address {
    /// The id of the device's interface that has it.
    pub(super) fn interface(&self) -> Option<usize> {
        let is_of_device = self.assigned_object_type.as_deref() == Some("dcim.interface");
        self.assigned_object_id.filter(|_| is_of_device)
    }

    pub(super) fn ipv4(&self) -> Option<Ipv4Addr> {
        match self.address {
            IpNet::V4(own) => Some(own.addr()),
            IpNet::V6(_) => None,
        }
    }

    pub(super) fn has_router_tag(&self) -> bool {
        self.tags.iter().any(|tag| tag.slug == ROUTER_TAG)
    }

    pub(super) fn has_status_dhcp(&self) -> bool {
        self.status.value == "dhcp"
    }

    /// Whether it stands for one address of a pool. Sites kept their pools so before NetBox had IP ranges.
    pub(super) fn is_for_pool(&self) -> bool {
        self.has_status_dhcp() && self.assigned_object_id.is_none()
    }
}

/// A network.
#[derive(Debug, Deserialize)]
pub struct Prefix {
    pub(super) id: usize,
    pub(super) prefix: IpNet,
    pub(super) vrf: Option<NetboxReference>,
    pub(super) vlan: Option<NetboxReference>,
    pub(super) status: NetboxChoice,
    pub(super) description: String,
}

listed!(
    Prefix,
    "ipam/prefixes",
    "id,prefix,vrf,vlan,status,description"
);

impl Prefix {
    /// Its network, if it can become a subnet.
    pub fn network(&self) -> Option<ipnet::Ipv4Net> {
        match self.prefix {
            IpNet::V4(network) if self.status.value == "active" => Some(network.trunc()),
            _ => None,
        }
    }
}

/// A range of IP addresses.
#[derive(Debug, Deserialize)]
pub struct Range {
    pub(super) id: usize,
    pub(super) start_address: IpNet,
    pub(super) end_address: IpNet,
    pub(super) vrf: Option<NetboxReference>,
    pub(super) status: NetboxChoice,
}

listed!(
    Range,
    "ipam/ip-ranges",
    "id,start_address,end_address,vrf,status"
);

impl Range {
    /// Its addresses, if it is a valid range of IPv4.
    pub(super) fn ipv4(&self) -> Option<Pool> {
        let (IpNet::V4(first), IpNet::V4(last)) = (self.start_address, self.end_address) else {
            return None;
        };
        let (first, last) = (first.addr(), last.addr());
        (first <= last).then_some(Pool { first, last })
    }
}

/// A VLAN.
#[derive(Debug, Deserialize)]
pub struct Vlan {
    id: usize,
}

listed!(Vlan, "ipam/vlans", "id");

/// What NetBox has of a site. Each list is in the order of its ids, and has no object twice.
#[derive(Debug, Default)]
pub struct Inventory {
    /// Where NetBox is.
    pub url: String,
    /// The chosen devices.
    pub devices: Vec<Device>,
    /// Their interfaces.
    pub interfaces: Vec<Interface>,
    /// The chosen prefixes.
    pub prefixes: Vec<Prefix>,
    /// The prefixes that are not chosen only because they have no site. The report names them.
    pub prefixes_without_site: Vec<Prefix>,
    /// The ranges in the chosen prefixes, as far as they are chosen too.
    pub ranges: Vec<Range>,
    /// All ranges in the chosen prefixes, if a role or a tag chooses only some. No pool is made of the addresses in them.
    pub unfiltered_ranges: Vec<Range>,
    /// The addresses of the devices, and all others in the prefixes.
    pub addresses: Vec<Address>,
}

impl Inventory {
    /// Adds the prefixes that have no site. Those on one of `vlans` are chosen, and the report names the others.
    pub fn add_prefixes_without_site(&mut self, prefixes: Vec<Prefix>, vlans: &[Vlan]) {
        let vlans: BTreeSet<usize> = vlans.iter().map(Vlan::id).collect();
        // A prefix is in both lists if it got its site between the two requests.
        let chosen: BTreeSet<usize> = self.prefixes.iter().map(Prefix::id).collect();
        for prefix in prefixes {
            if chosen.contains(&prefix.id) {
                continue;
            }
            match prefix.vlan {
                Some(vlan) if vlans.contains(&vlan.id) => self.prefixes.push(prefix),
                _ => self.prefixes_without_site.push(prefix),
            }
        }
        self.prefixes.sort_by_key(Prefix::id);
    }

    /// Refuses lists that lack something. NetBox silently filters them by the constraints of a permission, but it does
    /// not filter the counts in an object.
    pub(super) fn check_complete(&self) -> Result<(), ImportError> {
        if self.devices.is_empty() {
            return Err(ImportError::Failed(
                "NetBox lists no device, so nothing is written; check --site, --tag and --role, and the permissions of the token"
                    .to_owned(),
            ));
        }
        let interfaces = counts(self.interfaces.iter().map(|interface| interface.device.id));
        for device in &self.devices {
            let listed = interfaces.get(&device.id).copied().unwrap_or(0);
            if listed < device.interface_count {
                return Err(ImportError::Failed(format!(
                    "NetBox lists {listed} of the {} interfaces of device `{}`, so nothing is written; let the token view \
                     all interfaces. If the number is wrong, run `manage.py calculate_cached_counts` on NetBox",
                    device.interface_count,
                    device.title()
                )));
            }
        }
        let addresses = counts(self.addresses.iter().filter_map(Address::interface));
        for interface in &self.interfaces {
            let listed = addresses.get(&interface.id).copied().unwrap_or(0);
            if listed < interface.count_ipaddresses {
                return Err(ImportError::Failed(format!(
                    "NetBox lists {listed} of the {} IP addresses of interface `{}` of the device with id {}, so nothing is \
                     written; let the token view all IP addresses, and try again",
                    interface.count_ipaddresses, interface.name, interface.device.id
                )));
            }
        }
        Ok(())
    }
}

/// How often each id occurs.
fn counts(ids: impl Iterator<Item = usize>) -> BTreeMap<usize, usize> {
    let mut counts = BTreeMap::new();
    for id in ids {
        *counts.entry(id).or_default() += 1;
    }
    counts
}
