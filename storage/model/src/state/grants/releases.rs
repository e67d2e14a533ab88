//! A release must purge every built-in disk, and every other that an install has written or kept, unless its pool has
//! `allow_unerased_disks`. That is checked before its job and after it. Claims and installs ask ahead.

use std::collections::BTreeSet;

use serde_json::Value;
use uuid::Uuid;

use crate::command::{ClaimOrder, Rejection};
use crate::state::table::State;
use crate::{
    Actor, Bootenv, Disk, DiskContents, Job, Machine, MachinePool, PoolPhase, Pooled, Run,
    UnerasedCause, UnerasedDisks,
};

impl State {
    /// The pool of a machine that is held or being released, if that pool must erase it.
    pub(in crate::state) fn pool_awaiting_erase(&self, machine: Uuid) -> Option<&MachinePool> {
        let pooled = self.pooled(machine).filter(|pooled| {
            pooled.is_held() || pooled.phase != PoolPhase::Free && !pooled.is_withdrawn
        })?;
        self.get::<MachinePool>(&pooled.pool)
            .filter(|pool| !pool.allow_unerased_disks)
    }

    /// Whether a pool must erase its machines, and has a release workflow without an erase.
    pub fn lacks_erase(&self, pool: &MachinePool) -> bool {
        let job = self.release_steps(pool);
        let erases = job
            .tasks
            .values()
            .any(|task| task.erases_disks == Some(true));
        !(pool.allow_unerased_disks || job.steps.is_empty() || erases)
    }

    /// Whether a machine is known to have no disk of its own.
    pub fn has_no_disks(&self, machine: Uuid) -> bool {
        self.hardware(machine).is_some_and(|hardware| {
            hardware.driverless.is_empty() && !hardware.disks.iter().any(Disk::is_built_in)
        })
    }

    /// Whether a job is the release of such a machine, so that there is nothing to erase.
    pub(in crate::state) fn releases_without_disks(&self, job: &Job, machine: &Machine) -> bool {
        let is_release = |pooled: &Pooled| job.ordered_by == MachinePool::actor(&pooled.pool);
        self.pooled(machine.uuid).is_some_and(is_release) && self.has_no_disks(machine.uuid)
    }

    /// Why a claim passes over a machine: its release would fail, or its install would erase what only a person may give up.
    pub(in crate::state) fn disks_against_claim(
        &self,
        order: &ClaimOrder,
        user: &Actor,
        machine: &Machine,
    ) -> Option<Rejection> {
        let (bootenv, param) = self.inputs_of_claim(order, machine);
        let installer = bootenv.and_then(|name| self.installing_bootenv(name));
        let pool = self.get::<MachinePool>(&order.pool)?;
        if let Some(unerased) = self.unerased_after(pool, machine, installer, param) {
            return Some(Rejection::NoErasableMachines(unerased));
        }
        let taking = self.install_taking_with(machine, installer?, param, user);
        let loss = taking.losses.iter().find(|loss| !loss.is_data())?;
        Some(Rejection::NoMachines(format!(
            "pool `{}` has too few machines that this claim can install; tell an operator that it would erase `{}`, which \
             has kept data or another owner",
            pool.name,
            loss.key()
        )))
    }

    /// What a release of this pool would leave on a machine as it is now.
    pub fn unerased_by_release(
        &self,
        pool: &MachinePool,
        machine: &Machine,
    ) -> Option<Box<UnerasedDisks>> {
        let param = |name: &str| self.plain_param_without_claim(Some(machine), name);
        self.unerased_after(pool, machine, None, param)
    }

    /// The same after an install with these params, if there is one.
    pub(in crate::state) fn unerased_after<'a>(
        &'a self,
        pool: &MachinePool,
        machine: &Machine,
        installer: Option<&Bootenv>,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> Option<Box<UnerasedDisks>> {
        let plan = (!pool.allow_unerased_disks).then(|| self.release_plan(pool, machine))?;
        let job = &plan.job;
        // A release whose workflow or serials are missing is refused for that reason, and they may still come.
        let run = plan.runs.first().filter(|_| !job.steps.is_empty())?;
        let lacks_serials = run.disks.is_empty() && !self.releases_without_disks(job, machine);
        let mut left = self.disks_to_purge(machine, installer, param);
        let cause = if left.is_empty() && self.has_no_disks(machine.uuid) {
            None
        } else if !job.erases_any(run) {
            Some(UnerasedCause::NoErase)
        } else if !self.purges(job, run) {
            Some(UnerasedCause::OnlyCleared)
        } else if self.keeps_unknown_disks(machine.uuid, param) {
            Some(UnerasedCause::UnknownKept)
        } else {
            left.retain(|serial| !(lacks_serials || run.disks.contains(serial)));
            (!left.is_empty()).then_some(UnerasedCause::Unlisted(left))
        };
        let cause = self.unseen_disks(machine.uuid).or(cause)?;
        Some(UnerasedDisks::new(pool, machine, cause))
    }

