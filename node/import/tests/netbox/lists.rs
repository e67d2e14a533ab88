//! The lists of a NetBox as its API has them, and what an import makes of them.

use std::path::PathBuf;

use muster_import::netbox::{self, Inventory, Translation};
use muster_import::{ImportError, Imported};
use muster_model::{Machine, Object, Reservation, Subnet, SubnetMode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tempfile::TempDir;

/// The lists of a NetBox, and the directory of its imports.
pub struct NetBox {
    pub devices: Vec<Value>,
    pub interfaces: Vec<Value>,
    pub addresses: Vec<Value>,
    pub prefixes: Vec<Value>,
    pub ranges: Vec<Value>,
    /// The ids of the VLANs that `--vlan-prefixes` has found.
    pub vlans: Vec<usize>,
    pub how: Translation,
    dir: TempDir,
}

/// Adds an object with the next id, and returns that.
fn add(list: &mut Vec<Value>, mut object: Value, more: Value) -> usize {
    object["id"] = (list.len() + 1).into();
    for (name, value) in more.as_object().unwrap() {
        object[name] = value.clone();
    }
    list.push(object);
    list.len()
}

pub fn mac(number: u8) -> String {
    format!("52:54:00:00:00:{number:02x}")
}

fn typed<T: DeserializeOwned>(list: &[Value]) -> Vec<T> {
    serde_json::from_value(list.into()).unwrap()
}

impl NetBox {
    pub fn new() -> Self {
        Self {
            devices: Vec::new(),
            interfaces: Vec::new(),
            addresses: Vec::new(),
            prefixes: Vec::new(),
            ranges: Vec::new(),
            vlans: Vec::new(),
            how: Translation {
                mode: SubnetMode::Off,
                allow_empty: false,
                dhcp_addresses: false,
            },
            dir: tempfile::tempdir().unwrap(),
        }
    }

    pub fn device(&mut self, name: &str, more: Value) -> usize {
        let device = json!({
            "name": name, "description": "", "status": {"value": "active"}, "site": {"slug": "fra"}, "role": {"slug": "server"},
            "device_type": {"slug": "r650"}, "serial": "", "tags": [], "interface_count": 0,
        });
        add(&mut self.devices, device, more)
    }

    pub fn interface(&mut self, device: usize, mac: Option<String>, more: Value) -> usize {
        let interface = json!({
            "device": {"id": device}, "name": "eth", "type": {"value": "10gbase-t"}, "mgmt_only": false, "mac_address": mac,
            "count_ipaddresses": 0,
        });
        add(&mut self.interfaces, interface, more)
    }

    /// A device with one port.
    pub fn server(&mut self, name: &str, number: u8) -> usize {
        let device = self.device(name, json!({}));
        self.interface(device, Some(mac(number)), json!({}))
    }

    pub fn address(&mut self, address: &str, interface: Option<usize>, more: Value) -> usize {
        let address = json!({
            "address": address, "status": {"value": "active"}, "tags": [], "assigned_object_id": interface,
            "assigned_object_type": interface.map(|_| "dcim.interface"),
        });
        add(&mut self.addresses, address, more)
    }

    pub fn prefix(&mut self, prefix: &str, more: Value) {
        let prefix = json!({"prefix": prefix, "status": {"value": "active"}, "description": ""});
        add(&mut self.prefixes, prefix, more);
    }

    pub fn range(&mut self, first: &str, last: &str, more: Value) {
        let range =
            json!({"start_address": first, "end_address": last, "status": {"value": "active"}});
        add(&mut self.ranges, range, more);
    }

    /// A prefix with `"site": null` is one without a site. A range with a `role` is one that `--range-role` leaves out.
    fn inventory(&self) -> Inventory {
        let prefixes = self.prefixes.iter().cloned();
        let (without_site, of_site): (Vec<_>, Vec<_>) =
            prefixes.partition(|prefix| prefix.get("site") == Some(&Value::Null));
        let mut ranges = self.ranges.clone();
        ranges.retain(|range| range["role"].is_null());
        let mut inventory = Inventory {
            url: "https://netbox.example.org".to_owned(),
            devices: typed(&self.devices),
            interfaces: typed(&self.interfaces),
            prefixes: typed(&of_site),
            prefixes_without_site: Vec::new(),
            ranges: typed(&ranges),
            unfiltered_ranges: typed(&self.ranges),
            addresses: typed(&self.addresses),
        };
        let vlans: Vec<Value> = self.vlans.iter().map(|id| json!({"id": id})).collect();
        inventory.add_prefixes_without_site(typed(&without_site), &typed(&vlans));
        inventory
    }

    pub fn try_import(&self) -> Result<Imported, ImportError> {
        let imported = netbox::import(&self.inventory(), &self.out(), self.how)?;
        imported.write(&self.out(), None)?;
        Ok(imported)
    }

    fn out(&self) -> PathBuf {
        self.dir.path().join("out")
    }

    /// Leaves the files that the last released version has written for these lists.
    pub fn imported_before(&self, objects: Value) {
        let mut imported = self.import();
        imported.objects = serde_json::from_value(objects).unwrap();
        imported.write(&self.out(), None).unwrap();
    }

    pub fn import(&self) -> Imported {
        self.try_import().unwrap()
    }

    pub fn refusal(&self) -> String {
        self.try_import().unwrap_err().to_string()
    }
}

pub fn machines(imported: &Imported) -> Vec<&Machine> {
    let objects = imported.objects.iter();
    objects.filter_map(muster_model::Listed::of).collect()
}

pub fn subnets(imported: &Imported) -> Vec<&Subnet> {
    let objects = imported.objects.iter();
    objects.filter_map(muster_model::Listed::of).collect()
}

fn last_octets(macs: impl Iterator<Item = muster_model::Mac>) -> String {
    let octets: Vec<String> = macs.map(|mac| mac.0[5].to_string()).collect();
    octets.join("+")
}

/// Each machine with the last octets of its MACs.
pub fn macs_by_name(imported: &Imported) -> Vec<String> {
    let line = |machine: &Machine| {
        format!(
            "{} {}",
            machine.name,
            last_octets(machine.macs.iter().copied())
        )
    };
    machines(imported).into_iter().map(line).collect()
}

pub fn reservations(imported: &Imported) -> Vec<String> {
    let line = |reservation: &Reservation| {
        let name = reservation.name.as_deref().unwrap_or("-");
        let macs = last_octets(reservation.macs());
        format!("{} {macs} {name}", reservation.address)
    };
    let lines = imported.objects.iter().filter_map(|object| match object {
        Object::Reservation(reservation) => Some(line(reservation)),
        _ => None,
    });
    lines.collect()
}

#[track_caller]
pub fn assert_reported(imported: &Imported, subject: &str, part: &str) {
    let mut findings = imported.findings.iter();
    let is_reported =
        findings.any(|finding| finding.statement.contains(subject) && finding.text.contains(part));
    assert!(is_reported, "{subject}: {part}: {}", imported.report());
}
