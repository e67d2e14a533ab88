//! The disks of machines before schema 9. Schema 8 has one state for all disks of a machine, and earlier ones have none.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use crate::state::row::{RowKey, StateRow};
use crate::state::table::State;
use crate::{
    DiskContents, DiskState, Environment, InstallPhase, Job, Lifecycle, Run, StepOutcome,
    TimelineStep,
};

impl State {
    /// Moves each OS to the disks that the params and the inventory give, and tells the open jobs which of their tasks erase.
    pub(super) fn name_disks(&mut self) {
        for machine in Vec::from_iter(self.lifecycles.present.keys().copied()) {
            let mut lifecycle = self.lifecycle(machine).into_owned();
            self.name_os_disks(&mut lifecycle);
            if self
                .install(machine)
                .is_none_or(|install| install.phase != InstallPhase::Cancelled)
            {
                lifecycle.allow_writes();
            }
            self.change_disks(machine, |stored, _| *stored = lifecycle);
        }
        let open = self
            .all_jobs()
            .filter(|(job, _)| self.runs(job.id).any(|run| run.phase.is_open()));
        for mut job in Vec::from_iter(open.map(|(job, _)| Job::clone(job))) {
            self.settle_erasing_tasks(&mut job);
            self.put(RowKey::Job(job.id), Some(StateRow::Job(Arc::new(job))));
        }
    }

    fn name_os_disks(&self, lifecycle: &mut Lifecycle) {
        let uuid = lifecycle.machine;
        // A release has deleted the install, and the params of the claim that chose its disks.
        let is_released = self.pooled(uuid).is_some() && self.install(uuid).is_none();
        let is_installing = self
            .active_install(uuid)
            .is_some_and(|install| install.started);
        let bootenv = lifecycle
            .disk
            .bootenv
            .as_ref()
            .filter(|_| is_installing || !is_released && lifecycle.disk.os().is_some());
        let machine = self.machine_with_uuid(uuid);
        let Some(mut targets) = machine
            .zip(bootenv)
            .and_then(|(machine, bootenv)| self.present_install_disks(machine, bootenv))
        else {
            return;
        };
        // Only the end of a running install marks the kept disks.
        if is_installing {
            targets.kept.clear();
        }
        let os = std::mem::take(&mut lifecycle.disk);
        lifecycle.finish_install(Some(&targets), &os);
    }

    /// Whether a step is known to erase the OS disk. A task that `destroys` may also format only a data disk.
    fn erases_os_by_schema_8(&self, job: &Job, run: &Run, step: usize) -> bool {
        let Some(task) = job
            .task(step)
            .filter(|task| task.destroys && !run.delegates.contains_key(&step))
        else {
            return false;
        };
        let is_release = self
            .pooled(run.machine)
            .is_some_and(|pooled| pooled.job == Some(job.id) && !pooled.is_held());
        let has_all_disks = self.inventory(run.machine).is_some_and(|inventory| {
            let mut disks = inventory.sighting.hardware.disks.iter();
            disks.all(|disk| !disk.is_built_in() || run.disks.contains(&disk.serial))
        });
        // A release that has installed an OS does not erase that again.
        is_release && self.install(run.machine).is_none()
            || has_all_disks
                && task.runs_in == Some(Environment::Memory)
                && task.script.contains("job.disks")
    }

    fn set_disk(&mut self, machine: Uuid, mut disk: DiskState) {
        let known = self.lifecycle(machine).into_owned();
        if disk.contents == DiskContents::PartlyWritten {
            disk.former_os = known.disk.last_os().map(str::to_owned);
        }
        // For an install from before schema 8, the param as it is now is the best guess.
        disk.has_static_addresses = disk.contents == DiskContents::Os
            && self
                .machine_with_uuid(machine)
                .is_some_and(|machine| self.installs_static_addresses(machine));
        self.put_lifecycle(Lifecycle { disk, ..known });
    }

    /// Stores what the installs and the jobs of an older schema tell.
    pub(super) fn derive_disks(&mut self) {
        let installed = self
            .installs
            .keys()
            .filter_map(|machine| Some((*machine, self.disk_from_installs(*machine)?)));
        let erased = self.all_jobs().flat_map(|(job, _)| {
            self.runs(job.id)
                .filter_map(|run| Some((run.machine, self.disk_from_run(job, run)?)))
        });
        let mut known = Vec::from_iter(erased.chain(installed));
        known.sort_by_key(|(_, disk)| disk.since);
        for (machine, disk) in BTreeMap::from_iter(known) {
            self.set_disk(machine, disk);
        }
    }

    /// What the last erase of a run has left, unless an install has come since.
    fn disk_from_run(&self, job: &Job, run: &Run) -> Option<DiskState> {
        let mut results = run.results.iter().rev();
        let erase = results.find(|result| {
            result.outcome == StepOutcome::Done && self.erases_os_by_schema_8(job, run, result.step)
        })?;
        // A later claim may have had an install, which its release has deleted.
        let is_last = self.tenancy(run.machine) < erase.start;
        is_last.then(|| DiskState::new(DiskContents::Erased, None, erase.ended_at))
    }

    /// What the last install has left. If that has not started, the timeline may still have the one before.
    fn disk_from_installs(&self, machine: Uuid) -> Option<DiskState> {
        let install = self.install(machine)?;
        let contents = match install.phase {
            InstallPhase::Installed | InstallPhase::Unconfirmed => DiskContents::Os,
            InstallPhase::Failed => DiskContents::PartlyWritten,
            _ if install.started || install.attempt > 1 => DiskContents::PartlyWritten,
            _ => return self.disk_from_timeline(machine),
        };
        let at = install
            .ended
            .as_ref()
            .map_or(install.ordered_at, |ended| ended.at);
        Some(DiskState::new(contents, Some(&install.bootenv), at))
    }

    fn disk_from_timeline(&self, machine: Uuid) -> Option<DiskState> {
        let (mut installer, mut disk) = (None, None);
        for fact in &self.timeline(machine)?.facts {
            let contents = match &fact.step {
                TimelineStep::Script { boots, attempt, .. } => {
                    installer = attempt.map(|_| boots.as_str());
                    continue;
                }
                TimelineStep::Install {
                    phase: InstallPhase::Installed | InstallPhase::Unconfirmed,
                    ..
                } => DiskContents::Os,
                TimelineStep::Kernel { .. }
                | TimelineStep::Install {
                    phase: InstallPhase::Failed,
                    ..
                } => DiskContents::PartlyWritten,
                _ => continue,
            };
            if installer.is_some() {
                disk = Some(DiskState::new(contents, installer, fact.at));
            }
        }
        disk
    }
}
