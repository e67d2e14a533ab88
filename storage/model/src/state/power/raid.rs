//! The rules for RAID volumes: which ones a machine should have, and what their deletion does to its disks.

use std::collections::BTreeSet;

use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::State;
use crate::{
    Disk, Feature, GrantedDisks, Machine, PowerOrder, RAID_PARAM, RaidChange, RaidVolume, Sha256,
};

use serde_json::json;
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

    /// The disks that a change with `may_erase` may delete. Only the BMC can tell which of them it does.
    ///
    /// A kept disk is not among them if the inventory has it, because `start_volume_loss` then refuses its deletion.
    pub(in crate::state) fn disks_open_to(
        &self,
        machine: &Machine,
        change: &RaidChange,
    ) -> GrantedDisks {
        let lifecycle = self.lifecycle(machine.uuid);
        let kept = lifecycle.disks.iter().filter(|(_, disk)| disk.is_kept);
        let kept = BTreeSet::from_iter(kept.map(|(serial, _)| serial.clone()));
        let built_in = self.hardware(machine.uuid).map(|hardware| {
            let disks = hardware.disks.iter().filter(|disk| disk.is_built_in());
            BTreeSet::from_iter(disks.map(|disk| disk.serial.clone()))
        });
        match built_in {
            Some(all)
                if !lifecycle.has_changed_volumes && !all.contains("") && kept.is_subset(&all) =>
            {
                GrantedDisks::Serials(&all - &kept)
            }
            _ => {
                let volumes = json!(change.volumes).to_string();
                GrantedDisks::ChosenByInstaller(Sha256::of(volumes.as_bytes()))
            }
        }
    }

    fn has_unnamed_data(&self, machine: Uuid) -> bool {
        let serials = self.disks_with_data(machine);
        self.writes_unseen(machine) && self.hardware(machine).is_none()
            || self.has_used_disks(machine)
                && (serials.is_empty() || serials.iter().any(String::is_empty))
    }

    /// Whether a holder or a diskless OS has the machine. Muster does not see which disks these write.
    fn writes_unseen(&self, machine: Uuid) -> bool {
        let pooled = self.pooled(machine);
        pooled.is_some_and(|pooled| pooled.is_held() && pooled.handover.is_none())
            || self.last_diskless_os(machine).is_some()
    }

    fn has_used_disks(&self, machine: Uuid) -> bool {
        self.lifecycle(machine)
            .all_disks()
            .any(|disk| disk.is_in_use())
    }

    /// The serials of the disks that had data at the last inventory, or may have got some from an OS since.
    fn disks_with_data(&self, machine: Uuid) -> Vec<String> {
        let lifecycle = match self.supports(Feature::DiskGrants) {
            true => self.lifecycle(machine).into_owned(),
            false => self.lifecycle_with_doubts(machine),
        };
        let hardware = self.hardware(machine);
        let is_installed = self.has_used_disks(machine);
        let is_unseen = self.writes_unseen(machine);
        let used = lifecycle.written_disks(hardware);
        let disks = hardware.into_iter().flat_map(|hardware| &hardware.disks);
        let with_data = disks
            .filter(|disk| !disk.blank || is_unseen || is_installed && used.contains(disk.key()));
        with_data.map(|disk| disk.serial.clone()).collect()
    }

    /// A change of volumes is about to be sent, so the inventory may no longer have all disks.
    pub(super) fn outdate_inventory(&mut self, machine: Uuid) {
        self.change_disks(machine, |lifecycle, hardware| {
            lifecycle.has_changed_volumes = hardware.is_some()
        });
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
        let at_risk = match known.len() == volumes.len() {
            true => known.clone(),
            false => Vec::from_iter(disks.iter().filter(|disk| disk.is_built_in()).map(serials)),
        };
        let owner = self.named_machine(machine)?;
        let obstacle = self
            .why_volumes_are_kept(owner, &at_risk)
            .or_else(|| self.why_release_needs_volumes(owner));
        if let Some(why) = obstacle {
            return Err(invalid(RAID_PARAM, &why));
        }
        let (now, has_grants) = (self.time(), self.supports(Feature::DiskGrants));
        self.begin_writing(machine, None);
        self.change_disks(machine, |lifecycle, _| {
            lifecycle.start_volume_loss(&at_risk, now);
            lifecycle.has_lost_volumes |= has_grants;
        });
        order.lost_disks.extend(known);
        order.lost_disks.sort();
        order.lost_disks.dedup();
        Ok(())
    }

    /// Why these disks must not be deleted: an install has kept one, or the next install would.
    fn why_volumes_are_kept(&self, machine: &Machine, serials: &[String]) -> Option<String> {
        let lifecycle = self.lifecycle(machine.uuid);
        let plan = self.storage_plan(None, |name| self.plain_param(Some(machine), name), None);
        let plan = plan
            .and_then(Result::ok)
            .filter(|plan| plan.groups.iter().any(|group| group.keep));
        let planned = plan
            .as_ref()
            .and_then(|plan| plan.install_disks(self.hardware(machine.uuid)?));
        // Without a record of single disks, only the layout tells what the last install has kept.
        let is_unrecorded = lifecycle.disk.is_in_use();
        let is_kept = |serial: &&String| {
            let mut to_keep = planned.iter().flat_map(|disks| &disks.kept);
            let has_data =
                to_keep.any(|disk| disk.serial == **serial && (!disk.blank || is_unrecorded));
            let was_kept = lifecycle
                .disks
                .get(*serial)
                .is_some_and(|disk| disk.is_kept);
            was_kept || has_data && !lifecycle.is_erased(serial)
        };
        match serials.iter().find(is_kept) {
            Some(kept) => Some(format!(
                "this may delete disk {kept}, which a storage layout keeps, so nothing was changed; erase that disk first"
            )),
            None => (plan.is_some() && planned.is_none() && is_unrecorded).then(|| {
                "Muster cannot tell which volume the storage layout keeps, so nothing was changed; boot the machine into \
                 `discovery` once, or take `keep` out of its layout"
                    .to_owned()
            }),
        }
    }

    /// A release erases volumes. The drives of a deleted one would keep the holder's data.
    fn why_release_needs_volumes(&self, machine: &Machine) -> Option<String> {
        self.pool_awaiting_erase(machine.uuid).map(|pool| {
            format!(
                "a deleted volume would leave the data of a holder on its drives, so nothing was changed; release the machine \
                 first, or run `muster pools patch {} -p 'allow_unerased_disks: true'`",
                pool.name
            )
        })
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
