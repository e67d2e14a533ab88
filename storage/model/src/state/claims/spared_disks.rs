//! A release must erase all built-in disks and any other that an install has written, unless its pool allows otherwise.
//! This is checked at the claim, at each install, before the erase and after it.

use serde_json::Value;

use crate::command::ClaimOrder;
use crate::layout::StoragePlan;
use crate::records::ChooseDisks as _;
use crate::records::listed_serials;
use crate::state::jobs::{ERASE_DISKS, serials_to_erase};
use crate::state::table::State;
use crate::{
    Actor, Bootenv, Disk, DiskChoice, DiskContents, DiskState, Feature, Hardware, INSTALL_DISK,
    Job, Lifecycle, Machine, MachinePool, PoolPhase, Pooled, Run, Task,
};

impl State {
    /// The pool of a machine, if its releases must leave no data behind.
    pub(in crate::state) fn pool_that_erases(&self, machine: &Machine) -> Option<&MachinePool> {
        let pooled = self.pooled(machine.uuid)?;
        self.get::<MachinePool>(&pooled.pool)
            .filter(|pool| !pool.allow_unerased_disks)
    }

    /// Why the release of a machine would fail if this claim got it.
    pub(super) fn spared_after_claim(
        &self,
        order: &ClaimOrder,
        machine: &Machine,
    ) -> Option<String> {
        let (bootenv, param) = self.inputs_of_claim(order, machine);
        match bootenv.and_then(|name| self.bootenv(name)) {
            Some(bootenv) if bootenv.installs => self.spared_after_install(machine, bootenv, param),
            _ if self.is_diskless(bootenv.unwrap_or(&machine.bootenv)) => {
                self.spared_after_diskless_os(machine)
            }
            _ => self.spared_by_next_release(machine, &self.lifecycle(machine.uuid)),
        }
    }

    /// A disk that the install of this claim would erase, although only a person may give it up.
    pub(super) fn kept_against_claim(
        &self,
        order: &ClaimOrder,
        user: &Actor,
        machine: &Machine,
    ) -> Option<String> {
        let (bootenv, param) = self.inputs_of_claim(order, machine);
        let bootenv = self
            .bootenv(bootenv?)
            .filter(|known| known.installs && self.supports(Feature::DiskGrants))?;
        let taking = self.install_taking_with(machine, bootenv, param, user);
        let loss = taking.losses.iter().find(|loss| !loss.is_data())?;
        Some(loss.key().to_owned())
    }