    /// What the job of a release has left, although it is done: it has skipped its erase, or the machine has got a disk.
    pub(in crate::state) fn unerased_by_job(
        &self,
        pooled: &Pooled,
        job: &Job,
        run: &Run,
    ) -> Option<Box<UnerasedDisks>> {
        let pool = self.get::<MachinePool>(&pooled.pool);
        let pool = pool.filter(|pool| !pool.allow_unerased_disks)?;
        let (machine, lifecycle) = (
            self.machine_with_uuid(run.machine)?,
            self.lifecycle(run.machine),
        );
        let param = |name: &str| self.plain_param_without_claim(Some(machine), name);
        let mut left = self.disks_to_purge(machine, None, param);
        let has_nothing = left.is_empty() && self.has_no_disks(machine.uuid);
        // The start of the release has deleted the holder's install, so this is one of the workflow.
        let has_installed = self.install(machine.uuid).is_some();
        left.retain(|serial| {
            let disk = lifecycle.disks.get(serial);
            let since = disk.and_then(|disk| disk.since);
            since.map_or(!has_installed, |since| since < job.ordered_at)
                || disk.is_some_and(|disk| disk.contents == DiskContents::Cleared)
        });
        let cause = match has_nothing || self.has_erased(job, run) {
            true => (!left.is_empty()).then_some(UnerasedCause::Unlisted(left)),
            false => Some(UnerasedCause::NoErase),
        };
        let mut unerased =
            UnerasedDisks::new(pool, machine, self.unseen_disks(machine.uuid).or(cause)?);
        unerased.job = Some(job.id);
        Some(unerased)
    }

    /// What the job of a release has left, if it has stopped at a step whose grant had lapsed.
    pub(in crate::state) fn unerased_by_lapse(
        &self,
        pooled: &Pooled,
        run: &Run,
    ) -> Option<Box<UnerasedDisks>> {
        let cause = UnerasedCause::Lapsed(run.lapse()?.clone());
        let (pool, machine) = (
            self.get(&pooled.pool)?,
            self.machine_with_uuid(run.machine)?,
        );
        let mut unerased = UnerasedDisks::new(pool, machine, cause);
        unerased.job = Some(run.job);
        Some(unerased)
    }

    /// The built-in disks, those with data on record, and those of the OS. Until an install is on record, the params say
    /// where that is.
    fn disks_to_purge<'a>(
        &'a self,
        machine: &Machine,
        installer: Option<&Bootenv>,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> BTreeSet<String> {
        let (hardware, lifecycle) = (self.hardware(machine.uuid), self.lifecycle(machine.uuid));
        let mut of_os: Vec<String> =
            match installer.map(|known| self.certain_install_disks(machine, known, param)) {
                Some(Some(disks)) => {
                    let all = [disks.os, disks.data, disks.kept].concat();
                    all.iter().map(|disk| disk.serial.clone()).collect()
                }
                Some(None) => self.disks_in_reach(machine.uuid, param),
                None if lifecycle.has_install() => lifecycle
                    .os_disks(hardware)
                    .into_iter()
                    .map(str::to_owned)
                    .collect(),
                None => self.selected_disks(machine.uuid, param),
            };
        of_os
            .retain(|serial| hardware.is_none_or(|known| known.disk_with_serial(serial).is_some()));
        let built_in = lifecycle.unnamed_candidates(hardware).map(Disk::key);
        let mut all = BTreeSet::from_iter(built_in.map(str::to_owned));
        all.extend(lifecycle.unerased_disks().map(str::to_owned).chain(of_os));
        all
    }

    /// Why a machine may have disks that its inventory lacks.
    fn unseen_disks(&self, machine: Uuid) -> Option<UnerasedCause> {
        if self.lifecycle(machine).has_changed_volumes {
            return Some(UnerasedCause::NewVolumes);
        }
        let controller = self.hardware(machine)?.driverless.first()?;
        Some(UnerasedCause::NoDriver(controller.clone()))
    }

    /// Whether the layout of a machine without an inventory keeps a disk that it does not name by serial.
    fn keeps_unknown_disks<'a>(
        &self,
        machine: Uuid,
        param: impl Fn(&str) -> Option<&'a Value>,
    ) -> bool {
        let plan = self.valid_plan(param);
        let groups = plan.iter().flat_map(|plan| &plan.groups);
        let mut kept = groups
            .filter(|group| group.keep)
            .flat_map(|group| &group.selectors);
        self.hardware(machine).is_none()
            && kept.any(|chosen| !chosen.selector["serial"].is_string())
    }
}
