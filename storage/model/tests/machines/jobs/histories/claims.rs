//! The steps by which machines change hands.

use muster_model::command::{ClaimCommand, Steering};
use muster_model::{Command, Effect, PoolPhase};
use uuid::Uuid;

use super::generator::{Generator, TTL_SECS, expiry_of, steering};
use super::oracle::{CLUSTER, Data, Intent, Tenancy, User};
use super::{History, OPERATOR, TENANTS};
use crate::machines::jobs::claims::{claim_with, offer, release, release_by_name, withdraw};
use crate::machines::jobs::lifecycle::diskless::DISKLESS;
use crate::machines::jobs::lifecycle::rebuild_of;

impl History {
    /// The holder of a machine, as the cluster has it.
    pub fn holder_of(&self, machine: Uuid) -> Option<User> {
        let claim = self.world.state.claim_of(machine)?;
        TENANTS.into_iter().find(|tenant| claim.holder == *tenant)
    }

    /// Mostly the tenant whom the cluster has last given this machine, because the other one can do little with it.
    pub fn some_tenant(&mut self, machine: Uuid) -> User {
        let user = self
            .world
            .state
            .pooled(machine)
            .and_then(|pooled| pooled.user.as_ref());
        let last = TENANTS
            .into_iter()
            .find(|tenant| user.is_some_and(|user| user.0 == *tenant));
        last.filter(|_| !self.one_in(4))
            .unwrap_or_else(|| self.chance.of(&TENANTS))
    }

    /// An operator does not wait for the release of a machine, and installs it or deletes it.
    pub fn reuse(&mut self) -> Result<(), String> {
        let unerased = self
            .world
            .state
            .all_pooled()
            .find(|pooled| pooled.phase == PoolPhase::Releasing);
        let Some(machine) = unerased.map(|pooled| pooled.machine) else {
            return Ok(());
        };
        if let Some(job) = self.world.state.open_run(machine).map(|run| run.job) {
            self.commit(steering(job, Steering::Cancel));
        }
        if self.one_in(3) {
            self.delete(machine);
            return Ok(());
        }
        if self.one_in(2) {
            self.commit(withdraw(machine));
        }
        self.install(OPERATOR, machine)?;
        self.boot(machine)
    }

    fn machines_of(&self, holder: User) -> Vec<Uuid> {
        self.world
            .state
            .held_by(holder)
            .map(|pooled| pooled.machine)
            .collect()
    }

    pub fn offer_or_withdraw(&mut self, machine: Uuid) {
        if self.one_in(6) {
            self.commit(withdraw(machine));
        } else {
            self.request(OPERATOR, offer(vec![machine]), Intent::HandOn, &[machine]);
        }
    }

    /// A tenant asks for one more machine, under its own name.
    pub fn claim(&mut self) -> Result<(), String> {
        let tenant = self.chance.of(&TENANTS);
        let count = self.machines_of(tenant).len() as u32 + 1;
        let os = if self.one_in(3) { DISKLESS } else { "deb" };
        let bootenv = self.one_in(2).then(|| os.to_owned());
        self.send_repeatable(
            tenant,
            claim_with(tenant, count, |order| order.bootenv = bootenv),
        )
    }

    pub fn send_claim(&mut self, tenant: User, order: &Command) -> Result<bool, String> {
        let held = self.machines_of(tenant);
        let Some((Effect::Claimed(all), _)) =
            self.request(tenant, order.clone(), Intent::Harmless, &[])
        else {
            return Ok(false);
        };
        for machine in all.into_iter().filter(|machine| !held.contains(machine)) {
            let installs = self
                .world
                .state
                .claim_of(machine)
                .unwrap()
                .bootenv
                .as_deref()
                .is_some_and(|bootenv| bootenv != DISKLESS);
            let data = Data::of(tenant, self.world.index);
            let server = self.server(machine);
            if let Some(bar) = server.bars.first() {
                return Err(format!("{tenant} gets a machine in spite of {bar:?}"));
            }
            server.disk.check_hand_on(tenant)?;
            (server.disk, server.coming) = (data.clone(), data);
            server.tenancy = Some(Tenancy {
                holder: tenant,
                user: tenant,
            });
            if installs {
                server.disk.allow_erase(tenant);
            }
        }
        Ok(true)
    }

