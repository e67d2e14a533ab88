//! Puts machines into pools. One that may have the site's data is released first, as if the site had held it.

use uuid::Uuid;

use super::free;
use crate::command::Rejection;
use crate::state::DiskTaking;
use crate::state::budgets::{Budget, row_cost};
use crate::state::jobs::{ERASE_DISKS, serials_to_erase};
use crate::state::lifecycle::encryption::INSTALL_PASSPHRASE;
use crate::state::table::{Context, State};
use crate::{
    Actor, Disk, Feature, GrantedDisks, Machine, MachineClaim, MachinePool, Object, PoolPhase,
    Pooled,
};

impl State {
    /// Puts a machine into a pool. One that has a row keeps its phase, so no offer ends a claim or a release.
    /// With `has_other_work`, a release that the machine needs is left to a person.
    pub(in crate::state) fn offer_machine(
        &mut self,
        context: Context<'_>,
        pool: &str,
        uuid: Uuid,
        has_other_work: bool,
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(uuid)?;
        let known = self.pooled(uuid);
        if self.is_offered_in(pool, uuid) {
            self.end_set_aside(context, uuid);
            return Ok(());
        }
        self.check_not_held(machine)?;
        self.check_unlocked(machine)?;
        let offered = match known.filter(|it| it.phase != PoolPhase::Free) {
            Some(unclean) => Pooled {
                pool: pool.to_owned(),
                is_withdrawn: false,
                ..unclean.clone()
            },
            // An offer after a restore or in another pool says nothing about a repair.
            None => Pooled {
                failed_install: known.and_then(|pooled| pooled.failed_install.clone()),
                ..free(context, pool, uuid)
            },
        };
        self.check_room(
            Budget::Claims,
            known.map_or(0, row_cost),
            row_cost(&offered),
        )?;
        if !self.supports(Feature::DiskGrants) {
            self.write_pooled(context, offered);
            return Ok(());
        }
        if known.is_none() && !self.pending_installs(machine).is_empty() {
            return Err(Rejection::Conflict(format!(
                "machine `{}` has a pending install, whose OS the next holder would get; wait for it, or cancel it",
                machine.name
            )));
        }
        let needs_release = self.offer_needs_release(pool, machine);
        self.remove_own_inputs(context, uuid);
        if needs_release {
            return self.release_offered(context, offered, has_other_work);
        }
        self.write_pooled(context, offered);
        Ok(())
    }

    fn release_offered(
        &mut self,
        context: Context<'_>,
        offered: Pooled,
        has_other_work: bool,
    ) -> Result<(), Rejection> {
        let uuid = offered.machine;
        if has_other_work {
            self.wait_for_release(context, offered);
            return Ok(());
        }
        let releasing = Pooled {
            phase: PoolPhase::Releasing,
            ..offered
        };
        self.write_pooled(context, releasing.clone());
        self.begin_release(context, releasing)?;
        match self.pooled(uuid) {
            Some(pooled) if pooled.phase == PoolPhase::Failed && self.is_user(context.actor) => {
                Err(Rejection::Conflict(format!(
                    "machine `{}` may have data, so it must be erased before a claim gets it, but {}",
                    self.named_machine(uuid)?.name,
                    pooled.why
                )))
            }
            _ => Ok(()),
        }
    }

    /// Keeps claims from a machine until a person has released it.
    pub(in crate::state) fn wait_for_release(&mut self, context: Context<'_>, offered: Pooled) {
        let waiting = Pooled {
            phase: PoolPhase::Failed,
            why: "it had data when it was offered; release it to erase that".to_owned(),
            ..offered
        };
        self.write_pooled(context, waiting);
    }

    /// Whether a free machine still has the OS that a user has installed, as an offer of schema 9 has left it.
    pub fn is_free_with_site_os(&self, pooled: &Pooled) -> bool {
        let install = self.install(pooled.machine);
        pooled.phase == PoolPhase::Free
            && !pooled.is_withdrawn
            && self.has_os(pooled.machine)
            && install.is_some_and(|install| self.is_user(&install.ordered_by))
            && self.erases_at_release(&pooled.pool)
    }

