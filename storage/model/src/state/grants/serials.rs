//! An installer gets the serials of its disks in place of their selectors. So if a disk is dead at the boot, the
//! installer stops, and does not take the next one that fits.

use serde_json::{Map, Value, json};

use crate::layout::{DiskSelector, StoragePlan};
use crate::state::table::State;
use crate::{Bootenv, Disk, INSTALL_DISK, Machine};

impl State {
    /// Replaces the selectors in the plan of a pending install, or else in its params, if Muster can tell its disks.
    pub fn name_disks_by_serial(
        &self,
        machine: &Machine,
        bootenv: &Bootenv,
        params: &mut Map<String, Value>,
        plan: Option<&mut StoragePlan>,
    ) {
        let install = self.active_install(machine.uuid);
        // Talos chooses by one exact name, and does not know the serials of SATA disks.
        if install.is_none_or(|install| install.bootenv != bootenv.name)
            || bootenv.final_file.is_some()
        {
            return;
        }
        let param = |name: &str| self.plain_param(Some(machine), name);
        let Some(disks) = self.certain_install_disks(machine, bootenv, param) else {
            return;
        };
        if let Some(plan) = plan {
            self.name_groups_by_serial(machine, plan);
        }
        // A site's own template may print a path as it is.
        let is_map = |value: &Value| value.is_object() || value[0].is_object();
        let takes_serials =
            self.is_like_built_in(bootenv) || param(INSTALL_DISK).is_some_and(is_map);
        if takes_serials && self.storage_plan(None, param, None).is_none() {
            let selectors = match (disks.os.as_slice(), param(INSTALL_DISK)) {
                ([only], given) if !given.is_some_and(Value::is_array) => by_serial(only),
                (all, _) => all.iter().map(|disk| by_serial(disk)).collect(),
            };
            params.insert(INSTALL_DISK.to_owned(), selectors);
        }
    }

    fn name_groups_by_serial(&self, machine: &Machine, plan: &mut StoragePlan) {
        let hardware = self.known_hardware(machine);
        let assigned = hardware.and_then(|hardware| plan.assign_disks(hardware).ok());
        for (group, found) in plan.groups.iter_mut().zip(assigned.into_iter().flatten()) {
            let Some(found) = found else { continue };
            let selector = |disk| DiskSelector {
                selector: by_serial(disk),
                count: 1,
            };
            group.selectors = found.disks.into_iter().map(selector).collect();
            group.takes_remaining = false;
        }
    }
}

fn by_serial(disk: &Disk) -> Value {
    json!({"serial": disk.serial})
}
