//! The one status of a machine. It follows from its requests, its reports and what is on its disks.

use crate::state::table::State;
use crate::{
    DiskContents, DiskState, Install, InstallPhase, LOCAL, Lifecycle, Machine, PoolPhase, Pooled,
    ServiceNote,
};

/// The most characters of an installer's report in a reason.
const REPORT_CHARS_MAX: usize = 300;

/// The name of the rescue OS, and how the names of its variants begin.
const RESCUE: &str = "rescue";

/// Where a machine stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MachineStatus {
    /// Muster does not know what is on its disk.
    Unknown,
    /// An install is requested, and the machine has not booted it yet.
    Pending,
    /// It has booted an installer.
    Installing,
    /// Its disk has an OS.
    Installed,
    /// It runs a diskless OS.
    Diskless,
    /// Its install, diskless boot, erase, release or claim workflow has not succeeded.
    Failed,
    /// It boots the rescue OS.
    Rescue,
    /// It boots something else from the network.
    Netboot,
    /// The claim workflow of its pool runs.
    Preparing,
    /// The release workflow of its pool runs.
    Releasing,
    /// A job erases its disks.
    Erasing,
    /// Its disks are erased.
    Erased,
    /// Its disks have no file systems, but their data can still be read.
    Cleared,
    /// It is in maintenance.
    Maintenance,
    /// It is retired, and its last claim is over.
    Retired,
}

type Explained = (MachineStatus, String);

impl MachineStatus {
    /// Every status.
    pub const ALL: [Self; 15] = [
        Self::Unknown,
        Self::Pending,
        Self::Installing,
        Self::Installed,
        Self::Diskless,
        Self::Failed,
        Self::Rescue,
        Self::Netboot,
        Self::Preparing,
        Self::Releasing,
        Self::Erasing,
        Self::Erased,
        Self::Cleared,
        Self::Maintenance,
        Self::Retired,
    ];

    /// Its word in the API and in metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Pending => "pending",
            Self::Installing => "installing",
            Self::Installed => "installed",
            Self::Diskless => "diskless",
            Self::Failed => "failed",
            Self::Rescue => "rescue",
            Self::Netboot => "netboot",
            Self::Preparing => "preparing",
            Self::Releasing => "releasing",
            Self::Erasing => "erasing",
            Self::Erased => "erased",
            Self::Cleared => "cleared",
            Self::Maintenance => "maintenance",
            Self::Retired => "retired",
        }
    }
}

impl State {
    /// The status of a machine, and the reason for people. That lacks the words for [`Pooled::unerased`].
    pub fn machine_status(&self, machine: &Machine) -> (MachineStatus, String) {
        let (uuid, lifecycle) = (machine.uuid, self.lifecycle(machine.uuid));
        if let Some(note) = &lifecycle.maintenance {
            return (MachineStatus::Maintenance, reason_of(note));
        }
        let retired = lifecycle
            .retired
            .as_ref()
            .filter(|_| self.claim_of(uuid).is_none());
        self.pooled_in_status(machine)
            .and_then(status_in_pool)
            .or_else(|| self.active_install(uuid).map(status_of_install))
            .or_else(|| self.status_of_erase(machine))
            .or_else(|| retired.map(|note| (MachineStatus::Retired, reason_of(note))))
            .or_else(|| self.status_of_diskless(machine))
            .or_else(|| self.status_of_bootenv(machine))
            .unwrap_or_else(|| self.status_of_disks(machine, &lifecycle))
    }

    /// The row of a machine in its pool, unless maintenance or a later install says more about it.
    pub fn pooled_in_status(&self, machine: &Machine) -> Option<&Pooled> {
        let (uuid, lifecycle) = (machine.uuid, self.lifecycle(machine.uuid));
        let has_new_use = |pooled: &&Pooled| {
            pooled.is_reused
                && (self.active_install(uuid).is_some()
                    || lifecycle
                        .all_disks()
                        .any(|disk| disk.since >= Some(pooled.since)))
        };
        self.pooled(uuid)
            .filter(|pooled| lifecycle.maintenance.is_none() && !has_new_use(pooled))
    }

    fn status_of_erase(&self, machine: &Machine) -> Option<Explained> {
        let run = self.open_runs_of(machine.uuid).next()?;
        let (job, _) = self
            .job(run.job)
            .filter(|(job, _)| self.erases_os(job, run, run.step))?;
        if run.phase.is_stuck() {
            return Some((
                MachineStatus::Failed,
                format!("the erase of job {} has not succeeded", job.id),
            ));
        }
        job.running_script(run)
            .map(|_| (MachineStatus::Erasing, format!("job {}", job.id)))
    }

    fn status_of_diskless(&self, machine: &Machine) -> Option<Explained> {
        let boot = self
            .diskless_boot(machine.uuid)
            .filter(|_| self.is_diskless(self.bootenv_of(machine)))?;
        Some(match &boot.report.failure {
            Some(why) => (
                MachineStatus::Failed,
                format!("{}: {why}", boot.report.bootenv),
            ),
            None if self.is_current_boot(machine, boot) => {
                (MachineStatus::Diskless, boot.os_title())
            }
            None => (
                MachineStatus::Diskless,
                format!("{}, until its next boot", boot.os_title()),
            ),
        })
    }

