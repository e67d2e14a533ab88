//! Devices become machines. NetBox allows a name and a MAC twice, and Muster does not.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::SOURCE_ID_LABEL;
use muster_model::{Mac, Object};

use super::inventory::Slug;
use super::last_import::{LastImport, source_id};
use super::nics::{self, Nic};
use super::{Address, Device, Interface, Inventory, place_of};
use crate::machines::{Draft, name_of};
use crate::report::MigrationReport;
use crate::site::ImportedSite;

const SHARED_MAC: &str = "Another device has this MAC too. It is left out; correct it in NetBox.";
const NO_MACHINE: &str = "The device is no machine, because none of its interfaces has a MAC that is not for management only.";
const STAYS_NO_MACHINE: &str = "The device is no machine, as in the last import, although its port with the primary address may belong to a server. To make it a machine, clear `Management only` on that port in NetBox. If Muster has a machine with that MAC, first give it the name of the device with `muster machines rename`.";

/// A device with its interfaces.
pub struct NetboxHost<'a> {
    pub device: &'a Device,
    /// Its name in Muster.
    pub name: String,
    pub nics: Vec<Nic<'a>>,
    /// The MACs of its machine. Without any it is no machine.
    pub macs: Vec<Mac>,
    /// Whether its port with the primary address stays for management only, because the last import had no machine of it.
    is_correction_withheld: bool,
}

/// Adds a machine for each device that has a MAC. Returns all devices.
pub fn write<'a>(
    inventory: &'a Inventory,
    last: &LastImport,
    site: &mut ImportedSite,
    report: &mut MigrationReport,
) -> Vec<NetboxHost<'a>> {
    let mut hosts = hosts_of(inventory, last, report);
    drop_shared_macs(&mut hosts, last, report);
    choose_macs(&mut hosts, last, report);
    choose_names(&mut hosts, last, report);
    for host in &hosts {
        if host.macs.is_empty() {
            let text = match host.is_correction_withheld {
                true => STAYS_NO_MACHINE,
                false => NO_MACHINE,
            };
            report.left_out(&place_of(host.device), &host.device.title(), text);
        } else {
            let draft = host.machine(report);
            site.add(Object::Machine(draft.machine), &draft.place, report);
        }
    }
    hosts
}

fn hosts_of<'a>(
    inventory: &'a Inventory,
    last: &LastImport,
    report: &mut MigrationReport,
) -> Vec<NetboxHost<'a>> {
    let mut addresses = BTreeMap::<usize, Vec<&Address>>::new();
    for address in &inventory.addresses {
        if let Some(interface) = address.interface() {
            addresses.entry(interface).or_default().push(address);
        }
    }
    let mut interfaces = BTreeMap::<usize, Vec<&Interface>>::new();
    for interface in &inventory.interfaces {
        interfaces
            .entry(interface.device.id)
            .or_default()
            .push(interface);
    }
    let mut hosts = Vec::new();
    for device in &inventory.devices {
        let mut nics = Vec::new();
        for interface in interfaces.remove(&device.id).unwrap_or_default() {
            let addresses = addresses.remove(&interface.id).unwrap_or_default();
            nics.push(Nic::new(interface, addresses, report));
        }
        // A NIC gets one address in each subnet, so this interface chooses first.
        nics.sort_by_key(|nic| !nic.has(device.primary_ip4));
        let is_correction_withheld = nics::mark_management(device, &mut nics, last);
        hosts.push(NetboxHost {
            device,
            name: name_of(&device.title()),
            nics,
            macs: Vec::new(),
            is_correction_withheld,
        });
    }
    hosts
}

/// A MAC that several devices have stays only with the machine or the reservation that had it before.
fn drop_shared_macs(hosts: &mut [NetboxHost<'_>], last: &LastImport, report: &mut MigrationReport) {
    let mut owners = BTreeMap::<Mac, BTreeSet<usize>>::new();
    for host in hosts.iter() {
        for mac in host.nics.iter().flat_map(|nic| &nic.macs) {
            owners.entry(*mac).or_default().insert(host.device.id);
        }
    }
    for host in hosts {
        let before = last.machine_of(host.device);
        let is_shared = |nic: &Nic<'_>, mac: Mac| {
            owners.get(&mac).is_some_and(|devices| devices.len() > 1)
                && before.is_none_or(|machine| !machine.macs.contains(&mac))
                && !had_reservation(nic, mac, last)
        };
        host.drop_macs(is_shared, SHARED_MAC, report);
    }
}

/// Whether the last import has reserved one of the addresses of an interface for this MAC.
fn had_reservation(nic: &Nic<'_>, mac: Mac, last: &LastImport) -> bool {
    let mut addresses = nic.addresses.iter();
    addresses.any(|address| last.reserved_macs(address).contains(&mac))
}

