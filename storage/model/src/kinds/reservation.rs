use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{HelpGroup, KindOfObject, ObjectKind, Reference};
use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::{check_name, invalid, is_host_name};
use crate::state::State;
use crate::values::{Class, Mac, Octets, TextOctets, address};

/// An address that is kept for one client. To say which client, set exactly one of `machine`, `mac`, `client_id` and
/// `uuid`. Or name the port of its relay with `circuit_id`, `remote_id` or both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("examples" = [{"address": "10.77.0.50", "machine": "m1"}]))]
pub struct Reservation {
    /// The address. Each one can be reserved once.
    #[serde(deserialize_with = "address::one")]
    #[schemars(extend("examples" = ["10.77.0.50"]))]
    pub address: Ipv4Addr,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Known to the firewall"]))]
    pub description: Option<String>,
    /// For the client with this MAC.
    #[serde(default)]
    #[schemars(extend("examples" = ["52:54:00:00:00:50"]))]
    pub mac: Option<Mac>,
    /// For the client with this client identifier (DHCP option 61), in hexadecimal.
    #[serde(default)]
    #[schemars(extend("examples" = ["01525400000050"]))]
    pub client_id: Option<Octets>,
    /// For this machine, with any of its MACs. You can write its name, UUID or MAC.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    #[schemars(extend("examples" = ["m1"]))]
    pub machine: Option<Uuid>,
    /// For the client whose firmware sends this UUID (DHCP option 97), written as its operating system shows it.
    #[serde(default)]
    #[schemars(extend("examples" = ["4c4c4544-0042-4810-8056-b4c04f395931"]))]
    pub uuid: Option<Uuid>,
    /// For the client at this port of a relay (DHCP option 82.1).
    #[serde(default)]
    #[schemars(extend("examples" = ["Gi1/0/7"]))]
    pub circuit_id: Option<TextOctets>,
    /// For the client behind the relay with this identifier (DHCP option 82.2).
    #[serde(default)]
    #[schemars(extend("examples" = ["switch-1"]))]
    pub remote_id: Option<TextOctets>,
    /// The host name of the client (DHCP option 12), and its name in DNS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["leaf1"]), transform = kept_by_put)]
    pub name: Option<String>,
    /// Lease time in seconds. Default: that of its classes or its subnet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [86400]), transform = kept_by_put)]
    pub lease_secs: Option<u32>,
    /// DHCP options, by number or name. They override those of its classes and its subnet. Any client gets a boot file
    /// (67) that is set here.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"67": "leaf1.cfg"}]), transform = kept_by_put)]
    pub options: BTreeMap<String, String>,
    /// The server from which the client loads its boot file.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "address::maybe"
    )]
    #[schemars(extend("examples" = ["10.77.0.9"]), transform = kept_by_put)]
    pub next_server: Option<Ipv4Addr>,
    /// Further MACs of the client, such as those of its Ethernet and Wi-Fi NICs. The one that asks takes the address from
    /// the others, which are not told. So never use two of them at the same time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["52:54:00:00:00:51"]]), transform = kept_by_put)]
    pub other_macs: Vec<Mac>,
    /// The field `file` of the reply, where it is to differ from option 67. Default: option 67.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["pxelinux.0"]), transform = kept_by_put)]
    pub boot_file: Option<String>,
    /// Names by which classes give the same settings to many reservations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["storage"]]), transform = kept_by_put)]
    pub groups: Vec<String>,
    /// Classes for its client alone. They count before those of the subnet, and have no pools.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "ipxe", "match": {"user_classes": ["iPXE"]}, "options": {"67": "m1.ipxe"}}]]))]
    #[schemars(transform = kept_by_put)]
    pub classes: Vec<Class>,
}

impl Reservation {
    /// The most `other_macs`. No client has more NICs on one link.
    pub const OTHER_MACS_MAX: usize = 32;

    /// The most `groups`, and the most `classes`. Each packet of its client is tried against them.
    pub const CLASSES_MAX: usize = 256;

