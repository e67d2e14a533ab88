//! Follows installs, erases and releases in the states of a machine's disks, and answers what is on them.

use uuid::Uuid;

use crate::state::table::{Context, State};
use crate::{
    BmcChange, CONFIRM_INSTALL, DiskContents, DiskGrant, DiskState, Feature, GrantedDisks,
    Hardware, Install, InstallDisks, InstallPhase, InstallStatus, InstalledMedium, Job, Lifecycle,
    Machine, Medium, ObjectKind, PowerAction, Run, StepOutcome, Task, Timestamp,
};

/// The param with the method of an erase.
const ERASE_METHOD: &str = "erase-method";

impl State {
    /// The hardware of a machine, if it is discovered.
    pub fn hardware(&self, machine: Uuid) -> Option<&Hardware> {
        self.inventory(machine)
            .map(|inventory| &inventory.sighting.hardware)
    }

    /// What is on the disks of a machine's OS.
    pub fn disk_summary(&self, machine: Uuid) -> DiskState {
        self.lifecycle(machine).disk_summary(self.hardware(machine))
    }

    /// Why a bulk install with this bootenv skips a machine. A repeated request must not erase what it has installed.
    pub fn why_install_skips(
        &self,
        machine: Uuid,
        bootenv: &str,
        reinstall: bool,
    ) -> Option<String> {
        // A new install takes the place of a suspended one, and is refused for any other.
        let install = self
            .active_install(machine)
            .filter(|install| install.bootenv == bootenv || !install.is_suspended());
        match install {
            Some(install) if install.bootenv != bootenv => None,
            // The old cluster may have finished it.
            Some(install) if install.is_suspended() => {
                (!reinstall).then(|| "its install is from before a restore".to_owned())
            }
            Some(_) => Some("this install is already requested".to_owned()),
            None if reinstall => None,
            None => {
                self.disk_summary(machine)
                    .os()
                    .filter(|os| *os == bootenv)?;
                let other = self.other_medium(machine, bootenv);
                Some(other.unwrap_or_else(|| "it already has this OS".to_owned()))
            }
        }
    }

    /// Says so if a bootenv has installed the OS of a machine, and would now take another medium or version.
    fn other_medium(&self, machine: Uuid, bootenv: &str) -> Option<String> {
        let disk = self.disk_summary(machine);
        let old = disk
            .medium
            .as_ref()
            .filter(|_| disk.os() == Some(bootenv))?;
        let new = InstalledMedium::of(self.medium_of(bootenv, self.machine_with_uuid(machine))?);
        ((&old.name, &old.version) != (&new.name, &new.version)).then(|| {
            format!(
                "it has {}; to replace that with {}, ask for a reinstall",
                old.describe(),
                new.describe()
            )
        })
    }

    /// The medium from which an install has booted, or would boot now.
    pub fn medium_of_install(&self, install: &Install) -> Option<&Medium> {
        match &install.medium {
            Some(name) => self.get(name),
            None => self.medium_of(&install.bootenv, self.machine_with_uuid(install.machine)),
        }
    }

