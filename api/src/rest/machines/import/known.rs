//! Finds the machine that a row is about.

use std::collections::{BTreeMap, BTreeSet};

use muster_sheet::SheetEntry;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Bmc, Expected, Machine, Mark};

pub struct KnownMachines<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    /// By the serial in upper case. The nodes of one chassis can have the same.
    by_serial: BTreeMap<String, Vec<&'a Machine>>,
    /// By the address of the BMC.
    by_bmc: BTreeMap<&'a str, &'a Machine>,
}

impl<'a> KnownMachines<'a> {
    pub fn of(permissions: &'a Permissions, state: &'a State) -> Self {
        let mut by_serial = BTreeMap::<String, Vec<&Machine>>::new();
        let mut by_bmc = BTreeMap::new();
        for machine in state.all::<Machine>() {
            let inventory = state.inventory(machine.uuid);
            let reported = inventory.map(|it| &it.sighting.hardware.serial);
            let serials = reported
                .into_iter()
                .chain(machine.labels.get(Mark::SERIAL_LABEL));
            for serial in BTreeSet::from_iter(serials.map(|it| it.to_uppercase())) {
                by_serial.entry(serial).or_default().push(machine);
            }
            if let Some(bmc) = machine.bmc.as_ref().filter(|bmc| bmc.driver.is_none()) {
                by_bmc.insert(bmc.address.as_str(), machine);
            }
        }
        Self {
            permissions,
            state,
            by_serial,
            by_bmc,
        }
    }

    fn with_serial_of(&self, entry: &SheetEntry) -> &[&'a Machine] {
        let serial = entry.serial.as_deref().map(str::to_uppercase);
        let found = serial.and_then(|it| self.by_serial.get(&it));
        found.map(Vec::as_slice).unwrap_or_default()
    }

    fn may_read(&self, machine: &Machine) -> bool {
        self.permissions
            .may(Verb::Read, &AccessTarget::machine(machine))
    }

    /// Whether the serial of a row does not say which machine it is.
    pub fn is_shared(&self, entry: &SheetEntry) -> bool {
        entry.shares_serial
            || match self.with_serial_of(entry) {
                [] => false,
                [machine] => is_neighbour(entry, machine),
                _ => true,
            }
    }

    /// A known machine that has the serial of a row with a new name.
    pub fn twin_of(&self, entry: &SheetEntry) -> Option<String> {
        let is_new = self.state.get::<Machine>(entry.name.as_ref()?).is_none();
        let other = self.with_serial_of(entry).first()?;
        (is_new && self.may_read(other)).then(|| other.name.clone())
    }

    /// The stored machine, or else what the stored expected one becomes.
    pub fn find(&self, entry: &SheetEntry) -> Option<Machine> {
        let machine = match &entry.name {
            Some(name) => self.state.get::<Machine>(name),
            None => self.find_without_name(entry),
        };
        let expected = || match &entry.name {
            Some(name) => self.state.get::<Expected>(name),
            None if self.is_shared(entry) => None,
            None => self.state.expected(entry.serial.as_ref()?),
        };
        let found = machine
            .cloned()
            .or_else(|| expected().map(Expected::machine));
        found.filter(|it| self.may_read(it))
    }

    fn find_without_name(&self, entry: &SheetEntry) -> Option<&'a Machine> {
        let state = self.state;
        let by_mac = entry.macs.iter().find_map(|it| state.machine_with_mac(*it));
        let by_serial = self.with_serial_of(entry).first().copied();
        let place = entry.bmc.place();
        let by_bmc = place.as_deref().and_then(|it| self.by_bmc.get(it).copied());
        by_mac
            .or(by_serial.filter(|_| !self.is_shared(entry)))
            .or(by_bmc)
    }
}

/// A row with other NICs and another BMC than the machine with its serial is a further node of its chassis.
fn is_neighbour(entry: &SheetEntry, machine: &Machine) -> bool {
    let (Some(known), Some(address)) = (&machine.bmc, entry.bmc.place()) else {
        return false;
    };
    let said = Bmc {
        address,
        ..Bmc::default()
    };
    let shares_nic = entry.macs.iter().any(|mac| machine.macs.contains(mac));
    !entry.macs.is_empty() && !shares_nic && said.key() != known.key()
}
