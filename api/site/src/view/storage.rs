//! The storage plan of a machine as a tree like that of `lsblk`.

use muster_storage::model::layout::{
    GroupDisks, GroupPlan, PartitionPlan, PlannedSize, StoragePlan,
};
use muster_storage::model::{Disk, DiskChoice, Hardware, Inventory, Machine};
use muster_storage::{State, Timestamp};
use muster_types::storage::{DiskAction, MachineStorage, StorageDevice};

use super::disk_words;

const NO_LAYOUT: &str = "Param `install-storage` has no layout, so the installer divides the disks as `install-layout` or its hook says.";
const NOT_DISCOVERED: &str =
    "The disks of this machine are not discovered, so the installer chooses and checks them.";
const ONLY_INSTALLER_KNOWS: &str = "Only the installer can tell which disks it takes.";

/// A selector is shown for each of its disks.
const SELECTOR_CHARS_MAX: usize = 200;

/// What the next install does with the disks of a machine. `pending_bootenv` is that of its first pending install.
pub fn storage(
    state: &State,
    machine: &Machine,
    pending_bootenv: Option<&str>,
    has_passphrase: bool,
    now: Timestamp,
) -> MachineStorage {
    if let Some(shown) = of_lapsed_install(state, machine, now) {
        return shown;
    }
    let hardware = state.hardware(machine.uuid);
    let last_bootenv = state
        .install(machine.uuid)
        .map_or(state.bootenv_of(machine), |install| {
            install.bootenv.as_str()
        });
    let bootenv = pending_bootenv.unwrap_or(last_bootenv);
    let is_pending = pending_bootenv.is_some() || state.active_install(machine.uuid).is_some();
    let param = |name: &str| state.plain_param(Some(machine), name);
    let mut shown = MachineStorage {
        machine: machine.name.clone(),
        ..MachineStorage::default()
    };
    let medium = state.medium_of(bootenv, Some(machine));
    let ignores_layout = state
        .bootenv(bootenv)
        .and_then(|bootenv| state.takes_layout(machine, bootenv))
        == Some(false);
    let plan = state.storage_plan(Some(machine), param, medium);
    match plan.map(|plan| plan.and_then(StoragePlan::within_limits)) {
        Some(Ok(_)) if ignores_layout && is_pending => {
            shown
                .problems
                .push(format!("bootenv `{bootenv}` takes no storage layout"));
        }
        Some(Ok(plan)) => {
            if ignores_layout {
                shown.notes.push(format!("Its last bootenv `{bootenv}` takes no storage layout, so this plan needs another one."));
            }
            if state
                .bootenv(bootenv)
                .is_some_and(|known| state.may_ignore_layout(known))
            {
                shown.notes.push(format!(
                    "Its bootenv `{bootenv}` does not say whether it follows this plan."
                ));
            }
            add_plan(&mut shown, &plan, hardware, has_passphrase);
        }
        Some(Err(problems)) => shown.problems = problems,
        None => {
            shown.notes.push(NO_LAYOUT.to_owned());
            if let Some(hardware) = hardware {
                let choice = state.disks_without_layout(param, hardware);
                add_choice(&mut shown, hardware, choice);
            }
        }
    }
    match state.inventory(machine.uuid) {
        Some(inventory) => describe_kept_disks(&mut shown, state, inventory, now),
        None => shown.notes.push(NOT_DISCOVERED.to_owned()),
    }
    shown
}

/// An install whose grant has lapsed takes no disk, whatever the params say now.
fn of_lapsed_install(state: &State, machine: &Machine, now: Timestamp) -> Option<MachineStorage> {
    let install = state
        .active_install(machine.uuid)
        .filter(|install| !install.is_suspended())?;
    let lapse = super::lapse(&state.lapse_of_install(install, now)?);
    // An installer that has started may have written already.
    let action = match install.started {
        true => DiskAction::Unknown,
        false => DiskAction::Ignore,
    };
    let hardware = state.hardware(machine.uuid);
    let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
    Some(MachineStorage {
        machine: machine.name.clone(),
        devices: disks.map(|disk| known_disk(disk, action.clone())).collect(),
        notes: vec![format!("Its pending install will be cancelled: {lapse}.")],
        ..MachineStorage::default()
    })
}

