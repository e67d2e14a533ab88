//! Writes: the commands that can be proposed, and the entries of the log.

mod claims;
mod jobs;
mod keys;
mod lifecycle;
mod machines;
mod old_lease;
mod outcome;

pub use claims::{ClaimCommand, ClaimOrder, RebuildOrder};
pub use jobs::{Admission, JobCommand, JobOrder, ResealedJobSecret, Steering, StepReport};
pub use keys::KeyCommand;
pub use lifecycle::LifecycleCommand;
pub use machines::{Claimant, DiscoveryCommand, MachineRename, PowerCommand};
pub use old_lease::OldLease;
pub use outcome::{Effect, ProposalOutcome, Rejection, TokenUse};

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::journal::{Act, Delivery, JournalFile, Origin};
use crate::{
    Alert, AppliedBootenv, AppliedFields, Arch, Attempt, DiskConsent, ExternalLease, Identity,
    InstallVerdict, JoinToken, Lock, Mac, Member, NodeId, Object, ObjectKind, Octets, ProviderKeys,
    Revision, SealedKey, Seen, SetName, Sha256, Timestamp, Token,
};

/// The id of a proposal, by which a retry is recognised. The proposer chooses it at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub Uuid);

/// Who makes a write: the name of a user, or `node:NAME` if a node writes by itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Actor(pub String);

/// A command that a node proposes, with its request id and its author. The leader puts it into the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proposal {
    /// The id of this proposal.
    pub request: RequestId,
    /// Who proposes it.
    pub actor: Actor,
    /// Where the request of a user came from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Box<Origin>>,
    /// If set, the command is refused unless its object is at this revision.
    pub if_match: Option<Revision>,
    /// If set, a second copy of this proposal gets the outcome of the first one and changes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remember: Option<Remember>,
    /// The machines in use that the request may harm.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overridden: Vec<Uuid>,
    /// Whether it brings back static addresses that a tenant has set. They then stay a tenant's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tenant_network: bool,
    /// Which data the request may destroy.
    #[serde(default, skip_serializing_if = "DiskConsent::is_empty")]
    pub consent: DiskConsent,
    /// What to write.
    pub command: Command,
}

impl Proposal {
    /// A proposal without conditions, whose outcome is not remembered.
    pub fn new(request: RequestId, actor: Actor, command: Command) -> Self {
        Self {
            request,
            actor,
            origin: None,
            if_match: None,
            remember: None,
            overridden: Vec::new(),
            tenant_network: false,
            consent: DiskConsent::default(),
            command,
        }
    }
}

/// How long the cluster remembers the outcome of a proposal. It does not remember a proposal that was refused:
/// that one changed nothing, and can be tried again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Remember {
    /// As long as the proposing node may retry it.
    Retry {
        /// The revision that this node had applied when it first proposed this.
        since: Revision,
    },
    /// For a day, because the client sent an idempotency key. The request id is computed from this key.
    Key {
        /// Digest of the request, to detect that a client uses one key for two different requests.
        asked: Sha256,
    },
}

/// One log entry: up to [`CommandEntry::PROPOSALS_MAX`] proposals and the leader's time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Entry")]
pub struct CommandEntry {
    /// The leader's clock when it made the entry, with [`State::time_set_back`](crate::State::time_set_back) in it. If
    /// this clock goes back, the time of the state does not.
    pub at: Timestamp,
    /// The proposals, in the order of their revisions.
    pub proposals: Vec<Proposal>,
}

impl CommandEntry {
    /// The most proposals in an entry. A revision has room for 256 positions per log index.
    pub const PROPOSALS_MAX: usize = 256;
}

/// Whether a `Put` may create an object or replace one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PutMode {
    /// Only create: refused if the object exists.
    Create,
    /// Only replace: refused if the object does not exist.
    Replace,
    /// Create or replace.
    Apply,
    /// Only encrypt the secrets of an existing object with a newer key. Refused if anything else differs. Because
    /// nothing else changes, this also works for locked machines.
    Reseal,
    /// Replace a machine, and end its temporary bootenv even if the configured one stays as it is. The other modes
    /// end it only if they change that.
    SwitchBootenv,
}

