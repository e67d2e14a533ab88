//! The rules for RAID volumes: which ones a machine should have, and what their deletion does to its disks.

use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::State;
use crate::{Disk, Machine, PowerOrder, RAID_PARAM, RaidChange, RaidVolume};

use uuid::Uuid;

impl State {
    /// The volumes that a machine should have. None if its param says nothing.
    pub fn wanted_volumes(&self, machine: &Machine) -> Result<Option<Vec<RaidVolume>>, Rejection> {
        let value = self.hardware_param(
            machine,
            RAID_PARAM,
            "is a secure param, which Muster does not read for this",
        )?;
        let volumes = value.map(RaidVolume::read_all).transpose();
        volumes.map_err(|why| invalid(RAID_PARAM, &why))
    }

    /// The request that gives a machine its volumes.
    pub fn raid_change(&self, machine: &Machine, may_erase: bool) -> Result<RaidChange, Rejection> {
        let volumes = self.wanted_volumes(machine)?.ok_or_else(|| {
            Rejection::Conflict(format!(
                "machine `{}` has no wanted RAID volumes; set the param `{RAID_PARAM}` in one of its profiles",
                machine.name
            ))
        })?;
        Ok(RaidChange {
            volumes,
            may_erase,
            disks_with_data: self.disks_with_data(machine.uuid),
            has_unnamed_data: self.has_unnamed_data(machine.uuid),
        })
    }

    fn has_unnamed_data(&self, machine: Uuid) -> bool {
        let serials = self.disks_with_data(machine);
        self.lifecycle(machine)
            .all_disks()
            .any(|disk| disk.is_in_use())
            && (serials.is_empty() || serials.iter().any(String::is_empty))
    }

    /// The serials of the disks that had data at the last inventory, or may have got some from an install since.
    fn disks_with_data(&self, machine: Uuid) -> Vec<String> {
        let (lifecycle, hardware) = (self.lifecycle(machine), self.hardware(machine));
        let is_installed = lifecycle.all_disks().any(|disk| disk.is_in_use());
        let used = lifecycle.used_disks(hardware, &[]);
        let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        let with_data =
            disks.filter(|disk| !disk.blank || is_installed && used.contains(disk.key()));
        with_data.map(|disk| disk.serial.clone()).collect()
    }

    /// Volumes are about to be deleted. One that the inventory does not show may be any disk.
    pub(super) fn start_volume_loss(
        &mut self,
        machine: Uuid,
        order: &mut PowerOrder,
        volumes: &[Vec<String>],
    ) -> Result<(), Rejection> {
        let disks = self
            .hardware(machine)
            .map_or(&[][..], |hardware| &hardware.disks);
        let disk_of = |ids: &Vec<String>| {
            disks
                .iter()
                .find(|disk| ids.iter().any(|id| is_called(disk, id)))
        };
        let serials = |disk: &Disk| disk.serial.clone();
        let known = Vec::from_iter(volumes.iter().filter_map(disk_of).map(serials));
        let doubted = match known.len() == volumes.len() {
            true => known.clone(),
            false => Vec::from_iter(disks.iter().filter(|disk| disk.is_built_in()).map(serials)),
        };
        let lifecycle = self.lifecycle(machine);
        let is_kept = |serial: &&String| {
            lifecycle
                .disks
                .get(*serial)
                .is_some_and(|disk| disk.is_kept)
        };
        if let Some(kept) = doubted.iter().find(is_kept) {
            let why = format!(
                "this may delete disk {kept}, which the storage layout keeps, so nothing was changed; erase that disk first"
            );
            return Err(invalid(RAID_PARAM, &why));
        }
        let now = self.time();
        self.change_disks(machine, |lifecycle, _| {
            lifecycle.doubt_volumes(&doubted, now)
        });
        order.lost_disks.extend(known);
        order.lost_disks.sort();
        order.lost_disks.dedup();
        Ok(())
    }

    /// The volumes of these disks are gone.
    pub(super) fn finish_volume_loss(&mut self, machine: Uuid, serials: &[String]) {
        if !serials.is_empty() {
            self.change_disks(machine, |lifecycle, hardware| {
                lifecycle.lose_volumes(serials, hardware)
            });
        }
    }
}

/// Whether a disk has this serial or WWN. Linux puts `0x`, `naa.` or `eui.` before a WWN.
fn is_called(disk: &Disk, id: &str) -> bool {
    let wwn = disk.wwn.rsplit(['x', '.']).next().unwrap_or_default();
    !id.is_empty()
        && [wwn, disk.serial.as_str()]
            .iter()
            .any(|own| own.eq_ignore_ascii_case(id))
}