/// A kept disk is formatted if it is empty, so people need to know what is on it.
fn describe_kept_disks(
    shown: &mut MachineStorage,
    state: &State,
    inventory: &Inventory,
    now: Timestamp,
) {
    let disks = &inventory.sighting.hardware.disks;
    let kept = shown
        .devices
        .iter_mut()
        .filter(|device| device.action == Some(DiskAction::Keep));
    for device in kept {
        if let Some(disk) = disks.iter().find(|disk| disk.name == device.name) {
            let mut facts = disk.labels();
            facts.push(disk_words::data_on(state, inventory, disk, now));
            device.description = Some(facts.join(", "));
        }
    }
}

fn add_choice(shown: &mut MachineStorage, hardware: &Hardware, choice: DiskChoice<'_>) {
    let action = |disk: &Disk| match &choice {
        DiskChoice::Erases(erased) if erased.contains(&disk) => DiskAction::Erase,
        DiskChoice::Erases(_) => DiskAction::Ignore,
        DiskChoice::Stops(_) | DiskChoice::Unknown => DiskAction::Unknown,
    };
    shown.devices.extend(
        hardware
            .disks
            .iter()
            .map(|disk| known_disk(disk, action(disk))),
    );
    match choice {
        DiskChoice::Stops(why) => shown.problems.push(why),
        DiskChoice::Unknown => shown.notes.push(ONLY_INSTALLER_KNOWS.to_owned()),
        DiskChoice::Erases(_) => {}
    }
}

fn add_plan(
    shown: &mut MachineStorage,
    plan: &StoragePlan,
    hardware: Option<&Hardware>,
    has_passphrase: bool,
) {
    let assigned = match hardware.map(|hardware| plan.assign_disks(hardware)) {
        Some(Ok(assigned)) => {
            if assigned.iter().any(Option::is_none) {
                shown.notes.push(ONLY_INSTALLER_KNOWS.to_owned());
            }
            assigned
        }
        unassigned => {
            shown.problems.extend(unassigned.and_then(Result::err));
            vec![None; plan.groups.len()]
        }
    };
    for (group, found) in plan.groups.iter().zip(&assigned) {
        let tree = GroupTree {
            group,
            found: found.as_ref(),
            has_passphrase,
        };
        shown.devices.extend(tree.devices());
    }
    if !has_passphrase && plan.groups.iter().any(|group| group.needs_passphrase) {
        shown.problems.push(
            "the layout has `encrypt: true`, but param `install-passphrase` is not set".to_owned(),
        );
    }
    shown.problems.extend(plan.errors.iter().cloned());
    shown.notes.extend(
        plan.warnings
            .iter()
            .map(|warning| format!("In the layout, {warning}.")),
    );
    let named: Vec<&Disk> = assigned
        .iter()
        .flatten()
        .flat_map(|found| found.disks.clone())
        .collect();
    let action = if assigned.iter().all(Option::is_some) {
        DiskAction::Ignore
    } else {
        DiskAction::Unknown
    };
    let others = hardware
        .into_iter()
        .flat_map(|hardware| &hardware.disks)
        .filter(|disk| !named.contains(disk));
    shown
        .devices
        .extend(others.map(|disk| known_disk(disk, action.clone())));
}

fn device(depth: u32, name: &str, device_type: &str, size_mib: Option<i64>) -> StorageDevice {
    StorageDevice {
        depth,
        name: name.to_owned(),
        device_type: device_type.to_owned(),
        size_mib: size_mib.and_then(|size| size.try_into().ok()),
        ..StorageDevice::default()
    }
}

