//! The data of the cluster and the rules by which it changes: objects, commands, and the one function that applies a
//! committed log entry to the state.
//!
//! Nothing here uses disks, sockets, clocks or randomness. Time and random values come with the
//! [`command::Command`]. So every rule can be tested within seconds. Start reading at [`State::apply`].

pub mod access;
pub mod command;
mod compat;
mod cost;
pub mod event;
mod expression;
mod iso_paths;
pub mod journal;
mod kinds;
pub mod layout;
pub mod listing;
pub mod netplan;
mod records;
mod rules;
pub mod schema;
pub mod state;
mod values;
pub mod wildcard;

pub use command::{
    Actor, Command, CommandEntry, Effect, Proposal, ProposalOutcome, Rejection, Remember, RequestId,
};
pub use compat::{Feature, KEPT_BY_PUT, stored_texts};
pub use cost::cost;
pub use event::StateChange;
pub use expression::{LabelTest, LabelValue, Selector, Term, ValuePattern};
pub use iso_paths::{ISO_ARTIFACT, iso_path, machine_of_iso_path};
pub use kinds::{
    Artifact, ArtifactSettings, AtOnce, BootFiles, Bootenv, Certificate, ConflictDetection,
    Content, DelegateTo, DiscoveryRule, DriverProtocol, Environment, Expected, HIDDEN,
    HardwareMatch, HelpGroup, Identity, InitrdSource, JournalSettings, KindOfObject, LOCAL, Listed,
    Machine, MachinePool, Match, Medium, NamedInitrd, Object, ObjectKind, On, Param, Params,
    ParamsMut, PowerDriver, Profile, Provider, PublishMode, Purpose, RecordType, RecordValue,
    Reference, RelayInterface, RenderedFile, Reservation, Role, SecretField, Settings, SiteDhcp,
    Subnet, Subnet6, Subnet6Mode, SubnetMode, Syslog, Task, Template, TsigAlgorithm, UnknownKind,
    User, Webhook, WebhookFormat, Workflow, WorkflowStep, Zone, ZoneRecord, bios_passwords,
    schema_of,
};
pub use records::{
    AgentHost, AgentProcess, Agents, Alert, AlertKind, Applied, AppliedBootenv, AppliedField,
    AppliedFields, Attempt, BIOS_PARAM, Batch, BiosSettings, Block, BmcCause, BmcChange,
    BmcIdentity, BmcProblem, BootReport, BootStep, CONFIRM_INSTALL, ChangeNote, ChooseDisks,
    ChosenMachine, ClaimCreation, ClaimExpiry, Cleanup, ClientKey, Credential, DISKLESS_HOST_KEY,
    Delegation, DeletedMachine, Discovered, DiscoveryReport, Disk, DiskChoice, DiskConsent,
    DiskContents, DiskGrant, DiskState, DiskUnlock, DisklessBoot, DisklessReport, DriveMedia,
    Ended, ExternalLease, FACTS_MAX, Fact, FirmwareInventory, FirmwareUpdate, FirmwareVersion,
    FormerMark, GrantedDisks, Handover, Hardware, HardwareChange, HardwareHealth, HardwarePart,
    HealthLevel, HealthReading, HealthReport, INSTALL_DISK, Identifier, Install, InstallDisks,
    InstallPhase, InstallStatus, InstallVerdict, InstalledMedium, Inventory, Job, JobPhase,
    JobStatus, JobStep, JoinToken, KeptPassword, Lease, LeaseRule, LeaseState, Lifecycle, Lock,
    LoginOutcome, MachineClaim, Mark, MarkSelection, Member, MemoryModule, NextAction, Nic, Output,
    OutputValue, PoolExit, PoolPhase, Pooled, Power, PowerAction, PowerOrder, PowerPhase,
    PowerState, PowerStep, ProviderKeys, RAID_PARAM, RaidChange, RaidDrives, RaidVolume, Reading,
    RefusedLogins, ReturnedFile, Run, RunChange, RunFailure, RunPhase, ScriptLog, Sealed,
    SealedKey, Seen, Served, ServiceNote, SetName, SignOnSession, SkippedTarget, Start,
    StepOutcome, StepResult, StepWork, StoredRecord, Tally, Timeline, TimelineStep, Token, Turn,
    UnderWay, UnerasedMachine, is_bios_password, printable, real_serial, real_uuid,
};
pub use records::{FormerMachine, GrantLapse, InstallerStage, KeptPassphrase, LapsedStep};
pub use records::{ImageDownload, UnerasedCause, UnerasedDisks};
pub use rules::is_host_name;
pub use state::State;
pub use values::{
    Arch, BadLoader, BadLoaders, BadMac, BadMacPattern, BadPool, BadSha256, Bmc, BmcAddress,
    BmcHost, BmcProtocol, BmcSsh, Class, CompactMap, Condition, LOADER_NAME_MAX, Loader, Loaders,
    LocalBoot, Mac, MacPattern, NameKey, NameOrder, NextServer, NodeId, Octets, Platform, Pool,
    Revision, Sha256, SharedName, SharedParams, TextOctets, Timestamp, UnknownArch, parse_uuid,
};
