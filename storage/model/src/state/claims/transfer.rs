//! Gives the claims of a holder to another user. Nothing is erased, and nothing that the former user has requested
//! happens afterwards.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use uuid::Uuid;

use crate::access::Permissions;
use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::{Context, State};
use crate::{Actor, Feature, InstallPhase, Machine, MachineClaim, Object, Pooled, Sealed};

impl State {
    /// A holder is one user's, so its claims on all pools move together.
    pub(super) fn transfer_claims(
        &mut self,
        context: Context<'_>,
        holder: &str,
        user: &str,
        ssh_keys: &[String],
    ) -> Result<(), Rejection> {
        let pools = BTreeSet::from_iter(self.held_by(holder).map(|pooled| &pooled.pool));
        let claims = pools
            .into_iter()
            .filter_map(|pool| self.claim(holder, pool));
        let claims = Vec::from_iter(claims.cloned());
        if claims.is_empty() {
            return Err(Rejection::Conflict(format!(
                "`{holder}` has no claim; see `muster machines claims`"
            )));
        }
        for mut claim in claims {
            let detail = format!("from user {} to user {user}", claim.user.0);
            if claim.user.0 != user && self.supports(Feature::DiskGrants) {
                claim.needs_passphrase |= self.has_own_passphrase(&claim);
                for name in self.personal_params(&claim.params, &claim.sealed) {
                    claim.inputs_changed = Some(context.revision);
                    claim.params.remove(&name);
                    claim.sealed.remove(&name);
                }
            }
            if !ssh_keys.is_empty() {
                claim.inputs_changed = Some(context.revision);
                claim.sealed.remove(MachineClaim::SSH_KEYS);
                claim
                    .params
                    .insert(MachineClaim::SSH_KEYS.to_owned(), ssh_keys.to_vec().into());
            }
            if claim.user.0 != user {
                self.check_may_receive(&claim, user)?;
                self.change_user(context, &mut claim, user)?;
            }
            // An operator has said who uses these machines, which ends the doubt of a restore.
            for pooled in self.rows_of_claim(&claim) {
                self.write_pooled(
                    context,
                    Pooled {
                        is_restored: false,
                        needs_confirmation: false,
                        ..pooled
                    },
                );
            }
            self.check_claim_cost(&claim)?;
            self.put_claim(claim.clone());
            self.forget_warning(holder, &claim.pool);
            self.audit_claim(context, &claim, "transferred", &detail);
        }
        Ok(())
    }

    /// The names of the keys and secrets of a claim's user: in the claim, and those that jobs have stored on its machines.
    /// The passphrase that has encrypted a disk is kept apart from these.
    pub fn personal_inputs(&self, claim: &MachineClaim) -> BTreeSet<String> {
        let mut names = self.personal_params(&claim.params, &claim.sealed);
        for pooled in self.rows_of_claim(claim) {
            names.extend(self.personal_outputs(&pooled));
        }
        names
    }

    fn personal_outputs(&self, pooled: &Pooled) -> BTreeSet<String> {
        let machine = self.machine_with_uuid(pooled.machine);
        let all = machine.map(|machine| self.personal_params(&machine.params, &machine.sealed));
        &all.unwrap_or_default() & &pooled.kept
    }

    fn personal_params(
        &self,
        plain: &BTreeMap<String, Value>,
        sealed: &BTreeMap<String, Sealed>,
    ) -> BTreeSet<String> {
        let is_personal = |name: &&String| *name == MachineClaim::SSH_KEYS || self.is_secret(name);
        let names = plain.keys().filter(is_personal).chain(sealed.keys());
        names.cloned().collect()
    }

    /// Whether an install would encrypt with a passphrase of the claim, or with one that a job has stored for it.
    fn has_own_passphrase(&self, claim: &MachineClaim) -> bool {
        self.rows_of_claim(claim).iter().any(|pooled| {
            let present = self.present_passphrase(pooled.machine);
            present.is_some_and(|present| present.is_of_holder)
        })
    }