/// A write. Only `State::apply` carries it out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Creates the cluster. This is its first entry, with its id and its certificate authority.
    Found(Box<Founding>),
    /// Continues the state of a lost cluster as a new cluster with one member and the same certificate authority.
    /// It is applied to a backup or to the data of the last node that is left, before this node serves anything.
    Refound(Box<Refounding>),
    /// Writes an object.
    Put {
        /// The complete object.
        object: Object,
        /// Whether this may create or replace the object.
        mode: PutMode,
    },
    /// Writes an object that was merged from a file and from its stored version. Never ends an install.
    Apply {
        /// The complete object.
        object: Object,
        /// The revision of the stored version, or 0 if there was none. Refused if the object has changed since.
        read: Revision,
        /// See [`Applied`](crate::Applied).
        digested_by: u32,
        /// The fields that the file has, for the next apply.
        fields: AppliedFields,
        /// See [`Applied`](crate::Applied).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bootenv: Option<AppliedBootenv>,
        /// See [`Applied`](crate::Applied).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<String>,
        /// The set that is applied.
        #[serde(default, skip_serializing_if = "SetName::is_default")]
        set: SetName,
    },
    /// Deletes an object that is no longer in the files of a set. Refused if another set has it, or if it is a
    /// machine that is in use.
    Prune {
        /// Its kind.
        kind: ObjectKind,
        /// Its key.
        key: String,
        /// The set.
        set: SetName,
    },
    /// Takes an object out of a set. The object stays as it is.
    LeaveSet {
        /// Its kind.
        kind: ObjectKind,
        /// Its key.
        key: String,
        /// The set.
        set: SetName,
    },
    /// Takes all objects out of a set. They stay as they are.
    ForgetSet {
        /// The set.
        set: SetName,
    },
    /// Deletes an object. Refused if another object needs it.
    Delete {
        /// Its kind.
        kind: ObjectKind,
        /// Its key.
        key: String,
    },
    /// Changes nothing, but is refused unless an object is at this revision. So a `Many` can depend on it.
    Expect {
        /// Its kind.
        kind: ObjectKind,
        /// Its key.
        key: String,
        /// The revision that the client read, or 0 if there was no such object.
        revision: Revision,
    },
    /// Changes nothing, but is refused unless a machine has this lock, or is
    /// not locked if `lock` is absent.
    ExpectLock {
        /// The machine.
        machine: Uuid,
        /// The lock that the client read.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lock: Option<Lock>,
    },
    /// Carries out several commands in this order, either all or none. At most
    /// [`Command::MANY_MAX`], and none of them is a `Many`.
    Many(Vec<Command>),
    /// Gives a client a lease, or extends the lease that it has (RFC 2131 §4.3.2).
    Bind(Box<Bind>),
    /// Ends a lease because its client released the address (RFC 2131 §4.3.4).
    Release {
        /// The client.
        client: Box<DhcpClient>,
        /// The address.
        address: Ipv4Addr,
        /// When the node received the release, by the cluster's time. The command is refused if the
        /// lease was written later, or if more than [`Command::RELEASE_MS`] have passed: the client
        /// may have got the address again.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sent: Option<Timestamp>,
    },
    /// Blocks an address for a while, because its client found that another host uses it (RFC 2131 §4.3.3).
    Decline {
        /// The client.
        client: Box<DhcpClient>,
        /// The address.
        address: Ipv4Addr,
    },
    /// Blocks an address for a while, as after a DECLINE, because the node that offered it found that another host
    /// uses it. Refused if a client has got the address in the meantime.
    Quarantine {
        /// The client that got the offer.
        client: Box<DhcpClient>,
        /// The address.
        address: Ipv4Addr,
        /// The node that offered it.
        node: NodeId,
    },
    /// Ends the leases that have expired for longer than the margin, and deletes expired tokens and identifiers. The
    /// leader proposes this by itself.
    Expire,
    /// Frees released addresses before their leases would have expired, because every member has applied these
    /// releases. The leader proposes this by itself.
    Reclaim {
        /// Every member, learners included, has applied the log up to this revision.
        applied_by_all: Revision,
        /// The addresses to free. The others stay held, because a member may have confirmed them to a client. If
        /// absent, all addresses that were released up to `applied_by_all`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        only: Option<Vec<Ipv4Addr>>,
    },
    /// Sets the cluster's time forward to `to`, because it is behind real time. Leases and quarantines keep the time
    /// that they have left. The leader proposes this by itself.
    CorrectTime {
        /// The time on which the clocks of a majority of the members agree.
        to: Timestamp,
    },
    /// Ends a lease because an operator asked for it. The address stays held, as after a release.
    EndLease {
        /// The address.
        address: Ipv4Addr,
    },
    /// Adds a node as a learner. Its id is the revision of this command.
    AddMember {
        /// The member. Its `id` is ignored.
        member: Box<Member>,
        /// The hash of the join token. Absent if an administrator adds the node, or at founding.
        token: Option<Sha256>,
    },
    /// Updates what a node says about itself: address, ports, version, identifiers.
    UpdateMember(Box<Member>),
    /// A person confirms that a removed node is off, and serves no reservations any more.
    ConfirmNodeOff {
        /// The id that it had.
        node: NodeId,
    },
    /// Frees the addresses of changed reservations for other clients.
    UnblockAddresses {
        /// Every member has had this revision on disk for longer than a lease without a quorum lasts.
        through: Revision,
    },
    /// Removes a node from the cluster for good.
    RemoveMember {
        /// The node.
        node: NodeId,
    },
    /// Switches the cluster to a newer schema. From then on it can store what older versions do not know. Refused if a
    /// member, learners included, does not support this schema.
    RaiseSchema {
        /// The new schema. Nothing changes if the cluster already has it or a newer one.
        to: u16,
    },
    /// Stores a token with which nodes can join.
    AddJoinToken(JoinToken),
    /// Revokes all join tokens that exist now.
    RevokeJoinTokens,
    /// Stores a token with which a user can use the API.
    AddToken(Token),
    /// Revokes all tokens of a user.
    RevokeTokens {
        /// The name of the user.
        user: String,
    },
    /// Adds a key to the keyring. New secrets are encrypted with it. Its number is one more than the highest so far.
    AddKey(SealedKey),
    /// Deletes old keys from the keyring. Refused while a secret is still encrypted with one of them.
    DropKeys {
        /// Keys with a lower number than this are deleted.
        below: u32,
    },
    /// Records an event about something that people should look into. Changes nothing else.
    Alert(Box<Alert>),
    /// Stores a callback of a machine.
    Report {
        /// The machine.
        machine: Uuid,
        /// The text that it sent.
        body: String,
        /// The result of its install. Absent if the machine did not send a valid token.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        verdict: Option<InstallVerdict>,
        /// The node that received the callback.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<NodeId>,
    },
    /// Orders the install of a machine. The machine boots `bootenv` until it reports that it is installed.
    OrderInstall {
        /// The machine.
        machine: Uuid,
        /// The bootenv that installs it.
        bootenv: String,
        /// The most attempts for this install. If absent, the settings decide.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempts: Option<u32>,
    },
    /// Opens an install attempt, before a node serves its script to the machine. This opens the next attempt, continues
    /// the present one, or ends the install if all attempts are used up. Refused if the install has changed since the
    /// node read it, so that a late command does not use up an attempt.
    OpenAttempt {
        /// The machine.
        machine: Uuid,
        /// The attempt that the node read. Its number is 0 before the first attempt.
        read: Attempt,
        /// Whether the node read that the kernel of this attempt had been sent.
        started: bool,
        /// The node that serves the script.
        node: NodeId,
    },
    /// Cancels the install of a machine.
    CancelInstall {
        /// The machine.
        machine: Uuid,
    },
    /// Locks a machine: it cannot be changed, installed or deleted.
    LockMachine {
        /// The machine.
        machine: Uuid,
        /// Why it is locked, for people.
        reason: String,
    },
    /// Unlocks a machine.
    UnlockMachine {
        /// The machine.
        machine: Uuid,
    },
    /// Sets some labels of a machine and removes others. All other labels stay as they are.
    LabelMachine {
        /// The machine.
        machine: Uuid,
        /// The labels to set, with their values.
        set: BTreeMap<String, String>,
        /// The labels to remove. None of them may be in `set`.
        remove: BTreeSet<String>,
    },
    /// Adds what a node saw of booting machines to their timelines. Machines that do not exist are
    /// ignored. At most [`Command::SEEN_MAX`] facts.
    Saw {
        /// The node.
        node: NodeId,
        /// The facts, in the order of time.
        seen: Vec<Seen>,
    },
    /// Raises an alert if the boot of a machine has made no progress for too long. The leader proposes this by itself.
    BootStalled {
        /// The machine.
        machine: Uuid,
        /// The leader.
        node: NodeId,
    },
    /// Stores the architecture that the firmware or loader of a machine says.
    SawArch {
        /// The machine. If it does not exist, nothing is stored.
        machine: Uuid,
        /// Its architecture.
        arch: Arch,
    },
    /// Stores the address that a client took from another DHCP server.
    SawExternalLease {
        /// The node that saw the request.
        node: NodeId,
        /// The client and its address.
        lease: ExternalLease,
    },
    /// Gives a machine another name. It cannot be part of a `Many`.
    RenameMachine(Box<MachineRename>),
    /// Revokes one token.
    RevokeToken {
        /// Its hash.
        hash: Sha256,
    },
    /// Stores when the tokens with these hashes were last used.
    TokensUsed(Vec<(Sha256, Timestamp)>),
    /// Begins the session of a person whom a provider vouches for. Creates the user at the first time.
    SignOn {
        /// Who it is. `changed_secs` is when the provider said so.
        identity: Identity,
        /// The token of the session. Refused if its user is somebody else.
        token: Token,
    },
    /// Ends sessions because their provider says so.
    EndSessions {
        /// The issuer of the provider.
        issuer: String,
        /// Only those of this person.
        subject: Option<String>,
        /// Only the one with this id.
        session: Option<String>,
        /// When the provider said it, in seconds since 1970.
        issued_secs: u64,
    },
    /// Stores the keys of a provider.
    SetProviderKeys(ProviderKeys),
    /// Adds acts that change no row to the audit record: reads, refusals and orders to nodes.
    Note(Vec<Act>),
    /// Replaces the oldest entries in the tail of the journal with a file that a quorum holds.
    SealJournal(JournalFile),
    /// Deletes the files of the journal that the settings no longer keep.
    TrimJournal,
    /// Stores how far a receiver of the journal has come.
    Delivered(Delivery),
    /// Sets the cluster's time back, because it is ahead of real time. Leases and tokens keep the time that they have
    /// left. Only an administrator orders this.
    SetTimeBack {
        /// The time on which the clocks of a majority of the members agree.
        to: Timestamp,
    },
    /// Orders, fences and reports the switching of machines.
    Power(Box<PowerCommand>),
    /// Stores what agents say, and what becomes of machines that nobody knows.
    Discovery(Box<DiscoveryCommand>),
    /// A write about a job or an agent.
    Job(Box<JobCommand>),
    /// Takes over leases of another DHCP server. Leaves out those that would take an address from a client of this cluster.
    ImportLeases {
        /// The node that got them.
        node: NodeId,
        /// At most [`OldLease::AT_ONCE_MAX`].
        leases: Vec<OldLease>,
    },
    /// A write about machines in pools.
    Claim(Box<ClaimCommand>),
    /// A write about maintenance, retirement or a deleted machine.
    Lifecycle(Box<LifecycleCommand>),
    /// Replaces the members' key or the CA.
    Keys(Box<KeyCommand>),
}

