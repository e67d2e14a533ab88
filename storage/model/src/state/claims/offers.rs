//! Puts machines into pools. One that may have the site's data is released first, as if the site had held it.

use uuid::Uuid;

use super::free;
use crate::command::Rejection;
use crate::state::budgets::{Budget, row_cost};
use crate::state::lifecycle::encryption::INSTALL_PASSPHRASE;
use crate::state::table::{Context, State};
use crate::{
    Feature, Machine, MachineClaim, MachinePool, Object, PoolPhase, Pooled, UnerasedCause,
    UnerasedDisks,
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
        if known.is_none() && self.next_install(machine).is_some() {
            return Err(Rejection::Conflict(format!(
                "machine `{}` has a pending install, whose OS the next holder would get; wait for it, or cancel it",
                machine.name
            )));
        }
        self.check_offered_once(context, machine)?;
        let needs_release = self.offer_needs_release(pool, machine);
        self.remove_own_inputs(context, uuid);
        if needs_release {
            return self.release_offered(context, offered, has_other_work);
        }
        self.write_pooled(context, offered);
        Ok(())
    }

    /// Refuses a request that offers the same hardware twice. Its second machine would be erased, which no plan has shown.
    fn check_offered_once(&self, context: Context<'_>, machine: &Machine) -> Result<(), Rejection> {
        let is_in_request = |other: &Uuid| {
            self.pooled(*other)
                .is_some_and(|pooled| pooled.revision == context.revision)
        };
        let Some(other) = self.shared_disks(machine).into_keys().find(is_in_request) else {
            return Ok(());
        };
        Err(Rejection::Conflict(format!(
            "machines `{}` and `{}` have the same NIC, serial or disk; offer only one of them, or boot both into \
             `discovery` if a part was moved",
            self.named_machine(other)?.name,
            machine.name
        )))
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
        let pooled = self.pooled(uuid).filter(|_| self.is_user(context.actor));
        let Some(failed) = pooled.filter(|pooled| pooled.phase == PoolPhase::Failed) else {
            return Ok(());
        };
        Err(match failed.unerased.clone() {
            Some(unerased) => Rejection::Unerasable(unerased),
            None => Rejection::Conflict(format!(
                "machine `{}` may have data, so it must be erased before a claim gets it, but {}",
                self.named_machine(uuid)?.name,
                failed.why
            )),
        })
    }

    /// Something may write to the disks of a machine. If that is free, it waits for a release.
    pub(in crate::state) fn hold_back(&mut self, context: Context<'_>, machine: Uuid) {
        let is_free = |pooled: &&Pooled| pooled.phase == PoolPhase::Free && !pooled.is_withdrawn;
        if let Some(mut pooled) = self.pooled(machine).filter(is_free).cloned()
            && !self.has_no_disks(machine)
        {
            pooled.since = context.at;
            self.wait_for_release(context, pooled);
        }
    }

    /// Keeps claims from a machine until a person has released it.
    pub(in crate::state) fn wait_for_release(&mut self, context: Context<'_>, offered: Pooled) {
        let pool = self.get::<MachinePool>(&offered.pool);
        let known = pool.zip(self.machine_with_uuid(offered.machine));
        let waiting = Pooled {
            phase: PoolPhase::Failed,
            unerased: known.map(|(pool, machine)| {
                UnerasedDisks::new(pool, machine, UnerasedCause::NotReleased)
            }),
            ..offered
        };
        self.write_pooled(context, waiting);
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
