//! The rules for machines in pools: no machine has two holders, and none is free before its release has succeeded
//! (invariant 18).
//!
//! `offers` brings machines into pools, and here they leave them. `secrets` says what their holders get.
//! `choice` says which ones a claim gets, `holding` gives them to it,
//! `release` takes them back, and `unerased` remembers those that were deleted before they were erased.
//! `expiry` ends claims whose time is up, and `transfer` gives them to other users. `handover` runs a pool's claim
//! workflow, `rebuild` gives a claim new inputs, and `former_holders` keeps old claims from erasing machines.

mod choice;
mod expiry;
mod former_holders;
mod handover;
mod holding;
mod offers;
mod rebuild;
mod release;
mod secrets;
mod table;
mod transfer;
mod unerased;

pub(super) use table::ClaimTables;

use std::sync::Arc;

use uuid::Uuid;

use super::row::{RowKey, StateRow};
use super::table::{Context, State};
use crate::access::{ADMIN, Permissions};
use crate::command::{ClaimCommand, Effect, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::journal::Act;
use crate::rules::not_found;
use crate::{
    Actor, DiskConsent, Feature, Machine, MachineClaim, MachinePool, ObjectKind, PoolExit,
    PoolPhase, Pooled, Revision,
};

impl State {
    /// The row of a machine that was offered.
    pub fn pooled(&self, machine: Uuid) -> Option<&Pooled> {
        self.claims.pooled.get(&machine).map(Arc::as_ref)
    }

    /// The rows of all machines that were offered, in the order of their UUIDs.
    pub fn all_pooled(&self) -> impl Iterator<Item = &Pooled> {
        self.claims.pooled.values().map(Arc::as_ref)
    }

    /// The machines of a pool, without those that are withdrawn.
    pub fn pooled_in<'a>(&'a self, pool: &str) -> impl Iterator<Item = &'a Pooled> + use<'a> {
        let all = self.pooled_under(&self.claims.by_pool, pool);
        all.filter(|it| !it.is_withdrawn)
    }

    /// The machines that a holder has, from all pools.
    pub fn held_by<'a>(&'a self, holder: &str) -> impl Iterator<Item = &'a Pooled> + use<'a> {
        let all = self.pooled_under(&self.claims.by_holder, holder);
        all.filter(|it| it.is_held())
    }

    /// The machines of all claims of a user.
    pub fn held_by_user<'a>(&'a self, user: &str) -> impl Iterator<Item = &'a Pooled> + use<'a> {
        let all = self.pooled_under(&self.claims.by_user, user);
        all.filter(|it| it.is_held())
    }

    fn pooled_under<'a>(
        &'a self,
        index: &'a table::Index,
        name: &str,
    ) -> impl Iterator<Item = &'a Pooled> + use<'a> {
        let entries = index.range((name.to_owned(), Uuid::nil())..=(name.to_owned(), Uuid::max()));
        entries.filter_map(move |(_, machine)| self.pooled(*machine))
    }

    /// The claim of a holder on a pool.
    pub fn claim(&self, holder: &str, pool: &str) -> Option<&MachineClaim> {
        let key = (holder.to_owned(), pool.to_owned());
        self.claims.claims.get(&key).map(Arc::as_ref)
    }

    /// All claims, by holder and pool.
    pub fn claims(&self) -> impl Iterator<Item = &MachineClaim> {
        self.claims.claims.values().map(Arc::as_ref)
    }

    /// The claim that holds a machine.
    pub fn claim_of(&self, machine: Uuid) -> Option<&MachineClaim> {
        let pooled = self.pooled(machine).filter(|it| it.is_held())?;
        self.claim(pooled.holder.as_ref()?, &pooled.pool)
    }

    /// A number that changes with each claim, transfer, release and withdrawal of a machine. None if it was in no pool.
    pub fn tenancy(&self, machine: Uuid) -> Option<Revision> {
        let exit = self.claims.exits.get(&machine).map(|exit| exit.revision);
        self.pooled(machine).map(|pooled| pooled.revision).or(exit)
    }

    /// The claims with secrets that are encrypted with a key older than this one.
    pub fn claims_sealed_below(&self, key: u32) -> impl Iterator<Item = &MachineClaim> {
        self.claims()
            .filter(move |claim| claim.sealed.values().any(|it| it.key < key))
    }

    pub(super) fn execute_claim(
        &mut self,
        context: Context<'_>,
        command: &ClaimCommand,
    ) -> Result<Effect, Rejection> {
        // The plan of a claim or a release has no losses, so nobody has checked or audited what its sender gives up.
        let review = DiskConsent {
            reviewed: context.consent.reviewed.clone(),
            ..DiskConsent::default()
        };
        let reviewed = Context {
            consent: &review,
            ..context
        };
        match command {
            ClaimCommand::Offer { pool, machines } => {
                self.named_pool(pool)?;
                for machine in machines {
                    self.offer_machine(context, pool, *machine, false)?;
                }
            }
            ClaimCommand::Withdraw { machines } => {
                for machine in machines {
                    self.withdraw_machine(context, *machine)?;
                }
            }
            ClaimCommand::Claim(order) => {
                return self.claim_machines(reviewed, order).map(Effect::Claimed);
            }
            ClaimCommand::Release {
                machines,
                holder,
                claim,
            } => {
                let released = self.release_machines(reviewed, machines, holder.as_deref(), *claim);
                return released.map(Effect::Claimed);
            }
            ClaimCommand::Rebuild(order) => self.rebuild_claim(context, order)?,
            ClaimCommand::Finish { holder, pool, id } => self.finish_claim(holder, pool, *id)?,
            ClaimCommand::Reseal {
                holder,
                pool,
                id,
                sealed,
            } => self.reseal_claim((holder, pool), *id, sealed)?,
            ClaimCommand::Extend {
                holder,
                pool,
                ttl_secs,
                id,
            } => self.extend_claim(context, (holder, pool), *id, *ttl_secs)?,
            ClaimCommand::Expire {
                holder,
                pool,
                node,
                led_secs,
            } => self.expire_claim(context, (holder, pool), *node, *led_secs)?,
            ClaimCommand::Transfer {
                holder,
                user,
                ssh_keys,
            } => self.transfer_claims(context, holder, user, ssh_keys)?,
            ClaimCommand::Seal {
                holder,
                pool,
                id,
                sealed,
            } => self.seal_claim((holder, pool), *id, sealed),
        }
        Ok(Effect::Done)
    }

    /// None for nodes, and for root on the socket of a node, who has the name `admin`.
    pub(in crate::state) fn permissions_of_actor(&self, actor: &Actor) -> Option<Permissions> {
        Permissions::of_user(self, &actor.0).filter(|_| actor.0 != ADMIN)
    }

    /// Whether an actor is a person or a program, and not a pool, a rule or a node.
    pub(in crate::state) fn is_user(&self, actor: &Actor) -> bool {
        actor.0 == ADMIN || self.user(&actor.0).is_some()
    }

    fn named_pool(&self, name: &str) -> Result<&MachinePool, Rejection> {
        self.get::<MachinePool>(name)
            .ok_or_else(|| not_found(ObjectKind::MachinePool, name))
    }

    /// Whether a machine is in this pool, and not withdrawn.
    pub fn is_offered_in(&self, pool: &str, machine: Uuid) -> bool {
        let pooled = self.pooled(machine);
        pooled.is_some_and(|pooled| pooled.pool == pool && !pooled.is_withdrawn)
    }

    fn withdraw_machine(&mut self, context: Context<'_>, uuid: Uuid) -> Result<(), Rejection> {
        self.check_not_held(self.named_machine(uuid)?)?;
        match self.pooled(uuid).filter(|it| it.phase != PoolPhase::Free) {
            // The row stays, or the next offer would make the machine free.
            Some(unclean) => {
                let mut withdrawn = Pooled {
                    is_withdrawn: true,
                    ..unclean.clone()
                };
                withdrawn.stop_deferred_release();
                self.write_pooled(context, withdrawn);
            }
            None => {
                self.keep_bootenv_of_pool(context, uuid);
                self.leave_pool(context, uuid);
            }
        }
        Ok(())
    }

    /// Refuses a change that would take a machine from its holder.
    pub(super) fn check_not_held(&self, machine: &Machine) -> Result<(), Rejection> {
        match self.claim_of(machine.uuid) {
            None => Ok(()),
            Some(claim) => Err(Rejection::Conflict(format!(
                "machine `{0}` is held by `{1}`; run `muster machines release {0}` first",
                machine.name, claim.holder
            ))),
        }
    }

    /// A machine for which a pool cannot be deleted.
    pub(super) fn user_of_pool(&self, pool: &str) -> Option<String> {
        let first = self.pooled_in(pool).next()?;
        let name = &self.machine_with_uuid(first.machine)?.name;
        Some(format!(
            "machine `{name}` (`muster machines withdraw {name}`)"
        ))
    }

    /// Takes a machine out of its pool, and ends all of its boot tokens.
    fn leave_pool(&mut self, context: Context<'_>, machine: Uuid) {
        if self.pooled(machine).is_some() {
            self.end_boot_tokens(context, machine);
        }
        self.forget_pooled(context, machine);
    }

    /// Ends the boot tokens of a machine that is in no pool from now on.
    pub(super) fn end_boot_tokens(&mut self, context: Context<'_>, machine: Uuid) {
        let exit = PoolExit {
            machine,
            revision: context.revision,
        };
        self.put(RowKey::PoolExit(machine), Some(StateRow::PoolExit(exit)));
    }

    /// The rows of the machines that a claim holds.
    fn rows_of_claim(&self, claim: &MachineClaim) -> Vec<Pooled> {
        let held = self.held_by(&claim.holder);
        held.filter(|pooled| pooled.pool == claim.pool)
            .cloned()
            .collect()
    }

    /// Writes an entry into the audit log for each machine of a claim.
    fn audit_claim(
        &mut self,
        context: Context<'_>,
        claim: &MachineClaim,
        action: &str,
        detail: &str,
    ) {
        for pooled in self.rows_of_claim(claim) {
            let machine = pooled.machine;
            let subject = Subject::Pooled(Box::new(pooled));
            if let Some(act) = self.act_on_machine(context, action, machine, subject) {
                let detail = format!("pool {}, holder {}: {detail}", claim.pool, claim.holder);
                self.append_act(context, Act { detail, ..act });
            }
        }
    }

    /// Deletes the row of a machine, if it has one.
    pub(super) fn forget_pooled(&mut self, context: Context<'_>, machine: Uuid) {
        if let Some(known) = self.pooled(machine).cloned() {
            self.put(RowKey::Pooled(machine), None);
            self.changed(
                context,
                ChangeAction::Deleted,
                Subject::Pooled(Box::new(known)),
            );
        }
    }

    pub(super) fn write_pooled(&mut self, context: Context<'_>, pooled: Pooled) {
        let pooled = self.with_present_bootenv(pooled);
        let action = match self.pooled(pooled.machine) {
            Some(known) if *known == pooled => return,
            Some(_) => ChangeAction::Updated,
            None => ChangeAction::Created,
        };
        self.changed(context, action, Subject::Pooled(Box::new(pooled.clone())));
        self.put_pooled(pooled);
    }

    fn put_pooled(&mut self, pooled: Pooled) {
        let pooled = self.with_present_bootenv(pooled);
        let key = RowKey::Pooled(pooled.machine);
        self.put(key, Some(StateRow::Pooled(Arc::new(pooled))));
    }

    /// A new phase, pool or holder does not change what a machine boots. Only [`State::put_left_in`] does.
    fn with_present_bootenv(&self, mut pooled: Pooled) -> Pooled {
        if self.supports(Feature::TemporaryBootenvs) {
            let known = self.pooled(pooled.machine);
            pooled.left_in = known.and_then(|known| known.left_in.clone());
        }
        pooled
    }

    /// Writes the temporary bootenv that a machine has from its pool, if it is in one.
    pub(super) fn put_left_in(&mut self, machine: Uuid, bootenv: Option<&str>) {
        let is_other = |known: &&Pooled| known.left_in.as_deref() != bootenv;
        if let Some(mut pooled) = self.pooled(machine).filter(is_other).cloned() {
            pooled.left_in = bootenv.map(str::to_owned);
            let row = StateRow::Pooled(Arc::new(pooled));
            self.put(RowKey::Pooled(machine), Some(row));
        }
    }

    fn put_claim(&mut self, claim: MachineClaim) {
        let key = RowKey::Claim(claim.holder.clone(), claim.pool.clone());
        self.put(key, Some(StateRow::Claim(Arc::new(claim))));
    }
}

/// The row of a machine that is free from now on.
fn free(context: Context<'_>, pool: &str, machine: Uuid) -> Pooled {
    Pooled {
        machine,
        pool: pool.to_owned(),
        phase: PoolPhase::Free,
        since: context.at,
        revision: context.revision,
        ..Pooled::default()
    }
}
