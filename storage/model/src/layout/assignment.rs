//! Which disks of a machine the groups of a plan get. The installer decides by `common/storage-disks.sh`; this says it
//! beforehand.

use serde_json::Value;

use super::{GroupPlan, StoragePlan};
use crate::records::ChooseDisks as _;
use crate::{Disk, DiskChoice, Hardware, InstallDisks};

/// The disks of a group.
#[derive(Clone, Debug)]
pub struct GroupDisks<'a> {
    /// In the order of its selectors.
    pub disks: Vec<&'a Disk>,
    /// What the smallest of them has for the volumes of the layout, in MiB.
    pub space: i64,
}

impl StoragePlan {
    /// The disks of each group, or None where only the installer can tell. The error says why it would stop.
    pub fn assign_disks<'a>(
        &self,
        hardware: &'a Hardware,
    ) -> Result<Vec<Option<GroupDisks<'a>>>, String> {
        let mut assigned = vec![None; self.groups.len()];
        let mut in_order = Vec::from_iter(self.groups.iter().zip(&mut assigned));
        in_order.sort_by_key(|(group, _)| group.takes_remaining);
        let (mut taken, mut are_all_known) = (Vec::<&Disk>::new(), true);
        for (group, found) in in_order {
            let of_group = |problem: String| {
                format!("group {} of its storage layout: {problem}", group.number)
            };
            if are_all_known || !group.takes_remaining {
                *found = disks_of(group, hardware, &taken).map_err(of_group)?;
            }
            are_all_known &= found.is_some();
            for disk in found.iter().flat_map(|found| &found.disks) {
                if is_among(disk, &taken) {
                    return Err(of_group(format!(
                        "{} is named twice, or by two paths",
                        disk.name
                    )));
                }
                taken.push(disk);
            }
        }
        Ok(assigned)
    }

    /// The disks of an install by this plan. None if only the installer can tell, or if it would stop.
    pub fn install_disks<'a>(&self, hardware: &'a Hardware) -> Option<InstallDisks<'a>> {
        let mut disks = InstallDisks::default();
        for (group, found) in self.groups.iter().zip(self.assign_disks(hardware).ok()?) {
            let role = match group {
                GroupPlan {
                    is_for_os: true, ..
                } => &mut disks.os,
                GroupPlan { keep: true, .. } => &mut disks.kept,
                _ => &mut disks.data,
            };
            role.extend(found?.disks);
        }
        Some(disks)
    }

    /// The disks that an install by this plan erases.
    pub fn erased_disks<'a>(&self, hardware: &'a Hardware) -> DiskChoice<'a> {
        let assigned = match self.assign_disks(hardware) {
            Ok(assigned) => assigned,
            Err(why) => return DiskChoice::Stops(why),
        };
        let erased = self
            .groups
            .iter()
            .zip(assigned)
            .filter(|(group, _)| !group.keep);
        let known: Option<Vec<_>> = erased.map(|(_, found)| Some(found?.disks)).collect();
        known.map_or(DiskChoice::Unknown, |disks| {
            DiskChoice::Erases(disks.concat())
        })
    }
}

fn is_among(disk: &Disk, disks: &[&Disk]) -> bool {
    disks
        .iter()
        .any(|other| other.name == disk.name || other.is_same_device(disk))
}

fn disks_of<'a>(
    group: &GroupPlan,
    hardware: &'a Hardware,
    taken: &[&Disk],
) -> Result<Option<GroupDisks<'a>>, String> {
    let mut disks = Vec::new();
    for chosen in &group.selectors {
        let selector = if group.takes_remaining {
            &Value::Null
        } else {
            &chosen.selector
        };
        let Some(mut fitting) = hardware.fitting(selector) else {
            return Ok(None);
        };
        fitting.retain(|disk| !(group.takes_remaining && is_among(disk, taken)));
        if fitting.len() < chosen.count && !hardware.driverless.is_empty() {
            return Ok(None);
        }
        if fitting.len() != chosen.count {
            let (found, wanted) = (fitting.len(), chosen.count);
            return Err(hardware.with_disks(if chosen.selector.is_null() {
                format!("it needs {wanted} of the machine's {found} disks, but neither `disks` nor param `install-disk` names any")
            } else if group.takes_remaining {
                format!("{found} disks remain, but its `count` is {wanted}")
            } else {
                format!("{} must fit {wanted} of the disks, but fits {found}", chosen.selector)
            }));
        }
        disks.extend(fitting);
    }
    let mut smallest = i64::MAX;
    for disk in &disks {
        disk.why_unusable().map_or(Ok(()), Err)?;
        if disk.mebibytes() < group.least_mib {
            return Err(format!(
                "{} has {} MiB, but the volumes need {} MiB on each disk",
                disk.name,
                disk.mebibytes(),
                group.least_mib
            ));
        }
        smallest = smallest.min(disk.mebibytes());
    }
    Ok(Some(GroupDisks {
        disks,
        space: smallest - group.reserved_mib,
    }))
}
