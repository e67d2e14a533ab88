//! A holder is root on its machine. So a machine in a pool gets only the secrets of its claim, and those that the pool
//! shares by name.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::access::{ADMIN, AccessTarget, Permissions, Verb};
use crate::state::lifecycle::encryption::INSTALL_PASSPHRASE;
use crate::state::table::State;
use crate::state::{Kept, Owner, ParamValue};
use crate::{
    Feature, InstallPhase, Job, Machine, MachineClaim, MachinePool, ObjectKind, Output,
    OutputValue, Pooled, Run, StepOutcome, StepResult, StepWork, bios_passwords,
};

impl State {
    /// The names of those of these params that a machine must not get.
    pub fn withheld_secrets(
        &self,
        receiver: Uuid,
        params: &BTreeMap<&str, ParamValue<'_>>,
    ) -> BTreeSet<String> {
        let Some(pooled) = self.pooled(receiver) else {
            return BTreeSet::new();
        };
        secrets_in(params)
            .filter(|(name, found)| !self.belongs_to_claim(pooled, name, found))
            .filter(|(name, _)| self.withholds(receiver, name))
            .map(|(name, _)| name.to_owned())
            .collect()
    }

    /// Whether a machine must not get a secret with this name that is not its holder's.
    fn withholds(&self, receiver: Uuid, name: &str) -> bool {
        self.pooled(receiver).is_some_and(|pooled| {
            let pool = self.get::<MachinePool>(&pooled.pool);
            // The last holder of a withdrawn machine may be root on it until it is installed anew.
            let is_of_site = pooled.is_withdrawn && self.is_installed_anew(pooled);
            !is_of_site && !pool.is_some_and(|pool| pool.shares(name))
        })
    }

    /// Whether an install since the failed release of a machine is pending, or has got its kernel.
    fn is_installed_anew(&self, pooled: &Pooled) -> bool {
        let replaces_os = self.install(pooled.machine).is_some_and(|install| {
            install.started
                || !matches!(
                    install.phase,
                    InstallPhase::Cancelled | InstallPhase::Failed
                )
        });
        // Only the disks tell of an earlier install or attempt.
        let lifecycle = self.lifecycle(pooled.machine);
        let is_written = lifecycle
            .all_disks()
            .any(|disk| disk.since > Some(pooled.since));
        pooled.is_reused && (replaces_os || is_written)
    }