    /// `mac` and `other_macs`.
    pub fn macs(&self) -> impl Iterator<Item = Mac> + '_ {
        self.mac.iter().chain(&self.other_macs).copied()
    }

    /// Whether it is for any client on a switch port.
    pub fn is_for_port(&self) -> bool {
        self.circuit_id.is_some() || self.remote_id.is_some()
    }

    /// Whether it says more about its client than the address, the name and the lease time.
    pub(crate) fn may_decide_boot(&self) -> bool {
        !self.options.is_empty()
            || self.next_server.is_some()
            || self.boot_file.is_some()
            || !self.groups.is_empty()
            || !self.classes.is_empty()
    }

    /// Refuses an address that its client would not get, such as that of a node or a router. What is stored may be
    /// written again.
    pub(crate) fn check_address(&self, state: &State) -> Result<(), Rejection> {
        let key = self.key();
        let is_stored = state.get::<Self>(&key).is_some_and(|stored| {
            let described = Self {
                description: self.description.clone(),
                ..stored.clone()
            };
            *self == described
        });
        match state.withheld_from(self) {
            Some(fixed) if !is_stored => {
                let problem = format!("{key} is {fixed}; reserve another one");
                Err(invalid("address", &problem))
            }
            _ => Ok(()),
        }
    }

    /// The reasons not to write its further MACs, its boot file, its groups and its classes.
    fn against_settings(&self) -> Vec<Rejection> {
        let mut found = Class::against_all("classes", &self.classes);
        if self.classes.iter().any(|class| !class.pools.is_empty()) {
            let problem =
                "a class of a reservation has no pools; give them to a class of the subnet";
            found.push(invalid("classes", problem));
        }
        for (field, count, max) in [
            ("other_macs", self.other_macs.len(), Self::OTHER_MACS_MAX),
            ("groups", self.groups.len(), Self::CLASSES_MAX),
            ("classes", self.classes.len(), Self::CLASSES_MAX),
        ] {
            if count > max {
                found.push(invalid(field, &format!("can have at most {max} items")));
            }
        }
        let boot_file = self.boot_file.as_deref();
        found.extend(Class::against_boot_file("boot_file", boot_file));
        for group in &self.groups {
            found.extend(check_name("groups", group).err());
        }
        found
    }
}

impl Default for Reservation {
    fn default() -> Self {
        Self {
            address: Ipv4Addr::UNSPECIFIED,
            description: None,
            mac: None,
            client_id: None,
            machine: None,
            uuid: None,
            circuit_id: None,
            remote_id: None,
            name: None,
            lease_secs: None,
            options: BTreeMap::new(),
            next_server: None,
            other_macs: Vec::new(),
            boot_file: None,
            groups: Vec::new(),
            classes: Vec::new(),
        }
    }
}

impl KindOfObject for Reservation {
    const ONE: &'static str = "reservation";
    const MANY: &'static str = "reservations";
    const GROUP: HelpGroup = HelpGroup::Addresses;
    const CAUSES: &'static [ObjectKind] = &[ObjectKind::Subnet, ObjectKind::Machine];
    const SUMMARY: &'static str = "addresses that are kept for one client each";
    const KEY: &'static str = "address";
    const COLUMNS: &'static [&'static str] = &[
        "address",
        "mac",
        "client_id",
        "machine",
        "uuid",
        "circuit_id",
        "remote_id",
        "available",
        "name",
    ];

    fn key(&self) -> String {
        self.address.to_string()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        self.machine.iter().map(|uuid| Reference {
            kind: ObjectKind::Machine,
            key: uuid.to_string().into(),
            // `State::delete_object` finds the reservations of a machine by an index.
            is_needed: false,
            loader_of: None,
        })
    }

    fn against(&self, _: &State) -> Vec<Rejection> {
        let owners = usize::from(self.mac.is_some())
            + usize::from(self.client_id.is_some())
            + usize::from(self.machine.is_some())
            + usize::from(self.uuid.is_some())
            + usize::from(self.is_for_port());
        if owners != 1 {
            return vec![invalid(
                "mac",
                "a reservation has exactly one of mac, client_id, machine, uuid, or circuit_id \
                 with or without remote_id",
            )];
        }
        if let Some(name) = self.name.as_ref().filter(|it| !is_host_name(it)) {
            return vec![invalid(
                "name",
                &format!("`{name}` is not a host name; use letters, digits and `-`"),
            )];
        }
        if self.lease_secs == Some(0) {
            return vec![invalid("lease_secs", "must be at least 1")];
        }
        // Only a `Put` checks the address, so that an apply can store the reservation.
        self.against_settings()
    }

    fn problems(&self, state: &State) -> Vec<String> {
        let address = self.address;
        let is_nowhere = state.subnets_of_link(&[address]).next().is_none();
        let nowhere = is_nowhere.then(|| format!("no subnet holds {address}"));
        let fixed = state.withheld_from(self);
        let fixed = fixed.map(|it| format!("{address} is {it}, and no client gets it"));
        let missing = state.broken(self.references());
        nowhere.into_iter().chain(fixed).chain(missing).collect()
    }
}