    /// The bootenv in which a release has left a machine says nothing about it.
    fn status_of_bootenv(&self, machine: &Machine) -> Option<Explained> {
        let name = self.bootenv_of(machine);
        let left_in = self
            .pooled(machine.uuid)
            .and_then(|pooled| pooled.left_in.as_deref());
        if name == LOCAL || left_in == Some(name) && !self.is_diskless_by_claim(machine) {
            return None;
        }
        let status = if name.starts_with(RESCUE) {
            MachineStatus::Rescue
        } else {
            MachineStatus::Netboot
        };
        Some((status, format!("its bootenv is {name}")))
    }

    fn status_of_disks(&self, machine: &Machine, lifecycle: &Lifecycle) -> Explained {
        let disk = &lifecycle.disk_summary(self.hardware(machine.uuid));
        let install = self.install(machine.uuid);
        if let Some(why) = install.and_then(|install| self.install_failure(install, disk)) {
            return (MachineStatus::Failed, why);
        }
        let is_unconfirmed =
            install.is_some_and(|install| install.phase == InstallPhase::Unconfirmed);
        let writer = disk.bootenv.as_deref().unwrap_or("an erase");
        match disk.contents {
            DiskContents::Os if is_unconfirmed => (
                MachineStatus::Installed,
                format!("{writer}, whose installer cannot report its result"),
            ),
            DiskContents::Os => (MachineStatus::Installed, writer.to_owned()),
            DiskContents::PartlyWritten if disk.bootenv.is_some() && !disk.may_be_written => (
                MachineStatus::Failed,
                format!("{writer} was stopped, and is not known to have written"),
            ),
            DiskContents::PartlyWritten => (
                MachineStatus::Failed,
                format!("{writer} has started on its disk, and has not finished"),
            ),
            DiskContents::Erased => (MachineStatus::Erased, "it has no OS".to_owned()),
            DiskContents::Cleared => (
                MachineStatus::Cleared,
                "it has no OS, but its former data may still be readable".to_owned(),
            ),
            DiskContents::Unknown | DiskContents::Data => (
                MachineStatus::Unknown,
                why_unknown(lifecycle, self.hardware(machine.uuid).is_some()),
            ),
        }
    }

    /// Why an install has failed, in the installer's own words if it has sent any. None if the disk was written since.
    fn install_failure(&self, install: &Install, disk: &DiskState) -> Option<String> {
        let ended = install.ended.as_ref()?;
        if install.phase != InstallPhase::Failed || disk.since > Some(ended.at) {
            return None;
        }
        let why = self
            .reported_reason(install.machine, ended.at)
            .unwrap_or_else(|| ended.why.clone());
        Some(format!("{}: {why}", install.bootenv))
    }

    /// The first line of the report with which an installer failed at this time. Only the last report of a machine is kept.
    pub fn reported_reason(&self, machine: uuid::Uuid, at: crate::Timestamp) -> Option<String> {
        let report = self
            .reports
            .get(&machine)
            .filter(|report| report.at == at)?;
        let line = report.body.trim_start().lines().next()?.trim_end();
        Some(
            line.chars()
                .filter(|sign| !sign.is_control())
                .take(REPORT_CHARS_MAX)
                .collect(),
        )
    }
}

fn why_unknown(lifecycle: &Lifecycle, has_inventory: bool) -> String {
    if lifecycle.disks.is_empty() {
        "no install is on record"
    } else if has_inventory {
        "not all of its disks are erased"
    } else {
        "it has no inventory, so it may have disks that are not erased"
    }
    .to_owned()
}

fn reason_of(note: &ServiceNote) -> String {
    match note.reason.as_str() {
        "" => format!("set by {}", note.by.0),
        reason => reason.to_owned(),
    }
}

fn status_in_pool(pooled: &Pooled) -> Option<Explained> {
    let job = || format!("job {}", pooled.job.unwrap_or_default());
    Some(match pooled.phase {
        PoolPhase::Held if pooled.handover.is_none() => return None,
        PoolPhase::Held if pooled.why.is_empty() => (MachineStatus::Preparing, job()),
        PoolPhase::Held => (MachineStatus::Failed, pooled.why.clone()),
        _ if pooled.is_release_deferred() => (MachineStatus::Releasing, pooled.why.clone()),
        PoolPhase::Releasing => (MachineStatus::Releasing, job()),
        PoolPhase::Failed => (MachineStatus::Failed, format!("release: {}", pooled.why)),
        PoolPhase::Free => return None,
    })
}

fn status_of_install(install: &Install) -> Explained {
    let Install {
        bootenv,
        attempt,
        attempts,
        ..
    } = install;
    match install.phase {
        _ if install.is_suspended() => (
            MachineStatus::Pending,
            format!("{bootenv}, suspended by a restore"),
        ),
        InstallPhase::Armed => (
            MachineStatus::Pending,
            format!("{bootenv}, at its next network boot"),
        ),
        _ => (
            MachineStatus::Installing,
            format!("{bootenv}, attempt {attempt} of {attempts}"),
        ),
    }
}
