//! The permissions for pools: `write` on a pool to manage it, and `claim` to take its machines.

use uuid::Uuid;

use super::{Check, Denied};
use crate::access::{AccessTarget, Scope, Verb};
use crate::command::{ClaimCommand, ClaimOrder, RebuildOrder};
use crate::{Job, MachinePool, Object, Pooled, Reference, Revision, Run};

impl Check<'_> {
    pub(super) fn claim(&self, command: &ClaimCommand) -> Result<(), Denied> {
        match command {
            ClaimCommand::Offer { pool, machines } => {
                self.manages(pool)?;
                for machine in machines {
                    self.gives_away(*machine)?;
                    self.manages_pool_of(*machine)?;
                }
                Ok(())
            }
            ClaimCommand::Withdraw { machines } => machines
                .iter()
                .try_for_each(|machine| self.manages_pool_of(*machine)),
            ClaimCommand::Claim(order) => self.claim_order(order),
            ClaimCommand::Rebuild(order) => self.rebuild(order),
            ClaimCommand::Release {
                machines,
                holder,
                claim,
            } => self.release(machines, holder.as_deref(), *claim),
            ClaimCommand::Finish { holder, pool, .. } => {
                let claim = self.state.claim(holder, pool);
                match claim.is_none_or(|claim| claim.user.0 == self.permissions.user()) {
                    true => self.permissions.require(
                        Verb::Claim,
                        &AccessTarget::named(Scope::POOLS, pool.as_str()),
                    ),
                    false => self.manages(pool),
                }
            }
            ClaimCommand::Extend {
                holder,
                pool,
                ttl_secs,
                ..
            } => self.extension(holder, pool, *ttl_secs),
            ClaimCommand::Transfer { holder, .. } => {
                self.permissions
                    .require(Verb::Write, &AccessTarget::any(Scope::POOLS))?;
                self.state.held_by(holder).try_for_each(|pooled| {
                    self.manages(&pooled.pool)?;
                    self.gives_away(pooled.machine)
                })
            }
            ClaimCommand::Expire { .. }
            | ClaimCommand::Seal { .. }
            | ClaimCommand::Reseal { .. } => self
                .permissions
                .require(Verb::Admin, &AccessTarget::all(Scope::Cluster)),
        }
    }

    /// What it needs to write an object that decides about the machines of a pool.
    pub(super) fn pool_in(&self, old: Option<&Object>, new: &Object) -> Result<(), Denied> {
        match (old, new) {
            (Some(Object::MachinePool(old)), Object::MachinePool(new))
                if old.workflow() != new.workflow() || old.claim_workflow != new.claim_workflow =>
            {
                let mut machines = self.state.pooled_in(&new.name);
                machines.try_for_each(|it| self.gives_away(it.machine))
            }
            (_, Object::DiscoveryRule(rule)) => {
                rule.pool.iter().try_for_each(|pool| self.manages(pool))
            }
            _ => Ok(()),
        }
    }

    fn manages(&self, pool: &str) -> Result<(), Denied> {
        let pool = AccessTarget::named(Scope::POOLS, pool);
        self.permissions.require(Verb::Write, &pool)
    }

    fn manages_pool_of(&self, machine: Uuid) -> Result<(), Denied> {
        self.machine(machine)?;
        match self.state.pooled(machine) {
            Some(pooled) => self.manages(&pooled.pool),
            None => self
                .permissions
                .require(Verb::Write, &AccessTarget::any(Scope::POOLS)),
        }
    }

    /// Holders and releases install a machine, switch it and run scripts on it. Nobody hands on permissions that they lack.
    fn gives_away(&self, machine: Uuid) -> Result<(), Denied> {
        let machine = AccessTarget::machine(self.machine(machine)?);
        [Verb::Install, Verb::Power, Verb::Run]
            .into_iter()
            .try_for_each(|verb| self.permissions.require_by_rule(verb, &machine))
    }

    fn claim_order(&self, order: &ClaimOrder) -> Result<(), Denied> {
        let pool = AccessTarget::named(Scope::POOLS, order.pool.as_str());
        self.permissions.require(Verb::Claim, &pool)?;
        // Only the node knows the token of the request, so the order must carry its limit.
        let limit = self.permissions.limit_on(&pool);
        if order.limit.unwrap_or(u32::MAX) > limit {
            let why = format!("you may hold at most {limit} machines of this pool");
            return Err(Denied::because(Verb::Claim, &pool, why));
        }
        let bootenv = order.bootenv.as_deref();
        if let Some(bootenv) = bootenv.and_then(|name| Reference::to_bootenv(name, true)) {
            self.names(&bootenv)?;
        }
        self.hooks_in(order.params.values().collect())
    }

    /// The user of a claim rebuilds it, and so does whoever could transfer it.
    fn rebuild(&self, order: &RebuildOrder) -> Result<(), Denied> {
        let claim = self.state.claim(&order.holder, &order.pool);
        if claim.is_some_and(|claim| claim.user.0 == self.permissions.user()) {
            self.permissions.require(
                Verb::Claim,
                &AccessTarget::named(Scope::POOLS, order.pool.as_str()),
            )?;
        } else {
            self.manages(&order.pool)?;
            let mut held = self
                .state
                .held_by(&order.holder)
                .filter(|pooled| pooled.pool == order.pool);
            held.try_for_each(|pooled| self.gives_away(pooled.machine))?;
        }
        if let Some(bootenv) = Reference::to_bootenv(&order.bootenv, true) {
            self.names(&bootenv)?;
        }
        self.hooks_in(order.params.values().collect())
    }

    /// Explains to a holder why a release is no longer theirs to request.
    fn still_releases(&self, pooled: &Pooled) -> Result<(), Denied> {
        let is_own = pooled
            .user
            .as_ref()
            .is_some_and(|user| user.0 == self.permissions.user());
        match self.state.why_operator_releases(pooled) {
            Some(why) if is_own && !self.permissions.may_release(self.state, pooled) => {
                let why = self.state.why_holder_waits(pooled).unwrap_or_else(|| {
                    format!("only an operator can release this machine, because {why}")
                });
                Err(Denied::because(
                    Verb::Write,
                    &AccessTarget::named(Scope::POOLS, pooled.pool.as_str()),
                    why,
                ))
            }
            _ => Ok(()),
        }
    }

    /// The user of a claim extends it within the limit of its pool. Whoever manages the pool has no limit.
    fn extension(&self, holder: &str, pool: &str, ttl_secs: Option<u64>) -> Result<(), Denied> {
        let target = AccessTarget::named(Scope::POOLS, pool);
        let claim = self.state.claim(holder, pool);
        let is_foreign = claim.is_some_and(|claim| claim.user.0 != self.permissions.user());
        if is_foreign || self.permissions.may(Verb::Write, &target) {
            return self.manages(pool);
        }
        self.permissions.require(Verb::Claim, &target)?;
        match self
            .state
            .get::<MachinePool>(pool)
            .and_then(MachinePool::ttl_secs)
        {
            Some(longest) if ttl_secs.is_none_or(|asked| asked > longest) => {
                let why = format!(
                    "pool `{pool}` allows at most {longest} seconds from now; ask for less, or ask an operator"
                );
                Err(Denied::because(Verb::Write, &target, why))
            }
            _ => Ok(()),
        }
    }

    /// Explains to a holder why a job may not have its params. The missing permission is not what to ask for.
    pub(super) fn unlisted_job_param(&self, job: &Job, run: &Run) -> Option<Denied> {
        let pooled = self.state.pooled(run.machine)?;
        let pool = self.state.get::<MachinePool>(&pooled.pool)?;
        let name = job
            .params
            .keys()
            .chain(job.sealed.keys())
            .find(|name| !pool.allows_param(name))?;
        let why = format!(
            "pool `{}` does not let holders set `{name}`; leave it out, or ask an operator to extend the pool's `claim_params`",
            pool.name
        );
        let target = AccessTarget::named(Scope::POOLS, pool.name.as_str());
        Some(Denied::because(Verb::Write, &target, why))
    }

    fn release(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
    ) -> Result<(), Denied> {
        let any = AccessTarget::any(Scope::POOLS);
        if !self.permissions.may(Verb::Write, &any) {
            self.permissions.require(Verb::Claim, &any)?;
        }
        let meant = self.state.meant_by_release(machines, holder, claim);
        meant
            .iter()
            .try_for_each(|pooled| self.still_releases(pooled))?;
        if holder.is_none() {
            // Who has released a machine no longer sees it, and may still try again.
            let may = |machine: Uuid| {
                let pooled = self.state.pooled(machine);
                pooled.is_some_and(|it| self.permissions.may_release(self.state, it))
            };
            let mut others = machines.iter().filter(|machine| !may(**machine));
            return others.try_for_each(|machine| self.manages_pool_of(*machine));
        }
        let mut others = meant
            .into_iter()
            .filter(|it| it.is_held() && !self.permissions.may_release(self.state, it));
        others.try_for_each(|it| self.manages(&it.pool))
    }
}