    /// The params of a machine without the secrets that it must not get.
    pub(in crate::state) fn granted_params<'a>(
        &'a self,
        machine: &'a Machine,
    ) -> BTreeMap<&'a str, ParamValue<'a>> {
        let mut params = self.params(Some(machine));
        let withheld = self.withheld_secrets(machine.uuid, &params);
        params.retain(|name, _| !withheld.contains(*name));
        params
    }

    /// The host key and the outputs of jobs are stored on the machine, and go with the claim.
    fn belongs_to_claim(&self, pooled: &Pooled, name: &str, found: &ParamValue<'_>) -> bool {
        match found.from.kind {
            ObjectKind::MachinePool => true,
            ObjectKind::Machine => {
                // The trial of a claim puts its inputs on a copy of the machine.
                let stored = self.machine_with_uuid(pooled.machine);
                let stored = stored.and_then(|machine| machine.params.get(name));
                let is_tried = found
                    .value
                    .plain()
                    .is_some_and(|value| Some(value) != stored);
                let is_kept = pooled.kept.contains(name)
                    && match self.supports(Feature::DiskGrants) {
                        true => !pooled.kept_for_site.contains(name),
                        false => self.is_kept_by_holder(pooled.machine, name),
                    };
                is_tried || is_kept || self.host_key_param() == Some(name)
            }
            _ => false,
        }
    }

    /// Schema 9 has not noted whose script has stored a param. Only the jobs that are still there can tell.
    fn is_kept_by_holder(&self, machine: Uuid, name: &str) -> bool {
        let since = self.claim_of(machine).map(|claim| claim.since);
        let jobs = self.all_jobs().rev().map(|(job, _)| job);
        let mut verdicts = Vec::new();
        for job in jobs.take_while(|job| Some(job.ordered_at) >= since) {
            let Some(run) = self.run_of(job.id, machine) else {
                continue;
            };
            let stores_it = |result: &&StepResult| {
                let task = job
                    .task(result.step)
                    .filter(|_| run.profile(result.step).is_none());
                result.outcome == StepOutcome::Done
                    && task.is_some_and(|task| task.kept().any(|kept| kept == name))
            };
            let results = run.results.iter().filter(stores_it);
            let authors = results.map(|result| result.delegate.unwrap_or(machine));
            verdicts.extend(authors.map(|author| self.are_secrets_of_holder(job, author, machine)));
        }
        !verdicts.is_empty() && !verdicts.contains(&false)
    }

    /// Stores that when the cluster is finalized.
    pub(in crate::state) fn note_params_of_site(&mut self) {
        let with_params = self.all_pooled().filter(|pooled| !pooled.kept.is_empty());
        for mut pooled in Vec::from_iter(with_params.cloned()) {
            let names = pooled.kept.iter();
            let of_site = names.filter(|name| !self.is_kept_by_holder(pooled.machine, name));
            pooled.kept_for_site = of_site.cloned().collect();
            self.put_pooled(pooled);
        }
    }

    /// The names of those params of a step's machine that its script does not get.
    pub fn withheld_from_script(
        &self,
        (job, run): (&Job, &Run),
        params: &BTreeMap<&str, ParamValue<'_>>,
    ) -> BTreeSet<String> {
        let Some(receiver) = self.receiver_of_script(job, run) else {
            return BTreeSet::new();
        };
        if !self.have_same_user(receiver, run.machine) {
            return secrets_in(params)
                .filter(|(name, _)| self.withholds(receiver, name))
                .map(|(name, _)| name.to_owned())
                .collect();
        }
        let mut withheld = self.withheld_secrets(run.machine, params);
        if !withheld.is_empty()
            && let Some(holder) = self.ordering_holder(job, receiver)
        {
            let is_own = |found: &ParamValue<'_>| is_holders_own(&holder, run, found.from);
            withheld.retain(|name| !params.get(name.as_str()).is_some_and(is_own));
        }
        withheld
    }

    /// Whether the script of a step does not get this output.
    pub fn is_output_withheld(&self, (job, run): (&Job, &Run), output: &Output) -> bool {
        matches!(output.value, OutputValue::Sealed(_))
            && self.receiver_of_script(job, run).is_some_and(|receiver| {
                let is_holders = |author: Uuid| self.are_secrets_of_holder(job, author, receiver);
                self.withholds(receiver, &output.name)
                    && !self.possible_authors(output).into_iter().all(is_holders)
            })
    }

    /// The machine whose script has left a secret output. Of one from before schema 10, all that can have.
    fn possible_authors(&self, output: &Output) -> Vec<Uuid> {
        if let Some(author) = output.author {
            return vec![author];
        }
        // The copy of the newest output names no machine.
        let has_it = |machine: Uuid| {
            let mut own = self.outputs(output.job, machine);
            own.any(|own| own.value == output.value)
        };
        let run = self.run_of(output.job, output.machine);
        let Some(run) = run.or_else(|| self.runs(output.job).find(|run| has_it(run.machine)))
        else {
            return vec![output.machine];
        };
        let delegates = run.results.iter().filter_map(|result| result.delegate);
        delegates.chain([run.machine]).collect()
    }

    /// Whether the secrets that a script leaves on `author` are those of the holder of `receiver`. Otherwise they are
    /// the site's, whichever machine the step is for.
    fn are_secrets_of_holder(&self, job: &Job, author: Uuid, receiver: Uuid) -> bool {
        let controls_author = || {
            let target = AccessTarget::machine(self.machine_with_uuid(author)?);
            let holder = self.ordering_holder(job, receiver)?;
            Some(
                holder.may(Verb::Secrets, &target)
                    || holder.may(Verb::Write, &target.field("params")),
            )
        };
        self.have_same_user(receiver, author) || controls_author().unwrap_or(false)
    }

    /// Notes whose secrets these params are, which the present step has stored on its machine.
    pub(in crate::state) fn note_author(&mut self, job: &Job, run: &Run, names: &[&String]) {
        let Some(known) = self.pooled(run.machine) else {
            return;
        };
        let mut pooled = known.clone();
        pooled.kept_for_site.retain(|name| !names.contains(&name));
        if !self.are_secrets_of_holder(job, run.worker(), run.machine) {
            let kept = names.iter().filter(|name| known.kept.contains(**name));
            pooled.kept_for_site.extend(kept.copied().cloned());
        }
        if pooled != *known && self.supports(Feature::DiskGrants) {
            self.put_pooled(pooled);
        }
    }

    /// Whether they are one machine, or one user has claimed both.
    fn have_same_user(&self, one: Uuid, other: Uuid) -> bool {
        let user = |machine: Uuid| self.claim_of(machine).map(|claim| &claim.user);
        one == other || user(one).is_some() && user(one) == user(other)
    }

    /// The permissions of a machine's holder, if the job is the holder's. The holder stays root on the machine, so those
    /// of whoever resumes the job do not count.
    fn ordering_holder(&self, job: &Job, machine: Uuid) -> Option<Permissions> {
        if !self.is_job_of_holder(job, self.machine_with_uuid(machine)) {
            return None;
        }
        match job.ordered_by.0.as_str() {
            ADMIN => Some(Permissions::of_root()),
            holder => Permissions::of_user(self, holder),
        }
    }

    /// The machine that runs the script of a step, unless no holder can be on it: the job is the site's, and has booted a
    /// tool such as `rescue`. None too while a delegate is yet to be chosen.
    fn receiver_of_script(&self, job: &Job, run: &Run) -> Option<Uuid> {
        if run.delegates.contains_key(&run.step) {
            return run.delegate;
        }
        let earlier = job.steps_of(run).filter(|(number, _)| *number < run.step);
        let boots = earlier.filter_map(|(number, step)| match &step.work {
            StepWork::Boot(bootenv) => {
                Some(!self.is_own_os(bootenv) && job.conditions(number).next().is_none())
            }
            StepWork::Install(_) => Some(false),
            _ => None,
        });
        let is_in_tool = boots.last().unwrap_or(false)
            && !self.is_job_of_holder(job, self.machine_with_uuid(run.machine));
        (!is_in_tool).then_some(run.machine)
    }

    /// Why an install would leave disks unencrypted that the site or the claim's former user encrypts. `has_own` says
    /// whether the request brings a passphrase.
    pub fn why_passphrase_is_withheld(
        &self,
        machine: &Machine,
        has_own: impl Fn(&str) -> bool,
    ) -> Option<String> {
        if has_own(self.install_param(INSTALL_PASSPHRASE)) {
            return None;
        }
        self.why_claim_needs_passphrase(machine.uuid)
            .or_else(|| self.why_passphrase_is_not_shared(machine))
    }

    /// The same if a transfer has taken the claim's passphrase away. An empty one of the claim asks for no encryption.
    pub(in crate::state) fn why_claim_needs_passphrase(&self, machine: Uuid) -> Option<String> {
        let claim = self
            .claim_of(machine)
            .filter(|claim| claim.needs_passphrase)?;
        let (holder, name) = (&claim.holder, self.install_param(INSTALL_PASSPHRASE));
        let has_own = claim.sealed.contains_key(name) || claim.params.contains_key(name);
        (!has_own && self.present_passphrase(machine).is_none()).then(|| {
            format!(
                "the former user of the claim knows its passphrase, so an install needs a new one; run `muster machines \
                 rebuild --holder {holder} --param {name}=NEW`, and first change that of a kept disk with `cryptsetup \
                 luksChangeKey`"
            )
        })
    }

    fn why_passphrase_is_not_shared(&self, machine: &Machine) -> Option<String> {
        let pool = &self.pooled(machine.uuid)?.pool;
        let name = self.install_param(INSTALL_PASSPHRASE);
        let mut params = self.params(Some(machine));
        params.retain(|param, found| {
            *param == name && matches!(found.value, Kept::Sealed(sealed) if !sealed.is_empty_text())
        });
        (!self.withheld_secrets(machine.uuid, &params).is_empty()).then(|| {
            format!(
                "the site encrypts its disks, but pool `{pool}` does not share param `{name}`; give the claim its own, or \
                 add the name to the pool's `shared_secrets`"
            )
        })
    }
}

/// The secrets among these params, each under the name of its param. Earlier versions have stored user data in plain text.
fn secrets_in<'a>(
    params: &'a BTreeMap<&'a str, ParamValue<'a>>,
) -> impl Iterator<Item = (&'a str, &'a ParamValue<'a>)> {
    params
        .iter()
        .filter(|(name, found)| found.value.plain().is_none() || **name == MachineClaim::USER_DATA)
        .map(|(name, found)| (bios_passwords::param_of(name), found))
}

/// Whether a holder can read these secrets anyway, or keeps them in the profile of the task, as for its own cluster.
fn is_holders_own(holder: &Permissions, run: &Run, from: Owner<'_>) -> bool {
    let owner = AccessTarget::named(from.kind, from.key);
    let is_of_task = from.kind == ObjectKind::Profile && run.profile(run.step) == Some(from.key);
    holder.may(Verb::Secrets, &owner)
        || is_of_task && holder.may(Verb::Write, &owner.field("params"))
}
