//! The files that the last import has left in the directory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;

use ipnet::Ipv4Net;
use muster_input::{Draft, SOURCE_ID_LABEL, file, read};
use muster_model::{Mac, Machine, Object, ObjectKind, Reservation};

use super::subnets::NO_POOL_OF_RANGES;
use super::{Address, Device, Inventory, Translation};
use crate::output::file_of;
use crate::{ImportError, Imported};

/// The most bytes of one file. An apply takes no more.
const FILE_MAX: usize = 128 << 20;

/// The line in the file of the subnets which says that no pool has come from an IP range. Pools do not show their source.
const NO_RANGES_MARK: &str = "# pools-from: ip-addresses\n";

#[derive(Default, PartialEq)]
pub struct LastImport {
    /// By their label [`SOURCE_ID_LABEL`].
    machines: BTreeMap<String, Machine>,
    reservations: BTreeMap<Ipv4Addr, Reservation>,
    macs_of_machines: BTreeSet<Mac>,
    macs_of_reservations: BTreeSet<Mac>,
    pub networks: BTreeSet<Ipv4Net>,
    has_pools: bool,
    /// Whether the file of the subnets has [`NO_RANGES_MARK`].
    has_no_ranges_mark: bool,
}

/// The value of the label by which an apply recognises the machine of a device.
pub fn source_id(device: &Device) -> String {
    format!("netbox:{}", device.id)
}

/// The comment by which the file of the subnets tells the next import where its pools have come from.
pub fn mark_of(imported: &Imported) -> Option<&'static str> {
    let mut texts = imported.findings.iter().map(|finding| &finding.text);
    texts
        .any(|text| text == NO_POOL_OF_RANGES)
        .then_some(NO_RANGES_MARK)
}

impl LastImport {
    /// Empty if the directory has no files.
    pub fn read(dir: &Path) -> Result<Self, ImportError> {
        let mut last = Self::default();
        for kind in [
            ObjectKind::Machine,
            ObjectKind::Reservation,
            ObjectKind::Subnet,
        ] {
            let path = file_of(dir, kind);
            if !path.exists() {
                continue;
            }
            let bytes = file::bytes(&path, FILE_MAX)?;
            let mut lines = bytes.split_inclusive(|byte| *byte == b'\n');
            last.has_no_ranges_mark |=
                kind == ObjectKind::Subnet && lines.any(|line| line == NO_RANGES_MARK.as_bytes());
            for object in objects_in(&path, &bytes)? {
                last.add(object);
            }
        }
        Ok(last)
    }

    /// What the next import would read.
    pub fn of(imported: &Imported) -> Self {
        let mut last = Self {
            has_no_ranges_mark: mark_of(imported).is_some(),
            ..Self::default()
        };
        for object in &imported.objects {
            last.add(object.clone());
        }
        last
    }

    fn add(&mut self, object: Object) {
        match object {
            Object::Machine(machine) => {
                self.macs_of_machines.extend(&machine.macs);
                if let Some(id) = machine.labels.get(SOURCE_ID_LABEL) {
                    self.machines.insert(id.clone(), machine);
                }
            }
            Object::Reservation(reservation) => {
                self.macs_of_reservations.extend(reservation.macs());
                self.reservations.insert(reservation.address, reservation);
            }
            Object::Subnet(subnet) => {
                self.networks.insert(subnet.cidr);
                self.has_pools |= !subnet.pools.is_empty();
            }
            _ => {}
        }
    }

    pub fn machine_of(&self, device: &Device) -> Option<&Machine> {
        self.machines.get(&source_id(device))
    }

    /// Whether it had only reservations of the device with these MACs. A device that replaces another one has a new id,
    /// so its machine is looked for by MAC too.
    pub fn had_without_machine(&self, device: &Device, macs: &[Mac]) -> bool {
        self.machine_of(device).is_none()
            && macs
                .iter()
                .any(|mac| self.macs_of_reservations.contains(mac))
            && !macs.iter().any(|mac| self.macs_of_machines.contains(mac))
    }

    /// The MACs for which an address was reserved.
    pub fn reserved_macs(&self, address: &Address) -> Vec<Mac> {
        let reservation = address.ipv4().and_then(|ip| self.reservations.get(&ip));
        reservation
            .into_iter()
            .flat_map(Reservation::macs)
            .collect()
    }

    /// Refuses a list that has become empty. A lost permission or tag is more likely than a site that has lost all of
    /// these.
    pub fn check_nothing_emptied(
        &self,
        inventory: &Inventory,
        how: Translation,
    ) -> Result<(), ImportError> {
        let has_pool_addresses =
            how.dhcp_addresses && inventory.addresses.iter().any(Address::is_for_pool);
        let needs_ranges = self.has_pools && !self.has_no_ranges_mark;
        let list = if inventory.prefixes.is_empty() && !self.networks.is_empty() {
            "prefix"
        } else if inventory.ranges.is_empty() && needs_ranges {
            "IP range"
        } else if inventory.addresses.is_empty() && !self.reservations.is_empty() {
            "IP address"
        } else if inventory.ranges.is_empty() && self.has_pools && !has_pool_addresses {
            return Err(ImportError::Failed(
                "the last import made its pools of IP addresses with the status DHCP, and this one would have none, so \
                 nothing is written; check that you give --dhcp-addresses. If all are gone, import once with --allow-empty"
                    .to_owned(),
            ));
        } else {
            return Ok(());
        };
        Err(ImportError::Failed(format!(
            "NetBox lists no {list}, but the last import had some, so nothing is written; check the filters and the \
             permissions of the token. If all are gone, import once with --allow-empty"
        )))
    }
}

fn objects_in(path: &Path, bytes: &[u8]) -> Result<Vec<Object>, ImportError> {
    let not_ours = || {
        ImportError::Failed(format!(
            "{} was changed, or is not from this kind of import; move it away, or choose another directory",
            path.display()
        ))
    };
    let documents = read::documents(bytes).map_err(|_| not_ours())?;
    let objects = documents
        .into_iter()
        .map(|document| Draft::new(None, document).and_then(Draft::parse));
    objects
        .map(|object| object.map_err(|_| not_ours()))
        .collect()
}
