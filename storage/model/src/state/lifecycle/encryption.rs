//! Whether somebody has to type a passphrase when a machine boots its disks.

use serde_json::Value;
use uuid::Uuid;

use crate::state::Kept;
use crate::state::table::State;
use crate::{
    CONFIRM_INSTALL, DiskUnlock, Feature, Install, InstallPhase, InstallerStage, Job, LOCAL,
    Machine, PowerAction, Run, Served, StepWork,
};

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
        self.bootenv(bootenv)
            .filter(|known| self.has_built_in_checks(known))?;
        let params = self.params(Some(machine));
        let has_passphrase = match params.get(self.install_param(INSTALL_PASSPHRASE))?.value {
            Kept::Plain(value) => value != "",
            Kept::Sealed(sealed) => !sealed.is_empty_text(),
        };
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
        (has_passphrase && encrypts).then_some(match is_bound {
            true => DiskUnlock::Automatic,
            false => DiskUnlock::Passphrase,
        })
    }

    /// What the record of an attempt gets if its installer reads the params now.
    pub(in crate::state) fn present_unlock(&self, install: &Install) -> Option<DiskUnlock> {
        let machine = self.machine_with_uuid(install.machine);
        let machine = machine.filter(|_| self.supports(Feature::DiskGrants))?;
        self.unlock_after_install(machine, &install.bootenv)
    }

    /// A machine has fetched a file. Its installer follows the params with which its files were rendered.
    pub(in crate::state) fn note_fetched_unlock(&mut self, machine: Uuid, path: &str) {
        let open = self.install(machine).filter(|install| {
            install.phase == InstallPhase::Open && self.supports(Feature::DiskGrants)
        });
        let Some((install, served)) = open.and_then(|open| Some((open, open.served.as_ref()?)))
        else {
            return;
        };
        let bootenv = self.bootenv(&install.bootenv);
        let (stage, unlock) = match served.stage {
            Some(InstallerStage::Writing) => return,
            _ if path == CONFIRM_INSTALL => (InstallerStage::Writing, served.unlock),
            _ if bootenv.is_none_or(|bootenv| bootenv.file(path).is_none()) => return,
            None => (InstallerStage::Reading, self.present_unlock(install)),
            Some(InstallerStage::Reading) if self.present_unlock(install) == served.unlock => {
                return;
            }
            // Its files disagree, so a person must be ready to type.
            Some(InstallerStage::Reading) => {
                (InstallerStage::Reading, Some(DiskUnlock::Passphrase))
            }
        };
        let served = Some(Served {
            stage: Some(stage),
            unlock,
            ..served.clone()
        });
        let install = install.clone();
        self.put_install(Install { served, ..install });
    }

    /// How the OS of an install that ends now unlocks its disks.
    pub(super) fn unlock_of_install(
        &self,
        machine: &Machine,
        install: &Install,
    ) -> Option<DiskUnlock> {
        match self.supports(Feature::DiskGrants) {
            true => install.served.as_ref()?.unlock,
            false => self.unlock_after_install(machine, &install.bootenv),
        }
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
        let (mut boots_disk, mut asks) = (
            self.bootenv_of(machine) == LOCAL,
            self.os_needs_passphrase(machine),
        );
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
