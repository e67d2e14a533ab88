//! Gives machines to a claim, and keeps track of what belongs to it.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::command::{ClaimOrder, Rejection};
use crate::rules::invalid;
use crate::state::budgets::{Budget, row_cost, too_costly};
use crate::state::row::RowKey;
use crate::state::table::{Context, State};
use crate::{
    Actor, ClaimExpiry, Disk, Handover, Hardware, MachineClaim, PoolPhase, Pooled, PowerAction,
    Revision, Sealed,
};

impl State {
    /// Gives all machines of the claim, in the order of their names.
    pub(super) fn claim_machines(
        &mut self,
        context: Context<'_>,
        order: &ClaimOrder,
    ) -> Result<Vec<Uuid>, Rejection> {
        let chosen = self.choose(order, context.actor)?;
        let claim = match self.claim(&order.holder, &order.pool).cloned() {
            Some(known)
                if order
                    .creation
                    .is_some_and(|new| known.creation != Some(new)) =>
            {
                // With another id, the creation that was taken over can neither finish the claim nor release it.
                let adopted = MachineClaim {
                    id: context.revision,
                    creation: order.creation,
                    expiry: self.expiry_of_order(context, order)?,
                    ..known
                };
                self.put_claim(adopted.clone());
                adopted
            }
            Some(known) => known,
            None => self.add_claim(context, order)?,
        };
        self.retry_handovers(context, &claim);
        if !chosen.is_empty() {
            self.forget_warning(&order.holder, &order.pool);
        }
        for machine in chosen {
            // The report of a former holder's failed install is not for this one.
            if self.reports.contains_key(&machine) {
                self.put(RowKey::Report(machine), None);
            }
            self.delete_host_key(context, machine);
            let held = Pooled {
                phase: PoolPhase::Held,
                holder: Some(claim.holder.clone()),
                user: Some(claim.user.clone()),
                first_job: self.next_job(),
                failed_install: self
                    .pooled(machine)
                    .and_then(|pooled| pooled.failed_install.clone()),
                ..super::free(context, &claim.pool, machine)
            };
            let (bootenv, known) = (claim.bootenv.as_deref(), self.named_machine(machine)?);
            let is_reviewed = !context.consent.reviewed.is_empty();
            let disks = is_reviewed.then(|| self.shown_install_disks(order, &claim.user, known));
            let (disks, power) = (disks.flatten(), order.power);
            if let Some(job) = self.claim_job(order, &claim.user, known) {
                bootenv.map_or(Ok(()), |bootenv| {
                    self.check_provides_os(bootenv, &known.name)
                })?;
                self.begin_handover(context, held, &job, Handover { power, disks })?;
            } else {
                self.write_pooled(context, held);
                self.check_shown_install_disks(machine, disks)?;
                if bootenv.is_none() {
                    self.keep_bootenv_of_pool(context, machine);
                }
                self.start_claimed(context, machine, bootenv, power)?;
            }
        }
        let machines = self.machines_of_claim(&order.holder, &order.pool);
        Ok(machines.iter().map(|it| it.uuid).collect())
    }

    fn add_claim(
        &mut self,
        context: Context<'_>,
        order: &ClaimOrder,
    ) -> Result<MachineClaim, Rejection> {
        let claim = MachineClaim {
            holder: order.holder.clone(),
            pool: order.pool.clone(),
            user: context.actor.clone(),
            id: context.revision,
            since: context.at,
            bootenv: order.bootenv.clone(),
            params: order.params.clone(),
            sealed: order.sealed.clone(),
            creation: order.creation,
            is_unfinished: order.creation.is_some(),
            inputs_changed: None,
            needs_passphrase: false,
            expiry: self.expiry_of_order(context, order)?,
        };
        self.check_claim_cost(&claim)?;
        self.put_claim(claim.clone());
        Ok(claim)
    }

    fn expiry_of_order(
        &self,
        context: Context<'_>,
        order: &ClaimOrder,
    ) -> Result<Option<ClaimExpiry>, Rejection> {
        let ttl_secs = self.ttl_of_order(order)?;
        Ok(ttl_secs.map(|secs| ClaimExpiry::after(context.at, secs)))
    }

    /// Refuses a new or changed claim for which there is no room.
    pub(super) fn check_claim_cost(&self, claim: &MachineClaim) -> Result<(), Rejection> {
        let cost = row_cost(claim);
        if cost > MachineClaim::COST_MAX {
            return Err(invalid("params", &too_costly(cost, MachineClaim::COST_MAX)));
        }
        let known = self.claim(&claim.holder, &claim.pool);
        self.check_room(Budget::Claims, known.map_or(0, row_cost), cost)
    }

    /// Orders the OS and the power that a claim brings.
    pub(super) fn start_claimed(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        bootenv: Option<&str>,
        power: bool,
    ) -> Result<(), Rejection> {
        match bootenv {
            Some(bootenv) if self.is_diskless(bootenv) => {
                self.order_diskless(context, machine, bootenv)?
            }
            Some(bootenv) => drop(self.order_install(context, machine, bootenv, None)?),
            None => {}
        }
        self.open_disks_to_holder(machine);
        if !power || self.named_machine(machine)?.bmc.is_none() {
            return Ok(());
        }
        let action = match bootenv {
            Some(_) => PowerAction::Netboot,
            None => PowerAction::On,
        };
        self.cancel_power(context, machine, "the machine was claimed");
        self.order_unattended_power(context, machine, action)
    }

