//! A release must erase each disk that may have the data of the last holder, unless its pool allows otherwise. This is
//! checked at the claim, at each install, before the erase and after it.

use serde_json::Value;

use crate::command::{ClaimOrder, Rejection};
use crate::layout::StoragePlan;
use crate::records::ChooseDisks as _;
use crate::records::listed_serials;
use crate::state::jobs::{ERASE_DISKS, serials_to_erase};
use crate::state::table::State;
use crate::{
    Bootenv, DiskChoice, DiskContents, DiskState, INSTALL_DISK, Job, Lifecycle, Machine,
    MachinePool, PoolPhase, Pooled, Run,
};

impl State {
    /// The pool of a machine, if its releases must leave no data behind.
    fn pool_that_erases(&self, machine: &Machine) -> Option<&MachinePool> {
        let pooled = self.pooled(machine.uuid)?;
        self.get::<MachinePool>(&pooled.pool)
            .filter(|pool| !pool.allow_unerased_disks)
    }

    /// Why the release of a machine would fail if this claim got it.
    pub(in crate::state) fn spared_after_claim(
        &self,
        order: &ClaimOrder,
        machine: &Machine,
    ) -> Option<String> {
        let (bootenv, param) = self.inputs_of_claim(order, machine);
        match bootenv.and_then(|name| self.installing_bootenv(name)) {
            Some(installer) => self.spared_after_install(machine, installer, param),
            None if self.is_diskless(bootenv.unwrap_or(&machine.bootenv)) => {
                self.spared_after_diskless_os(machine)
            }
            None => self.spared_by_next_release(machine, &self.lifecycle(machine.uuid)),
        }
    }

    /// Refuses a rebuild with a diskless OS after which the release would fail.
    pub(in crate::state) fn check_diskless_rebuild(
        &self,
        machine: &Machine,
    ) -> Result<(), Rejection> {
        match self.spared_after_diskless_os(machine) {
            Some(_) => Err(Rejection::Conflict(format!(
                "a diskless OS can write to all disks of machine `{}`, and its release would not erase them all; \
                 an operator has to list them in `erase-disks`, or renew its inventory",
                machine.name
            ))),
            None => Ok(()),
        }
    }

    /// Why the release of a machine would fail after its holder has had a diskless OS.
    fn spared_after_diskless_os(&self, machine: &Machine) -> Option<String> {
        let mut after = self.lifecycle(machine.uuid).into_owned();
        after.open_to_os(self.hardware(machine.uuid));
        self.spared_by_next_release(machine, &after)
    }

