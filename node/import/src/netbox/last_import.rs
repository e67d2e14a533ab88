//! The files that the last import has left in the directory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;

use ipnet::Ipv4Net;
use muster_input::{Draft, SOURCE_ID_LABEL, file, read};
use muster_model::{Mac, Machine, Object, ObjectKind, Reservation};

use super::{Address, Device, Inventory, Translation};
use crate::Error;
use crate::output::file_of;

/// The most bytes of one file. An apply takes no more.
const FILE_MAX: usize = 128 << 20;

#[derive(Default, PartialEq)]
pub struct LastImport {
    /// By their label [`SOURCE_ID_LABEL`].
    machines: BTreeMap<String, Machine>,
    reservations: BTreeMap<Ipv4Addr, Reservation>,
    pub networks: BTreeSet<Ipv4Net>,
    has_pools: bool,
}

/// The value of the label by which an apply recognises the machine of a device.
pub fn source_id(device: &Device) -> String {
    format!("netbox:{}", device.id)
}

impl LastImport {
    /// Empty if the directory has no files.
    pub fn read(dir: &Path) -> Result<Self, Error> {
        let mut objects = Vec::new();
        for kind in [
            ObjectKind::Machine,
            ObjectKind::Reservation,
            ObjectKind::Subnet,
        ] {
            objects.extend(objects_in(&file_of(dir, kind))?);
        }
        Ok(Self::of(objects))
    }

    pub fn of(objects: impl IntoIterator<Item = Object>) -> Self {
        let mut last = Self::default();
        for object in objects {
            last.add(object);
        }
        last
    }

    fn add(&mut self, object: Object) {
        match object {
            Object::Machine(machine) => {
                if let Some(id) = machine.labels.get(SOURCE_ID_LABEL) {
                    self.machines.insert(id.clone(), machine);
                }
            }
            Object::Reservation(reservation) => {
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
    ) -> Result<(), Error> {
        let has_pool_addresses =
            how.dhcp_addresses && inventory.addresses.iter().any(Address::is_for_pool);
        let list = if inventory.prefixes.is_empty() && !self.networks.is_empty() {
            "prefix"
        } else if inventory.ranges.is_empty() && !has_pool_addresses && self.has_pools {
            "IP range"
        } else if inventory.addresses.is_empty() && !self.reservations.is_empty() {
            "IP address"
        } else {
            return Ok(());
        };
        Err(Error::Failed(format!(
            "NetBox lists no {list}, but the last import had some, so nothing is written; check the filters and the \
             permissions of the token. If all are gone, import once with --allow-empty"
        )))
    }
}

fn objects_in(path: &Path) -> Result<Vec<Object>, Error> {
    if !path.exists() {
        return Ok(Vec::new());
    }
    let not_ours = || {
        Error::Failed(format!(
            "{} was changed, or is not from this kind of import; move it away, or choose another directory",
            path.display()
        ))
    };
    let documents = read::documents(&file::bytes(path, FILE_MAX)?).map_err(|_| not_ours())?;
    let objects = documents
        .into_iter()
        .map(|document| Draft::new(None, document).and_then(Draft::parse));
    objects
        .map(|object| object.map_err(|_| not_ours()))
        .collect()
}
