//! A holder is root on its machine. So a machine in a pool gets only the secrets of its claim, and those that the pool
//! shares by name.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use crate::state::lifecycle::encryption::INSTALL_PASSPHRASE;
use crate::state::table::State;
use crate::state::{Kept, ParamValue};
use crate::{
    InstallPhase, Job, Machine, MachineClaim, MachinePool, ObjectKind, Pooled, Run, StepWork,
    bios_passwords,
};

impl State {
    /// The names of those of these params that a machine must not get.
    pub fn withheld_secrets(
        &self,
        receiver: Uuid,
        params: &BTreeMap<&str, ParamValue<'_>>,
    ) -> BTreeSet<String> {
        // The last holder of a withdrawn machine may be root on it until it is installed anew.
        let is_of_site = |pooled: &&Pooled| pooled.is_withdrawn && self.is_installed_anew(pooled);
        let Some(pooled) = self.pooled(receiver).filter(|pooled| !is_of_site(pooled)) else {
            return BTreeSet::new();
        };
        let pool = self.get::<MachinePool>(&pooled.pool);
        let secrets = params.iter().filter(|(name, found)| is_secret(name, found));
        secrets
            .map(|(name, found)| (bios_passwords::param_of(name), found))
            .filter(|(name, found)| !self.belongs_to_claim(pooled, name, found))
            .filter(|(name, _)| !pool.is_some_and(|pool| pool.shares(name)))
            .map(|(name, _)| name.to_owned())
            .collect()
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
                is_tried || pooled.kept.contains(name) || self.host_key_param() == Some(name)
            }
            _ => false,
        }
    }

    /// The machine that runs the script of a step, unless no holder can be on it: the job is the site's, and has booted a
    /// tool such as `rescue`. None too while a delegate is yet to be chosen.
    pub fn receiver_of_script(&self, job: &Job, run: &Run) -> Option<Uuid> {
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

    /// Why an install would leave disks unencrypted that the site encrypts. `has_own` says whether the request brings a
    /// passphrase.
    pub fn why_passphrase_is_withheld(
        &self,
        machine: &Machine,
        has_own: impl Fn(&str) -> bool,
    ) -> Option<String> {
        let (pool, name) = (
            &self.pooled(machine.uuid)?.pool,
            self.install_param(INSTALL_PASSPHRASE),
        );
        let mut params = self.params(Some(machine));
        params.retain(|param, found| {
            *param == name && matches!(found.value, Kept::Sealed(sealed) if !sealed.is_empty_text())
        });
        (!has_own(name) && !self.withheld_secrets(machine.uuid, &params).is_empty()).then(|| {
            format!(
                "the site encrypts its disks, but pool `{pool}` does not share param `{name}`; give the claim its own, or \
                 add the name to the pool's `shared_secrets`"
            )
        })
    }
}

/// Earlier versions have stored user data in plain text.
fn is_secret(name: &str, found: &ParamValue<'_>) -> bool {
    found.value.plain().is_none() || name == MachineClaim::USER_DATA
}
