//! A grant is checked again before its install or erase begins. If it no longer holds, nothing is erased.

use std::collections::BTreeMap;
use std::fmt;

use super::DiskTaking;
use crate::state::MachineUse;
use crate::state::table::State;
use crate::{
    DiskGrant, Feature, GrantedDisks, Install, InstallLapse, Job, Machine, Run, Sha256, StepWork,
    Timestamp,
};

/// For how many days an install that erases known data waits for its machine.
const REINSTALL_DAYS: u64 = 7;

/// Why a grant no longer holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GrantLapse {
    /// The params or the inventory now give other disks.
    OtherDisks,
    /// The erase would now use another method.
    OtherMethod,
    /// It would destroy something that the request has not accepted.
    NewLoss,
    /// The machine has got this purpose since.
    NewPurpose(MachineUse),
    /// The plan of its job did not have this step, because its condition was false.
    Unplanned,
    /// The machine has not booted in time.
    Expired,
}

impl GrantLapse {
    /// What the record of an install keeps of it. None for those that only a step can have.
    pub(in crate::state) fn into_stored(self) -> Option<InstallLapse> {
        match self {
            Self::OtherDisks => Some(InstallLapse::OtherDisks),
            Self::NewLoss => Some(InstallLapse::NewLoss),
            Self::NewPurpose(MachineUse::Purpose { param, .. }) => {
                Some(InstallLapse::NewPurpose(param))
            }
            Self::Expired => Some(InstallLapse::Expired),
            Self::NewPurpose(_) | Self::OtherMethod | Self::Unplanned => None,
        }
    }
}

impl State {
    /// The lapse that has ended an install. None too if that was a purpose which the machine has lost again.
    pub fn past_lapse(&self, install: &Install) -> Option<GrantLapse> {
        match install.lapse.as_deref()? {
            InstallLapse::OtherDisks => Some(GrantLapse::OtherDisks),
            InstallLapse::NewLoss => Some(GrantLapse::NewLoss),
            InstallLapse::NewPurpose(mark) => {
                self.lapse_by_purpose(self.machine_with_uuid(install.machine)?, mark)
            }
            InstallLapse::Expired => Some(GrantLapse::Expired),
        }
    }

    /// Why the pending install of a machine must not go on.
    pub fn lapse_of_install(&self, install: &Install, now: Timestamp) -> Option<GrantLapse> {
        let (grant, machine) = (
            install.grant.as_ref()?,
            self.machine_with_uuid(install.machine)?,
        );
        let taking = self.install_taking(machine, &install.bootenv, &install.ordered_by)?;
        if !self.has_granted_disks(machine, &install.bootenv, grant, &taking) {
            return Some(GrantLapse::OtherDisks);
        }
        let lifecycle = self.lifecycle(machine.uuid);
        let mut disks = lifecycle.all_disks();
        // An installer that has begun to write can save nothing by stopping.
        if disks.any(|disk| disk.may_be_written && disk.since >= Some(install.ordered_at)) {
            return None;
        }
        if grant.reinstall && now > install.ordered_at.plus_secs(REINSTALL_DAYS * 24 * 3600) {
            return Some(GrantLapse::Expired);
        }
        let is_own_data =
            install.attempt > 0 && self.has_written_since(machine, install.ordered_at);
        self.new_purpose(machine, grant, &[])
            .or_else(|| new_loss(grant, &taking, is_own_data))
    }

