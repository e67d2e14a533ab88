//! The installs that a machine will get without another request, and the kept disks that they erase.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;

use crate::records::listed_serials;
use crate::state::objects::params::{ParamValue, values_of_claim};
use crate::state::table::State;
use crate::{InstallDisks, Machine, MachineClaim, RunPhase, StepWork};

/// An install that has been requested, and has not ended.
pub struct PendingInstall<'a> {
    state: &'a State,
    /// With the plain params that it has during this install.
    pub machine: Cow<'a, Machine>,
    /// The claim whose params the machine lacks now, and has during this install.
    later_claim: Option<&'a MachineClaim>,
    /// The name of its bootenv. While it waits in a job, that can be deleted, and come back as another one.
    pub bootenv: &'a str,
    stage: InstallStage,
}

/// What a pending install waits for.
#[derive(Clone, Copy)]
enum InstallStage {
    /// Only for the machine.
    Active,
    /// For its step in the job with this number.
    InJob(u64),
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
                    stages.push((bootenv, InstallStage::InJob(run.job)));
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
                stage,
            }
        };
        stages.into_iter().map(install).collect()
    }

    /// A warning if a pending install of a machine erases kept disks.
    pub fn pending_loss_of_kept_disks(&self, machine: &Machine) -> Option<String> {
        let installs = self.pending_installs(machine);
        installs.iter().find_map(PendingInstall::loss_of_kept_disks)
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
            InstallStage::InJob(_) if is_in_claim_workflow() => None,
            InstallStage::InJob(_) | InstallStage::AfterClaimWorkflow => {
                self.claim_of(machine.uuid)
            }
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

    /// The value that a param has during this install, unless it is secure.
    pub fn param(&self, name: &str) -> Option<&Value> {
        self.state.plain_param(Some(&self.machine), name)
    }

    /// Whether it follows a storage layout. None if its bootenv does not say.
    pub fn takes_layout(&self) -> Option<bool> {
        self.state
            .takes_layout(&self.machine, self.state.bootenv(self.bootenv)?)
    }

    /// Whether it follows the param `install-disk`. None if its bootenv does not say.
    pub fn takes_install_disk(&self) -> Option<bool> {
        self.state.bootenv(self.bootenv)?.takes_install_disk
    }

    /// The disks that it takes. None if only the installer can tell, or if it would stop.
    fn disks(&self) -> Option<InstallDisks<'_>> {
        self.state
            .present_install_disks(&self.machine, self.bootenv)
    }

    /// The serials of the disks that an earlier install has kept.
    fn recorded_kept_disks(&self) -> Vec<String> {
        let lifecycle = self.state.lifecycle(self.machine.uuid);
        let kept = lifecycle.disks.iter().filter(|(_, disk)| disk.is_kept);
        kept.map(|(serial, _)| serial.clone()).collect()
    }

    /// The serials of the disks that it keeps and no earlier install has kept, if Muster can tell them.
    pub fn newly_kept_disks(&self) -> Option<Vec<String>> {
        let recorded = self.recorded_kept_disks();
        let serials = self.disks()?.kept.into_iter().map(|disk| &disk.serial);
        let unrecorded = serials.filter(|serial| !recorded.contains(serial));
        Some(unrecorded.cloned().collect())
    }

    /// A warning if it erases disks that an earlier install has kept. An adopted disk has no mark by which an installer
    /// would know it, and Talos and hooks look for none.
    pub fn loss_of_kept_disks(&self) -> Option<String> {
        let mut lost = self.recorded_kept_disks();
        lost.first()?;
        let mut verb = "may erase";
        if let Some(disks) = self.disks() {
            lost.retain(|serial| disks.erased().any(|disk| disk.serial == *serial));
            verb = "would erase";
        }
        lost.first()?;
        Some(self.warning(&format!(
            "{verb} disk {}, whose data a storage layout has kept",
            listed_serials(lost.iter().map(String::as_str))
        )))
    }

    /// A sentence that says of this install what it does to disks, and where to check that.
    pub fn warning(&self, effect: &str) -> String {
        let stage = match self.stage {
            InstallStage::Active => String::new(),
            InstallStage::InJob(job) => format!(" in job {job}"),
            InstallStage::AfterClaimWorkflow => " after the claim workflow".to_owned(),
        };
        format!(
            "its pending install{stage} {effect}; check its disks with `muster machines storage {}`",
            self.machine.name
        )
    }
}
