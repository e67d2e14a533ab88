//! The installs that a machine will get without another request.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::state::objects::params::{ParamValue, values_of_claim};
use crate::state::table::State;
use crate::{Machine, MachineClaim, RunPhase, StepWork};

/// An install that has been requested, and has not ended.
pub struct PendingInstall<'a> {
    state: &'a State,
    /// With the plain params that it has during this install.
    pub machine: Cow<'a, Machine>,
    /// The claim whose params the machine lacks now, and has during this install.
    later_claim: Option<&'a MachineClaim>,
    /// The name of its bootenv. While it waits in a job, that can be deleted, and come back as another one.
    pub bootenv: &'a str,
}

/// What a pending install waits for.
#[derive(Clone, Copy)]
enum InstallStage {
    /// Only for the machine.
    Active,
    /// For its step in a job.
    InJob,
    /// For the end of the pool's claim workflow.
    AfterClaimWorkflow,
}

impl State {
    /// The pending installs of a machine, in the order in which they happen.
    pub fn pending_installs<'a>(&'a self, machine: &'a Machine) -> Vec<PendingInstall<'a>> {
        let mut stages = Vec::new();
        let active = self.runnable_install(machine.uuid);
        stages.extend(active.map(|install| (&install.bootenv, InstallStage::Active)));
        for run in self.open_runs_of(machine.uuid) {
            for (number, step) in self.steps_left(run) {
                let is_active = active.is_some() && number == run.step;
                if let StepWork::Install(bootenv) = &step.work
                    && !is_active
                {
                    stages.push((bootenv, InstallStage::InJob));
                }
            }
        }
        let of_claim = self
            .claim_being_prepared(machine)
            .and_then(|claim| claim.bootenv.as_ref())
            .filter(|bootenv| !self.is_diskless(bootenv));
        stages.extend(of_claim.map(|bootenv| (bootenv, InstallStage::AfterClaimWorkflow)));
        let install = |(bootenv, stage): (&'a String, InstallStage)| {
            let later_claim = self.later_claim(machine, stage);
            let mut machine = Cow::Borrowed(machine);
            if let Some(claim) = later_claim {
                machine.to_mut().params.extend(claim.params.clone());
            }
            PendingInstall {
                state: self,
                machine,
                later_claim,
                bootenv,
            }
        };
        stages.into_iter().map(install).collect()
    }

    /// The claim of a machine whose claim workflow can still end in a handover.
    fn claim_being_prepared(&self, machine: &Machine) -> Option<&MachineClaim> {
        let pooled = self.pooled(machine.uuid)?;
        let run = self.run_of(pooled.handover.and(pooled.job)?, machine.uuid)?;
        self.claim_of(machine.uuid)
            .filter(|_| run.phase.is_open() || run.phase == RunPhase::Done)
    }

    /// A machine can lack the params of its claim now, and have them in a later install: see [`State::claim_with_params`].
    fn later_claim(&self, machine: &Machine, stage: InstallStage) -> Option<&MachineClaim> {
        let is_in_claim_workflow = || self.claim_being_prepared(machine).is_some();
        let claim = match stage {
            InstallStage::Active => None,
            InstallStage::InJob if is_in_claim_workflow() => None,
            InstallStage::InJob | InstallStage::AfterClaimWorkflow => self.claim_of(machine.uuid),
        };
        claim.filter(|_| self.claim_with_params(machine).is_none())
    }
}

impl PendingInstall<'_> {
    /// All params of the machine during this install.
    pub fn params(&self) -> BTreeMap<&str, ParamValue<'_>> {
        let mut params = self.state.params(Some(&self.machine));
        params.extend(self.later_claim.into_iter().flat_map(values_of_claim));
        params
    }
}
