//! What is on the OS disk of a machine. In doubt an OS counts as still there, because a bulk install skips it then.

use std::collections::BTreeMap;

use uuid::Uuid;

use crate::state::table::State;
use crate::{
    DiskContents, DiskState, Environment, Feature, Install, InstallPhase, Job, Lifecycle, Pooled,
    Run, Step, StepOutcome, Timestamp,
};

impl State {
    /// Why a bulk install with this bootenv skips a machine. A repeated request must not erase what it has installed.
    pub fn why_install_skips(
        &self,
        machine: Uuid,
        bootenv: &str,
        reinstall: bool,
    ) -> Option<&'static str> {
        // A new install takes the place of a suspended one, and is refused for any other.
        let install = self
            .active_install(machine)
            .filter(|install| install.bootenv == bootenv || !install.is_suspended());
        match install {
            Some(install) if install.bootenv != bootenv => None,
            // The old cluster may have finished it.
            Some(install) if install.is_suspended() => {
                (!reinstall).then_some("its install is from before a restore")
            }
            Some(_) => Some("this install is already requested"),
            None if reinstall => None,
            None => match self.lifecycle(machine).disk {
                disk if disk.os() == Some(bootenv) => Some("it already has this OS"),
                DiskState {
                    bootenv: None,
                    former_os: Some(os),
                    ..
                } if os == bootenv => {
                    Some("it may still have this OS, because its erase has not succeeded")
                }
                _ => None,
            },
        }
    }

    /// An installer has started, or has reported.
    pub(in crate::state) fn note_install(&mut self, install: &Install, contents: DiskContents) {
        self.set_disk(
            install.machine,
            written(contents, Some(&install.bootenv), self.time()),
        );
    }

    /// The script of a step has started, or has succeeded.
    pub(in crate::state) fn note_script(&mut self, job: &Job, run: &Run, contents: DiskContents) {
        if self.erases_os(job, run, run.step) {
            self.set_disk(run.machine, written(contents, None, self.time()));
        }
    }

    /// A release has succeeded. Its workflow may have erased the disk by a task that does not say so.
    pub(in crate::state) fn note_release(&mut self, pooled: &Pooled) {
        // The start of the release has deleted the holder's install.
        if self.install(pooled.machine).is_none()
            && self.lifecycle(pooled.machine).disk.bootenv.is_some()
        {
            self.set_disk(pooled.machine, DiskState::default());
        }
    }

    /// Whether a step is known to erase the OS disk. A task that `destroys` may also format only a data disk.
    pub fn erases_os(&self, job: &Job, run: &Run, step: usize) -> bool {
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
            disks.all(|disk| disk.removable || disk.remote || run.disks.contains(&disk.serial))
        });
        // A release that has installed an OS does not erase that again.
        is_release && self.install(run.machine).is_none()
            || has_all_disks
                && task.runs_in == Some(Environment::Memory)
                && task.script.contains("job.disks")
    }

    fn set_disk(&mut self, machine: Uuid, mut disk: DiskState) {
        if !self.supports(Feature::Lifecycle) {
            return;
        }
        let known = self.lifecycle(machine);
        if disk.contents == DiskContents::PartlyWritten {
            disk.former_os = known.disk.os().map(str::to_owned).or(known.disk.former_os);
        }
        // For an install from before schema 8, the param as it is now is the best guess.
        disk.has_static_addresses = disk.contents == DiskContents::Os
            && self
                .machine_with_uuid(machine)
                .is_some_and(|machine| self.installs_static_addresses(machine));
        self.put_lifecycle(Lifecycle { disk, ..known });
    }

    /// Stores what the installs and the jobs of an older schema tell.
    pub(in crate::state) fn derive_disks(&mut self) {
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
            result.outcome == StepOutcome::Done && self.erases_os(job, run, result.step)
        })?;
        // A later claim may have had an install, which its release has deleted.
        let is_last = self.tenancy(run.machine) < erase.start;
        is_last.then(|| written(DiskContents::Erased, None, erase.ended_at))
    }

    /// What the last install has left. If that has not started, the timeline may still have the one before.
    pub(super) fn disk_from_installs(&self, machine: Uuid) -> Option<DiskState> {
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
        Some(written(contents, Some(&install.bootenv), at))
    }

    fn disk_from_timeline(&self, machine: Uuid) -> Option<DiskState> {
        let (mut installer, mut disk) = (None, None);
        for fact in &self.timeline(machine)?.facts {
            let contents = match &fact.step {
                Step::Script { boots, attempt, .. } => {
                    installer = attempt.map(|_| boots.as_str());
                    continue;
                }
                Step::Install {
                    phase: InstallPhase::Installed | InstallPhase::Unconfirmed,
                    ..
                } => DiskContents::Os,
                Step::Kernel { .. }
                | Step::Install {
                    phase: InstallPhase::Failed,
                    ..
                } => DiskContents::PartlyWritten,
                _ => continue,
            };
            if installer.is_some() {
                disk = Some(written(contents, installer, fact.at));
            }
        }
        disk
    }
}

fn written(contents: DiskContents, bootenv: Option<&str>, at: Timestamp) -> DiskState {
    DiskState {
        contents,
        bootenv: bootenv.map(str::to_owned),
        since: Some(at),
        former_os: None,
        has_static_addresses: false,
    }
}
