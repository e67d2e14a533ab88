//! Finds what stands in several rows.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use crate::{SheetEntry, SheetFault};

/// What two machines, or a machine and a BMC, cannot share.
pub fn faults(entries: &[SheetEntry]) -> Vec<SheetFault> {
    let (mut seen, mut faults) = (BTreeMap::new(), Vec::new());
    for entry in entries {
        let macs = entry
            .macs
            .iter()
            .chain(&entry.bmc.mac)
            .map(|it| format!("the MAC {it}"));
        let addresses = entry
            .address
            .iter()
            .map(Ipv4Addr::to_string)
            .chain(entry.bmc.address.clone());
        let name = entry
            .name
            .iter()
            .map(|it| format!("the name `{}`", it.to_lowercase()));
        for what in macs
            .chain(addresses.map(|it| format!("the address {it}")))
            .chain(name)
        {
            match seen.insert(what.clone(), entry.row) {
                Some(row) if row == entry.row => faults.push(SheetFault::at(
                    row,
                    format!("the machine and its BMC both have {what}"),
                )),
                Some(row) => faults.push(SheetFault::at(
                    entry.row,
                    format!("{what} is in row {row} too"),
                )),
                None => {}
            }
        }
    }
    faults
}

/// Marks the machines that share a serial. Each needs something else by which it is found.
pub fn share_serials(entries: &mut [SheetEntry], notes: &mut Vec<String>) -> Vec<SheetFault> {
    let mut by_serial = BTreeMap::<String, Vec<&mut SheetEntry>>::new();
    for entry in entries {
        if let Some(serial) = entry.serial.as_deref().map(str::to_uppercase) {
            by_serial.entry(serial).or_default().push(entry);
        }
    }
    let mut faults = Vec::new();
    for (serial, sharers) in by_serial {
        let [first, second, ..] = sharers.as_slice() else {
            continue;
        };
        let (first, second) = (first.row, second.row);
        notes.push(format!(
            "{} rows have the serial {serial}, from row {first} on; they count as the nodes of one chassis",
            sharers.len()
        ));
        for entry in sharers {
            entry.shares_serial = true;
            if entry.macs.is_empty() && entry.bmc.place().is_none() {
                let other = if entry.row == first { second } else { first };
                let problem = format!(
                    "the serial {serial} is in row {other} too; if they share a chassis, add a MAC or a BMC"
                );
                faults.push(SheetFault::at(entry.row, problem));
            }
        }
    }
    faults
}
