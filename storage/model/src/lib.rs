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
    Actor, Command, Effect, Entry, Outcome, Proposal, Rejection, Remember, RequestId,
};
pub use compat::{Feature, KEPT_BY_PUT, stored_texts};
pub use cost::cost;
pub use event::Change;
pub use expression::{LabelTest, LabelValue, Selector, Term, ValuePattern, outputs_in};
pub use iso_paths::{iso_path, machine_of_iso_path};
pub use kinds::{
    Artifact, ArtifactSettings, AtOnce, BootFiles, Bootenv, Certificate, ConflictDetection,
    Content, DelegateTo, DiscoveryRule, DriverProtocol, Environment, Expected, HIDDEN,
    HardwareMatch, HelpGroup, Identity, InitrdSource, JournalSettings, Kind, LOCAL, Listed,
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
    BmcIdentity, BmcProblem, BootReport, BootStep, CONFIRM_INSTALL, ChangeNote, Choice,
    ChooseDisks, ClaimCreation, ClaimExpiry, Cleanup, ClientKey, Credential, DISKLESS_HOST_KEY,
    Delegation, DeletedMachine, Discovered, DiscoveryReport, Disk, DiskChoice, DiskContents,
    DiskState, DiskUnlock, DisklessBoot, DisklessReport, DriveMedia, Ended, ExternalLease,
    FACTS_MAX, Fact, Failure, FirmwareInventory, FirmwareUpdate, FirmwareVersion, FormerMark,
    Handover, Hardware, HardwareChange, HardwareHealth, HealthLevel, HealthReading, HealthReport,
    INSTALL_DISK, Identifier, Install, InstallDisks, InstallPhase, InstalledMedium, Inventory, Job,
    JobPhase, JobStatus, JobStep, JoinToken, KeptPassword, Lease, LeaseRule, LeaseState, Lifecycle,
    Lock, Log, LoginOutcome, MachineClaim, Mark, MarkSelection, Member, MemoryModule, NetworkCard,
    NextAction, Output, OutputValue, Part, PoolExit, PoolPhase, Pooled, Power, PowerAction,
    PowerOrder, PowerPhase, PowerState, PowerStep, ProviderKeys, RAID_PARAM, RaidChange,
    RaidDrives, RaidVolume, Reading, Record, RefusedLogins, ReturnedFile, Run, RunChange, RunPhase,
    Sealed, SealedKey, Seen, Served, ServiceNote, Session, SetName, SkippedTarget, Start, Status,
    Step, StepOutcome, StepResult, Tally, Timeline, Token, Turn, UnderWay, UnerasedMachine,
    Verdict, Work, is_bios_password, printable, real_serial, real_uuid,
};
pub use rules::is_host_name;
pub use state::State;
pub use values::{
    Arch, BadLoader, BadLoaders, BadMac, BadMacPattern, BadPool, BadSha256, Bmc, BmcAddress,
    BmcHost, BmcProtocol, BmcSsh, Class, CompactMap, Condition, LOADER_NAME_MAX, Loader, Loaders,
    LocalBoot, Mac, MacPattern, NextServer, NodeId, Octets, Platform, Pool, Revision, Sha256,
    SharedName, SharedParams, TextOctets, Timestamp, UnknownArch, parse_uuid,
};