impl From<ClaimCommand> for Command {
    fn from(command: ClaimCommand) -> Self {
        Self::Claim(Box::new(command))
    }
}

impl From<JobCommand> for Command {
    fn from(command: JobCommand) -> Self {
        Self::Job(Box::new(command))
    }
}

impl From<PowerCommand> for Command {
    fn from(command: PowerCommand) -> Self {
        Self::Power(Box::new(command))
    }
}

impl From<DiscoveryCommand> for Command {
    fn from(command: DiscoveryCommand) -> Self {
        Self::Discovery(Box::new(command))
    }
}

impl Command {
    /// The most commands in one `Many`.
    pub const MANY_MAX: usize = 10_000;

    /// How long after its packet a `Release` can still be written, in milliseconds. Normally it is much faster: a node
    /// drops a packet after 3.5 s, and gives up its write after 5 s.
    pub const RELEASE_MS: u64 = 20_000;

    /// The most facts in one `Saw`.
    pub const SEEN_MAX: usize = 256;
}

/// The data of a new cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founding {
    /// The id of the cluster.
    pub cluster_id: Uuid,
    /// The certificate of the cluster's authority, as PEM.
    pub ca_pem: String,
    /// The private key of this authority, encrypted with a key that only members have.
    pub ca_key_sealed: Octets,
    /// The first key of the keyring.
    #[serde(default)]
    pub keyring: Vec<SealedKey>,
    /// The hash of the first password of the user `admin`, as a PHC string.
    pub admin_password_hash: String,
    /// The node that founds the cluster. It gets the id 1.
    pub member: Member,
}

