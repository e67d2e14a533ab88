//! The rights for pools: `write` on a pool to manage it, and `claim` to take its machines.

use uuid::Uuid;

use super::{Check, Denied};
use crate::access::{Scope, Target, Verb};
use crate::command::{ClaimCommand, ClaimOrder};
use crate::{Object, Reference, Revision};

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
            ClaimCommand::Release {
                machines,
                holder,
                claim,
            } => self.release(machines, holder.as_deref(), *claim),
            ClaimCommand::Finish { holder, pool, .. } => {
                let claim = self.state.claim(holder, pool);
                match claim.is_none_or(|claim| claim.user.0 == self.rights.user()) {
                    true => self
                        .rights
                        .require(Verb::Claim, &Target::named(Scope::POOLS, pool.as_str())),
                    false => self.manages(pool),
                }
            }
            ClaimCommand::Reseal { .. } => self
                .rights
                .require(Verb::Admin, &Target::all(Scope::Cluster)),
        }
    }

    /// What it needs to write an object that decides about the machines of a pool.
    pub(super) fn pool_in(&self, old: Option<&Object>, new: &Object) -> Result<(), Denied> {
        match (old, new) {
            (Some(Object::MachinePool(old)), Object::MachinePool(new))
                if old.workflow() != new.workflow() =>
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
        let pool = Target::named(Scope::POOLS, pool);
        self.rights.require(Verb::Write, &pool)
    }

    fn manages_pool_of(&self, machine: Uuid) -> Result<(), Denied> {
        self.machine(machine)?;
        match self.state.pooled(machine) {
            Some(pooled) => self.manages(&pooled.pool),
            None => self.rights.require(Verb::Write, &Target::any(Scope::POOLS)),
        }
    }

    /// Holders and releases install a machine, switch it and run scripts on it. Nobody hands on rights that they lack.
    fn gives_away(&self, machine: Uuid) -> Result<(), Denied> {
        let machine = Target::machine(self.machine(machine)?);
        [Verb::Install, Verb::Power, Verb::Run]
            .into_iter()
            .try_for_each(|verb| self.rights.require_by_rule(verb, &machine))
    }

    fn claim_order(&self, order: &ClaimOrder) -> Result<(), Denied> {
        let pool = Target::named(Scope::POOLS, order.pool.as_str());
        self.rights.require(Verb::Claim, &pool)?;
        // Only the node knows the token of the request, so the order must carry its limit.
        let limit = self.rights.limit_on(&pool);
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

    fn release(
        &self,
        machines: &[Uuid],
        holder: Option<&str>,
        claim: Option<Revision>,
    ) -> Result<(), Denied> {
        let any = Target::any(Scope::POOLS);
        if !self.rights.may(Verb::Write, &any) {
            self.rights.require(Verb::Claim, &any)?;
        }
        if holder.is_none() {
            // Who has released a machine no longer sees it, and may still try again.
            let may = |machine: Uuid| {
                let pooled = self.state.pooled(machine);
                pooled.is_some_and(|it| self.rights.may_release(it))
            };
            let mut others = machines.iter().filter(|machine| !may(**machine));
            return others.try_for_each(|machine| self.manages_pool_of(*machine));
        }
        let meant = self
            .state
            .meant_by_release(machines, holder, claim)
            .into_iter();
        let mut others = meant.filter(|it| it.is_held() && !self.rights.may_release(it));
        others.try_for_each(|it| self.manages(&it.pool))
    }
}
