//! A disk that a storage layout keeps must not pass its data on to the next holder. So a machine in a pool can keep only
//! disks that its release erases.

use crate::layout::{GroupDisks, GroupPlan, StoragePlan};
use crate::state::jobs::{ERASE_DISKS, serials_to_erase};
use crate::state::table::State;
use crate::{Job, Machine, MachinePool};

impl State {
    /// Says which kept group of a plan the release of this machine would not erase.
    pub(in crate::state) fn kept_beyond_release(
        &self,
        machine: &Machine,
        plan: &StoragePlan,
    ) -> Option<String> {
        self.pool_of_next_release(machine)?;
        let hardware = self.hardware(machine.uuid);
        let erased = serials_to_erase(self.param_of_release(machine, ERASE_DISKS), hardware);
        let assigned = hardware.and_then(|hardware| plan.assign_disks(hardware).ok());
        let mut assigned = assigned.into_iter().flatten();
        plan.groups.iter().find_map(|group| {
            let found = assigned.next().flatten();
            group.keep.then(|| why_not_erased(group, found, &erased))?
        })
    }

    /// The same for the machine's own layout, if this job is its release. It may have been installed before it was offered.
    pub(in crate::state) fn kept_beyond_job(&self, job: &Job, machine: &Machine) -> Option<String> {
        self.pooled(machine.uuid)
            .filter(|pooled| job.ordered_by == MachinePool::actor(&pooled.pool))?;
        let param = |name: &str| self.plain_param_without_claim(Some(machine), name);
        self.kept_beyond_release(machine, &self.valid_plan(param)?)
    }
}

fn why_not_erased(
    group: &GroupPlan,
    found: Option<GroupDisks<'_>>,
    erased: &[String],
) -> Option<String> {
    let number = group.number;
    let serials: Option<Vec<&str>> = match found {
        Some(found) => Some(
            found
                .disks
                .iter()
                .map(|disk| disk.serial.as_str())
                .collect(),
        ),
        None => group
            .selectors
            .iter()
            .map(|chosen| chosen.selector["serial"].as_str())
            .collect(),
    };
    let Some(serials) = serials else {
        return Some(format!(
            "a release to the pool must erase the disks that group {number} keeps, but they are not known; discover the \
             machine, or name them by serial"
        ));
    };
    let spared = serials
        .into_iter()
        .find(|serial| !erased.iter().any(|listed| listed == serial))?;
    Some(format!(
        "group {number} keeps the disk with the serial `{spared}`, which a release to the pool would not erase; list it \
         with the other disks in the machine's param `{ERASE_DISKS}`"
    ))
}
