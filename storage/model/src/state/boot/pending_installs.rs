//! The install that a machine will get without another request.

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

impl State {
    /// The first install that waits for a machine, for its step in a job, or for the end of the pool's claim workflow.
    pub fn next_install<'a>(&'a self, machine: &'a Machine) -> Option<PendingInstall<'a>> {
        let (uuid, prepared) = (machine.uuid, self.claim_being_prepared(machine));
        let mut steps = self.open_runs_of(uuid).flat_map(|run| self.steps_left(run));
        let in_job = steps.find_map(|(_, step)| match &step.work {
            StepWork::Install(bootenv) => Some(bootenv),
            _ => None,
        });
        let (bootenv, claim) = match (self.runnable_install(uuid), in_job) {
            (Some(install), _) => (&install.bootenv, None),
            (None, Some(bootenv)) => (bootenv, self.claim_of(uuid).filter(|_| prepared.is_none())),
            (None, None) => {
                let bootenv = prepared?.bootenv.as_ref();
                (bootenv.filter(|name| !self.is_diskless(name))?, prepared)
            }
        };
        // A machine can lack the params of its claim now, and have them in a later install.
        let later_claim = claim.filter(|_| self.claim_with_params(machine).is_none());
        let mut machine = Cow::Borrowed(machine);
        if let Some(claim) = later_claim {
            machine.to_mut().params.extend(claim.params.clone());
        }
        Some(PendingInstall {
            state: self,
            machine,
            later_claim,
            bootenv,
        })
    }

    /// The claim of a machine whose claim workflow can still end in a handover.
    fn claim_being_prepared(&self, machine: &Machine) -> Option<&MachineClaim> {
        let pooled = self.pooled(machine.uuid)?;
        let run = self.run_of(pooled.handover.and(pooled.job)?, machine.uuid)?;
        self.claim_of(machine.uuid)
            .filter(|_| run.phase.is_open() || run.phase == RunPhase::Done)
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
