//! A grant is checked again before its install or erase begins. If it no longer holds, nothing is erased.

use std::collections::BTreeMap;

use super::{DiskTaking, digest_of};
use crate::state::MachineUse;
use crate::state::table::State;
use crate::{
    DiskGrant, Feature, GrantLapse, GrantedDisks, Install, Job, Machine, Run, Sha256, StepWork,
    Timestamp,
};

impl State {
    /// Why the pending install of a machine must not go on.
    pub fn lapse_of_install(&self, install: &Install, now: Timestamp) -> Option<GrantLapse> {
        let machine = self.machine_with_uuid(install.machine)?;
        let Some(grant) = &install.grant else {
            return self
                .has_unknown_install_disks(machine)
                .then_some(GrantLapse::UnknownDisks);
        };
        let taking = self.install_taking(machine, &install.bootenv, &install.ordered_by)?;
        if !self.has_granted_disks(machine, &install.bootenv, grant, &taking) {
            return Some(GrantLapse::OtherDisks);
        }
        // An installer that has begun to write can save nothing by stopping.
        if self.has_begun_to_write(install) {
            return None;
        }
        let patience = DiskGrant::REINSTALL_DAYS * 24 * 3600;
        if grant.reinstall && now > install.ordered_at.plus_secs(patience) {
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
            let is_install = matches!(job.work(run.step), Some(StepWork::Install(_)));
            return match is_install && job.schema < Some(Feature::DiskGrants.schema()) {
                // An earlier step may have erased the machine.
                true => (!taking.losses.is_empty()).then_some(GrantLapse::UnknownDisks),
                false => Some(GrantLapse::Unplanned),
            };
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
        let is_own_data = self.has_written_since(machine, job.ordered_at);
        self.new_purpose(machine, grant, &own_marks)
            .or_else(|| new_loss(grant, &taking, is_own_data))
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
            // Only the choice counts, because a machine that was discovered since has serials for it.
            (GrantedDisks::ChosenByInstaller(granted), _) => {
                let param = |name: &str| self.plain_param(Some(machine), name);
                self.bootenv(bootenv)
                    .is_some_and(|known| self.choice_of_disks(machine, known, param) == *granted)
            }
        }
    }

    /// Whether an installer of an install that has not succeeded has come far enough to write.
    pub(in crate::state) fn has_begun_to_write(&self, install: &Install) -> bool {
        let lifecycle = self.lifecycle(install.machine);
        let mut disks = lifecycle.all_disks();
        disks.any(|disk| disk.may_be_written && disk.since >= Some(install.ordered_at))
    }

    fn has_written_since(&self, machine: &Machine, at: Timestamp) -> bool {
        let lifecycle = self.lifecycle(machine.uuid);
        lifecycle.all_disks().any(|disk| disk.since >= Some(at))
    }

    pub(super) fn purpose_digests(&self, machine: &Machine) -> BTreeMap<String, Sha256> {
        let digest = |used| match used {
            MachineUse::Purpose { param, .. } => {
                let digest = digest_of(machine.params.get(&param)?);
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
        let mut purposes = self.purposes_of(machine);
        let used = purposes.find(|used| used.is_marked_by(&[mark.as_str()]))?;
        Some(GrantLapse::NewPurpose(used.to_string()))
    }
}

/// With `is_own_data`, the work has written what is on the disks.
fn new_loss(grant: &DiskGrant, taking: &DiskTaking, is_own_data: bool) -> Option<GrantLapse> {
    let mut losses = taking.losses.iter();
    losses
        .any(|loss| !loss.is_accepted(grant.reinstall || is_own_data, &grant.given_up))
        .then_some(GrantLapse::NewLoss)
}
