//! The single disks of the real machines: whose data each one has, and the steps that choose other disks or MACs.
//!
//! This record follows from what installers and erases really do with the params. It never asks the cluster.

use std::collections::BTreeMap;

use muster_model::state::{BootClient, BootTarget, MachineStatus, StateRow};
use muster_model::{Command, DiscoveryReport, Disk, PoolPhase};
use serde_json::{Value, json};
use uuid::Uuid;

use super::generator::Generator;
use super::oracle::{Intent, User};
use super::{History, MACHINES, Mutant, OPERATOR};
use crate::machines::{disk, mac, server_with};

/// Each machine has two built-in disks, one on a SAN and one on USB. Its number follows these in their serials.
pub const KINDS: [&str; 4] = ["DISK", "DATA", "SAN", "USB"];

/// Only an installer can follow this path. It leads to the SAN disk.
const SAN_PATH: &str = "/dev/disk/by-path/fc-0";

/// What the cluster must know of a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drive {
    user: User,
    /// The bootenv of its OS, while that is whole.
    os: Option<String>,
}

/// By serial. A disk without an entry is blank, or the cluster cannot know what it has.
pub type Drives = BTreeMap<String, Drive>;

pub fn serial(kind: &str, number: usize) -> String {
    format!("{kind}{}", number + 1)
}

pub fn report_of(number: usize, is_blank: bool) -> DiscoveryReport {
    server_with(number as u16 + 1, |hardware| {
        let disks = KINDS
            .iter()
            .zip(["sda", "sdb", "sdc", "sdd"])
            .map(|(kind, name)| Disk {
                remote: *kind == "SAN",
                removable: *kind == "USB",
                blank: is_blank,
                ..disk(name, 480, &serial(kind, number))
            });
        hardware.disks = disks.collect();
    })
}

impl History {
    /// Sets one of the params that choose disks.
    pub fn choose_disks(&mut self, number: usize, machine: Uuid) {
        let [one, other] = [0; 2].map(|_| serial(self.chance.of(&KINDS), number));
        let all = KINDS.map(|kind| serial(kind, number));
        let layout = json!([
            {"volumes": [{"mount": "/"}]},
            {"disks": {"serial": serial("DATA", number)}, "keep": self.one_in(2), "volumes": [{"mount": "/data"}]},
        ]);
        let (name, value) = self.chance.of(&[
            ("install-disk", json!({"serial": one})),
            ("install-disk", json!({"serial": one})),
            ("install-disk", json!(SAN_PATH)),
            ("erase-disks", json!([one, other])),
            ("erase-disks", json!(all)),
            ("erase-disks", json!(all)),
            ("erase-disks", Value::Null),
            ("install-storage", layout),
            ("install-storage", Value::Null),
        ]);
        let mut object = self.object(machine);
        object.params.insert(name.to_owned(), value);
        object.params.retain(|_, value| !value.is_null());
        let command = self
            .world
            .changed(&object.name, json!({"params": object.params}));
        self.request(OPERATOR, command, Intent::Harmless, &[machine]);
    }

    /// An installer writes to the disks that the machine's params name. That of `rpm` always takes the SAN disk.
    pub fn write_drives(&mut self, machine: Uuid, bootenv: &str, has_succeeded: bool) {
        let (number, mut params) = (
            self.number_of(machine).unwrap(),
            self.object(machine).params,
        );
        if bootenv == "rpm" {
            params = [("install-disk".to_owned(), json!(SAN_PATH))].into();
        }
        let os = has_succeeded.then_some(bootenv);
        let os_disk = match params.get("install-disk") {
            Some(path) if path == SAN_PATH => serial("SAN", number),
            Some(selector) => selector["serial"].as_str().unwrap().to_owned(),
            // Among several disks it stops.
            None => return,
        };
        let data = params.get("install-storage").map(|layout| &layout[1]);
        // A kept disk gets data only from an OS that runs.
        let data = data.filter(|group| os.is_some() || group["keep"] == false);
        let user = self.holder_of(machine).unwrap_or(OPERATOR);
        let drives = &mut self.servers[number].drives;
        drives.values_mut().for_each(|drive| drive.os = None);
        drives.extend(data.map(|_| (serial("DATA", number), Drive { user, os: None })));
        // Neither the params nor an inventory tell the cluster that this disk exists.
        let is_hidden =
            params["install-disk"] == SAN_PATH && self.world.state.hardware(machine).is_none();
        if is_hidden {
            return;
        }
        drives.insert(
            os_disk,
            Drive {
                user,
                os: os.map(str::to_owned),
            },
        );
    }

    pub fn has_os(&self, number: usize, bootenv: &str) -> bool {
        self.servers[number]
            .drives
            .values()
            .any(|drive| drive.os.as_deref() == Some(bootenv))
    }

    /// An operator swaps the MACs of two machines by mistake, and takes that back after one boot.
    pub fn swap_macs(&mut self, number: usize, machine: Uuid) -> Result<(), String> {
        let Some(other) = self.object_of((number + 1) % MACHINES).cloned() else {
            return Ok(());
        };
        let (own, before) = (self.object(machine), self.world.state.clone());
        if self.mutant == Some(Mutant::SwapIgnoresOs) {
            self.edit_rows(|row| Some(row).filter(|row| !matches!(row, StateRow::Lifecycle(_))));
        }
        let swap = Command::Many(vec![
            self.world.changed(&own.name, json!({"macs": other.macs})),
            self.world.changed(&other.name, json!({"macs": own.macs})),
        ]);
        let client = BootClient {
            mac: mac(number as u16 + 1),
        };
        let installs = self.commit(swap)
            && matches!(
                self.world.state.boot_plan(&client).target,
                BootTarget::Install { .. }
            );
        self.world.state = before;
        if installs
            && self.servers[number]
                .drives
                .values()
                .any(|drive| drive.os.is_some())
        {
            return Err(format!(
                "a swap of MACs gives the OS of {} to the installer of {}",
                own.name, other.name
            ));
        }
        Ok(())
    }

    /// Compares what the cluster says of a machine with its disks.
    pub fn check_drives(&mut self, number: usize) -> Result<(), String> {
        let Some(machine) = self.object_of(number).cloned() else {
            return Ok(());
        };
        let (state, server) = (&self.world.state, &mut self.servers[number]);
        let phase = state.pooled(machine.uuid).map(|pooled| pooled.phase);
        let was_releasing = std::mem::replace(
            &mut server.is_releasing,
            matches!(phase, Some(PoolPhase::Releasing | PoolPhase::Failed)),
        );
        let is_freed = was_releasing && phase == Some(PoolPhase::Free);
        if was_releasing && !server.is_releasing && self.hands_on {
            server.drives.clear();
            server.scratch_of = None;
        }
        if let Some(user) = server.scratch_of.filter(|_| is_freed) {
            return Err(format!(
                "{} is free with what the diskless OS of {user} has written",
                machine.name
            ));
        }
        for (serial, Drive { user, os }) in &server.drives {
            if is_freed {
                return Err(format!(
                    "{} is free with the data of {user} on {serial}",
                    machine.name
                ));
            }
            if state.machine_status(&machine).0 == MachineStatus::Erased {
                return Err(format!(
                    "{} is called erased with the data of {user} on {serial}",
                    machine.name
                ));
            }
            let lifecycle = state.lifecycle(machine.uuid);
            if os.is_some()
                && !lifecycle
                    .all_disks()
                    .any(|disk| disk.last_os() == os.as_deref())
            {
                return Err(format!("{serial} has {os:?}, but {lifecycle:?} is stored"));
            }
        }
        Ok(())
    }
}
