//! Draws the lists of a NetBox, and later edits of them. Names, MACs and addresses are few, so that they collide.

use std::net::Ipv4Addr;

use muster_model::{Mac, SubnetMode};
use serde_json::{Value, json};

use crate::lists::{NetBox, mac};

const PREFIXES: [&str; 10] = [
    "10.1.0.0/24",
    "10.1.1.0/24",
    "10.1.2.0/24",
    "10.1.0.0/25",
    "10.1.0.128/25",
    "10.1.0.0/16",
    "10.1.1.2/31",
    "10.1.1.3/32",
    "10.1.0.0/23",
    "2001:db8::/64",
];
const HOSTS: [u8; 14] = [1, 2, 3, 4, 5, 6, 7, 100, 101, 102, 127, 130, 0, 255];
const NAMES: [&str; 9] = [
    "m1",
    "m2",
    "M1",
    "db.example.org",
    "m1-2",
    "m3",
    "m4",
    "rack 1/2",
    "",
];
const MACS: u8 = 24;

/// The random bytes of a case. Each choice takes one, and zero is the plain choice, so a failure shrinks to a plain site.
pub struct Dice(std::vec::IntoIter<u8>);

impl Dice {
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(bytes.into_iter())
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::from(self.0.next().unwrap_or(0)) % bound
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == times - 1
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    /// A link to one of two objects, or mostly none.
    fn link(&mut self) -> Value {
        match self.one_in(5) {
            true => json!({"id": self.pick(&[1, 2])}),
            false => Value::Null,
        }
    }

    fn status(&mut self, usual: &[&str]) -> Value {
        match self.one_in(8) {
            true => json!({"value": self.pick(&["reserved", "deprecated"])}),
            false => json!({"value": self.pick(usual)}),
        }
    }

    fn ip(&mut self) -> Ipv4Addr {
        Ipv4Addr::new(10, 1, self.pick(&[0, 0, 1, 2]), self.pick(&HOSTS))
    }

    fn mac(&mut self) -> Option<String> {
        let number = self.below(MACS.into()).try_into().unwrap();
        (!self.one_in(6)).then(|| mac(number))
    }

    /// The nodes of a cluster. Devices can have their addresses, with the same MACs or with others.
    pub fn nodes(&mut self) -> Vec<(Ipv4Addr, Mac)> {
        let node = |last| {
            let address = Ipv4Addr::new(10, 1, 0, last);
            (address, self.mac().unwrap_or(mac(99)).parse().unwrap())
        };
        [2, 3, 4].map(node).into()
    }

    pub fn site(&mut self) -> NetBox {
        let mut netbox = NetBox::new();
        netbox.how.mode = SubnetMode::Full;
        netbox.how.dhcp_addresses = self.one_in(2);
        netbox.vlans.extend(self.one_in(2).then_some(1));
        // An import without any object is refused.
        netbox.server("plain", 200);
        for _ in 0..2 + self.below(5) {
            self.add_prefix(&mut netbox);
        }
        for _ in 0..1 + self.below(5) {
            self.add_device(&mut netbox);
        }
        for _ in 0..self.below(10) {
            self.add_address(&mut netbox, None);
        }
        for _ in 0..self.below(4) {
            self.add_range(&mut netbox);
        }
        netbox
    }

    /// Changes some objects, and adds others. No device is deleted.
    pub fn edit(&mut self, netbox: &mut NetBox) {
        for _ in 0..1 + self.below(5) {
            let device = self.below(netbox.devices.len());
            let interface = self.below(netbox.interfaces.len());
            let prefix = self.below(netbox.prefixes.len());
            match self.below(10) {
                0 => netbox.devices[device]["name"] = self.pick(&NAMES).into(),
                1 => netbox.devices[device]["oob_ip"] = Value::Null,
                2 => netbox.interfaces[interface]["mac_address"] = self.mac().into(),
                3 => netbox.interfaces[interface]["mgmt_only"] = self.one_in(2).into(),
                4 => netbox.prefixes[prefix]["status"] = self.status(&["active", "container"]),
                5 => self.add_prefix(netbox),
                6 => self.add_device(netbox),
                7 => self.add_range(netbox),
                8 => drop(self.add_address(netbox, None)),
                _ => drop(self.add_address(netbox, Some(interface + 1))),
            }
        }
    }

    fn add_prefix(&mut self, netbox: &mut NetBox) {
        let mut more =
            json!({"vrf": self.link(), "vlan": self.link(), "status": self.status(&["active"])});
        if self.one_in(6) {
            more["site"] = Value::Null;
        }
        netbox.prefix(self.pick(&PREFIXES), more);
    }

    fn add_range(&mut self, netbox: &mut NetBox) {
        let mut ends = [self.ip(), self.ip()];
        ends.sort_unstable();
        let [first, last] = ends.map(|end| format!("{end}/24"));
        let role = self.one_in(6).then_some("vpn");
        let more = json!({"vrf": self.link(), "status": self.status(&["active"]), "role": role});
        netbox.range(&first, &last, more);
    }

    fn add_address(&mut self, netbox: &mut NetBox, interface: Option<usize>) -> usize {
        let address = match self.one_in(12) {
            true => "2001:db8::5/64".to_owned(),
            false => format!("{}/{}", self.ip(), self.pick(&[24, 24, 24, 25, 16, 32])),
        };
        let mut more =
            json!({"vrf": self.link(), "status": self.status(&["active", "active", "dhcp"])});
        if self.one_in(6) {
            more["tags"] = json!([{"slug": "gateway"}]);
        }
        if self.one_in(10) {
            more["role"] = json!({"value": "vip"});
        }
        if interface.is_none() && self.one_in(4) {
            more["assigned_object_type"] = "virtualization.vminterface".into();
            more["assigned_object_id"] = 1.into();
        }
        netbox.address(&address, interface, more)
    }

    fn add_device(&mut self, netbox: &mut NetBox) {
        let device = netbox.device(self.pick(&NAMES), json!({}));
        let mut interfaces = Vec::new();
        let mut bond = Value::Null;
        if self.one_in(2) {
            let id = netbox.interface(device, self.mac(), json!({"type": {"value": "lag"}}));
            bond = json!({"id": id});
            interfaces.push(id);
        }
        for _ in 0..1 + self.below(3) {
            let lag = (!self.one_in(3)).then_some(&bond);
            let more = json!({"mgmt_only": self.one_in(3), "lag": lag});
            interfaces.push(netbox.interface(device, self.mac(), more));
        }
        if self.one_in(4) {
            let vlan =
                json!({"type": {"value": "virtual"}, "parent": {"id": self.pick(&interfaces)}});
            interfaces.push(netbox.interface(device, None, vlan));
        }
        for field in ["primary_ip4", "oob_ip", "further"] {
            if !self.one_in(4) {
                let interface = self.pick(&interfaces);
                let id = self.add_address(netbox, Some(interface));
                netbox.devices[device - 1][field] = json!({"id": id});
            }
        }
    }
}