    pub(super) fn finish_claim(
        &mut self,
        holder: &str,
        pool: &str,
        id: Revision,
    ) -> Result<(), Rejection> {
        let claim = self
            .claim(holder, pool)
            .filter(|claim| claim.id == id)
            .cloned();
        let claim = claim.ok_or_else(|| {
            Rejection::Conflict(format!(
                "claim {id} of `{holder}` was released, or another creation has taken it over"
            ))
        })?;
        self.put_claim(MachineClaim {
            is_unfinished: false,
            ..claim
        });
        Ok(())
    }

    pub(super) fn reseal_claim(
        &mut self,
        (holder, pool): (&String, &String),
        id: Revision,
        sealed: &BTreeMap<String, Sealed>,
    ) -> Result<(), Rejection> {
        let Some(claim) = self.claim(holder, pool).filter(|it| it.id == id).cloned() else {
            return Ok(());
        };
        // A rebuild may have come in between. It has encrypted its secrets with the newest key.
        let newest = sealed.values().map(|secret| secret.key).max();
        if claim
            .sealed
            .values()
            .all(|secret| Some(secret.key) == newest)
        {
            return Ok(());
        }
        let mut pairs = claim.sealed.values().zip(sealed.values());
        if !claim.sealed.keys().eq(sealed.keys()) || pairs.any(|(old, new)| new.key < old.key) {
            return Err(invalid("sealed", "only the keys of secrets may change"));
        }
        let resealed = MachineClaim {
            sealed: sealed.clone(),
            ..claim
        };
        self.put_claim(resealed);
        Ok(())
    }

    pub(super) fn seal_claim(
        &mut self,
        (holder, pool): (&String, &String),
        id: Revision,
        sealed: &BTreeMap<String, Sealed>,
    ) {
        let Some(mut claim) = self
            .claim(holder, pool)
            .filter(|claim| claim.id == id)
            .cloned()
        else {
            return;
        };
        // A rotation may have deleted an older key meanwhile. The leader then tries again.
        let keys = self
            .cluster()
            .into_iter()
            .flat_map(|cluster| &cluster.keyring);
        let newest = keys.map(|key| key.id).max().unwrap_or(0);
        for (name, secret) in sealed {
            if secret.key >= newest && claim.params.remove(name).is_some() {
                claim.sealed.insert(name.clone(), secret.clone());
            }
        }
        self.put_claim(claim);
    }

    /// Of the params that a job of this user writes into a machine, those that go with its claim. The holder's jobs
    /// cannot replace what the machine had before, because that would outlast the claim.
    pub(in crate::state) fn kept_for_claim(
        &self,
        uuid: Uuid,
        user: &Actor,
        names: &[&String],
    ) -> Result<BTreeSet<String>, Rejection> {
        let mut kept = BTreeSet::new();
        let Some(pooled) = self.pooled(uuid).filter(|it| it.is_held()) else {
            return Ok(kept);
        };
        let machine = self.named_machine(uuid)?;
        for &name in names {
            let is_set = machine.params.contains_key(name) || machine.sealed.contains_key(name);
            if !is_set {
                kept.insert(name.clone());
            } else if !pooled.kept.contains(name) && pooled.user.as_ref() == Some(user) {
                return Err(Rejection::Conflict(format!(
                    "param `{name}` belongs to machine `{}` and not to its claim; keep it under another name",
                    machine.name
                )));
            }
        }
        Ok(kept)
    }

    /// Notes params that the release of a machine removes.
    pub(in crate::state) fn note_kept(&mut self, machine: Uuid, names: BTreeSet<String>) {
        if let Some(mut pooled) = self.pooled(machine).filter(|_| !names.is_empty()).cloned() {
            pooled.kept.extend(names);
            self.put_pooled(pooled);
        }
    }

    /// Whether a report lacks a disk that a release must still erase. It may come from the holder. To let a machine
    /// report a disk that was really replaced, a person withdraws it.
    pub(in crate::state) fn hides_disk(
        &self,
        machine: Uuid,
        old: &Hardware,
        new: &Hardware,
    ) -> bool {
        let is_in_use = |it: &Pooled| it.phase != PoolPhase::Free && !it.is_withdrawn;
        let is_own = |disk: &&Disk| !disk.removable && !disk.remote;
        let is_missing = |disk: &Disk| {
            let mut reported = new.disks.iter().filter(is_own);
            !reported.any(|it| it.serial == disk.serial)
        };
        self.pooled(machine).is_some_and(is_in_use)
            && old.disks.iter().filter(is_own).any(is_missing)
    }

    /// The machines of a deleted user stay as they are, but a later user with the same name must not get them.
    pub(in crate::state) fn orphan_claims(&mut self, context: Context<'_>, user: &str) {
        let nobody = Actor(format!("{user} (deleted)"));
        let machines = self.pooled_under(&self.claims.by_user, user);
        for mut pooled in Vec::from_iter(machines.cloned()) {
            pooled.user = Some(nobody.clone());
            self.write_pooled(context, pooled);
        }
        let claims = self.claims().filter(|it| it.user.0 == user);
        for mut claim in Vec::from_iter(claims.cloned()) {
            claim.user = nobody.clone();
            self.put_claim(claim);
        }
    }
}