/// The data of a new cluster that continues the state of a lost one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Refounding {
    /// The id of the new cluster.
    pub cluster_id: Uuid,
    /// The private key of the authority, encrypted with the new cluster's key.
    pub ca_key_sealed: Octets,
    /// That of the next authority, during a rotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_ca_key_sealed: Option<Octets>,
    /// The keyring, encrypted with the same key.
    #[serde(default)]
    pub keyring: Vec<SealedKey>,
    /// The only member. Its id is the revision of this command.
    pub member: Member,
}

impl Refounding {
    /// How many log entries are skipped. What the old cluster wrote last is lost, and the new one must not use the same
    /// revisions for something else.
    pub const SKIPPED_ENTRIES: u64 = 1 << 24;
}

/// A DHCP client, as described by one of its packets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Client")]
pub struct DhcpClient {
    /// The hardware address. Absent if it does not have six bytes.
    pub mac: Option<Mac>,
    /// The client identifier, option 61.
    pub client_id: Option<Octets>,
    /// Whether the client boots from the network: the packet has the class of PXE, HTTP boot or iPXE.
    pub boots: bool,
    /// Addresses that show in which network the client is: those of the interface that received the packet, that of the
    /// relay, or those in options 82.5 or 118.
    pub link: Vec<Ipv4Addr>,
    /// The address that the client asks for, option 50.
    pub requested: Option<Ipv4Addr>,
    /// The lease time that the client asks for, option 51.
    pub lease_secs: Option<u32>,
    /// The host name, option 12.
    pub hostname: Option<String>,
    /// What a relay has added, option 82.
    pub relay: Option<Octets>,
    /// Other properties, by which subnets can put the client into a class.
    #[serde(default, skip_serializing_if = "Traits::is_empty")]
    pub traits: Traits,
}

/// Properties of a DHCP client by which subnets can put it into a class.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Traits {
    /// The vendor class, option 60.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vendor_class: Option<String>,
    /// The user classes, option 77.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub user_classes: Vec<String>,
    /// The enterprise numbers in options 124 and 125.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub enterprises: Vec<u32>,
    /// The processor architectures of the firmware, option 93.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub architectures: Vec<u16>,
    /// The UUID of the machine, option 97.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<Uuid>,
    /// The address of the relay, `giaddr`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub giaddr: Option<Ipv4Addr>,
    /// The codes of iPXE's sub-options in option 175.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ipxe_features: Vec<u8>,
}

impl Traits {
    /// Whether the packet has none of these properties.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A DHCP request that a node wants to grant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bind {
    /// The client.
    pub client: DhcpClient,
    /// The address for the client.
    pub address: Ipv4Addr,
    /// The node that answers the request.
    pub node: NodeId,
    /// Tells a late copy of a request from a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent: Option<Sent>,
}

/// The packet of a request. Several nodes may get it, and each proposes a [`Bind`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sent {
    /// When the node received it, by the cluster's time.
    pub at: Timestamp,
    /// Its transaction id.
    pub xid: u32,
}
