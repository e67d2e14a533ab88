//! Whether somebody has to type a passphrase when a machine boots its disks.

use serde_json::Value;

use crate::state::Kept;
use crate::state::table::State;
use crate::{DiskUnlock, Feature, Install, Job, LOCAL, Machine, PowerAction, Run, StepWork};

pub(in crate::state) const INSTALL_PASSPHRASE: &str = "install-passphrase";

/// The param that binds encrypted volumes to Tang servers or a TPM.
pub(in crate::state) const INSTALL_UNLOCK: &str = "install-unlock";

/// Whether a value of [`INSTALL_UNLOCK`] asks for a binding.
pub(in crate::state) fn binds(unlock: &Value) -> bool {
    unlock["tpm"] == true || unlock["tang"].as_array().is_some_and(|all| !all.is_empty())
}

impl State {
    /// How an OS unlocks its disks if this bootenv installs it now. None if it encrypts nothing, as far as nodes can tell.
    fn unlock_after_install(&self, machine: &Machine, bootenv: &str) -> Option<DiskUnlock> {
        self.unlock_with_passphrase(machine, bootenv)
            .filter(|_| self.has_passphrase_param(machine))
    }

    /// The same for an install that ends now. The param may have been set or unset after its installer has read it.
    pub(super) fn unlock_of_install(
        &self,
        machine: &Machine,
        install: &Install,
    ) -> Option<DiskUnlock> {
        let unlock = self.unlock_with_passphrase(machine, &install.bootenv)?;
        let lifecycle = self.lifecycle(machine.uuid);
        let all = lifecycle.passphrases.iter();
        let of_order = all.filter(|kept| kept.order == Some(install.order));
        let got_at = of_order.map(|kept| kept.since).max();
        let would_be_kept =
            self.supports(Feature::DiskGrants) && self.present_passphrase(machine.uuid).is_some();
        let is_of_attempt = got_at
            .zip(install.served.as_ref())
            .is_some_and(|(at, served)| at >= served.first_at);
        let has_got = match would_be_kept {
            true => got_at.is_some(),
            false => is_of_attempt || self.has_passphrase_param(machine),
        };
        has_got.then_some(unlock)
    }

    fn has_passphrase_param(&self, machine: &Machine) -> bool {
        let params = self.params(Some(machine));
        let found = params.get(self.install_param(INSTALL_PASSPHRASE));
        found.is_some_and(|found| match found.value {
            Kept::Plain(value) => value != "",
            Kept::Sealed(sealed) => !sealed.is_empty_text(),
        })
    }

    fn unlock_with_passphrase(&self, machine: &Machine, bootenv: &str) -> Option<DiskUnlock> {
        self.bootenv(bootenv)
            .filter(|known| self.has_built_in_checks(known))?;
        let param = |name: &str| self.plain_param(Some(machine), name);
        let plan = self
            .storage_plan(Some(machine), param, None)
            .and_then(Result::ok);
        let encrypts = plan.is_none_or(|plan| {
            let mut partitions = plan.groups.iter().flat_map(|group| &group.partitions);
            partitions.any(|partition| partition.may_encrypt)
        });
        let name = self.install_param(INSTALL_UNLOCK);
        let is_bound = self.param(name).is_some() && param(name).is_some_and(binds);
        encrypts.then_some(match is_bound {
            true => DiskUnlock::Automatic,
            false => DiskUnlock::Passphrase,
        })
    }

    /// Of an OS from before schema 9, only the present params tell. It had no binding.
    fn os_needs_passphrase(&self, machine: &Machine) -> bool {
        let disk = self.disk_summary(machine.uuid);
        match (disk.os(), &disk.medium) {
            (None, _) => false,
            (Some(_), Some(_)) => disk.unlock == Some(DiskUnlock::Passphrase),
            (Some(bootenv), None) => self.unlock_after_install(machine, bootenv).is_some(),
        }
    }

    /// Whether a step of a machine may start an OS that waits for its passphrase.
    pub fn restarts_into_passphrase(&self, job: &Job, run: &Run) -> bool {
        let Some(machine) = self.machine_with_uuid(run.machine) else {
            return false;
        };
        let (mut boots_disk, mut asks) =
            (machine.bootenv == LOCAL, self.os_needs_passphrase(machine));
        job.steps_of(run).any(|(number, step)| {
            let restarts = match &step.work {
                StepWork::Install(bootenv) => {
                    let unlock = self.unlock_after_install(machine, bootenv);
                    (boots_disk, asks) = (true, unlock == Some(DiskUnlock::Passphrase));
                    true
                }
                StepWork::Boot(bootenv) => {
                    boots_disk = bootenv == LOCAL;
                    true
                }
                StepWork::Task(_) => {
                    step.delegate.is_none() && job.task(number).is_some_and(|task| task.reboots)
                }
                StepWork::Power(action) => {
                    !matches!(action, PowerAction::Off | PowerAction::Shutdown)
                }
                StepWork::Reboot | StepWork::Bios | StepWork::Firmware(_) | StepWork::Raid => true,
                StepWork::Approve(_) | StepWork::BmcPassword => false,
            };
            restarts && boots_disk && asks
        })
    }
}