    /// Why the release of a machine would fail after an install with these params.
    pub(in crate::state) fn spared_after_install<'a>(
        &'a self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Option<String> {
        self.pool_that_erases(machine)?;
        // A layout that does not fit is refused for that reason.
        let fits = |plan: StoragePlan| {
            self.hardware(machine.uuid)
                .is_none_or(|hardware| plan.assign_disks(hardware).is_ok())
        };
        if self
            .storage_plan(None, param, None)
            .is_some_and(|plan| !plan.is_ok_and(fits))
        {
            return None;
        }
        let mut after = self.lifecycle_with_doubts(machine.uuid);
        let os = DiskState::new(DiskContents::Os, Some(&bootenv.name), self.time());
        let targets = self.install_disks(machine, bootenv, param);
        self.finish_install_on(&mut after, targets.as_ref(), &os, param);
        self.spared_by_next_release(machine, &after)
    }

    /// The pool that will release a machine, if that must erase it. None for a withdrawn machine that nobody holds.
    pub(super) fn pool_of_next_release(&self, machine: &Machine) -> Option<&MachinePool> {
        self.pooled(machine.uuid)
            .filter(|pooled| pooled.is_held() || !pooled.is_withdrawn)?;
        self.pool_that_erases(machine)
    }

    /// A param as a release sees it. The trial of a claim passes a machine that has the claim's params, and those do not
    /// steer a release.
    pub(super) fn param_of_release(&self, machine: &Machine, name: &str) -> Option<&Value> {
        self.plain_param_without_claim(self.machine_with_uuid(machine.uuid), name)
    }

    /// Why the next release would fail on a machine whose disks are like this.
    fn spared_by_next_release(&self, machine: &Machine, disks: &Lifecycle) -> Option<String> {
        let pool = self.pool_of_next_release(machine)?;
        let hardware = self.hardware(machine.uuid);
        let listed = self.param_of_release(machine, ERASE_DISKS);
        // The release asks for the serials, and a discovery may bring them until then.
        let lacks_serials = hardware.is_some_and(|hardware| {
            hardware
                .disks
                .iter()
                .any(|disk| disk.is_built_in() && disk.serial.is_empty())
        });
        if listed.is_none() && (lacks_serials || hardware.is_none()) {
            return None;
        }
        let erased = serials_to_erase(listed, hardware);
        let why = self.why_spared(pool, machine, disks, |serial| {
            erased.iter().any(|listed| listed == serial)
        })?;
        let plan = self.release_plan(pool, machine);
        plan.runs
            .iter()
            .any(|run| plan.job.erases_any(run))
            .then(|| format!("a release would not erase {why}"))
    }

    /// Why a job must not start, if it is a release whose erase would leave data behind.
    pub(in crate::state) fn spared_by_job(
        &self,
        job: &Job,
        run: &Run,
        machine: &Machine,
    ) -> Option<String> {
        let pool = self.pool_that_erases(machine)?;
        self.pooled(machine.uuid)
            .filter(|pooled| matches!(pooled.phase, PoolPhase::Releasing | PoolPhase::Failed))?;
        if job.ordered_by != MachinePool::actor(&pool.name) {
            return None;
        }
        let is_erased = |serial: &str| run.disks.iter().any(|listed| listed == serial);
        let why = self.why_spared(pool, machine, &self.lifecycle(machine.uuid), is_erased)?;
        Some(format!("it would not erase {why}"))
    }

    /// Why a release fails although its job is done: the machine has got another disk since the job was planned.
    pub(in crate::state) fn spared_in_the_end(&self, run: &Run) -> Option<String> {
        let (machine, (job, _)) = (self.machine_with_uuid(run.machine)?, self.job(run.job)?);
        let pool = self
            .pool_that_erases(machine)
            .filter(|_| self.has_begun_erase(run))?;
        let lifecycle = self.lifecycle(machine.uuid);
        // The start of the release has deleted the holder's install, so this is one of the workflow.
        let has_installed = self.install(machine.uuid).is_some();
        let is_renewed = |serial: &str| {
            let since = lifecycle.disks.get(serial).and_then(|disk| disk.since);
            since.map_or(has_installed, |since| since >= job.ordered_at)
        };
        let why = self.why_spared(pool, machine, &lifecycle, is_renewed)?;
        Some(format!("job {} has not erased {why}", job.id))
    }

    /// A run keeps only its last results, so this asks the disks.
    fn has_begun_erase(&self, run: &Run) -> bool {
        let lifecycle = self.lifecycle(run.machine);
        let mut disks = run
            .disks
            .iter()
            .filter_map(|serial| lifecycle.disks.get(serial));
        self.job(run.job).is_some_and(|(job, _)| {
            job.erases_any(run) && disks.any(|disk| disk.since >= Some(job.ordered_at))
        })
    }

    /// Completes the sentence "A release would not erase …".
    fn why_spared(
        &self,
        pool: &MachinePool,
        machine: &Machine,
        disks: &Lifecycle,
        is_erased: impl Fn(&str) -> bool,
    ) -> Option<String> {
        if disks.has_changed_volumes {
            return Some(format!(
                "the RAID volumes of machine `{}` that are newer than its inventory; when nobody uses the machine, withdraw it, \
                 boot it into `discovery`, and offer it again",
                machine.name
            ));
        }
        let hardware = self.hardware(machine.uuid);
        let named = self.param_of_release(machine, INSTALL_DISK);
        let planned = match hardware
            .zip(named)
            .map(|(hardware, named)| hardware.choose_disks(Some(named)))
        {
            Some(DiskChoice::Erases(planned)) => planned,
            _ => Vec::new(),
        };
        let mut disks = disks.clone();
        self.doubt_disks_beside_os(&mut disks);
        let mut spared = disks.used_disks(hardware, &planned);
        spared.retain(|serial| !is_erased(serial));
        let named = listed_serials(spared.iter().copied());
        (!spared.is_empty()).then(|| {
            format!(
                "disk {named} of machine `{}`, which may have the data of its holder; list all such disks in the machine's param \
                 `{ERASE_DISKS}`, or run `muster pools patch {} -p 'allow_unerased_disks: true'` to hand them on as they are",
                machine.name, pool.name
            )
        })
    }

    /// A release has succeeded. A workflow without an erase may have erased any disk by a task that does not say so.
    pub(in crate::state) fn note_release(&mut self, pooled: &Pooled, run: &Run) {
        let has_erased = self.has_begun_erase(run);
        let installed_at = self
            .install(pooled.machine)
            .map(|install| install.ordered_at);
        let began_at = self.job(run.job).map(|(job, _)| job.ordered_at);
        self.change_disks(pooled.machine, |lifecycle, hardware| {
            // The holder may have written to a disk that was erased before its claim.
            let is_current = |disk: &DiskState| match disk.contents {
                DiskContents::Erased => has_erased && disk.since >= began_at,
                _ => installed_at.is_some() && disk.since >= installed_at,
            };
            if !is_current(&lifecycle.disk) {
                lifecycle.disk = DiskState::default();
            }
            // A disk that the machine no longer has must not stop later releases.
            let is_handed_on = |serial: &str, disk: &DiskState| {
                has_erased
                    && disk.contents != DiskContents::Erased
                    && hardware.is_some_and(|hardware| hardware.disk_with_serial(serial).is_some())
            };
            lifecycle
                .disks
                .retain(|serial, disk| is_current(disk) || is_handed_on(serial, disk));
        });
    }
}