    /// Whether an offer runs the pool's release workflow. It does for known data, and in a pool that erases also unless
    /// all built-in disks are known to be blank or erased.
    pub fn offer_needs_release(&self, pool: &str, machine: &Machine) -> bool {
        let known = self.pooled(machine.uuid);
        if self.is_offered_in(pool, machine.uuid)
            || known.is_some_and(|pooled| pooled.phase != PoolPhase::Free)
        {
            return false;
        }
        let nobody = MachinePool::actor(pool);
        let taking = self.taking(machine, self.built_in_disks(machine), None, &nobody);
        let is_in_doubt = known.is_some_and(|pooled| self.is_restored(pooled))
            || !self.is_known_to_be_empty(machine);
        !taking.losses.is_empty() || is_in_doubt && self.erases_at_release(pool)
    }

    /// What an offer erases or hands on.
    pub(in crate::state) fn offer_taking(
        &self,
        pool: &str,
        machine: &Machine,
        by: &Actor,
    ) -> Option<DiskTaking> {
        self.offer_needs_release(pool, machine)
            .then(|| self.taking(machine, self.built_in_disks(machine), None, by))
    }

    /// With the others that an install has written, or that a release erases.
    fn built_in_disks(&self, machine: &Machine) -> GrantedDisks {
        let lifecycle = self.known_disks(machine);
        let inventory = self.hardware(machine.uuid).into_iter();
        let built_in = inventory.flat_map(|hardware| &hardware.disks);
        let built_in = built_in.filter(|disk| disk.is_built_in());
        let serials = built_in
            .map(|disk| &disk.serial)
            .chain(lifecycle.disks.keys());
        let listed = self.param_of_release(machine, ERASE_DISKS);
        let erased = serials_to_erase(listed, self.hardware(machine.uuid));
        GrantedDisks::Serials(serials.cloned().chain(erased).collect())
    }

    fn is_known_to_be_empty(&self, machine: &Machine) -> bool {
        let lifecycle = self.known_disks(machine);
        let is_empty = |disk: &Disk| match lifecycle.disks.contains_key(disk.key()) {
            true => lifecycle.is_erased(disk.key()),
            // An OS that has been erased since may have written to it.
            false => disk.blank && !lifecycle.has_record() && !lifecycle.has_lost_volumes,
        };
        self.hardware(machine.uuid).is_some_and(|hardware| {
            let mut built_in = hardware.disks.iter().filter(|disk| disk.is_built_in());
            hardware.driverless.is_empty()
                && !lifecycle.has_changed_volumes
                && built_in.all(is_empty)
        })
    }

    /// Whether the pool promises its holders erased disks. A pool or a workflow that does not exist yet will.
    fn erases_at_release(&self, pool: &str) -> bool {
        self.get::<MachinePool>(pool).is_none_or(|pool| {
            let job = self.release_steps(pool);
            let mut tasks = job.tasks.values();
            !pool.allow_unerased_disks
                && (job.steps.is_empty() || tasks.any(|task| task.may_erase_disks()))
        })
    }

    /// The params that a machine has from the requests of its former user, and that no holder may get.
    pub fn own_inputs<'a>(&'a self, machine: &'a Machine) -> impl Iterator<Item = &'a str> {
        let passphrase = self.install_param(INSTALL_PASSPHRASE);
        [MachineClaim::SSH_KEYS, MachineClaim::USER_DATA, passphrase]
            .into_iter()
            .filter(|name| machine.params.contains_key(*name) || machine.sealed.contains_key(*name))
    }

    pub(super) fn remove_own_inputs(&mut self, context: Context<'_>, uuid: Uuid) {
        let Some(known) = self.machine_with_uuid(uuid) else {
            return;
        };
        let mut machine = known.clone();
        for name in self.own_inputs(known) {
            machine.params.remove(name);
            machine.sealed.remove(name);
        }
        if machine != *known {
            self.write_object(context, Object::Machine(machine));
        }
    }

    fn end_set_aside(&mut self, context: Context<'_>, machine: Uuid) {
        if let Some(known) = self.pooled(machine).filter(|pooled| pooled.is_set_aside()) {
            let returned = Pooled {
                left_in: known.left_in.clone(),
                ..free(context, &known.pool, machine)
            };
            self.write_pooled(context, returned);
        }
    }

    /// What a user installs on a free machine is not for the next claim to read or overwrite.
    pub(in crate::state) fn withdraw_for_install(&mut self, context: Context<'_>, machine: Uuid) {
        let is_free = |pooled: &Pooled| pooled.phase == PoolPhase::Free;
        if self.pooled(machine).is_some_and(is_free) && self.is_user(context.actor) {
            self.leave_pool(context, machine);
        }
    }
}