    pub(super) fn disks_of_install(&self, install: &Install) -> Option<InstallDisks<'_>> {
        self.present_install_disks(self.machine_with_uuid(install.machine)?, &install.bootenv)
    }

    /// As [`State::install_disks`], with the params that the machine has now.
    pub(in crate::state) fn present_install_disks<'a>(
        &'a self,
        machine: &'a Machine,
        bootenv: &str,
    ) -> Option<InstallDisks<'a>> {
        self.install_disks(machine, self.bootenv(bootenv)?, |name| {
            self.plain_param(Some(machine), name)
        })
    }

    /// The work of a grant begins. Its machine takes over the disks of a deleted one, takes back those that another has
    /// taken, and no longer keeps those given up.
    pub(in crate::state) fn begin_writing(&mut self, uuid: Uuid, grant: Option<&DiskGrant>) {
        if !self.supports(Feature::DiskGrants) {
            self.keep_doubts(uuid);
        } else if let Some((machine, grant)) = self.machine_with_uuid(uuid).zip(grant) {
            let mut lifecycle = self.known_disks(machine).into_owned();
            lifecycle.give_up(&grant.given_up, &machine.name);
            lifecycle.taken_disks.clear();
            self.put_disks(lifecycle);
        }
    }

    /// An installer has got its kernel.
    pub(in crate::state) fn note_install_start(&mut self, context: Context<'_>, install: &Install) {
        self.begin_writing(install.machine, install.grant.as_deref());
        let mut lifecycle = self.lifecycle(install.machine).into_owned();
        let (targets, hardware) = (
            self.disks_of_install(install),
            self.hardware(install.machine),
        );
        lifecycle.start_install(targets.as_ref(), hardware, &install.bootenv, self.time());
        lifecycle.is_installed_by_virtual_media = self
            .power_or_blank(install.machine)
            .order
            .as_ref()
            .is_some_and(|order| {
                order.change.as_deref() == Some(&BmcChange::VirtualMedia)
                    && order.order >= install.order
            });
        if self.supports(Feature::DiskGrants) {
            self.mark_uncertain_disks(&mut lifecycle);
        } else {
            let machine = self.machine_with_uuid(install.machine);
            let param = |name: &str| self.plain_param(machine, name);
            self.doubt_started_install(&mut lifecycle, targets.as_ref(), param);
        }
        self.put_disks(lifecycle);
        self.doubt_shared_disks(context, install.machine);
    }

    /// An installer has reported its end.
    pub(in crate::state) fn note_install_end(
        &mut self,
        context: Context<'_>,
        install: &Install,
        status: InstallStatus,
    ) {
        // The node that has sent the kernel may have died before it could say so.
        if !install.started {
            self.note_install_start(context, install);
        }
        if status == InstallStatus::Failed {
            return;
        }
        let mut lifecycle = self.lifecycle(install.machine).into_owned();
        // If the params have changed meanwhile, the installer may have had the old or the new ones.
        let targets = self
            .disks_of_install(install)
            .filter(|targets| lifecycle.has_started_on(targets));
        let machine = self.machine_with_uuid(install.machine);
        let os = DiskState {
            medium: self
                .medium_of_install(install)
                .map(|medium| Box::new(InstalledMedium::of(medium))),
            has_static_addresses: machine
                .is_some_and(|machine| self.installs_static_addresses(machine)),
            unlock: machine.and_then(|machine| self.unlock_of_install(machine, install)),
            ..DiskState::new(DiskContents::Os, Some(&install.bootenv), self.time())
        };
        self.end_overwritten_passphrases(&mut lifecycle, install, status, targets.as_ref());
        lifecycle.host_keys.clear();
        if self.supports(Feature::DiskGrants) {
            let written = self.granted_disks_after_change(install).or(targets);
            lifecycle.finish_install(written.as_ref(), &os);
            self.mark_uncertain_disks(&mut lifecycle);
            let installed = machine.zip(self.bootenv(&install.bootenv));
            lifecycle.kept_by =
                installed.and_then(|(machine, bootenv)| self.keeping_choice(machine, bootenv));
        } else {
            let param = |name: &str| self.plain_param(machine, name);
            self.finish_install_on(&mut lifecycle, targets.as_ref(), &os, param);
        }
        self.put_disks(lifecycle);
    }

    /// The granted disks on which an installer has started, if the params now choose others. It has got no file since
    /// that change.
    fn granted_disks_after_change(&self, install: &Install) -> Option<InstallDisks<'_>> {
        let GrantedDisks::Serials(granted) = &install.grant.as_deref()?.disks else {
            return None;
        };
        let present = self.disks_of_install(install)?;
        if present.erased().all(|disk| granted.contains(&disk.serial)) {
            return None;
        }
        let lifecycle = self.lifecycle(install.machine);
        let hardware = self.hardware(install.machine)?;
        let mut disks = InstallDisks {
            kept: present.kept,
            ..InstallDisks::default()
        };
        disks.kept.retain(|disk| !granted.contains(&disk.serial));
        for serial in granted {
            let (disk, state) = hardware
                .disk_with_serial(serial)
                .zip(lifecycle.disks.get(serial))?;
            match (state.contents, state.is_for_os) {
                (DiskContents::PartlyWritten, true) => disks.os.push(disk),
                (DiskContents::PartlyWritten, false) => disks.data.push(disk),
                _ => return None,
            }
        }
        let has_started = !disks.os.is_empty() && lifecycle.has_started_on(&disks);
        has_started.then_some(disks)
    }

    /// An install has failed. Only of an installer that confirms is it known whether it has begun to write.
    pub(in crate::state) fn note_install_failure(&mut self, install: &Install) {
        if !self
            .bootenv(&install.bootenv)
            .is_some_and(|bootenv| bootenv.confirms_install)
        {
            self.change_disks(install.machine, |lifecycle, _| lifecycle.allow_writes());
        }
    }

    /// A machine has fetched one of its files. An installer writes only after it has confirmed its install, or at least
    /// after it has got its answers.
    pub(in crate::state) fn note_fetched_file(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        path: &str,
        at: Timestamp,
    ) {
        self.keep_fetched_passphrase(machine);
        let may_write = |install: &Install| {
            path == CONFIRM_INSTALL
                || install.phase == InstallPhase::Open && self.is_last_question(install, path)
        };
        if self.install(machine).is_some_and(may_write) {
            self.start_attempt(context, machine, at);
            self.change_disks(machine, |lifecycle, _| lifecycle.allow_writes());
        }
    }

    /// Whether an installer may write after it has got this file, without asking a node again.
    fn is_last_question(&self, install: &Install, path: &str) -> bool {
        // A copy of a pack from before schema 9 lacks `confirms_install`, although its installer confirms.
        self.bootenv(&install.bootenv).is_some_and(|bootenv| {
            !bootenv.confirms_install
                && bootenv.file(path).is_some()
                && !self.builds_on_common(ObjectKind::Bootenv, &bootenv.name)
        })
    }

    /// The script of a step has started.
    pub(in crate::state) fn note_script_start(&mut self, job: &Job, run: &Run) {
        if job.erases_disks(run, run.step) {
            let now = self.time();
            self.begin_writing(run.machine, run.grants.get(&run.step));
            let had_os = self.supports(Feature::DiskGrants) && self.has_os(run.machine);
            self.change_disks(run.machine, |lifecycle, hardware| {
                // The OS may have written to disks that were erased before it.
                if had_os {
                    lifecycle.open_to_os(hardware);
                }
                lifecycle.start_erase(&run.disks, hardware, now)
            });
        }
    }

    /// The script of a step has succeeded.
    pub(in crate::state) fn note_script_success(&mut self, job: &Job, run: &Run) {
        if job.erases_disks(run, run.step) {
            let contents = match run.grants.get(&run.step) {
                Some(grant) if grant.only_clears => DiskContents::Cleared,
                _ => DiskContents::Erased,
            };
            let erased = DiskState::new(contents, None, self.time());
            self.change_disks(run.machine, |lifecycle, hardware| {
                lifecycle.finish_erase(&run.disks, hardware, erased);
                lifecycle.end_erased_passphrases(&run.disks, hardware);
            });
        }
    }

    /// Whether a step erases by a method that leaves the data readable.
    pub(in crate::state) fn only_clears(&self, job: &Job, run: &Run, step: usize) -> bool {
        let has_method = |task: &Task| task.needs.iter().any(|name| name == ERASE_METHOD);
        let given = job
            .steps
            .get(step)
            .and_then(|step| step.params.get(ERASE_METHOD));
        let method = given.or(job.params.get(ERASE_METHOD)).or_else(|| {
            self.plain_param_in_job(job, self.machine_with_uuid(run.machine), ERASE_METHOD)
        });
        job.task(step).is_some_and(has_method) && method.is_some_and(|method| method == "clear")
    }

    /// Whether a step of a machine makes the data on its disks unreadable.
    pub(in crate::state) fn purges(&self, job: &Job, run: &Run) -> bool {
        job.steps_of(run)
            .any(|(step, _)| job.erases_disks(run, step) && !self.only_clears(job, run, step))
    }

    /// Whether a step is known to erase the OS.
    pub fn erases_os(&self, job: &Job, run: &Run, step: usize) -> bool {
        if !job.erases_disks(run, step) {
            return false;
        }
        let lifecycle = self.lifecycle(run.machine);
        let mut os = lifecycle.os_disks(self.hardware(run.machine)).into_iter();
        let is_erased = |serial: &str| run.disks.iter().any(|listed| listed == serial);
        if lifecycle.disks.values().any(|disk| disk.is_for_os) {
            os.any(is_erased)
        } else {
            os.all(is_erased)
        }
    }

    /// The job of a release has succeeded. The holder may have written to each disk that this job has left alone.
    pub(in crate::state) fn note_released_disks(&mut self, job: &Job, run: &Run) {
        let has_erased = self.has_erased(job, run);
        let installed_at = self.install(run.machine).map(|install| install.ordered_at);
        let is_current = |disk: &DiskState| match disk.is_wiped() {
            true => has_erased && disk.since >= Some(job.ordered_at),
            false => installed_at.is_some() && disk.since >= installed_at,
        };
        self.change_disks(run.machine, |lifecycle, hardware| {
            if !is_current(&lifecycle.disk) {
                lifecycle.disk = DiskState::default();
            }
            // A disk that the machine no longer has must not stop later releases.
            lifecycle.disks.retain(|serial, disk| {
                let is_there =
                    hardware.is_some_and(|known| known.disk_with_serial(serial).is_some());
                is_current(disk) || is_there && disk.contents != DiskContents::Erased
            });
            // A workflow without an erase may have erased any disk by a task that does not say so.
            for disk in lifecycle.disks.values_mut() {
                if !(has_erased || disk.is_kept || is_current(disk)) {
                    disk.is_for_os = false;
                    disk.replace(DiskState::default());
                }
            }
            // Otherwise an old inventory would call them blank.
            let disks = hardware.into_iter().flat_map(|known| &known.disks);
            for disk in disks.filter(|disk| disk.is_built_in()) {
                lifecycle.entry_of(disk);
            }
        });
    }

    /// Whether an erase of a run has succeeded. A run may have lost its older results, so this also asks the disks.
    pub(in crate::state) fn has_erased(&self, job: &Job, run: &Run) -> bool {
        let lifecycle = self.lifecycle(run.machine);
        let (mut results, mut disks) = (run.results.iter(), lifecycle.all_disks());
        results
            .any(|result| result.outcome == StepOutcome::Done && job.erases_disks(run, result.step))
            || job.erases_any(run)
                && disks.any(|disk| disk.is_wiped() && disk.since >= Some(job.ordered_at))
    }

    /// A machine has got a new inventory. With `has_old_disks`, the disks of its report were not taken.
    pub(in crate::state) fn note_inventory(&mut self, machine: Uuid, has_old_disks: bool) {
        // That is how an operator says that missing disks are gone for good.
        let is_serviced = self.maintenance(machine).is_some() && self.claim_of(machine).is_none();
        let order = self.power(machine).and_then(|power| power.open_order());
        let may_change_volumes = order.is_some_and(|order| order.action == PowerAction::Raid);
        self.change_disks(machine, |lifecycle, hardware| {
            lifecycle.has_changed_volumes &= may_change_volumes || has_old_disks;
            lifecycle.taken_disks.clear();
            if let Some(hardware) = hardware {
                lifecycle.follow_inventory(hardware, is_serviced);
            }
        });
    }

    /// Changes the states of a machine's disks.
    pub(in crate::state) fn change_disks(
        &mut self,
        machine: Uuid,
        change: impl FnOnce(&mut Lifecycle, Option<&Hardware>),
    ) {
        let mut lifecycle = self.lifecycle(machine).into_owned();
        change(&mut lifecycle, self.hardware(machine));
        self.put_disks(lifecycle);
    }

    pub(in crate::state) fn put_disks(&mut self, lifecycle: Lifecycle) {
        if *self.lifecycle(lifecycle.machine) != lifecycle {
            self.put_lifecycle(lifecycle);
        }
    }
}
