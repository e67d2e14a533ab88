//! Turns what NetBox has answered into machines, subnets and reservations.
//!
//! This import is repeated, and `muster apply --prune` deletes what its files no longer have. So an answer that may be
//! incomplete is refused, and an object of the last import does not give way to a mistake that somebody has made in
//! NetBox since.

mod address_set;
mod devices;
mod inventory;
mod last_import;
mod networks;
mod nics;
mod reservations;
mod subnets;

use std::collections::BTreeMap;
use std::path::Path;

use muster_model::{Object, SubnetMode};

use crate::report::{FindingKind, MigrationReport, SourcePlace};
use crate::site::ImportedSite;
use crate::{ImportError, ImportSource, Imported};
pub use inventory::{Address, Device, Interface, Inventory, Listed, Prefix, Range, Vlan};
use last_import::LastImport;
pub(crate) use last_import::mark_of;
use networks::Networks;
use subnets::Subnets;

/// How often an import is translated at most, until it is stable. Most take one round, or two if NetBox has changed.
const ROUNDS_MAX: usize = 5;

/// How an inventory is translated.
#[derive(Clone, Copy, Debug)]
pub struct Translation {
    /// The mode of all subnets.
    pub mode: SubnetMode,
    /// Whether the prefixes, ranges or addresses may all be gone since the last import.
    pub allow_empty: bool,
    /// Whether unassigned addresses with the status DHCP become pools.
    pub dhcp_addresses: bool,
}

/// Translates an inventory. `dir` has the files of the last import, if there was one.
pub fn import(
    inventory: &Inventory,
    dir: &Path,
    how: Translation,
) -> Result<Imported, ImportError> {
    let mut last = LastImport::read(dir)?;
    inventory.check_complete()?;
    if !how.allow_empty {
        last.check_nothing_emptied(inventory, how)?;
    }
    // Some choices follow the last import. They are settled now, so that the next import of the same lists changes nothing.
    let mut imported = translate(inventory, &last, how);
    for _ in 1..ROUNDS_MAX {
        let next = LastImport::of(&imported);
        if next == last {
            break;
        }
        last = next;
        imported = translate(inventory, &last, how);
    }
    Ok(imported)
}

fn translate(inventory: &Inventory, last: &LastImport, how: Translation) -> Imported {
    let mut site = ImportedSite::new(ImportSource::Netbox.name());
    let mut report = MigrationReport::default();
    let networks = Networks::choose(inventory, last, &mut report);
    let hosts = devices::write(inventory, last, &mut site, &mut report);
    let reservations = reservations::of(&hosts, &networks, last, &mut report);
    let reserved = reservations.keys().copied().collect();
    let subnets = Subnets::new(inventory, &networks, &hosts, &reserved, how, &mut report);
    // Reservations come first, because each one that is added later searches all pools of its subnet.
    for (reservation, place) in reservations.into_values() {
        site.add(Object::Reservation(reservation), &place, &mut report);
    }
    subnets.write(&mut site, &mut report);

    let text =
        "The import does not read virtual machines, DNS names, custom fields and config contexts.";
    let whole = SourcePlace::new(Device::PATH, 1);
    report.note(FindingKind::NoEffect, &[], &whole, "all objects", text);
    Imported {
        source: ImportSource::Netbox,
        read: vec![inventory.url.clone()],
        secure: site.secure_params().clone(),
        objects: site.finish(),
        findings: report.finish(),
        modes: BTreeMap::new(),
    }
}

/// The report names an object by its list and its id, as in `dcim/devices:12`.
fn place_of<T: Listed>(object: &T) -> SourcePlace {
    SourcePlace::new(T::PATH, object.id())
}