    /// The bootenv and the params that a claim gives a machine. More machines get what it has asked for at first.
    fn inputs_of_claim<'a>(
        &'a self,
        order: &'a ClaimOrder,
        machine: &'a Machine,
    ) -> (
        Option<&'a String>,
        impl Fn(&str) -> Option<&'a Value> + Copy,
    ) {
        let (bootenv, params) = match self.claim(&order.holder, &order.pool) {
            Some(claim) => (&claim.bootenv, &claim.params),
            None => (&order.bootenv, &order.params),
        };
        let param = move |name: &str| {
            params
                .get(name)
                .or_else(|| self.plain_param_without_claim(Some(machine), name))
        };
        (bootenv.as_ref(), param)
    }

    /// Why the release of a machine would fail after its holder has had a diskless OS.
    pub(super) fn spared_after_diskless_os(&self, machine: &Machine) -> Option<String> {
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

    fn spared_by_next_release(&self, machine: &Machine, disks: &Lifecycle) -> Option<String> {
        let pool = self.pool_of_next_release(machine)?;
        self.spared_by_pool(pool, machine, disks, self.supports(Feature::DiskGrants))
    }

    /// The pool that will release a machine. None for a withdrawn machine that nobody holds.
    pub(super) fn pool_of_next_release(&self, machine: &Machine) -> Option<&MachinePool> {
        let pooled = self
            .pooled(machine.uuid)
            .filter(|pooled| pooled.is_held() || !pooled.is_withdrawn)?;
        self.get::<MachinePool>(&pooled.pool)
    }

    /// A param as a release sees it. The trial of a claim passes a machine that has the claim's params, and those do not
    /// steer a release.
    pub(super) fn param_of_release(&self, machine: &Machine, name: &str) -> Option<&Value> {
        self.plain_param_without_claim(self.machine_with_uuid(machine.uuid), name)
    }

    /// Why a release of this pool would fail on a machine whose disks are like this. `owns_all` is the rule of
    /// [`Feature::DiskGrants`], that a claim owns all built-in disks.
    pub fn spared_by_pool(
        &self,
        pool: &MachinePool,
        machine: &Machine,
        disks: &Lifecycle,
        owns_all: bool,
    ) -> Option<String> {
        if pool.allow_unerased_disks {
            return None;
        }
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
        let is_erased = |serial: &str| erased.iter().any(|listed| listed == serial);
        let spared = self.why_spared(pool, machine, disks, owns_all, is_erased);
        if spared.is_none() && !owns_all {
            return None;
        }
        let plan = self.release_plan(pool, machine);
        let run = plan.runs.iter().find(|run| plan.job.erases_any(run))?;
        let why = spared.or_else(|| self.why_only_cleared(pool, &plan.job, run))?;
        Some(format!("a release would not erase {why}"))
    }

    /// Completes the sentence "A release would not erase …".
    fn why_only_cleared(&self, pool: &MachinePool, job: &Job, run: &Run) -> Option<String> {
        (!self.purges(job, run)).then(|| {
            format!(
                "the data of machine `{}`, because the method `clear` leaves it readable; use `purge` in workflow `{}`, or {}",
                run.name,
                job.name,
                to_hand_on(pool)
            )
        })
    }

    /// Why a release must not run a task that may be meant as its erase. Muster could not tell which disks it leaves out.
    pub(in crate::state) fn why_release_needs_declaration(
        &self,
        job: &Job,
        task: &Task,
        machine: &Machine,
    ) -> Option<String> {
        let pool = self.pool_that_erases(machine)?;
        let is_release =
            job.name == pool.workflow() && job.ordered_by == MachinePool::actor(&pool.name);
        let is_undeclared = task.destroys && task.erases_disks.is_none();
        (is_release && is_undeclared && self.supports(Feature::DiskGrants)).then(|| {
            format!(
                "task `{}` destroys data, and does not say whether it erases the disks in `job.disks`; set `erases_disks` in it",
                task.name
            )
        })
    }

    /// Whether a job is the release of a machine that is known to have no disk of its own, so that there is nothing to erase.
    pub(in crate::state) fn releases_without_disks(&self, job: &Job, machine: &Machine) -> bool {
        let is_release = |pooled: &Pooled| job.ordered_by == MachinePool::actor(&pooled.pool);
        let has_none = |hardware: &Hardware| {
            hardware.driverless.is_empty() && !hardware.disks.iter().any(Disk::is_built_in)
        };
        self.pooled(machine.uuid).is_some_and(is_release)
            && self.hardware(machine.uuid).is_some_and(has_none)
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
        let (disks, owns_all) = (
            self.lifecycle(machine.uuid),
            self.supports(Feature::DiskGrants),
        );
        let why = self
            .why_spared(pool, machine, &disks, owns_all, is_erased)
            .or_else(|| self.why_only_cleared(pool, job, run).filter(|_| owns_all))?;
        Some(format!("it would not erase {why}"))
    }

    /// Why a release fails although its job is done: the machine has got another disk since the job was planned.
    pub(super) fn spared_in_the_end(&self, run: &Run) -> Option<String> {
        let (machine, (job, _)) = (self.machine_with_uuid(run.machine)?, self.job(run.job)?);
        let pool = self
            .pool_that_erases(machine)
            .filter(|_| self.has_begun_erase(run))?;
        let lifecycle = self.lifecycle(machine.uuid);
        // The start of the release has deleted the holder's install, so this is one of the workflow.
        let has_installed = self.install(machine.uuid).is_some();
        let is_renewed = |serial: &str| {
            let disk = lifecycle.disks.get(serial);
            let since = disk.and_then(|disk| disk.since);
            since.map_or(has_installed, |since| since >= job.ordered_at)
                && disk.is_none_or(|disk| disk.contents != DiskContents::Cleared)
        };
        let owns_all = self.supports(Feature::DiskGrants);
        let why = self.why_spared(pool, machine, &lifecycle, owns_all, is_renewed)?;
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
        owns_all: bool,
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
        if let Some(hidden) = hardware
            .and_then(|known| known.driverless.first())
            .filter(|_| owns_all)
        {
            return Some(format!(
                "the disks of machine `{}` behind the storage controller {hidden}, which has no driver; add the driver to \
                 `discovery` and `rescue`, or {}",
                machine.name,
                to_hand_on(pool)
            ));
        }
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
        let all = hardware.iter().flat_map(|known| &known.disks);
        spared.extend(
            all.filter(|disk| owns_all && disk.is_built_in())
                .map(Disk::key),
        );
        spared.retain(|serial| !is_erased(serial));
        let named = listed_serials(spared.iter().copied());
        (!spared.is_empty()).then(|| {
            format!(
                "disk {named} of machine `{}`, which may have the data of its holder; list all such disks in the machine's param \
                 `{ERASE_DISKS}`, or {}",
                machine.name, to_hand_on(pool)
            )
        })
    }

    /// A release has succeeded. A workflow without an erase may have erased any disk by a task that does not say so.
    pub(super) fn note_release(&mut self, pooled: &Pooled, run: &Run) {
        let has_erased = self.has_begun_erase(run);
        let installed_at = self
            .install(pooled.machine)
            .map(|install| install.ordered_at);
        let began_at = self.job(run.job).map(|(job, _)| job.ordered_at);
        let has_grants = self.supports(Feature::DiskGrants);
        self.change_disks(pooled.machine, |lifecycle, hardware| {
            // The holder may have written to a disk that was erased before its claim.
            let is_current = |disk: &DiskState| match disk.contents {
                DiskContents::Erased | DiskContents::Cleared => {
                    has_erased && disk.since >= began_at
                }
                _ => installed_at.is_some() && disk.since >= installed_at,
            };
            if !is_current(&lifecycle.disk) {
                lifecycle.disk = DiskState::default();
            }
            // A disk that the machine no longer has must not stop later releases.
            let is_handed_on = |serial: &str, disk: &DiskState| {
                (has_erased || has_grants)
                    && disk.contents != DiskContents::Erased
                    && hardware.is_some_and(|hardware| hardware.disk_with_serial(serial).is_some())
            };
            lifecycle
                .disks
                .retain(|serial, disk| is_current(disk) || is_handed_on(serial, disk));
            // Otherwise an old inventory would call them blank, and a later release would spare a SAN or USB disk.
            if has_grants && !has_erased {
                for disk in lifecycle.disks.values_mut() {
                    if !is_current(disk) && !disk.is_kept {
                        *disk = DiskState {
                            is_external: disk.is_external,
                            ..DiskState::default()
                        };
                    }
                }
                lifecycle.open_to_os(hardware);
            }
        });
    }
}

fn to_hand_on(pool: &MachinePool) -> String {
    format!(
        "run `muster pools patch {} -p 'allow_unerased_disks: true'` to hand them on as they are",
        pool.name
    )
}
