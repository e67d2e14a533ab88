//! What the cluster stores besides objects: nodes, leases, installs, jobs, power, hardware, timelines, tokens and keys.

/// Gives the variants of an enum the words that people read.
macro_rules! words {
    ($type:ty: $($variant:ident = $word:literal),*) => {
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(match self { $(Self::$variant => $word),* })
            }
        }
    };
}

mod agent;
mod alert;
mod applied;
mod bmc_change;
mod bmc_login;
mod claim;
mod discovery;
mod disk_states;
mod diskless;
mod grant;
mod hardware;
mod health;
mod install;
mod job;
mod lease;
mod lifecycle;
mod member;
mod passphrase;
mod power;
mod raid;
mod sealed;
mod timeline;
mod token;
mod unerased_disks;

pub use agent::{AgentHost, AgentProcess, Agents, Credential};
pub use alert::{Alert, AlertKind};
pub use applied::{Applied, AppliedBootenv, AppliedField, AppliedFields, SetName};
pub use bmc_change::{
    BIOS_PARAM, BiosSettings, BmcChange, ChangeNote, Cleanup, FirmwareUpdate, is_bios_password,
};
pub use bmc_login::{KeptPassword, LoginOutcome, RefusedLogins};
pub use claim::{
    ClaimCreation, ClaimExpiry, Handover, MachineClaim, PoolExit, PoolPhase, Pooled,
    UnerasedMachine,
};
pub use discovery::{
    Discovered, DiscoveryReport, FormerMark, HardwareChange, Inventory, MarkSelection, Tally,
};
pub use disk_states::{DiskContents, DiskState, DiskUnlock, InstallDisks, InstalledMedium};
pub use diskless::{DISKLESS_HOST_KEY, DisklessBoot, DisklessReport};
pub use grant::{DiskConsent, DiskGrant, GrantLapse, GrantedDisks, LapsedStep};
pub use hardware::{
    ChooseDisks, Disk, DiskChoice, Hardware, HardwarePart, INSTALL_DISK, Mark, MemoryModule, Nic,
    printable, real_serial, real_uuid,
};
pub(crate) use hardware::{HardwareMarks, listed_serials};
pub use health::{
    FirmwareInventory, FirmwareVersion, HardwareHealth, HealthLevel, HealthReading, HealthReport,
};
pub use install::{
    Attempt, BootReport, CONFIRM_INSTALL, Ended, Install, InstallPhase, InstallStatus,
    InstallVerdict, InstallerStage, Lock, Served,
};
pub use job::{
    Block, ChosenMachine, Delegation, Job, JobPhase, JobStatus, JobStep, NextAction, Output,
    OutputValue, ReturnedFile, Run, RunChange, RunFailure, RunPhase, ScriptLog, SkippedTarget,
    Start, StepOutcome, StepResult, StepWork,
};
pub use lease::{ClientKey, Lease, LeaseRule, LeaseState};
pub use lifecycle::{DeletedMachine, Lifecycle, ServiceNote};
pub use member::{Identifier, JoinToken, Member};
pub use passphrase::{FormerMachine, KeptPassphrase};
pub use power::{
    Batch, BmcCause, BmcIdentity, BmcProblem, Power, PowerAction, PowerOrder, PowerPhase,
    PowerState, PowerStep, Reading, Turn,
};
pub use raid::{DriveMedia, RAID_PARAM, RaidChange, RaidDrives, RaidVolume};
pub use sealed::{Sealed, SealedKey};
pub use timeline::{
    BootStep, ExternalLease, FACTS_MAX, Fact, ImageDownload, Seen, Timeline, TimelineStep, UnderWay,
};
pub use token::{ProviderKeys, SignOnSession, Token};
pub use unerased_disks::{UnerasedCause, UnerasedDisks};

use serde::{Deserialize, Serialize};

use crate::values::{Revision, Timestamp};

/// An object, a lease or a member, with its revision and its times.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "Record")]
pub struct StoredRecord<T> {
    /// The revision of the last change.
    pub revision: Revision,
    /// When it was created.
    pub created_at: Timestamp,
    /// When it last changed.
    pub updated_at: Timestamp,
    /// The object itself.
    pub object: T,
}