    /// Refuses a user who could not have claimed these machines.
    fn check_may_receive(&self, claim: &MachineClaim, user: &str) -> Result<(), Rejection> {
        let pool = &claim.pool;
        let Some(permissions) = Permissions::of_user(self, user) else {
            return Err(invalid(
                "user",
                &format!("user `{user}` does not exist or is disabled"),
            ));
        };
        let held = self
            .held_by_user(user)
            .filter(|pooled| pooled.pool == *pool);
        let total = held.count() + self.rows_of_claim(claim).len();
        match permissions.claim_limit(pool) {
            Some(0) => Err(Rejection::Conflict(format!(
                "user `{user}` may not claim from pool `{pool}`; give the user that permission first"
            ))),
            Some(limit) if total > limit as usize => Err(Rejection::Conflict(format!(
                "user `{user}` may hold at most {limit} machines of pool `{pool}`, and would hold {total}; raise the `limit` first"
            ))),
            _ => Ok(()),
        }
    }

    fn change_user(
        &mut self,
        context: Context<'_>,
        claim: &mut MachineClaim,
        user: &str,
    ) -> Result<(), Rejection> {
        let former = std::mem::replace(&mut claim.user, Actor(user.to_owned()));
        // With another id, the former user's Terraform state can no longer release it.
        claim.id = context.revision;
        claim.is_unfinished = false;
        for mut pooled in self.rows_of_claim(claim) {
            self.check_transferable(self.named_machine(pooled.machine)?)?;
            self.cancel_requests(context, pooled.machine, &former)?;
            self.delete_host_key(context, pooled.machine);
            self.remove_personal_outputs(context, &mut pooled)?;
            let transferred = Pooled {
                user: Some(claim.user.clone()),
                // These end the boot tokens, and hide the former user's events and jobs.
                revision: context.revision,
                first_job: self.next_job(),
                ..pooled
            };
            self.write_pooled(context, transferred);
        }
        Ok(())
    }

    /// Removes the keys and secrets that jobs have stored on a machine for its former user.
    fn remove_personal_outputs(
        &mut self,
        context: Context<'_>,
        pooled: &mut Pooled,
    ) -> Result<(), Rejection> {
        let names = self.personal_outputs(pooled);
        if names.is_empty() || !self.supports(Feature::DiskGrants) {
            return Ok(());
        }
        let mut machine = self.named_machine(pooled.machine)?.clone();
        for name in &names {
            machine.params.remove(name);
            machine.sealed.remove(name);
            // Otherwise a value that the site sets later would count as the claim's.
            pooled.kept.remove(name);
            pooled.kept_for_site.remove(name);
        }
        self.write_object(context, Object::Machine(machine));
        Ok(())
    }

    /// What a job gets depends on whether it is the holder's, and an install that is cut off leaves a broken disk.
    fn check_transferable(&self, machine: &Machine) -> Result<(), Rejection> {
        self.check_unlocked(machine)?;
        let name = &machine.name;
        if let Some(job) = self.open_run(machine.uuid).map(|run| run.job) {
            return Err(Rejection::Conflict(format!(
                "machine `{name}` is in job {job}; wait for that, or run `muster jobs cancel {job}`"
            )));
        }
        let install = self.active_install(machine.uuid);
        if install.is_some_and(|install| install.phase != InstallPhase::Armed) {
            return Err(Rejection::Conflict(format!(
                "machine `{name}` is being installed; wait for that, or run `muster machines cancel {name}`"
            )));
        }
        Ok(())
    }

    /// Cancels the install, the power action and the token for an agent that this user has requested.
    fn cancel_requests(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        user: &Actor,
    ) -> Result<(), Rejection> {
        let install = self.active_install(machine);
        if install.is_some_and(|install| install.ordered_by == *user) {
            self.cancel_install(context, machine)?;
        }
        let action = self.power(machine).and_then(|power| power.open_order());
        if action.is_some_and(|action| action.ordered_by == *user) {
            self.cancel_power(context, machine, "the claim was transferred");
        }
        let agents = self.agents_of(machine);
        if agents.is_some_and(|agents| agents.invited_by.as_ref() == Some(user)) {
            self.end_invitation(machine);
        }
        Ok(())
    }
}