fn known_disk(disk: &Disk, action: DiskAction) -> StorageDevice {
    let mut facts = disk.labels();
    if action == DiskAction::Keep && disk.blank {
        facts.push("blank when discovered".to_owned());
    }
    StorageDevice {
        action: Some(action),
        about: (!facts.is_empty()).then(|| facts.join(", ")),
        description: (!facts.is_empty()).then(|| facts.join(", ")),
        ..device(0, &disk.name, "disk", Some(disk.mebibytes()))
    }
}

struct GroupTree<'a> {
    group: &'a GroupPlan,
    found: Option<&'a GroupDisks<'a>>,
    has_passphrase: bool,
}

impl GroupTree<'_> {
    /// What is built on an array is shown only below the first of its disks.
    fn devices(&self) -> Vec<StorageDevice> {
        let mut devices = Vec::new();
        for (position, disk) in self.disks().into_iter().enumerate() {
            let ends_in_digit = disk.name.ends_with(|sign: char| sign.is_ascii_digit());
            let prefix = format!("{}{}", disk.name, if ends_in_digit { "p" } else { "" });
            devices.push(disk);
            for partition in &self.group.partitions {
                let name = format!("{prefix}{}", partition.number);
                devices.push(device(1, &name, "part", self.size(partition.size)));
                self.add_stack(&mut devices, partition, position == 0);
            }
        }
        devices
    }

    fn disks(&self) -> Vec<StorageDevice> {
        let action = if self.group.keep {
            DiskAction::Keep
        } else {
            DiskAction::Erase
        };
        if let Some(found) = self.found {
            return found
                .disks
                .iter()
                .map(|disk| known_disk(disk, action.clone()))
                .collect();
        }
        let selectors = self
            .group
            .selectors
            .iter()
            .flat_map(|chosen| std::iter::repeat_n(&chosen.selector, chosen.count));
        let disks = self
            .group
            .disks
            .iter()
            .zip(selectors)
            .map(|(number, selector)| StorageDevice {
                action: Some(action.clone()),
                about: Some(if selector.is_null() {
                    "the only disk".to_owned()
                } else {
                    selector
                        .to_string()
                        .chars()
                        .take(SELECTOR_CHARS_MAX)
                        .collect()
                }),
                description: Some(
                    disk_words::selector(selector)
                        .chars()
                        .take(SELECTOR_CHARS_MAX)
                        .collect(),
                ),
                ..device(0, &format!("disk{number}"), "disk", None)
            });
        disks.collect()
    }

    fn size(&self, size: PlannedSize) -> Option<i64> {
        let space = self
            .found
            .map(|found| found.space)
            .or((size.percent == 0).then_some(0));
        space.map(|space| size.in_space(space))
    }

    /// Adds what is built on a partition, which is the last of `devices`.
    fn add_stack(
        &self,
        devices: &mut Vec<StorageDevice>,
        partition: &PartitionPlan,
        is_whole: bool,
    ) {
        let data_disks = partition
            .raid
            .and_then(|level| level.data_disks(self.group.disks.len()))
            .unwrap_or(1);
        let size = self
            .size(partition.size)
            .map(|size| size * data_disks as i64);
        let mut depth = 1;
        if let Some(level) = partition.raid {
            depth += 1;
            devices.push(device(
                depth,
                &format!("md/{}", partition.array_name),
                level.name(),
                size,
            ));
        }
        if !is_whole {
            return;
        }
        if partition.may_encrypt && self.has_passphrase {
            depth += 1;
            devices.push(device(
                depth,
                &format!("{}_crypt", partition.name),
                "crypt",
                size,
            ));
        }
        for volume in &partition.volumes {
            if partition.is_lvm {
                devices.push(device(
                    depth + 1,
                    &volume.name,
                    "lvm",
                    self.size(volume.size),
                ));
            }
            if let Some(formatted) = devices.last_mut() {
                formatted.file_system = Some(volume.fs.name().to_owned());
                formatted.mount.clone_from(&volume.mount);
            }
        }
    }
}
