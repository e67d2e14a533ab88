//! Gives the pending work of schema 9 its grants, and stores once what that schema has guessed about disks.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::state::DiskTaking;
use crate::state::table::{Context, State};
use crate::{
    Bootenv, DiskConsent, DiskContents, DiskGrant, Environment, GrantLapse, Install, Machine,
    MachinePool, Object, PoolPhase, Pooled, Run, Task,
};

impl State {
    pub(super) fn machines_with_unknown_install_disks(&self) -> BTreeSet<Uuid> {
        let machines = self.all::<Machine>();
        let unknown = machines.filter(|machine| self.has_unknown_install_disks(machine));
        unknown.map(|machine| machine.uuid).collect()
    }

    /// The installs of the machines in `unknown` get no grant.
    pub(super) fn introduce_grants(&mut self, context: Context<'_>, unknown: &BTreeSet<Uuid>) {
        self.declare_erasing_tasks(context);
        self.note_params_of_site();
        for uuid in Vec::from_iter(self.lifecycles.present.keys().copied()) {
            self.doubt_erase(uuid);
            self.note_keeping_layout(uuid);
        }
        for bootenv in Vec::from_iter(self.all::<Bootenv>().cloned()) {
            self.mark_disks_of_installer(&bootenv);
        }
        let active = self.installs.values().filter(|install| install.is_active());
        for install in Vec::from_iter(active.map(|install| Install::clone(install))) {
            self.put_install(self.install_with_grant(install));
        }
        let open = self.all_jobs().filter(|(_, status)| status.phase.is_open());
        for job in Vec::from_iter(open.map(|(job, _)| job.clone())) {
            let runs = self.runs(job.id).filter(|run| run.phase.is_open());
            for mut run in Vec::from_iter(runs.map(|run| Run::clone(run))) {
                run.grants = self.grants_of_run(&job, &run, |machine, taking| {
                    self.grant_of_earlier_request(machine, taking)
                });
                if unknown.contains(&run.machine) {
                    run.grants.retain(|step, _| job.task(*step).is_some());
                }
                if !run.grants.is_empty() {
                    self.put_run(run);
                }
            }
        }
        let used = self
            .all_pooled()
            .filter(|pooled| self.is_free_with_site_os(pooled));
        for pooled in Vec::from_iter(used.cloned()) {
            self.wait_for_release(context, pooled);
        }
        // Last, because this moves jobs on.
        let active = unknown.iter().filter_map(|uuid| self.active_install(*uuid));
        for install in Vec::from_iter(active.cloned()) {
            self.cancel_lapsed_install(context, install, GrantLapse::UnknownDisks, None);
        }
    }

    /// Whether a free machine has an OS that a user has installed, or is about to get one, as schema 9 has left it.
    pub fn is_free_with_site_os(&self, pooled: &Pooled) -> bool {
        let install = self.install(pooled.machine);
        pooled.phase == PoolPhase::Free
            && !pooled.is_withdrawn
            && (self.has_os(pooled.machine) || install.is_some_and(Install::is_active))
            && install.is_some_and(|install| self.is_user(&install.ordered_by))
            && self.erases_at_release(&pooled.pool)
    }

    /// A pending install with its grant. One from schema 9 gets that when the cluster is finalized.
    pub fn install_with_grant(&self, mut install: Install) -> Install {
        install.grant = install.grant.or_else(|| {
            let machine = self.machine_with_uuid(install.machine)?;
            let taking = self.install_taking(machine, &install.bootenv, &install.ordered_by)?;
            Some(Box::new(self.grant_of_earlier_request(machine, taking)))
        });
        install
    }

    /// Such a request has meant to replace the OS. Nobody knows whether its sender knew of anything else.
    fn grant_of_earlier_request(&self, machine: &Machine, taking: DiskTaking) -> DiskGrant {
        DiskGrant {
            purposes: BTreeMap::new(),
            ..self.grant(machine, taking, DiskConsent::NONE)
        }
    }

    fn declare_erasing_tasks(&mut self, context: Context<'_>) {
        let releases = self
            .all::<MachinePool>()
            .map(|pool| self.release_steps(pool));
        let in_releases = BTreeSet::from_iter(releases.flat_map(|job| job.tasks.into_keys()));
        let undeclared = self.all::<Task>();
        let undeclared = undeclared.filter(|task| task.destroys && task.erases_disks.is_none());
        for mut task in Vec::from_iter(undeclared.cloned()) {
            let is_in_release = in_releases.contains(&task.name);
            if is_in_release || task.runs_in == Some(Environment::Memory) {
                task.erases_disks = Some(task.needs_disks());
                self.write_object(context, Object::Task(Box::new(task)));
            }
        }
    }

    /// Schema 9 has called a disk erased whatever the method was. It is known only of a machine that a release has freed.
    fn doubt_erase(&mut self, uuid: Uuid) {
        let free = self
            .pooled(uuid)
            .filter(|pooled| pooled.phase == PoolPhase::Free);
        let pool = free.and_then(|pooled| self.get::<MachinePool>(&pooled.pool));
        let is_purged = pool
            .zip(self.machine_with_uuid(uuid))
            .is_some_and(|(pool, machine)| {
                let plan = self.release_plan(pool, machine);
                plan.runs.iter().any(|run| self.purges(&plan.job, run))
            });
        if !is_purged {
            self.change_disks(uuid, |lifecycle, _| {
                let all = lifecycle.disks.values_mut().chain([&mut lifecycle.disk]);
                all.filter(|disk| disk.contents == DiskContents::Erased)
                    .for_each(|disk| disk.contents = DiskContents::Cleared);
            });
        }
    }

    /// Only its present layout tells what the install of a machine has kept, if Muster could not tell its disks.
    fn note_keeping_layout(&mut self, uuid: Uuid) {
        let os = self.disk_summary(uuid);
        let installer = os.os().and_then(|name| self.bootenv(name));
        let installed = self.machine_with_uuid(uuid).zip(installer);
        let kept_by =
            installed.and_then(|(machine, bootenv)| self.keeping_choice(machine, bootenv));
        self.change_disks(uuid, |lifecycle, _| lifecycle.kept_by = kept_by);
    }
}