/// The ids of the devices whose machines had a MAC, and that still have it.
fn former_owners(hosts: &[NetboxHost<'_>], last: &LastImport) -> BTreeMap<Mac, usize> {
    let mut owners = BTreeMap::new();
    for host in hosts {
        let Some(before) = last.machine_of(host.device) else {
            continue;
        };
        let macs = host.nics.iter().flat_map(|nic| &nic.macs);
        let owned = macs.filter(|mac| before.macs.contains(mac));
        owners.extend(owned.map(|mac| (*mac, host.device.id)));
    }
    owners
}

/// A machine whose device has no MAC left keeps those of the last import, even against a device that has them now.
fn choose_macs(hosts: &mut [NetboxHost<'_>], last: &LastImport, report: &mut MigrationReport) {
    let mut owners = former_owners(hosts, last);
    let mut kept = BTreeMap::<Mac, usize>::new();
    // The device that loses a MAC by this may have none left in turn.
    loop {
        let count = kept.len();
        for host in hosts.iter_mut() {
            let id = host.device.id;
            let is_kept = |_: &Nic<'_>, mac: Mac| kept.get(&mac).is_some_and(|owner| *owner != id);
            let text = "The machine of another device keeps this MAC, because it has no other. Correct or delete that device.";
            host.drop_macs(is_kept, text, report);
            host.take_macs(last, &mut owners, report);
            if let Some(before) = last
                .machine_of(host.device)
                .filter(|_| host.macs.is_empty())
            {
                host.macs.clone_from(&before.macs);
                kept.extend(before.macs.iter().map(|mac| (*mac, id)));
                let text = "The device has no MAC any more that is not for management only. Its machine keeps those of the last import, so that it is not deleted.";
                report.check(&place_of(host.device), &host.device.title(), text);
            }
        }
        if kept.len() == count {
            return;
        }
    }
}

/// A device whose name another one has too gets its id added. The machine that had the name before keeps it.
fn choose_names(hosts: &mut [NetboxHost<'_>], last: &LastImport, report: &mut MigrationReport) {
    let mut machines: Vec<&mut NetboxHost<'_>> = hosts
        .iter_mut()
        .filter(|host| !host.macs.is_empty())
        .collect();
    machines.sort_by_key(|host| {
        let before = last.machine_of(host.device);
        before.is_none_or(|machine| machine.name != host.name)
    });
    let mut taken = BTreeSet::new();
    // All plain names are given first, so that a name with an id takes none of them.
    machines.retain(|host| !taken.insert(host.name.to_lowercase()));
    for host in machines {
        while !taken.insert(host.name.to_lowercase()) {
            host.name = format!("{}-{}", host.name, host.device.id);
        }
    }
    for host in hosts.iter().filter(|host| !host.macs.is_empty()) {
        if host.device.name.as_ref() != Some(&host.name) {
            let subject = format!("{} is {}", host.device.title(), host.name);
            let text = "The machine has another name, because that of the device is missing, not valid or not unique.";
            report.differs(&place_of(host.device), &subject, text);
        }
    }
}

impl NetboxHost<'_> {
    fn drop_macs(
        &mut self,
        drops: impl Fn(&Nic<'_>, Mac) -> bool,
        why: &str,
        report: &mut MigrationReport,
    ) {
        for nic in &mut self.nics {
            let macs = nic.macs.iter().copied();
            let (dropped, left): (Vec<Mac>, Vec<Mac>) = macs.partition(|mac| drops(nic, *mac));
            nic.macs = left;
            for mac in dropped {
                let subject = format!("{mac} of {}", self.device.title());
                report.left_out(&place_of(nic.interface), &subject, why);
            }
        }
    }

    /// Gives the machine the MACs of its interfaces. A device may have kept the MAC of another machine for a reservation.
    fn take_macs(
        &mut self,
        last: &LastImport,
        owners: &mut BTreeMap<Mac, usize>,
        report: &mut MigrationReport,
    ) {
        let device = self.device;
        let before = last
            .machine_of(device)
            .map_or(&[][..], |machine| &machine.macs);
        self.macs = nics::machine_macs(device, &self.nics, before);
        let is_taken = |mac: &mut Mac| *owners.entry(*mac).or_insert(device.id) != device.id;
        for mac in self.macs.extract_if(.., is_taken) {
            let subject = format!("{mac} of {}", device.title());
            report.left_out(&place_of(device), &subject, SHARED_MAC);
        }
    }

    fn machine(&self, report: &mut MigrationReport) -> Draft {
        let device = self.device;
        let description = Some(device.description.clone()).filter(|text| !text.is_empty());
        let mut draft = Draft::new(&self.name, description, &place_of(device));
        draft.machine.macs.clone_from(&self.macs);
        let slug = |link: &Option<Slug>| Some(link.as_ref()?.slug.clone());
        for (name, value) in [
            (SOURCE_ID_LABEL, Some(source_id(device))),
            ("site", Some(device.site.slug.clone())),
            ("location", slug(&device.location)),
            ("rack", device.rack.as_ref().map(|rack| rack.name.clone())),
            ("position", device.position.map(|unit| unit.to_string())),
            ("role", Some(device.role.slug.clone())),
            ("status", Some(device.status.value.clone())),
            ("tenant", slug(&device.tenant)),
            ("platform", slug(&device.platform)),
            ("device-type", Some(device.device_type.slug.clone())),
            ("serial", Some(device.serial.clone())),
            ("asset-tag", device.asset_tag.clone()),
        ] {
            draft.label(name, value.filter(|text| !text.is_empty()), report);
        }
        for tag in &device.tags {
            let name = format!("tag/{}", tag.slug);
            draft.label(&name, Some("true".to_owned()), report);
        }
        draft
    }
}
