//! The data of the cluster and the rules by which it changes: objects, commands, and the one function that applies a
//! committed log entry to the state.
//!
//! Nothing here uses disks, sockets, clocks or randomness. Time and random values come with the
//! [`command::Command`]. So every rule can be tested within seconds. Start reading at [`State::apply`].

pub mod access;
pub mod command;
pub mod event;
pub mod journal;
mod kinds;
mod records;
mod rules;
pub mod schema;
pub mod state;
mod values;

pub use command::{
    Actor, Command, Effect, Entry, Outcome, Proposal, Rejection, Remember, RequestId,
};
pub use event::Change;
pub use kinds::{
    Artifact, ArtifactSettings, BootFiles, Bootenv, Certificate, ConflictDetection, Content,
    HIDDEN, Identity, JournalSettings, Kind, LOCAL, Listed, Machine, Match, Medium, Object,
    ObjectKind, Param, Params, ParamsMut, Profile, Provider, Reference, RenderedFile, Reservation,
    Role, SecretField, Settings, Subnet, SubnetMode, Syslog, Template, UnknownKind, User, Webhook,
    WebhookFormat, schema_of,
};
pub use records::{
    Alert, Applied, AppliedBootenv, AppliedField, AppliedFields, Attempt, BootReport, BootStep,
    ClientKey, Ended, FACTS_MAX, Fact, Identifier, Install, InstallPhase, JoinToken, Lease,
    LeaseRule, LeaseState, Lock, Member, ProviderKeys, Record, Sealed, SealedKey, Seen, Served,
    Session, SetName, Status, Step, Timeline, Token, Trouble, UnderWay, Verdict,
};
pub use state::State;
pub use values::{
    Arch, BadLoader, BadLoaders, BadMac, BadPool, BadSha256, Class, Condition, LOADER_NAME_MAX,
    Loader, Loaders, LocalBoot, Mac, NodeId, Octets, Platform, Pool, Revision, Sha256, TextOctets,
    Timestamp, UnknownArch,
};