    /// Why a machine must not begin its present step.
    pub(in crate::state) fn lapse_of_step(&self, job: &Job, run: &Run) -> Option<GrantLapse> {
        let has_grants = self.supports(Feature::DiskGrants);
        let machine = self.machine_with_uuid(run.machine).filter(|_| has_grants)?;
        let taking = self.step_taking(job, run, run.step)?;
        let Some(grant) = run.grants.get(&run.step) else {
            return Some(GrantLapse::Unplanned);
        };
        if let Some(StepWork::Install(bootenv)) = job.work(run.step)
            && !self.has_granted_disks(machine, bootenv, grant, &taking)
        {
            return Some(GrantLapse::OtherDisks);
        }
        if grant.only_clears != self.only_clears(job, run, run.step) {
            return Some(GrantLapse::OtherMethod);
        }
        let mut own_marks = self.purposes_served_by(job);
        own_marks.extend(
            job.tasks
                .values()
                .flat_map(|task| task.kept())
                .map(String::as_str),
        );
        self.new_purpose(machine, grant, &own_marks).or_else(|| {
            new_loss(
                grant,
                &taking,
                self.has_written_since(machine, job.ordered_at),
            )
        })
    }

    fn has_granted_disks(
        &self,
        machine: &Machine,
        bootenv: &str,
        grant: &DiskGrant,
        taking: &DiskTaking,
    ) -> bool {
        match (&grant.disks, &taking.disks) {
            (GrantedDisks::ChosenAtStep, _) => true,
            (GrantedDisks::Serials(granted), GrantedDisks::Serials(taken)) => {
                taken.is_subset(granted)
            }
            (GrantedDisks::Serials(_), _) => false,
            // A machine that was discovered since has serials for the same choice.
            (GrantedDisks::ChosenByInstaller(granted), _) => {
                let param = |name: &str| self.plain_param(Some(machine), name);
                self.bootenv(bootenv)
                    .is_some_and(|known| self.choice_of_disks(machine, known, param) == *granted)
            }
        }
    }

    fn has_written_since(&self, machine: &Machine, at: Timestamp) -> bool {
        let lifecycle = self.lifecycle(machine.uuid);
        lifecycle.all_disks().any(|disk| disk.since >= Some(at))
    }

    pub(super) fn purpose_digests(&self, machine: &Machine) -> BTreeMap<String, Sha256> {
        let digest = |used| match used {
            MachineUse::Purpose { param, .. } => {
                let digest = Sha256::of(machine.params.get(&param)?.to_string().as_bytes());
                Some((param, digest))
            }
            _ => None,
        };
        self.purposes_of(machine).filter_map(digest).collect()
    }

    /// `own_marks` are those of the purposes that the work itself gives or looks after.
    fn new_purpose(
        &self,
        machine: &Machine,
        grant: &DiskGrant,
        own_marks: &[&str],
    ) -> Option<GrantLapse> {
        let mut present = self.purpose_digests(machine).into_iter();
        let (mark, _) = present.find(|(mark, digest)| {
            grant.purposes.get(mark) != Some(digest) && !own_marks.contains(&mark.as_str())
        })?;
        self.lapse_by_purpose(machine, &mark)
    }

    fn lapse_by_purpose(&self, machine: &Machine, mark: &str) -> Option<GrantLapse> {
        let mut purposes = self.purposes_of(machine);
        purposes
            .find(|used| used.is_marked_by(&[mark]))
            .map(GrantLapse::NewPurpose)
    }
}

/// With `is_own_data`, the work has written what is on the disks.
fn new_loss(grant: &DiskGrant, taking: &DiskTaking, is_own_data: bool) -> Option<GrantLapse> {
    let mut losses = taking.losses.iter();
    losses
        .any(|loss| !loss.is_accepted(grant.reinstall || is_own_data, &grant.given_up))
        .then_some(GrantLapse::NewLoss)
}

impl fmt::Display for GrantLapse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherDisks => {
                f.write_str("its disks or their params have changed since the request")
            }
            Self::OtherMethod => {
                f.write_str("the method of the erase has changed since the request")
            }
            Self::NewLoss => {
                f.write_str("it would erase data that the request has not accepted to lose")
            }
            Self::NewPurpose(used) => write!(
                f,
                "the machine is now {used}, which it was not at the request"
            ),
            Self::Unplanned => f.write_str("the plan of the request did not have this step"),
            Self::Expired => write!(
                f,
                "the machine has not booted within {REINSTALL_DAYS} days of the request"
            ),
        }?;
        f.write_str("; request it again")
    }
}