    pub fn release(&mut self, sender: User, holder: User, machine: Uuid) -> Result<(), String> {
        let by_id = ClaimCommand::Release {
            machines: Vec::new(),
            holder: Some(holder.to_owned()),
            claim: self.world.state.claim(holder, "lab").map(|claim| claim.id),
        };
        let command = self
            .chance
            .of(&[release_by_name(machine), release(holder), by_id]);
        self.send_repeatable(sender, command)
    }

    pub fn send_release(&mut self, sender: User, command: &Command, about: &[Uuid]) -> bool {
        let Some((Effect::Claimed(released), _)) =
            self.request(sender, command.clone(), Intent::Erase, about)
        else {
            return false;
        };
        for machine in &released {
            self.server(*machine)
                .tenancy
                .take_if(|tenancy| [OPERATOR, tenancy.user].contains(&sender));
        }
        !released.is_empty()
    }

    pub fn rebuild(&mut self, sender: User, machine: Uuid) -> Result<(), String> {
        match self.world.state.claim_of(machine) {
            Some(claim) => {
                self.send_repeatable(sender, ClaimCommand::Rebuild(rebuild_of(claim, machine)))
            }
            None => Ok(()),
        }
    }

    /// Most transfers go to the tenant who has claimed, which confirms a claim after a restore.
    pub fn transfer(&mut self, machine: Uuid) -> Result<(), String> {
        let Some(holder) = self.holder_of(machine) else {
            return Ok(());
        };
        let user = if self.one_in(2) {
            holder
        } else {
            self.chance.of(&TENANTS)
        };
        let command = ClaimCommand::Transfer {
            holder: holder.to_owned(),
            user: user.to_owned(),
            ssh_keys: Vec::new(),
        };
        let machines = self.machines_of(holder);
        let is_confirmation = self
            .world
            .state
            .held_by_user(user)
            .any(|pooled| pooled.machine == machine);
        if self
            .request(OPERATOR, command, Intent::HandOn, &machines)
            .is_none()
        {
            return Ok(());
        }
        // By this an operator says whose the machines are.
        for machine in machines.iter().filter(|_| is_confirmation) {
            let server = self.server(*machine);
            server.disk.give_up_all();
            server.coming.give_up_all();
        }
        machines
            .into_iter()
            .try_for_each(|machine| self.hand_on(machine, Tenancy { holder, user }))
    }

    /// The data of a transferred machine is protected again, unless somebody's request to erase it is still pending.
    fn hand_on(&mut self, machine: Uuid, to: Tenancy) -> Result<(), String> {
        let (state, version) = (&self.world.state, self.world.index);
        let is_idle = state.active_install(machine).is_none() && state.open_run(machine).is_none();
        let is_marked = self.is_marked(machine);
        let server = self.server(machine);
        server.disk.check_hand_on(to.holder)?;
        server.tenancy = Some(to);
        if is_idle {
            let former = std::mem::replace(&mut server.disk, Data::of(to.holder, version));
            if is_marked && former.users.contains(CLUSTER) {
                server.disk.join_cluster(version);
            }
        }
        Ok(())
    }

    /// The other commands about a claim.
    pub fn tend_claim(&mut self, machine: Uuid) {
        let Some(tenant) = self.holder_of(machine) else {
            return;
        };
        let claim = self.world.state.claim_of(machine).unwrap().clone();
        let (holder, pool, id, sealed) = (claim.holder, claim.pool, claim.id, claim.sealed);
        let command = match self.chance.below(6) {
            0 => ClaimCommand::Finish { holder, pool, id },
            1 => ClaimCommand::Seal {
                holder,
                pool,
                id,
                sealed,
            },
            2 => ClaimCommand::Reseal {
                holder,
                pool,
                id,
                sealed,
            },
            _ => return self.let_expire(tenant),
        };
        self.commit(command);
    }

    /// A tenant gives its claim a lifetime, and does not react to the warning.
    fn let_expire(&mut self, tenant: User) {
        let (extend, expire) = expiry_of(tenant);
        self.request(tenant, extend, Intent::Harmless, &[]);
        let mut expired = self.machines_of(tenant);
        for _ in 0..2 {
            self.world.pass(TTL_SECS / 2);
            self.commit(expire.clone());
        }
        expired.retain(|machine| self.holder_of(*machine).is_none());
        for machine in expired {
            let server = self.server(machine);
            server.requester = "an expiry";
            if server
                .tenancy
                .take_if(|tenancy| tenancy.holder == tenant)
                .is_some()
            {
                server.disk.allow_erase(tenant);
            }
        }
    }
}
